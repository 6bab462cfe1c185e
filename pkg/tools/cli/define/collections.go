package define

import (
	"io/fs"
	"os"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// warnOfUncollectable names the paths of a file collection that its first sync would refuse. It is no error, because
// this machine may be a workstation, and stored definitions have such paths.
func warnOfUncollectable(s *session.Session, t *grammar.Target) {
	for _, a := range s.Set {
		if t.Class.Name != "file_collection" || a.Op == attribute.OpRemove || a.Attribute == "" || !strings.HasPrefix("FILES", strings.ToUpper(a.Attribute)) {
			continue
		}
		for _, path := range cluster.SplitList(a.Value) {
			switch info, err := os.Lstat(path); {
			case err != nil && strings.ContainsAny(path, "*?"):
				s.Warn("%s will not be copied, because a collection takes no patterns. Name each file", path)
			case err != nil:
			case info.IsDir():
				s.Warn("%s will not be copied, because it is a directory here. Name each file", path)
			case info.Mode()&fs.ModeSymlink != 0:
				s.Warn("%s will not be copied, because it is a link here. Name the file that it leads to", path)
			}
		}
	}
}
