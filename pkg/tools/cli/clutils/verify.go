package clutils

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// clverify implements PowerHA's command of that name.
func clverify(ctx context.Context, t *ToolCall) error {
	fix, err := cluster.ParseBool(cmp.Or(t.Flags['C'], "no"))
	if err != nil {
		return exit.Fail(exit.Incorrect, "clverify: -C takes yes or no; usage: clverify [-v] [-C yes|no]")
	}
	for _, a := range t.args {
		if !slices.Contains([]string{"cluster", "topology", "resources", "check", "both", "all"}, strings.ToLower(a)) {
			return exit.Fail(exit.NotFound, "clverify: unexpected word %q; usage: clverify [-h] [-v] [-C yes|no] [cluster]", a)
		}
	}
	// The tools' own timeout is meant for queries to a single daemon.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), session.DefaultTimeout)
	defer cancel()
	r, err := t.Client.Verify(ctx, api.VerifyRequest{Fix: fix})
	if err != nil {
		return err
	}
	return t.Verdict(r, session.Shown{All: t.has('v')})
}
