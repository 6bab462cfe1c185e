package aix

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// The holder made a logical volume whose name the standby had in another volume group. The group went online without it.
func TestNoStartWithoutVolumeWhoseNameIsTaken(t *testing.T) {
	m := machines(t, 1)[0]
	m.nested()
	m.change(func(w *fake.World) {
		g := w.Shared.Groups[w.ODM.Groups["vg1"].ID]
		g.Volumes["lv2"], g.Timestamp = &fake.Volume{Type: "jfs2", Point: "/arch"}, "ffff"
	})
	m.must("varyonvg", "vg2")
	x := m.sys.AllFileSystems()
	if res := m.sys.VolumeGroups().Start(t.Context(), vg(1)); res.Err != nil {
		t.Fatal(res)
	}
	refused(t, x, all(1), "could not learn logical volume lv2 (/arch)")
	if res := x.Start(t.Context(), all(2)); res.Err != nil {
		t.Fatal(res)
	}
	if res := x.Stop(t.Context(), all(1)); res.Err != nil || len(m.mountsOf(all(2))) != 2 {
		t.Errorf("stop: %+v; the other volume group has %v", res, m.mountsOf(all(2)))
	}
}

// A file system of the volume group was missing in the table, so it was not mounted, and all was said to be well.
func TestFileSystemWithoutStanzaIsReported(t *testing.T) {
	m := machines(t, 1)[0]
	m.nested()
	m.change(func(w *fake.World) {
		k := w.ODM.Groups["vg1"]
		w.Shared.Groups[k.ID].Volumes["arch"], k.Volumes = &fake.Volume{Type: "jfs2", Point: "/arch"}, append(k.Volumes, "arch")
	})
	m.must("varyonvg", "vg1")
	x := m.sys.AllFileSystems()
	if res := x.Start(t.Context(), all(1)); res.Err != nil {
		t.Fatal(res)
	}
	if res := x.Monitor(t.Context(), all(1), 0); res.Status != executor.Degraded || res.Err != nil || !strings.Contains(res.Detail, "/arch") {
		t.Errorf("monitor: %+v", res)
	}
}

func TestVolumeWithoutFileSystemDoesNotKeepGroupFromStarting(t *testing.T) {
	for _, answer := range fake.Answers("mount-column") {
		t.Run(answer, func(t *testing.T) {
			m := machines(t, 1)[0]
			m.answer("mount-column", answer)
			m.must("varyonvg", "vg1")
			m.must("mklv", "-y", "old", "vg1", "1")
			x := m.sys.AllFileSystems()
			started(t, x, all(1))
			if res := x.Monitor(t.Context(), all(1), 0); res.Status != executor.Running {
				t.Errorf("monitor: %+v", res)
			}
			stopped(t, x, all(1))
			m.fault(fake.Fault{Command: "getlvcb", Mode: "fail", Text: "no answer", Times: 1})
			refused(t, x, all(1), "find out whether logical volume lv1 has a file system")

			m.must("crfs", "-v", "jfs2", "-d", "old", "-m", "/arch")
			m.change(func(w *fake.World) { clear(w.ODM.FileSystems) })
			refused(t, x, all(1), "logical volume old has /arch; run: importvg -L vg1")
		})
	}
}
