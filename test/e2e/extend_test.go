//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"
)

// One command on another node enlarges a file system that an application is using, and it keeps its size wherever the
// group moves.
func TestExtendFileSystem(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root may mount an image")
	}
	t.Parallel()
	need(t, "mkfs.ext4", "mkfs.xfs", "xfs_growfs")
	w := begin(t, setup{})
	w.onlineOn(group, "node1")
	w.must("node1", "sh", "-ec", "truncate -s 320M /shared/big.img && mkfs.xfs -q /shared/big.img")
	w.clmgr("node1", "add", "file_system", "big", "DEVICE=/shared/big.img", "MOUNT_POINT=/big", "TYPE=xfs", "OPTIONS=loop")
	w.clmgr("node1", "modify", "resource_group", group, "FILESYSTEM=app_fs,big")
	size := func(node string) string {
		return strings.TrimSpace(w.must(node, "sh", "-c", "df -m --output=size /big | tail -1"))
	}
	before := size("node1")

	w.expect("more", w.run("node2", "clmgr", "extend", "file_system", "big", "SIZE=+200M"), 0, "file system big has ", " on node node1; it had ")
	after := size("node1")
	if len(before) != 3 || after <= before || after < "440" {
		t.Errorf("%s MiB before, %s MiB after", before, after)
	}
	w.expect("as it is", w.run("node3", "clmgr", "extend", "file_system", "/big"), 0, "still has", "on node node1")
	w.refused("node2", 1, []string{"does not shrink file systems"}, "extend", "file_system", "big", "SIZE=100M")
	w.refused("node2", 4, []string{"a number with a unit"}, "extend", "file_system", "big", "SIZE=100")
	w.refused("node2", 2, []string{"there is no file system nosuch"}, "extend", "file_system", "nosuch")
	w.clmgr("node1", "move", "resource_group", group, "NODE=node2")
	if now := size("node2"); now != after {
		t.Errorf("%s MiB on node2, wanted %s", now, after)
	}
	if !strings.Contains(w.must("node1", "cat", "/var/log/holdfast/adm/audit.log"), `"what":"extend file_system big SIZE=+209715200 bytes"`) {
		t.Error("the holder has no record of it")
	}
}
