package cli

import (
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// A new file system is created on the node that has its volume group, then defined with the device that it got there.
func TestAddNewFileSystem(t *testing.T) {
	l := newLab(t)
	l.backend.SetYAML(threeNodes + `volume_groups: [{name: datavg}, {name: allvg}, {name: loosevg}]
resource_groups:
  - {name: rg1, nodes: [node1, node2], volume_groups: [datavg]}
  - {name: rg2, nodes: [node1, node2], volume_groups: [allvg], all_file_systems: true}
`)
	var asked *api.NewFileSystem
	result := api.RemoteResult{Node: "node2", State: api.RemoteDone, Device: "/dev/fresh"}
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		asked = r.Make
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{result}}, nil
	}
	refused := func(line string, status int, want string) {
		t.Helper()
		asked = nil
		if got := l.run(strings.Fields(line)...); got.status != status || !strings.Contains(got.errors, want) || asked != nil {
			t.Errorf("%s: %+v, asked for %+v", line, got, asked)
		}
	}
	const begin = "add file_system new MOUNT_POINT=/new "
	refused(begin+"VOLUME_GROUP=datavg", exit.Missing, "SIZE is missing")
	refused(begin+"SIZE=10G DEVICE=/dev/x", exit.Missing, "VOLUME_GROUP")
	refused(begin+"VOLUME_GROUP=datavg SIZE=10", exit.Incorrect, "a number with a unit")
	refused(begin+"VOLUME_GROUP=datavg UNITS=0", exit.Incorrect, "a whole number")
	refused(begin+"VOLUME_GROUP=datavg UNITS=9 SIZE_PER_UNIT=miles", exit.Incorrect, "a whole number")
	refused(begin+"VOLUME_GROUP=datavg UNITS=9 SIZE=1G", exit.Incorrect, "cannot be used together")
	refused(begin+"VOLUME_GROUP=datavg SIZE=1G DEVICE=/dev/x", exit.Incorrect, "cannot be used together")
	refused(begin+"VOLUME_GROUP=nosuch SIZE=1G", exit.NotFound, "no resource group has a volume group nosuch")
	refused(begin+"VOLUME_GROUP=loosevg SIZE=1G", exit.NotFound, "no resource group has a volume group loosevg")
	refused(begin+"VOLUME_GROUP=allvg SIZE=1G", exit.Failed, "FILESYSTEM=ALL")
	refused("add file_system new VOLUME_GROUP=datavg SIZE=1G", exit.Missing, "MOUNT_POINT")
	refused(begin+"VOLUME_GROUP=datavg SIZE=1G CHECK=maybe", exit.Incorrect, "CHECK")
	refused(begin+"VOLUME_GROUP=datavg SIZE=1G SIZ=2G", exit.NotFound, "SIZ")
	refused("modify file_system new VOLUME_GROUP=datavg", exit.NotFound, "clmgr add file_system")

	got := l.run(strings.Fields(begin + "VOLUME_GROUP=datavg SIZE=10G TYPE=xfs OPTIONS=noatime")...)
	if want := (api.NewFileSystem{Name: "new", VolumeGroup: "datavg", Bytes: 10 << 30, Type: "xfs", MountPoint: "/new"}); got.status != exit.OK || asked == nil || !reflect.DeepEqual(*asked, want) {
		t.Errorf("%+v, %+v", got, asked)
	}
	f := l.def().FileSystem("new")
	if f == nil || f.Device != "/dev/fresh" || f.Options != "noatime" || f.Type != "xfs" || strings.Join(l.def().Group("rg1").FileSystems, ",") != "new" {
		t.Errorf("%+v, %+v", f, l.def().Group("rg1"))
	}
	refused(begin+"VOLUME_GROUP=datavg SIZE=10G", exit.Failed, "new")

	result.Device = "/dev/oralv" // in PowerHA's syntax
	if got := l.run(strings.Fields("add fs /ora/data VOLUME_GROUP=datavg TYPE=enhanced UNITS=3 SIZE_PER_UNIT=gigabytes")...); got.status != exit.OK {
		t.Errorf("%+v", got)
	}
	if want := (api.NewFileSystem{Name: "data", VolumeGroup: "datavg", Bytes: 3 << 30, MountPoint: "/ora/data"}); !reflect.DeepEqual(*asked, want) {
		t.Errorf("%+v", asked)
	}
	if f := l.def().FileSystem("data"); f == nil || f.MountPoint != "/ora/data" || f.Type != "" {
		t.Errorf("%+v", f)
	}

	result.State, result.Detail = api.RemoteFailed, "insufficient free space"
	if got := l.run(strings.Fields("add fs third MOUNT_POINT=/third VOLUME_GROUP=datavg SIZE=1T")...); got.status != exit.Failed ||
		!strings.Contains(got.errors, "node2: failed: insufficient free space") || l.def().FileSystem("third") != nil {
		t.Errorf("%+v", got)
	}
}

// A new volume group comes with its first file system, and gets more disks later.
func TestAddNewVolumeGroup(t *testing.T) {
	l := newLab(t)
	l.backend.SetYAML(threeNodes + `resource_groups: [{name: rg1, nodes: [node1, node2]}]
`)
	var asked api.RemoteRequest
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		asked = r
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone, Device: "/dev/newvg/one"}}}, nil
	}
	const begin = "add file_system one MOUNT_POINT=/one SIZE=1G VOLUME_GROUP=newvg "
	for line, want := range map[string]string{
		begin + "PHYSICAL_VOLUMES=/dev/disk/by-id/a":                                                 "RESOURCE_GROUP",
		begin + "PHYSICAL_VOLUMES=/dev/disk/by-id/a RESOURCE_GROUP=nosuch":                           "there is no resource group nosuch",
		"add file_system one MOUNT_POINT=/one PHYSICAL_VOLUMES=/dev/disk/by-id/a RESOURCE_GROUP=rg1": "VOLUME_GROUP",
		"extend volume_group newvg":                                                                  "PHYSICAL_VOLUMES is missing",
	} {
		if got := l.run(strings.Fields(line)...); got.status == exit.OK || !strings.Contains(got.errors, want) || asked.ID != "" {
			t.Errorf("%s: %+v", line, got)
		}
	}
	if got := l.run(strings.Fields(begin + "PHYSICAL_VOLUMES=/dev/disk/by-id/a,/dev/disk/by-id/b RESOURCE_GROUP=rg1")...); got.status != exit.OK {
		t.Errorf("%+v", got)
	}
	if asked.Make == nil || asked.Make.Group != "rg1" || strings.Join(asked.Make.Disks, " ") != "/dev/disk/by-id/a /dev/disk/by-id/b" {
		t.Errorf("%+v", asked.Make)
	}
	if g := l.def().Group("rg1"); l.def().VolumeGroup("newvg") == nil || strings.Join(g.VolumeGroups, "") != "newvg" || strings.Join(g.FileSystems, "") != "one" {
		t.Errorf("%+v", g)
	}
	if got := l.run("extend", "vg", "newvg", "PHYSICAL_VOLUMES=/dev/mapper/c"); got.status != exit.OK || got.out != "volume group newvg now has 1 disk more on node node1\n" ||
		asked.Storage == nil || asked.Storage.VolumeGroup != "newvg" {
		t.Errorf("%+v, %+v", got, asked.Storage)
	}
}

// A file system's data is destroyed only if that is requested and confirmed, and only once it is no longer in use.
func TestDestroyFileSystem(t *testing.T) {
	l := newLab(t)
	l.backend.SetYAML(threeNodes + `volume_groups: [{name: vg}]
file_systems:
  - {name: a, device: /dev/vg/lva, mount_point: /a}
  - {name: b, device: /dev/sdb1, mount_point: /b}
  - {name: loose, device: /dev/vg/loose, mount_point: /loose}
  - {name: kept, device: /dev/vg/kept, mount_point: /kept}
resource_groups: [{name: rg1, nodes: [node1, node2], volume_groups: [vg], file_systems: [a, b, kept]}]
`)
	var asked *api.OldFileSystem
	result := api.RemoteResult{Node: "node1", State: api.RemoteDone}
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		if r.Destroy.Look {
			if r.Destroy.Name == "sdb1" {
				return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteRefused, Detail: "volume group vg has no logical volume sdb1"}}}, nil
			}
			return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone}}}, nil
		}
		if asked = r.Destroy; l.def().FileSystem("a") != nil {
			t.Error("it was to be removed while the definition had it")
		}
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{result}}, nil
	}
	for line, want := range map[string]string{
		"delete file_system a DESTROY=yes": "use -f", "-f delete file_system b DESTROY=yes": "has no logical volume sdb1", "-f delete fs loose DESTROY=yes": "no resource group",
		"-f delete fs a,b DESTROY=yes": "one file system at a time", "-f delete fs a DESTROY=perhaps": "yes or no", "-f delete fs nosuch DESTROY=yes": "there is no file system nosuch",
	} {
		if got := l.run(strings.Fields(line)...); got.status == exit.OK || !strings.Contains(got.errors, want) || asked != nil || l.def().FileSystem("a") == nil {
			t.Errorf("%s: %+v", line, got)
		}
	}
	if got := l.run(strings.Fields("-f delete file_system a DESTROY=yes")...); got.status != exit.OK || asked == nil || *asked != (api.OldFileSystem{Name: "lva", VolumeGroup: "vg", MountPoint: "/a"}) {
		t.Errorf("%+v, %+v", got, asked)
	}
	if g := l.def().Group("rg1"); l.def().FileSystem("a") != nil || strings.Join(g.FileSystems, ",") != "b,kept" {
		t.Errorf("%+v", g)
	}
	asked = nil
	if got := l.run(strings.Fields("-f delete file_system loose")...); got.status != exit.OK || asked != nil || l.def().FileSystem("loose") != nil {
		t.Errorf("%+v", got)
	}
	result.State, result.Detail = api.RemoteFailed, "in use"
	if got := l.run(strings.Fields("-f delete fs kept DESTROY=yes")...); got.status != exit.Failed || !strings.Contains(got.errors, "lvremove vg/kept") {
		t.Errorf("%+v", got)
	}
}
