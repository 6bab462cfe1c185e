package verify_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// inRooms puts n1 and n2 into two rooms, each with a whole mirror, and the witness n3 into a third place.
func inRooms(in *verify.Input, d *cluster.Definition) {
	witnessed(in)
	in.Active = true
	d.Sites = []cluster.Site{{Name: "a", MirrorPools: []string{"pa"}}, {Name: "b", MirrorPools: []string{"pb"}}, {Name: "c"}}
	d.Nodes[0].Site, d.Nodes[1].Site, d.Nodes[2].Site = "a", "b", "c"
	d.VolumeGroups, d.FileSystems = []cluster.VolumeGroup{{Name: "vg"}}, nil
	g := &d.ResourceGroups[0]
	g.VolumeGroups, g.FileSystems, g.ForcedVaryon = []string{"vg"}, nil, true
	in.Nodes["n1"].Spreads = map[string]lvm.Spread{"vg": {Pools: map[string]string{"hdisk1": "pa", "hdisk2": "pb"},
		Copies: map[string][][]string{"data": {{"hdisk1", "hdisk2"}}}}}
}

func spoiledRooms(node string, spoil func(in *verify.Input, d *cluster.Definition)) plant {
	return plant{node, func(in *verify.Input, d *cluster.Definition, _ *verify.Facts) { inRooms(in, d); spoil(in, d) }}
}

var sitePlants = map[string]plant{
	"V1808": spoiledRooms("", func(_ *verify.Input, d *cluster.Definition) { d.Nodes[2].Site = "a" }),
	"V1809": spoiledRooms("", func(in *verify.Input, d *cluster.Definition) {
		in.Nodes["n1"].Deadman.Class, d.FenceDevices[0].Site = "process", "a"
	}),
	"V1810": spoiledRooms("", func(in *verify.Input, _ *cluster.Definition) { in.Nodes["n1"].Spreads = nil }),
	"V1811": spoiledRooms("", func(_ *verify.Input, d *cluster.Definition) { d.Nodes[2].Site = "" }),
	"V1812": spoiledRooms("n1", func(in *verify.Input, _ *cluster.Definition) {
		in.Nodes["n1"].Spreads["vg"].Copies["log"] = [][]string{{"hdisk1"}}
	}),
	"V1813": spoiledRooms("", func(_ *verify.Input, d *cluster.Definition) { d.ServiceIPs[0].Site = "a" }),
}

func init() { maps.Copy(plants, sitePlants) }

func TestSoundRoomsHaveNoFindings(t *testing.T) {
	in := healthy()
	inRooms(in, in.Definition)
	in.Only = func(id string) bool { _, ofSites := sitePlants[id]; return ofSites }
	if r := verify.Run(in); len(r.Findings) > 0 || r.Checks != len(sitePlants) {
		t.Errorf("%d checks found %+v", r.Checks, r.Findings)
	}
}

// A device that asks the server itself proves nothing about a dark room, wherever the device stands.
func TestOnlyADeviceThatOutlivesTheRoomProves(t *testing.T) {
	for agent, want := range map[string]string{"/sbin/fence_apc": "", "/sbin/fence_ipmilan": "would not answer", "/sbin/fence_lpar": "would not answer"} {
		in := healthy()
		inRooms(in, in.Definition)
		in.Nodes["n1"].Deadman.Class = "process"
		in.Definition.FenceDevices[0].Agent, in.Definition.FenceDevices[0].Site = agent, "c"
		in.Only = func(id string) bool { return id == "V1809" }
		if f := verify.Run(in).Findings; (len(f) > 0) != (want != "") || len(f) > 0 && !strings.Contains(f[0].Saw, want) {
			t.Errorf("%s: %+v", agent, f)
		}
	}
}

func TestFileAloneShowsMistakesInSites(t *testing.T) {
	for site, want := range map[string]string{"c": "", "C": "V1811", "a": "V1808"} {
		in := healthy()
		d := in.Definition
		inRooms(in, d)
		d.Nodes[2].Site, d.ResourceGroups[0].VolumeGroups = site, nil
		r := verify.Alone("c.yaml", d)
		if got := strings.Join(r.Warnings, "\n"); len(r.Faults) > 0 || !strings.Contains(got, want) || want == "" && strings.Contains(got, "V18") {
			t.Errorf("the witness in site %s: %+v", site, r)
		}
	}
}
