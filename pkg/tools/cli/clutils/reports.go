package clutils

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Reports lists the reports of `clmgr view report`, by PowerHA's names. Each is the output of one of the tools.
var Reports = []struct{ Name, Tool, doc string }{
	{"status", "cldump", "the state of the cluster, its nodes and groups"},
	{"cluster", "cltopinfo", "the topology as it is defined"},
	{"basic", "cldisp", "the cluster as its applications see it"},
	{"nodeinfo", "cllsnode", "the nodes with their addresses"},
	{"rginfo", "clshowres", "the resources of groups as they are defined"},
	{"vginfo", "cllsvg", "the volume groups of groups"},
	{"fsinfo", "cllsfs", "the file systems of groups"},
}

// ReportView returns the clmgr view report operation.
func ReportView() grammar.Operation {
	return grammar.Operation{Class: "report", Aliases: []string{"re"}, Usage: "[NAME]", Names: grammar.NamesOptional, Run: viewReport,
		Doc: "show a report, for example status; without a name, list the reports"}
}

// viewReport is `clmgr view report [NAME]`.
func viewReport(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if t.Name() == "" {
		for _, r := range Reports {
			console.TwoColumns(s.Out, r.Name, r.doc+" ("+r.Tool+")", 12)
		}
		return nil
	}
	if s.Form == session.FormJSON {
		return exit.Fail(exit.Incorrect, "a report is always text. For programs, use clmgr -o json query CLASS or clmgr -o json query status")
	}
	var names []string
	for _, r := range Reports {
		if !strings.EqualFold(r.Name, t.Name()) {
			names = append(names, r.Name)
			continue
		}
		ctx, cancel := s.Limited(ctx)
		defer cancel()
		st, err := s.Client.Status(ctx)
		if err != nil {
			return err
		}
		if st.Cluster.State == api.ClusterNotConfigured {
			return session.ErrNoCluster()
		}
		x := Tools[r.Tool]
		call := &ToolCall{Session: s, Name: x.Name(), Flags: map[rune]string{}}
		call.take(&st)
		return x.Run(ctx, call)
	}
	return exit.Fail(exit.NotFound, "there is no report %q%s; the reports are: %s", t.Name(), cluster.DidYouMean(t.Name(), names), strings.Join(names, ", "))
}
