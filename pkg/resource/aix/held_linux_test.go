package aix

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func expectStatus(t *testing.T, what string, res executor.Result, want executor.Status) {
	t.Helper()
	if res.Status != want || res.Err != nil {
		t.Fatalf("%s: %+v, wanted %s", what, res, want)
	}
}

func TestFileSystemIsReleasedAfterItsNameHasMovedOnAIX(t *testing.T) {
	m := machines(t, 1)[0]
	expectStatus(t, "vary on", m.sys.VolumeGroups().Start(t.Context(), vg(0)), executor.Running)
	x, plain, r := m.sys.FileSystems(), m.fs(0), m.fs(0)
	expectStatus(t, "start", x.Start(t.Context(), plain), executor.Running)
	link := filepath.Join(t.TempDir(), "device")
	r.FileSystem.Device = link
	if err := os.Symlink(plain.FileSystem.Device, link); err != nil {
		t.Fatal(err)
	}
	expectStatus(t, "first look", x.Probe(t.Context(), r), executor.Running)
	if err := errors.Join(os.Remove(link), os.Symlink("/dev/lv1", link)); err != nil {
		t.Fatal(err)
	}
	x = New(m.sys.o).FileSystems() // the daemon was restarted
	expectStatus(t, "probe", x.Probe(t.Context(), r), executor.Running)
	if len(x.Strayed(t.Context(), r)) == 0 {
		t.Error("the name that has moved is not reported")
	}
	expectStatus(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	if m.mounted(plain) {
		t.Error("it is still mounted")
	}
}

func TestRawDiskIsKeptWhenCopyHasSamePVID(t *testing.T) {
	m := machines(t, 1)[0]
	m.spare()
	x, r := m.sys.RawDisks(), rawDisk(1)
	expectStatus(t, "start", x.Start(t.Context(), r), executor.Running)
	m.change(func(w *fake.World) { w.ODM.Disks["hdisk20"] = freePVID(1) })
	expectStatus(t, "probe", x.Probe(t.Context(), r), executor.Running)
	m.change(func(w *fake.World) { w.ODM.Disks["hdisk20"], w.ODM.Disks["hdisk21"] = freePVID(0), freePVID(7) })
	expectStatus(t, "probe after the PVID was overwritten", x.Probe(t.Context(), r), executor.Running)
	if len(x.Strayed(t.Context(), r)) == 0 {
		t.Error("the lost PVID is not reported")
	}
	expectStatus(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
}

func TestServiceAddressOnLoopbackIsLeftAloneOnAIX(t *testing.T) {
	m := machines(t, 1)[0]
	x, r := m.sys.ServiceIP(), ip(0)
	m.change(func(w *fake.World) {
		w.Run.Interfaces = append(w.Run.Interfaces, &fake.Interface{Name: "lo0", Addresses: []string{"127.0.0.1/8", r.IP.Address + "/32"}})
	})
	expectStatus(t, "probe", x.Probe(t.Context(), r), executor.Stopped)
	expectStatus(t, "start", x.Start(t.Context(), r), executor.Running)
	expectStatus(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
	if left := see(m, func(w *fake.World) []string { return w.Run.Interfaces[3].Addresses }); len(left) != 2 {
		t.Errorf("lo0 has %v", left)
	}
}
