package linux

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

func TestDeviceWithoutExpectedFileSystemIsRefused(t *testing.T) {
	dir := t.TempDir()
	ext4, empty, swap := image(t, dir, "ext4"), dir+"/empty", dir+"/swap"
	check(t, errors.Join(os.WriteFile(empty, make([]byte, 4<<20), 0o600), os.WriteFile(swap, make([]byte, 4<<20), 0o600)))
	tool(t, "mkswap", swap)
	x := newFS(t)
	for _, c := range []struct{ device, fsType, refusal string }{
		{ext4, "ext4", ""}, {ext4, "", ""}, {empty, "gpfs", ""}, {dir + "/missing", "ext4", ""},
		{ext4, "xfs", "contains ext4 and not xfs"}, {empty, "ext4", "no file system was found"}, {swap, "", "contains swap"},
	} {
		err := x.CheckContent(t.Context(), fileSystem("fs", c.device, dir+"/mnt", c.fsType, "loop"))
		if errors.Is(err, ondisk.ErrNoFileSystem) != (c.device == empty && err != nil) {
			t.Errorf("%s as %q: only the empty disk may count as blank: %v", c.device, c.fsType, err)
		}
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s as %q: %v, wanted %q", c.device, c.fsType, err, c.refusal)
		}
	}
}
