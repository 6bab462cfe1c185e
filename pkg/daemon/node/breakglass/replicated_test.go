package breakglass

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReplicatedGroupIsRefused(t *testing.T) {
	b := newBench(t, "")
	b.o.File, b.o.Confirm = filepath.Join(b.dir, "cluster.yaml"), "g n2 n3"
	const file = `name: c
nodes:
  - {name: n1, addresses: {net1: 10.1.0.1/24}}
  - {name: n2, addresses: {net1: 10.1.0.2/24}}
  - {name: n3, addresses: {net1: 10.1.0.3/24}}
networks: [{name: net1}]
mirrored_disks: [{name: shop, disk: /dev/vg0/shop}]
resource_groups: [{name: g, nodes: [n1, n2], mirrored_disks: [shop]}]
`
	if err := os.WriteFile(b.o.File, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	refusedWith(t, b.start(), "group g is replicated (mirrored_disk shop)", "clmgr confirm data_loss g NODE=n1")
	if marks := b.marks(); len(marks) > 0 {
		t.Errorf("marks: %v", marks)
	}
}
