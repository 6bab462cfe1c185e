package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// nimSetupCommands are the commands that set up a NIM master.
func nimSetupCommands() commands {
	return commands{
		"add": {
			{Class: "nim_master", Names: grammar.NamesNone, Run: addNIMMaster,
				Usage: "FROM=AIX.iso [INTERFACE=enN] [DRY_RUN=yes]",
				Doc: "make this AIX machine a NIM master with a first lpp_source and SPOT. It shows the steps first (asks, " +
					"or needs -f). After a failure, the same command goes on with the step that has failed",
				Attrs: []grammar.Argument{
					{"FROM", "path[,path]", "ISO files of AIX, the first volume first"},
					{"INTERFACE", "enN", "the interface through which the master reaches its clients (default en0)"},
					{"NIM_NETWORK", "name", "NIM's name for the network of that interface (default master_net)"},
					{"LPP_SOURCE", "name", "the name of the lpp_source (default base); that of the SPOT ends with _spot"},
					{"LOCATION", "path", "the directory below which both are made (default " + nim.DefaultDir + ")"},
					{"DRY_RUN", "yes|no", "only check, and show the steps (default no)"}, endAttr}},
		},
	}
}

func addNIMMaster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	media, err := mediaOf(take(s, "FROM"))
	if err != nil {
		return err
	}
	setup := nim.Setup{Interface: cmp.Or(take(s, "INTERFACE"), "en0"),
		Network: cmp.Or(take(s, "NIM_NETWORK"), "master_net"),
		Media: nim.Import{Name: cmp.Or(take(s, "LPP_SOURCE"), "base"), Images: media,
			Dir: take(s, "LOCATION")}}
	dry, err := takeBool(s, "DRY_RUN", false)
	if err != nil {
		return err
	}
	if len(setup.Media.Images) == 0 {
		return exit.Fail(exit.Missing, "%s needs FROM=; usage: %s", t.What(), t.Usage())
	}
	return withNIMOptions(ctx, s, t, func(ctx context.Context, o nim.Options) error {
		m := nim.NewCandidate(o)
		steps, err := m.PlanSetup(ctx, setup)
		switch {
		case err != nil:
			return err
		case !slices.ContainsFunc(steps, func(s nim.SetupStep) bool { return !s.Done }):
			return s.Say(session.Result{What: t.WhatOf(""), Result: "done", Sentence: "this machine is a NIM master already, and nothing was changed"})
		case dry:
			return s.Say(session.Result{What: t.WhatOf(""), Result: "done", Sentence: setupText(steps) + "Nothing was changed"})
		}
		if err := s.Sure(setupText(steps)+"This accepts the licences of the filesets.", t.What()); err != nil {
			return err
		}
		if err := m.SetUp(ctx, steps); err != nil {
			return err
		}
		return done(s, t, "this machine is a NIM master. Next, run clmgr add nim_client NAME, and clmgr verify nim")
	})
}

func setupText(steps []nim.SetupStep) string {
	var b strings.Builder
	for i, step := range steps {
		if step.Done {
			step.Command = "(done already)"
		}
		fmt.Fprintf(&b, "%2d. %-30s %s\n", i+1, step.Title, console.Printable(step.Command))
	}
	return b.String()
}
