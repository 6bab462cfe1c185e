package verify_test

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// withMirror puts the healthy cluster's file system on a mirrored disk, which is primary on n1.
func withMirror(in *verify.Input, onN2 verify.Mirror) {
	d := in.Definition
	d.MirroredDisks = []cluster.MirroredDisk{{Name: "app_disk", Disk: "/dev/vg0/app", Network: "net2"}}
	d.ResourceGroups[0].MirroredDisks, d.ResourceGroups[0].Nodes = []string{"app_disk"}, []string{"n1", "n2"}
	d.FileSystems[0].Device = "/dev/holdfast/app_disk"
	in.Nodes["n1"].Devices = map[string]verify.Device{"/dev/holdfast/app_disk": {Exists: true, Kind: "block", Type: "ext", UUID: "u-1"}}
	in.Nodes["n2"].Devices = map[string]verify.Device{"/dev/holdfast/app_disk": {}}
	in.Nodes["n1"].Mirrors = map[string]verify.Mirror{"app_disk": {Version: "8.4.11"}}
	in.Nodes["n2"].Mirrors = map[string]verify.Mirror{"app_disk": onN2}
}

func init() {
	for id, m := range map[string]verify.Mirror{"V0420": {Unusable: "the program drbdsetup is not installed"}, "V0421": {Version: "9.2.8"},
		"V0422": {Service: true}, "V0423": {AutoPromotes: true}, "V0424": {SeenByLVM: true}, "V0425": {BootLine: 3},
		"V0426": {Swaps: []string{"/app/swap"}}, "V0427": {Stoppers: []string{"drbd-graceful-down.service"}}} {
		plants[id] = plant{"n2", func(in *verify.Input, _ *cluster.Definition, _ *verify.Facts) { withMirror(in, m) }}
	}
}

func TestStandbyOfMirrorRaisesNoAlarm(t *testing.T) {
	in := healthy()
	withMirror(in, verify.Mirror{Version: "8.4.11"})
	for _, f := range verify.Run(in).Findings {
		t.Errorf("%s %s %s: %s", f.Check, f.Node, f.Object, f.Saw)
	}
}

func TestSystemLogsMustNotBeMirrored(t *testing.T) {
	for point, want := range map[string]int{"/var/log": 1, "/var/log/journal": 1, "/var/log/shop": 0} {
		in := healthy()
		withMirror(in, verify.Mirror{})
		in.Definition.FileSystems[0].MountPoint, in.Only = point, func(id string) bool { return id == "V0426" }
		if found := verify.Run(in).Findings; len(found) != want {
			t.Errorf("%s: %+v", point, found)
		}
	}
}
