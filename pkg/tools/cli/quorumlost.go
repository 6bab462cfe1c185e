package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// confirmQuorumLost forces the configuration on this node. The names are typed twice, by a human or by the script that a human wrote: -f,
// which scripts give by habit, is not enough.
func confirmQuorumLost(ctx context.Context, s *session.Session, t *grammar.Target) error {
	what := t.What()
	r := api.Recover{ID: client.NewID()}
	for _, list := range []struct {
		attr string
		to   *[]string
	}{{"DEAD", &r.Dead}, {"LOST", &r.Lost}, {"CONFIRM", &r.Confirm}} {
		if v, ok := s.Take(list.attr); ok {
			*list.to = splitNames(v)
		}
	}
	if v, ok := s.Take("FENCE"); ok {
		switch {
		case strings.EqualFold(v, "no"):
			r.SkipFence = true
		case !strings.EqualFold(v, "yes"):
			return exit.Fail(exit.Incorrect, "FENCE=%s: use yes or no", v)
		}
	}
	if len(r.Dead)+len(r.Lost) == 0 {
		return exit.Fail(exit.Missing, "%s needs DEAD=node[,node], and LOST=repository if a volume is lost; usage: %s", what, t.Usage())
	}
	st, err := lookAlone(ctx, s)
	if err != nil {
		return err
	}
	for _, n := range r.Dead {
		if len(st.Nodes) > 0 && st.Node(n) == nil {
			return exit.Fail(exit.NotFound, "there is no node %q%s", n, cluster.DidYouMean(n, goal.NodeNames(st)))
		}
	}
	if others := slices.DeleteFunc(health.ResetByForce(st), func(n string) bool { return slices.Contains(r.Dead, n) }); len(others) > 0 {
		s.Warn("this resets %s, which must then join again", console.Join(others))
	}
	if err := typeNames(s, st, &r, what); err != nil {
		return err
	}
	reply, err := session.Send(ctx, s, what, func(ctx context.Context) (api.Reply, error) { return s.Client.Recover(ctx, r) })
	if err != nil {
		return err
	}
	return s.Finish(ctx, what, reply, goal.Goal{
		Missing: func(st *api.Status) []string {
			if st.Cluster.Leader != st.Cluster.LocalNode {
				return []string{"waiting for this node to lead alone"}
			}
			return nil
		},
		Done: func(*api.Status) string { return reply.Sentence },
	})
}

// lookAlone is like Look, for a node that may have started without a majority. Such a node does not know how much of
// its log is committed, and shows no definition, so the daemon resolves the names.
func lookAlone(ctx context.Context, s *session.Session) (*api.Status, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err == nil && st.Cluster.State == api.ClusterNotConfigured {
		err = session.ErrNoCluster()
	}
	return &st, err
}

// splitNames takes a list with commas; an empty name is left for the daemon to refuse.
func splitNames(v string) []string {
	var out []string
	for n := range strings.SplitSeq(v, ",") {
		out = append(out, strings.TrimSpace(n))
	}
	return out
}

// typeNames asks for the names again, unless they were given twice.
func typeNames(s *session.Session, st *api.Status, r *api.Recover, what string) error {
	names := slices.Sorted(slices.Values(slices.Concat(r.Dead, r.Lost)))
	if len(r.Confirm) == 0 {
		consequence := fmt.Sprintf("Node %s will continue alone, without the majority. You confirm that %s %s dead or lost for good. If one of "+
			"them still runs, or is started again without a connection to this node, two nodes may use the same file systems and addresses. "+
			"Data that only they have stored is lost.",
			st.Cluster.LocalNode, strings.Join(names, ", "), map[bool]string{true: "is", false: "are"}[len(names) == 1])
		fmt.Fprintln(s.Env.Stderr, console.Printable(consequence))
		if !s.Env.Terminal {
			return exit.Fail(exit.Missing, "%s asks for confirmation on a terminal; in a script, use CONFIRM=%s. Nothing was done", what, strings.Join(names, ","))
		}
		fmt.Fprint(s.Env.Stderr, "To continue, type the names again, with commas: ")
		r.Confirm = splitNames(s.Answer())
	}
	if typed := slices.Sorted(slices.Values(r.Confirm)); !slices.Equal(typed, names) {
		return exit.Fail(exit.Failed, "%s: not confirmed, because %q is not %q; nothing was done", what, strings.Join(typed, ","), strings.Join(names, ","))
	}
	return nil
}
