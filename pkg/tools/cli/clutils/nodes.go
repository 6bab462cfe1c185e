package clutils

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
)

// The small tools with which PowerHA's scripts ask about nodes.

func nodeTools(help grammar.Argument) map[string]Tool {
	in, only := []string{"utilities"}, []grammar.Argument{help}
	return map[string]Tool{
		"get_local_nodename": {Usage: "get_local_nodename", In: in, Run: localNode, Doc: "the name of this node", Options: only},
		"clnodename":         {Usage: "clnodename", In: in, Defined: true, Run: nodeNames, Doc: "the names of the nodes, without witnesses", Options: only},
		"clgetaddr":          {Usage: "clgetaddr node", In: in, Names: "node", Defined: true, Run: nodeAddress, Doc: "an address of the node", Options: only},
		"clgetactivenodes": {Usage: "clgetactivenodes [-n node]", In: in, Run: activeNodes, Doc: "the nodes on which cluster services run",
			Options: []grammar.Argument{help, {"n", "node", "the node to ask: " + idle}, {"o", "directory", idle}, {"t", "seconds", idle}}},
		"clcheck_server": {Usage: "clcheck_server subsystem", In: in, blind: true, Run: checkServer, Options: only,
			Doc: "exit with 1 while cluster services run on this node, and with 0 if they do not"},
		"cllssite": {Usage: "cllssite [-c]", In: in, Defined: true, Run: listSites, Doc: "the sites with their nodes, without witnesses",
			Options: []grammar.Argument{help, {"c", "", "for programs: site:nodes:dominance:protection:priority:hmcs"}}},
	}
}

func localNode(_ context.Context, t *ToolCall) error {
	t.line("%s", t.st.Cluster.LocalNode)
	return nil
}

func nodeNames(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	if len(t.args) > 0 {
		return exit.Fail(exit.Incorrect, "clnodename only lists the nodes. To change them: clmgr help node")
	}
	for _, name := range d.ServingNodes() {
		t.line("%s", name)
	}
	return nil
}

func nodeAddress(ctx context.Context, t *ToolCall) error {
	d, err := t.definitionOf(ctx)
	if err != nil {
		return err
	}
	if len(t.args) != 1 || d.Node(t.args[0]) == nil {
		return exit.Fail(exit.NotFound, "clgetaddr needs the name of a node; clnodename lists them")
	}
	var up, first string
	for _, w := range d.Networks {
		address, _ := splitPrefix(d.Node(t.args[0]).Addresses[w.Name])
		if n := t.st.Node(t.args[0]); n != nil && slices.ContainsFunc(n.Networks, func(x api.NodeNetwork) bool { return x.Name == w.Name && x.State == api.Up }) {
			up = cmp.Or(up, address)
		}
		first = cmp.Or(first, address)
	}
	t.line("%s", cmp.Or(up, first))
	return nil
}

func servicesRun(n *api.Node) bool {
	return n != nil && !n.Witness && slices.Contains([]string{api.NodeNormal, api.NodeJoining, api.NodeLeaving, api.NodeUnmanaged}, n.State)
}

func activeNodes(_ context.Context, t *ToolCall) error {
	for i := range t.st.Nodes {
		if n := &t.st.Nodes[i]; servicesRun(n) {
			t.line("%s", n.Name)
		}
	}
	return nil
}

// checkServer answers for the subsystems of PowerHA and RSCT. Its errors have the status 2, because 1 is an answer.
func checkServer(ctx context.Context, t *ToolCall) error {
	if len(t.args) != 1 || !slices.Contains([]string{"cthags", "grpsvcs", "topsvcs", "clstrmgrES", "clinfoES", "clevmgrdES", "clcomd"}, t.args[0]) {
		return exit.Fail(exit.NotFound, "clcheck_server needs one of the cluster's subsystems, such as cthags or clstrmgrES. For others, use lssrc -s")
	}
	running, err := t.running(ctx)
	switch daemon := t.args[0] == "clstrmgrES" || t.args[0] == "clcomd"; {
	case err != nil:
		return exit.Fail(exit.NotFound, "%w", err)
	case running && (daemon || servicesRun(t.st.Node(t.st.Cluster.LocalNode))):
		return exit.Silently(exit.Failed)
	}
	return nil
}
