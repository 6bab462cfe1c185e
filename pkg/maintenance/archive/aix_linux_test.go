package archive

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// The programs are scripts that print what IBM's documentation and public outputs show.
func TestAIXImages(t *testing.T) {
	const (
		success = "echo 'Creating information file (/image.data) for rootvg.'; echo '0512-038 mksysb: Backup Completed Successfully.'"
		pack    = `for f; do case $f in /*) image=$f;; esac; done; cp "$ROOT/$DATA" "$image"; `
		list    = "echo 'VOLUME GROUP:           rootvg'"
		restore = `while [ $# -gt 1 ]; do case $1 in -f) from=$2; shift;; -d) to=$2; shift;; esac; shift; done; mkdir -p "$(dirname "$to/$1")"; cp "$from" "$to/$1"`
	)
	for name, c := range map[string]struct {
		vg, pack, list, restore, want string
	}{
		"an image inside rootvg":          {"", pack, list, restore, "use a directory outside"},
		"good":                            {"", pack + success, list, restore, ""},
		"a volume group":                  {"datavg", pack + success, list, restore, ""},
		"status 0 without success":        {"", pack, list, restore, "exit status 0, and does not report success"},
		"success with another status":     {"", pack + success + "; exit 1", list, restore, "exit status 1, but reports success"},
		"a file has vanished":             {"", pack + "echo '0512-003 mksysb may not have been able to archive some files.'; exit 1", list, restore, ""},
		"that warning with a failure":     {"", pack + "echo '0512-003 mksysb may not have been able to archive some files.'; exit 2", list, restore, "exit status 2"},
		"a full file system":              {"", "echo '0511-089 Cannot write' >&2; exit 1", list, restore, "0511-089"},
		"an image that cannot be listed":  {"", pack + success, "echo '0512-054 listvgbackup: File does not exist or is empty.'; exit 1", restore, "0512-054"},
		"an image that asks for volume 2": {"", pack + success, list, "echo 'Mount volume 2'; exit 1", "no file can be restored"},
		"an image of last week":           {"", pack + success, list, restore + `; echo old > "$to/$1"`, "is not the one of this backup"},
	} {
		root, programs := t.TempDir(), t.TempDir()
		inside := "" // what lsvgfs shows
		if strings.Contains(c.want, "outside") {
			inside = "stat -c %m " + root
		}
		data := "image.data"
		if c.vg != "" {
			data = "tmp/vgdata/datavg/datavg.data"
		}
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(root, data)), 0o755))
		write(t, filepath.Join(root, data), "DATE_TIME= today\n")
		for program, script := range map[string]string{"mksysb": c.pack, "savevg": c.pack, "lsmksysb": c.list, "restorevgfiles": c.restore, "lsvgfs": inside} {
			head := "#!/bin/sh\nROOT=" + root + " DATA=" + data + "\n"
			must(t, os.WriteFile(filepath.Join(programs, program), []byte(head+script+"\n"), 0o755))
		}
		s, about := newStore(t), system
		about.Format = "mksysb"
		image := AIXImage{VolumeGroup: c.vg, Root: root, Shell: func(line string, judge func(int, *Output) (catalog.Report, error)) Command {
			return Command{Path: "sh", Args: []string{"-c", line}, Env: []string{"PATH=" + programs + ":" + searchPath}, Judge: judge}
		}}
		i, err := s.TakeFile(t.Context(), about, image.Write, Options{})
		if c.want == "" && (err != nil || i.Sum.Size != 17) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %+v, %v", name, i.Sum, err)
		}
		if left := names(t, s, system.Subject.String()); c.want != "" && len(left) != 1 {
			t.Errorf("%s: left: %q", name, left)
		}
	}
}
