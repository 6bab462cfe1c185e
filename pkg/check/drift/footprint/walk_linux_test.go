package footprint

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// Each component of a path that is followed costs a copy of that path.
func TestTextThatOnlyLooksLikePathIsNotFollowed(t *testing.T) {
	picture := make([]byte, 20_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(picture)
	copy(picture, "\xff\xd8\xff\xe0")
	for name, path := range map[string]string{
		"a JPEG in base64": base64.StdEncoding.EncodeToString(picture),
		"one long name":    "/etc/" + strings.Repeat("a", maxPath),
		"many short names": "/etc" + strings.Repeat("/a", 2000),
	} {
		t.Run(name, func(t *testing.T) {
			holder, standby := twoNodes(t)
			holder.sh("ln -s " + path[:maxPath/2] + "/x etc/link")
			l := holder.Begin(holder.site)
			if e := l.at(path); e.exists || len(e.through) > 0 || len(l.seen) > 0 {
				t.Errorf("it was followed through %d known entries", len(l.seen))
			}
			depth := 0
			for e := l.at("/etc/link"); len(e.through) > 0; e = e.through[len(e.through)-1] {
				depth++
			}
			if depth > maxPathDepth {
				t.Errorf("behind a link it was followed through %d directories", depth)
			}

			for _, n := range []*node{holder, standby} {
				n.write("/etc/shop/conf.d/a.conf", fmt.Sprintf("logo %q\n", path))
			}
			g := shop()
			g.Applications[0].Running.Arguments = []string{path + ".conf"}
			for _, d := range standby.compare(holder, g) {
				t.Errorf("the nodes are equal, but: %.200v", d)
			}
		})
	}
}

// A directory that is swapped in brings files that are older than the last start.
func TestRenamedDirectoryCountsAsWritten(t *testing.T) {
	root := t.TempDir()
	long := time.Now().Add(-time.Hour)
	if err := errors.Join(os.Mkdir(root+"/old", 0o755), os.WriteFile(root+"/old/app.conf", []byte("data b\n"), 0o644),
		os.Chtimes(root+"/old", long, long), os.Rename(root+"/old", root+"/etc")); err != nil {
		t.Fatal(err)
	}
	c := &comparison{Look: &Look{m: &Machine{Root: root}, seen: map[string]*entry{}}}
	here := drift.File{Path: "/etc/app.conf", Form: formText}
	if d, dir := c.unequal(here, here), c.at("/etc"); d.Written < dir.changed || c.at(here.Path).moved != dir.changed {
		t.Errorf("written at %d, and renamed at %d", d.Written, dir.changed)
	}
}
