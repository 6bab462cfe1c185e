//go:build linux

package e2e

import (
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// newVolumeGroup adds a volume group on AIX. Every node learns of it before it is used, no two nodes have it varied on
// (checked by watchStorage), and it moves with its group.
func (w *aixWorld) newVolumeGroup(t *testing.T) {
	w.whole()
	const first, second = "00f6f42a8bd9ee70", "00f6f42a8bd9ee71"
	for i, n := range w.nodes {
		w.storage(n, func(x *fake.World) {
			for d, id := range []string{first, second} {
				x.Shared.Disks[id] = &fake.Disk{Policy: "no_reserve"}
				x.ODM.Disks["hdisk"+string(rune('3'+i))+string(rune('0'+d))] = id
			}
		})
	}
	from := w.online(group)
	to := w.other(from)
	w.expect("a new volume group", w.run(to, "clmgr", "add", "file_system", "/more", "VOLUME_GROUP=morevg", "PHYSICAL_VOLUMES="+first, "RESOURCE_GROUP="+group, "SIZE=1G"), 0,
		"was created on node "+from+" and added to group "+group)
	for _, n := range w.nodes {
		if out := w.emulated(n, "lsvg"); !strings.Contains(out, "morevg") {
			t.Errorf("%s has not learned of it: %s", n, out)
		}
	}
	w.must(from, "/bin/sh", "-c", "echo kept >/more/file")
	w.refused(from, 1, []string{"morevg"}, "extend", "volume_group", "morevg", "PHYSICAL_VOLUMES="+first)
	w.expect("one more disk", w.run(to, "clmgr", "extend", "volume_group", "morevg", "PHYSICAL_VOLUMES="+second), 0, "has 1 disk more on node "+from)
	w.place(to)
	if out := w.must(to, "/bin/cat", "/more/file"); out != "kept\n" {
		t.Errorf("%s has %q in it", to, out)
	}
	if out := w.emulated(to, "lsvg", "morevg"); !strings.Contains(out, "TOTAL PVs:          2") {
		t.Errorf("%s does not know the new disk:\n%s", to, out)
	}
	if out := w.must(from, "clmgr", "-a", "VOLUME_GROUP,CURRENT_NODE", "query", "physical_volume", second); out != "VOLUME_GROUP=\"morevg\"\nCURRENT_NODE=\""+to+"\"\n" {
		t.Errorf("clmgr query physical_volume: %s", out)
	}
}
