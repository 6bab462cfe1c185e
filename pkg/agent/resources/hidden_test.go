package resources

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/scheduler/rework"
)

// realDirectories stands in for an executor that finds nothing wrong, and looks at real mount points.
type realDirectories struct {
	executor.Executor
	status executor.Status
}

func (realDirectories) Validate(context.Context, executor.Resource) error { return nil }
func (realDirectories) Hides(r executor.Resource) string {
	return executor.FileIn(r.FileSystem.MountPoint)
}

func (x realDirectories) Probe(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: x.status}
}

func TestNewFileSystemMustNotHideFilesOfARunningApplication(t *testing.T) {
	for _, tc := range []struct {
		name                                 string
		files, noApp, mounted, replaces, bad bool
	}{
		{name: "files under a running application", files: true, bad: true},
		{name: "only empty directories"},
		{name: "no application", files: true, noApp: true},
		{name: "an earlier attempt has mounted it", files: true, mounted: true},
		{name: "a new device, for which the application stops", files: true, replaces: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			point := t.TempDir()
			file := filepath.Join(point, "base", "table")
			err := os.Mkdir(filepath.Dir(file), 0o700)
			if err == nil && tc.files {
				err = os.WriteFile(file, nil, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			define := func(device string) *cluster.Definition {
				d, g := membertest.Definition("n1"), cluster.ResourceGroup{Name: "db", Nodes: []string{"n1"}}
				d.ApplicationControllers = []cluster.ApplicationController{{Name: "app", StartScript: "/start", StopScript: "/stop"}}
				if !tc.noApp {
					g.Applications = []string{"app"}
				}
				if device != "" {
					d.FileSystems, g.FileSystems = []cluster.FileSystem{{Name: "data", Device: device, MountPoint: point}}, []string{"data"}
				}
				d.ResourceGroups = []cluster.ResourceGroup{g}
				return d
			}
			old, x := define(""), realDirectories{status: executor.Stopped}
			if tc.replaces {
				old = define("/dev/sdb")
			}
			if tc.mounted {
				x.status = executor.Running
			}
			w, err := Resolve(rework.Between(old, define("/dev/sdc"), "db"), "db", "n1")
			if err != nil {
				t.Fatal(err)
			}
			err = w.Check(t.Context(), executor.Registry{executor.KindFileSystem: x, executor.KindApplication: x})
			if (err != nil) != tc.bad || tc.bad && !strings.Contains(err.Error(), file) {
				t.Errorf("Check returned: %v", err)
			}
		})
	}
}
