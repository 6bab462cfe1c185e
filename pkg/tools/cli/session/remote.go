package session

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

const (
	// remotePatience is how long an operation is followed beyond the time that one node may take.
	remotePatience = 60 * time.Second
	// remoteSilence is how long a daemon that does not answer is retried for the operation that it coordinates.
	remoteSilence = 30 * time.Second
	remotePoll    = 5 * time.Second
)

// Remote starts an operation on nodes and follows it to completion, showing progress.
func (s *Session) Remote(ctx context.Context, what string, r api.RemoteRequest) (api.RemoteOperation, error) {
	if r.ID == "" {
		r.ID = client.NewID()
	}
	limit := time.Duration(r.Timeout) * time.Second
	if r.Timeout == 0 {
		limit = api.DefaultRemoteTimeout * time.Second
	}
	op, err := Send(ctx, s, what, func(ctx context.Context) (api.RemoteOperation, error) { return s.Client.BeginRemote(ctx, r) })
	if err != nil {
		return op, err
	}
	ctx, cancel := context.WithTimeout(ctx, limit+remotePatience)
	defer cancel()
	p := s.Progress()
	defer p.End()
	began, heard := time.Now(), time.Now()
	for !op.Done {
		if nodes := waitsFor(&op); nodes != "" && time.Since(began) > time.Second {
			p.Show(what + ": waiting for " + nodes)
		}
		next, err := s.Client.Remote(ctx, r.ID, op.Version, remotePoll)
		switch {
		case err == nil:
			op, heard = next, time.Now()
		case ctx.Err() != nil:
			return op, exit.Fail(exit.Failed, "%s: not finished yet. It continues in the background. To follow it again, repeat the command on "+
				"this node with the id %s", what, r.ID)
		case api.CodeOf(err) == api.CodeNotFound:
			return op, exit.Fail(exit.Failed, "%s: the daemon was restarted and no longer knows this operation, so the result is not known (see clmgr query audit)", what)
		case time.Since(heard) > remoteSilence:
			return op, exit.Fail(exit.Failed, "%s: %w; the result is not known", what, err)
		default:
			_ = Pause(ctx, 500*time.Millisecond)
		}
	}
	return op, nil
}

func waitsFor(op *api.RemoteOperation) string {
	var out []string
	for i := range op.Nodes {
		if r := &op.Nodes[i]; !r.State.Ended() {
			out = append(out, r.Node+" ("+string(r.State)+")")
		}
	}
	return strings.Join(out, ", ")
}

// RemoteEnd reports each node's failure on standard error, and returns the exit status.
func (s *Session) RemoteEnd(what string, op *api.RemoteOperation) error {
	failed := op.Failed()
	for i := range op.Nodes {
		r := &op.Nodes[i]
		if r.State == api.RemoteDone {
			continue
		}
		detail := r.Detail
		if detail != "" {
			detail = ": " + detail
		}
		fmt.Fprintln(s.Env.Stderr, console.Printable(fmt.Sprintf("%s: %s: %s%s", what, r.Node, r.State, detail)))
	}
	if len(failed) == 0 {
		return nil
	}
	return exit.Fail(exit.Failed, "%s: not done on %d of %s: %s", what, len(failed), console.Count(len(op.Nodes), "node"), strings.Join(failed, ", "))
}

// RemoteJSON prints the operation as it is.
func (s *Session) RemoteJSON(op *api.RemoteOperation) error {
	if err := console.WriteJSON(s.Out, op); err != nil {
		return err
	}
	if len(op.Failed()) > 0 {
		return exit.Silently(exit.Failed)
	}
	return nil
}

// Answered lists the nodes that have answered.
func Answered(op *api.RemoteOperation) []string {
	var out []string
	for i := range op.Nodes {
		if op.Nodes[i].State == api.RemoteDone {
			out = append(out, op.Nodes[i].Node)
		}
	}
	return out
}
