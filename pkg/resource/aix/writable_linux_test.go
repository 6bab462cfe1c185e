package aix

import (
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestReadOnlyFileSystemIsUnusable(t *testing.T) {
	m := machines(t, 1)[0]
	started(t, m.sys.VolumeGroups(), vg(0))
	x, r := m.sys.FileSystems(), m.fs(0)
	options := r.FileSystem.Options
	r.FileSystem.Options = "ro"
	started(t, x, r)
	if res := x.Monitor(t.Context(), r, 0); res.Status != executor.Running || res.Err != nil {
		t.Errorf("it is to be read-only: %+v", res)
	}
	r.FileSystem.Options = options
	if res := x.Monitor(t.Context(), r, 0); res.Status != executor.Running || res.Err != nil {
		t.Errorf("new options count from the next start: %+v", res)
	}
	x.record(r.FileSystem, named(r.FileSystem)) // as if it had been mounted for writing, and had become read-only
	if res := x.Monitor(t.Context(), r, 0); !errors.Is(res.Err, executor.ErrUnusable) {
		t.Errorf("%+v", res)
	}
}
