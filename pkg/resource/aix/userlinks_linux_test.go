package aix

import (
	"errors"
	"os"
	"testing"
)

func TestUsersLinkRedirectsNoMountOrExportOnAIX(t *testing.T) {
	home := t.TempDir()
	link := home + "/out"
	if err := errors.Join(os.Symlink(t.TempDir(), link), os.Lchown(link, 4711, 4711), os.Chown(home, 4711, 4711)); err != nil {
		t.Skip("another user's files need root: ", err)
	}
	m := machines(t, 1)[0]
	m.master()
	started(t, m.sys.VolumeGroups(), vg(0))
	fs, export := m.fs(0), m.export(0)
	fs.FileSystem.MountPoint, export.Export.Directory = link, link
	refused(t, m.sys.FileSystems(), fs, "chown -h root")
	refused(t, m.sys.Exports(), export, "chown -h root")
	if m.sys.FileSystems().Strayed(t.Context(), fs) == nil || m.sys.Exports().Strayed(t.Context(), export) == nil {
		t.Error("a running group would not warn of the link")
	}
}
