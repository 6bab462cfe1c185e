package aix

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func TestMakeFileSystem(t *testing.T) {
	m := machines(t, 2)
	x, r := m[0].sys.VolumeGroups(), vg(1)
	data := executor.NewFileSystem{Name: "newlv", Bytes: 1<<30 + 1, MountPoint: "/new"}
	refuses := func(n executor.NewFileSystem, want string) {
		t.Helper()
		if _, err := x.Make(t.Context(), r, n); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, wanted %q", n, err, want)
		}
	}
	refuses(data, "is not varied on")
	if res := x.Start(t.Context(), r); res.Err != nil || res.Status != executor.Running {
		t.Fatalf("%+v", res)
	}
	refuses(executor.NewFileSystem{Name: "newlv", Bytes: 1, Type: "ext4"}, "use jfs2")
	m[0].fault(fake.Fault{Command: "crfs", Mode: "fail", Text: "crfs: 0506-972 Cannot create jfs2 file system.", Times: 1})
	refuses(data, "0506-972")
	device, err := x.Make(t.Context(), r, data) // nothing is left of the first attempt
	if err != nil || device != "/dev/newlv" {
		t.Fatalf("%q, %v", device, err)
	}
	refuses(data, "0516-360")
	if out := m[0].must("lsfs", "-c", "/new"); !strings.Contains(out, "/new:/dev/newlv:jfs2:::2228224:rw:no:no") {
		t.Errorf("%s", out)
	}
	if res := x.Stop(t.Context(), r); res.Status != executor.Stopped {
		t.Fatalf("%+v", res)
	}
	if res := m[1].sys.VolumeGroups().Start(t.Context(), r); res.Status != executor.Running {
		t.Fatalf("%+v", res)
	}
	if out := m[1].must("lsfs", "-c", "/new"); !strings.Contains(out, "/new:/dev/newlv:jfs2") {
		t.Errorf("the next node has not learned of it: %s", out)
	}
	y := m[1].sys.VolumeGroups()
	if err := x.Unmake(t.Context(), r, "newlv", "/new", false); err == nil {
		t.Error("it was removed on a node without the volume group")
	}
	if err := y.Unmake(t.Context(), r, "otherlv", "/new", true); err == nil || !strings.Contains(err.Error(), "nothing was removed") {
		t.Errorf("another one: %v", err)
	}
	if err := y.Unmake(t.Context(), r, "newlv", "/new", false); err != nil {
		t.Error(err)
	}
	if out, _ := m[1].command("lsfs", "-c", "/new"); strings.Contains(out, "newlv") {
		t.Errorf("%s", out)
	}
}
