package aix

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func TestExtend(t *testing.T) {
	m := machines(t, 1)[0]
	x, r := m.sys.FileSystems(), m.fs(1)
	refuses := func(g executor.Growth, want string) {
		t.Helper()
		if _, err := x.Extend(t.Context(), r, g); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, wanted %q", g, err, want)
		}
	}
	refuses(executor.Growth{Bytes: 1 << 40}, "is not mounted")
	for _, s := range []struct {
		x executor.Executor
		r executor.Resource
	}{{m.sys.VolumeGroups(), vg(1)}, {x, r}} {
		if res := s.x.Start(t.Context(), s.r); res.Err != nil || res.Status != executor.Running {
			t.Fatalf("%+v", res)
		}
	}
	refuses(executor.Growth{Bytes: 1 << 30, More: true}, "/etc/filesystems")
	m.change(func(w *fake.World) {
		w.ODM.FileSystems[r.FileSystem.MountPoint] = &fake.Stanza{Dev: r.FileSystem.Device, Mount: "false", Vfs: "jfs2"}
	})
	const gib = 1 << 30 // the file system has 5 GiB
	for _, s := range []struct {
		g             executor.Growth
		before, after int64
	}{{executor.Growth{Bytes: gib, More: true}, 5 * gib, 6 * gib}, {executor.Growth{Bytes: 7 * gib}, 6 * gib, 7 * gib}, {executor.Growth{Bytes: 7 * gib}, 7 * gib, 7 * gib},
		{executor.Growth{Bytes: 1000, More: true}, 7 * gib, 7*gib + partitionBytes}} {
		if e, err := x.Extend(t.Context(), r, s.g); err != nil || e.Before != s.before || e.After != s.after {
			t.Errorf("%+v: %+v, %v", s.g, e, err)
		}
	}
	refuses(executor.Growth{Bytes: gib}, "does not shrink") // chfs would shrink it
	refuses(executor.Growth{}, "set SIZE")
	m.fault(fake.Fault{Command: "chfs", Mode: "fail", Text: "0516-404 allocp: This system cannot fulfill the allocation request."})
	refuses(executor.Growth{Bytes: gib, More: true}, "0516-404 allocp")
}

const partitionBytes = 131072 * 512 // of the emulator
