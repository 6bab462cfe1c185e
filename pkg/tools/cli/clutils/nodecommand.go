package clutils

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// nodeCommand implements clcmd and cl_nodecmd: it runs a command on some or all nodes and prints each node's output
// under its name.
func nodeCommand(ctx context.Context, t *ToolCall) error {
	t.Verbatim()
	r := api.RemoteRequest{ID: t.Flags['i'], Nodes: cluster.SplitList(t.Flags['n'] + "," + t.Flags['m']), Command: &api.FreeCommand{Argv: t.args}}
	if (t.has('n') || t.has('m')) && len(r.Nodes) == 0 {
		return exit.Fail(exit.Missing, "%s: -n is empty; nothing was run", t.Name)
	}
	if v, ok := t.Flags['t']; ok {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 || n > api.MaxRemoteTimeout {
			return exit.Fail(exit.Incorrect, "%s: -t %s: use a number of seconds from 1 to %d; nothing was run", t.Name, v, api.MaxRemoteTimeout)
		}
		r.Timeout = n
	}
	if len(t.args) == 0 {
		return exit.Fail(exit.Missing, "%s needs a command; usage: %s", t.Name, Tools[strings.ToLower(t.Name)].Usage)
	}
	if err := r.Check(); err != nil {
		return err
	}
	op, err := t.Remote(ctx, t.Name, r)
	if err != nil {
		return err
	}
	for i := range op.Nodes {
		t.nodeBlock(&op.Nodes[i])
	}
	return t.RemoteEnd(t.Name, &op)
}

// nodeBlock prints one node's output as AIX's clcmd does. It prints no block for a node on which nothing ran.
func (t *ToolCall) nodeBlock(r *api.RemoteResult) {
	if r.State == api.RemoteRefused || r.State == api.RemoteUnreachable {
		return
	}
	line := strings.Repeat("-", 31)
	fmt.Fprintf(t.Out, "%s\nNODE %s\n%s\n", line, r.Node, line)
	output := r.Output     // unchanged: it is the command's own output
	if t.Env.Columns > 0 { // but a node must not control the administrator's terminal
		output = []byte(console.Printable(strings.ReplaceAll(string(output), "\r\n", "\n")))
	}
	_, _ = t.Out.Write(output)
	if n := len(output); n > 0 && !bytes.HasSuffix(output, []byte("\n")) {
		fmt.Fprintln(t.Out)
	}
}
