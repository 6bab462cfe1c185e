package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// A volume that is in use but does not answer is not reported as merely active.
func TestRepositoryCondition(t *testing.T) {
	l := newLab(t)
	for _, name := range []string{"r1", "r2", "r3"} {
		if got := l.run("add", "repository", name, "DEVICE=/dev/"+name); got.status != 0 {
			t.Fatal(got.errors)
		}
	}
	l.backend.Change(func(st *api.Status) {
		st.Cluster.Repository = &api.Repository{Name: "r1", Device: "/dev/r1", Sentence: "this node does not reach the volume: it hangs"}
		st.Cluster.Backups = []api.Backup{{Name: "r2", Device: "/dev/r2", State: api.BackupUnusable, Sentence: "node2 cannot read it"}}
	})
	for name, want := range map[string]string{"r1": "this node does not reach the volume: it hangs", "r2": "unusable: node2 cannot read it", "r3": "UNKNOWN"} {
		if got := l.run("query", "repository", name); got.status != 0 || !strings.Contains(got.out, `CONDITION="`+want+`"`) {
			t.Errorf("%s: status %d\n%s%s", name, got.status, got.out, got.errors)
		}
	}
}

// Volumes are added by a name and a device, or several at once by their paths or AIX disks: all of them or none.
func TestAddRepositories(t *testing.T) {
	for _, tc := range []struct {
		line, want string // want is the resulting definition, or the refusal
		status     int
	}{
		{"add repository r1 DEVICE=/dev/x", "r1=/dev/x", 0},
		{"add repository /dev/disk/by-id/wwn-1,/shared/two.vol", "wwn-1=/dev/disk/by-id/wwn-1 two.vol=/shared/two.vol", 0},
		{"add rp hdisk2,hdiskpower3", "hdisk2=/dev/hdisk2 hdiskpower3=/dev/hdiskpower3", 0},
		{"add repository hdisk2 DEVICE=/dev/other", "hdisk2=/dev/other", 0},
		{"add repository /dev/x,r2", "use paths or AIX disks only", exit.Incorrect},
		{"add repository r1,r2", "use paths or AIX disks only", exit.Incorrect},
		{"add repository /dev/x DEVICE=/dev/y", "together with a path", exit.Incorrect},
		{"add repository /a/x,/b/x", "it already exists", exit.Failed},
		{"add repository /dev/%", "is not a valid name", exit.Incorrect},
		{"add repository r1", "DEVICE", exit.Missing},
		{"add repository r1 DEVICE=/dev/x LOST=yes", "has no attribute LOST", exit.NotFound},
	} {
		l := newLab(t)
		had := len(l.def().Repositories)
		got := l.run(strings.Fields(tc.line)...)
		var out []string
		for _, r := range l.def().Repositories[had:] {
			out = append(out, r.Name+"="+r.Device)
		}
		switch {
		case got.status != tc.status:
			t.Errorf("%s: status %d, wanted %d: %s", tc.line, got.status, tc.status, got.errors)
		case tc.status == 0 && strings.Join(out, " ") != tc.want:
			t.Errorf("%s: %v", tc.line, out)
		case tc.status != 0 && (len(out) != 0 || !strings.Contains(got.errors, tc.want)):
			t.Errorf("%s: %v, %q", tc.line, out, got.errors)
		}
	}
}
