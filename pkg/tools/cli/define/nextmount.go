package define

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// changedSentence says what a modification has achieved. A mounted file system keeps its type and options, so it must
// not call those active. The status is nil if it is unknown.
func changedSentence(st *api.Status, before, d *cluster.Definition) string {
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		remounted := slices.ContainsFunc(g.FileSystems, func(name string) bool {
			was, is := before.FileSystem(name), d.FileSystem(name)
			return was != nil && is != nil && cluster.FileSystemKey(was) == cluster.FileSystemKey(is) && (was.Type != is.Type || was.Options != is.Options)
		})
		if remounted && (st == nil || st.Group(g.Name) == nil || len(st.Group(g.Name).OnlineOn()) > 0) {
			return fmt.Sprintf(" is changed on all nodes, but takes effect only at its next mount. For that, move the group "+
				"(clmgr move resource_group %s), or take it offline and online", g.Name)
		}
	}
	return " is changed and active on all nodes"
}
