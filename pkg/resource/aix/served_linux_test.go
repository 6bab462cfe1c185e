package aix

import (
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func TestOtherVolumeGroupIsNeitherVariedOnNorImported(t *testing.T) {
	m, r := machines(t, 1)[0], vg(0)
	x := m.sys.VolumeGroups()
	if res := x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res.Err)
	}
	id := x.Identify(t.Context(), r)
	ctx := executor.WithExpected(t.Context(), executor.Expected{ID: id})
	if err := errors.Join(x.Stop(ctx, r).Err, x.Start(ctx, r).Err, x.Stop(ctx, r).Err); err != nil || id == "" || x.Identify(ctx, r) != "" {
		t.Fatalf("the identity is %q: %v", id, err)
	}
	refuses := func(when string) {
		t.Helper()
		res := x.Start(ctx, r)
		if _, other := errors.AsType[*executor.OtherDataError](res.Err); !other || res.Status != executor.Stopped {
			t.Errorf("%s: %+v", when, res)
		}
	}
	m.change(func(w *fake.World) {
		w.ODM.Groups["vg0"] = w.ODM.Groups["vg1"]
		delete(w.ODM.Groups, "vg1")
	})
	refuses("another one was imported under its name")
	m.change(func(w *fake.World) { delete(w.ODM.Groups, "vg0") })
	r.VolumeGroup.AutoImport, r.VolumeGroup.PhysicalVolumes = true, vg(1).VolumeGroup.PhysicalVolumes
	refuses("the definition names the disks of another")
}
