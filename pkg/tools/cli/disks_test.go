package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// diskLab has two AIX nodes with different names for the same disks.
func diskLab(t *testing.T) (*lab, *api.RemoteRequest) {
	l := newLab(t)
	l.backend.SetYAML(threeNodes + `raw_disks: [{name: redo, device: 00c0000000000a05}]
resource_groups: [{name: rg1, nodes: [node1, node2], raw_disks: [redo]}]
`)
	asked := &api.RemoteRequest{}
	const gib = 1 << 30
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		if r.Disks == nil {
			*asked = r
			return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone, Device: "/dev/one"}}}, nil
		}
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{
			{Node: "node1", State: api.RemoteDone, Disks: []api.Disk{{Name: "hdisk0", ID: "00c0000000000a01", Bytes: 50 * gib, VolumeGroup: "rootvg", State: "active"},
				{Name: "hdisk1", ID: "00c0000000000a03", Bytes: 10 * gib, VolumeGroup: "datavg", State: "active"}, {Name: "hdisk2", ID: "00c0000000000a04", Bytes: 20 * gib},
				{Name: "hdisk3", ID: "00c0000000000a05", Bytes: gib}, {Name: "hdisk9", Bytes: gib}}},
			{Node: "node2", State: api.RemoteDone, Disks: []api.Disk{{Name: "hdisk0", ID: "00c0000000000a02", Bytes: 50 * gib, VolumeGroup: "rootvg", State: "active"},
				{Name: "hdisk1", ID: "00c0000000000a04", Bytes: 20 * gib}, {Name: "hdisk5", ID: "00c0000000000a03", Bytes: 10 * gib}}},
			{Node: "node3", State: api.RemoteUnreachable, Detail: "the node cannot be reached: nothing was done there"}}}, nil
	}
	return l, asked
}

func TestQueryPhysicalVolume(t *testing.T) {
	l, _ := diskLab(t)
	got := l.run("query", "physical_volume")
	want := `hdisk0          00c0000000000a01   rootvg          active         50GiB  node1
hdisk1          00c0000000000a03   datavg          active         10GiB  node1,node2
hdisk2          00c0000000000a04   None                           20GiB  node1,node2
hdisk3          00c0000000000a05   None                            1GiB  node1 (raw_disk redo)
hdisk9          none               None                            1GiB  node1
hdisk0          00c0000000000a02   rootvg          active         50GiB  node2
`
	if got.status != exit.OK || got.out != want || !strings.Contains(got.errors, "could not ask node node3") {
		t.Errorf("%d\n%s\n%s", got.status, got.out, got.errors)
	}
	for line, want := range map[string]string{
		"query pv TYPE=available":                              "hdisk2          00c0000000000a04   None                           20GiB  node1,node2\nhdisk9          none               None                            1GiB  node1\n",
		"-a PVID,VOLUME_GROUP,NAMES query disk hdisk5":         "PVID=\"00c0000000000a03\"\nVOLUME_GROUP=\"datavg\"\nNAMES=\"node1:hdisk1,node2:hdisk5\"\n",
		"-a NAME,CURRENT_NODE,MEGABYTES q pv 00c0000000000a03": "NAME=\"hdisk1\"\nCURRENT_NODE=\"node1\"\nMEGABYTES=\"10240\"\n",
	} {
		if got := l.run(strings.Fields(line)...); got.status != exit.OK || got.out != want {
			t.Errorf("%s: %d\n%s%s", line, got.status, got.out, got.errors)
		}
	}
	for line, want := range map[string]string{"query pv hdisk77": "there is no disk hdisk77 on node1 and node2", "query pv TYPE=tape": "all or available"} {
		if got := l.run(strings.Fields(line)...); got.status == exit.OK || !strings.Contains(got.errors, want) {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

// A disk given by its local name is passed on by its cluster-wide identifier. Nothing is done unless the name
// identifies exactly one disk.
func TestShortDiskNamesAreResolved(t *testing.T) {
	l, asked := diskLab(t)
	const begin = "add file_system one MOUNT_POINT=/one VOLUME_GROUP=newvg SIZE=1G RESOURCE_GROUP=rg1 PHYSICAL_VOLUMES="
	for disks, want := range map[string]string{"hdisk1": "hdisk1 is not the same disk on each node", "hdisk8": "no node has a disk hdisk8", "hdisk9": "chdev -l hdisk9 -a pv=yes"} {
		if got := l.run(strings.Fields(begin + disks)...); got.status == exit.OK || !strings.Contains(got.errors, want) || asked.Make != nil {
			t.Errorf("%s: %+v, %+v", disks, got, asked.Make)
		}
	}
	if got := l.run(strings.Fields(begin + "hdisk2,00c0000000000a0f")...); got.status != exit.OK || asked.Make == nil || strings.Join(asked.Make.Disks, " ") != "00c0000000000a04 00c0000000000a0f" {
		t.Errorf("%+v, %+v", got, asked.Make)
	}
	if v := l.def().VolumeGroup("newvg"); v == nil || strings.Join(v.PhysicalVolumes, " ") != "00c0000000000a04 00c0000000000a0f" {
		t.Errorf("%+v", v)
	}
	if got := l.run("extend", "vg", "newvg", "PHYSICAL_VOLUMES=hdisk2"); got.status != exit.OK || asked.Storage == nil || strings.Join(asked.Storage.Disks, "") != "00c0000000000a04" {
		t.Errorf("%+v, %+v", got, asked.Storage)
	}
}
