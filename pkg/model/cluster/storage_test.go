package cluster

import (
	"slices"
	"strings"
	"testing"
)

func storageDefinition() *Definition {
	d := &Definition{Name: "c", Nodes: []Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}},
		VolumeGroups:   []VolumeGroup{{Name: "data-vg"}, {Name: "log"}},
		RawDisks:       []RawDisk{{Name: "redo", Device: "/dev/disk/by-id/wwn-0x1"}},
		NFSExports:     []NFSExport{{Name: "share", Directory: "/data/share"}},
		ResourceGroups: []ResourceGroup{{Name: "g", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"data-vg", "log"}, AllFileSystems: true, RawDisks: []string{"redo"}, NFSExports: []string{"share"}}}}
	d.Defaults()
	return d
}

func TestInvalidStorageIsRefused(t *testing.T) {
	for want, spoil := range map[string]func(d *Definition){
		"both a list of file systems and all": func(d *Definition) {
			d.FileSystems = []FileSystem{{Name: "fs", Device: "/dev/sda1", MountPoint: "/x"}}
			d.ResourceGroups[0].FileSystems = []string{"fs"}
		},
		"no volume groups, so it has no file systems of theirs": func(d *Definition) { d.ResourceGroups[0].VolumeGroups = nil },
		"group g has all file systems of that volume group": func(d *Definition) {
			d.FileSystems = []FileSystem{{Name: "fs", Device: "/dev/mapper/data--vg-lv", MountPoint: "/x"}}
			d.ResourceGroups = append(d.ResourceGroups, ResourceGroup{Name: "h", Nodes: []string{"n1"}, FileSystems: []string{"fs"}})
		},
		"by-id/wwn-0x1 belongs to raw_disk redo": func(d *Definition) {
			d.FileSystems = []FileSystem{{Name: "fs", Device: "/dev/disk/by-id/wwn-0x1", MountPoint: "/x"}}
		},
		"already belongs to raw_disk redo": func(d *Definition) {
			d.RawDisks = append(d.RawDisks, RawDisk{Name: "again", Device: "/dev/disk/by-id/wwn-0x1"})
		},
		"belongs to volume group log": func(d *Definition) {
			d.RawDisks[0].Device, d.VolumeGroups[1].PhysicalVolumes = "00f6f42a8bd9ee03", []string{"00f6f42a8bd9ee03"}
		},
		`the device "hdisk4" is not valid`:   func(d *Definition) { d.RawDisks[0].Device = "hdisk4" },
		`the permissions "rw" are not valid`: func(d *Definition) { d.RawDisks[0].Permissions = "rw" },
		`the owner "a b" is not valid`:       func(d *Definition) { d.RawDisks[0].Owner = "a b" },
		"(OAAN) cannot hold a raw disk":      func(d *Definition) { d.ResourceGroups[0].Startup = OnlineOnAllAvailable },
		"raw_disk redo belongs to group g and to group": func(d *Definition) {
			d.ResourceGroups = append(d.ResourceGroups, ResourceGroup{Name: "h", Nodes: []string{"n1"}, RawDisks: []string{"redo"}})
		},
		`no raw_disk "rodo" is defined`: func(d *Definition) { d.ResourceGroups[0].RawDisks = []string{"rodo"} },
	} {
		d := storageDefinition()
		spoil(d)
		if p := d.Validate(); !slices.ContainsFunc(p, func(p Problem) bool { return strings.Contains(p.Text, want) }) {
			t.Errorf("wanted %q: %v", want, p)
		}
	}
}

// With FILESYSTEM=ALL, the file systems come after all volume groups, and an export, which may be in any of them, comes
// after the file systems. They are referred to by class because they share the volume group's name.
func TestOrderWithAllFileSystems(t *testing.T) {
	d := storageDefinition()
	g := d.Group("g")
	g.Serial = []string{"log", "data-vg"}
	g.After = map[string][]string{"file_systems_of/data-vg": {"redo"}}
	if p := d.Validate(); len(p) > 0 {
		t.Fatal(p)
	}
	var got []string
	for _, stage := range d.Stages(g) {
		for _, s := range stage {
			got = append(got, s.Class+"/"+s.Name)
		}
	}
	want := "raw_disk/redo volume_group/log volume_group/data-vg file_systems_of/data-vg file_systems_of/log nfs_export/share"
	if strings.Join(got, " ") != want {
		t.Errorf("%v, wanted %s", got, want)
	}
	d.VolumeGroup("data-vg").Name = "new"
	d.RenameReferences("volume_group", "data-vg", "new")
	if d.Group("g").After["file_systems_of/new"] == nil {
		t.Errorf("after the volume group was renamed: %v", d.Group("g").After)
	}
}

// A cross mount can be modelled as a group on all nodes that mounts the other group's file system by NFS over its
// service IP.
func TestCrossMountAsAGroup(t *testing.T) {
	d := storageDefinition()
	d.FileSystems = []FileSystem{{Name: "data_nfs", Device: "svc1:/data/share", MountPoint: "/mnt", Type: "nfs", Options: "hard"}}
	d.ResourceGroups = append(d.ResourceGroups, ResourceGroup{Name: "g_nfs", Nodes: []string{"n1", "n2"}, Startup: OnlineOnAllAvailable, FileSystems: []string{"data_nfs"}})
	d.Dependencies = []Dependency{{Start: "g_nfs", After: "g"}}
	if p := d.Validate(); len(p) > 0 {
		t.Error(p)
	}
}
