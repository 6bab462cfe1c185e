package clutils

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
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

// Availability is the one report that is not the output of a tool.
const Availability = "availability"

// ViewReport shows the report of a tool or, without a name, lists all reports.
func ViewReport(ctx context.Context, s *session.Session, name string) error {
	if name == "" {
		for _, r := range Reports {
			console.TwoColumns(s.Out, r.Name, r.doc+" ("+r.Tool+")", 16)
		}
		console.TwoColumns(s.Out, Availability, "how long each group served its clients", 16)
		return nil
	}
	if s.Form == session.FormJSON {
		return exit.Fail(exit.Incorrect, "this report is always text. For programs, use clmgr -o json query CLASS or clmgr -o json query status")
	}
	names := []string{Availability}
	for _, r := range Reports {
		if !strings.EqualFold(r.Name, name) {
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
	return exit.Fail(exit.NotFound, "there is no report %q%s; the reports are: %s", name, cluster.DidYouMean(name, names), strings.Join(names, ", "))
}
