package clutils

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// listSites implements cllssite. Like clnodename it leaves witnesses out, and so the sites that have nothing else.
// Dominance and protection are older settings of PowerHA, whose fields scripts still count.
func listSites(_ context.Context, t *ToolCall) error {
	const line = "---------------------------------------------------------------"
	listed := 0
	for _, s := range t.st.Sites {
		nodes := strings.Join(slices.DeleteFunc(slices.Clone(s.Nodes), func(n string) bool { return t.st.Node(n).Witness }), " ")
		if nodes == "" {
			continue
		}
		switch listed++; {
		case listed > 1:
		case t.has('c'):
			t.line("#site_name:node_names:dominance:protection_type:priority:hmcs")
		default:
			t.line("%s\n%s%s%sProtection Type\n%[1]s", line, Column("Sitename", 14), Column("Site Nodes", 22), Column("Dominance", 12))
		}
		if t.has('c') {
			t.line("%s:%s::NONE:%d:", s.Name, nodes, listed)
		} else {
			t.line("%s%s%sNONE", Column(s.Name, 14), Column(nodes+" ", 22), Column("", 12))
		}
	}
	return nil
}

// atSite writes a node as clRGinfo does in its tables.
func atSite(st *api.Status, node string) string {
	if site := st.SiteOf(node); site != "" {
		return node + "@" + site
	}
	return node
}
