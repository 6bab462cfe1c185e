package footprint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// inspect looks at a real process, whose files lie below the node's root.
func (n *node) inspect(g drift.Group, pid int) {
	root, _ := filepath.EvalSymlinks(n.Root)
	r := Proc{}.Inspect([]int{pid})
	r.Directory = strings.TrimPrefix(r.Directory, root)
	for _, list := range [][]string{r.Written, r.Reading} {
		for i := range list {
			list[i] = strings.TrimPrefix(list[i], root)
		}
	}
	for i := range r.Deleted {
		r.Deleted[i].Path = strings.TrimPrefix(r.Deleted[i].Path, root)
	}
	g.Applications[0].Running = r
}

// Somebody deleted a data file that the application went on writing, and its stop destroyed the last copy.
func TestDeletedDataFile(t *testing.T) {
	const page = "\x00\x01row\x02"
	for name, c := range map[string]struct {
		path, text    string
		atOnce, warns bool
		writes        int
	}{
		"table":                {path: "/data/main/16384", text: page, writes: 3, warns: true},
		"redo log":             {path: "/data/run/redo01.log", text: page, writes: 3, warns: true},
		"journal of text":      {path: "/data/main/1.aof", text: "SET", writes: 3, warns: true},
		"unlinked at once":     {path: "/data/main/ibXa81", text: page, writes: 3, atOnce: true},
		"removed WAL":          {path: "/data/main/pg_wal/000000010000000000000002", text: page},
		"dropped table":        {path: "/data/main/16385", text: page, writes: 1},
		"rotated log":          {path: "/data/main/messages", text: "started\n", writes: 3},
		"sort file":            {path: "/data/main/pgsql_tmp/12.0", text: page, writes: 3},
		"abandoned backup":     {path: "/data/backup/base", text: page, writes: 3},
		"not the group's disk": {path: "/srv/table", text: page, writes: 3},
	} {
		t.Run(name, func(t *testing.T) {
			n, g := withStorage(t)
			n.write(c.path, c.text)
			f, err := os.OpenFile(n.Root+c.path, os.O_WRONLY|os.O_APPEND, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			var seen Deletions
			look := func() string { n.inspect(g, os.Getpid()); return subjects(n.storage(g).Deleted(&seen)) }
			if !c.atOnce {
				look()
			}
			n.sh("rm ." + c.path)
			if look(); c.warns && !seen.Undecided || c.text != page && !c.warns && seen.Undecided {
				t.Errorf("whether further looks are needed: %v", seen.Undecided) // a rotated log must not delay a stop
			}
			for range c.writes {
				if _, err := f.WriteString(c.text); err != nil {
					t.Fatal(err)
				}
				look()
			}
			if got := look(); (got == c.path) != c.warns { // the warning outlasts the writes
				t.Errorf("got %q", got)
			}
			if f.Close(); look() != "" {
				t.Error("the warning outlasts the file")
			}
		})
	}
}
