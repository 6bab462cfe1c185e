package resources

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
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

// oldCopy stands in for an executor whose mounts all hide a file.
type oldCopy struct{ realDirectories }

func (oldCopy) Uncovers(r executor.Resource) string { return r.FileSystem.MountPoint + "/old" }

func TestReleaseMustNotUncoverFilesForAnApplication(t *testing.T) {
	define := func(change func(*cluster.Definition, *cluster.ResourceGroup)) *cluster.Definition {
		d := membertest.Definition("n1")
		d.ApplicationControllers = []cluster.ApplicationController{{Name: "app", StartScript: "/start", StopScript: "/stop"}}
		d.FileSystems = []cluster.FileSystem{{Name: "data", Device: "/dev/sdb", MountPoint: "/none/data"}}
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1"}, FileSystems: []string{"data"}, Applications: []string{"app"}}}
		change(d, &d.ResourceGroups[0])
		return d
	}
	for name, tc := range map[string]struct {
		change func(*cluster.Definition, *cluster.ResourceGroup)
		bad    bool
	}{
		"removed":                  {func(_ *cluster.Definition, g *cluster.ResourceGroup) { g.FileSystems = nil }, true},
		"moved":                    {func(d *cluster.Definition, _ *cluster.ResourceGroup) { d.FileSystems[0].MountPoint = "/none/dat" }, true},
		"moved up":                 {func(d *cluster.Definition, _ *cluster.ResourceGroup) { d.FileSystems[0].MountPoint = "/none" }, false},
		"a new device":             {func(d *cluster.Definition, _ *cluster.ResourceGroup) { d.FileSystems[0].Device = "/dev/sdc" }, false},
		"the application goes too": {func(_ *cluster.Definition, g *cluster.ResourceGroup) { g.FileSystems, g.Applications = nil, nil }, false},
	} {
		old := define(func(*cluster.Definition, *cluster.ResourceGroup) {})
		w, err := Resolve(reconfig.Between(old, define(tc.change), "db", "n1"), "db", "n1")
		if err != nil {
			t.Fatal(err)
		}
		err = w.Check(t.Context(), executor.Registry{executor.KindFileSystem: oldCopy{}, executor.KindApplication: realDirectories{}})
		if (err != nil) != tc.bad || tc.bad && !strings.Contains(err.Error(), "/none/data/old") {
			t.Errorf("%s: Check returned: %v", name, err)
		}
	}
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
			w, err := Resolve(reconfig.Between(old, define("/dev/sdc"), "db", "n1"), "db", "n1")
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
