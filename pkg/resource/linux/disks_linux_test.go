package linux

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// Output of lsblk from util-linux 2.39: a system disk, an LVM disk with two paths, an empty disk, and devices that are
// not disks.
const lsblkText = `{"blockdevices": [
 {"name":"/dev/sda","type":"disk","size":10737418240,"serial":"S1","fstype":null,"mountpoint":null,"children":[
  {"name":"/dev/sda1","type":"part","size":1048576,"serial":null,"fstype":null,"mountpoint":null},
  {"name":"/dev/sda2","type":"part","size":10736369664,"serial":null,"fstype":"ext4","mountpoint":"/"}]},
 {"name":"/dev/sdb","type":"disk","size":5368709120,"serial":"S2","fstype":"mpath_member","mountpoint":null,"children":[
  {"name":"/dev/mapper/mpatha","type":"mpath","size":5368709120,"serial":null,"fstype":"LVM2_member","mountpoint":null,"children":[
   {"name":"/dev/mapper/datavg-data","type":"lvm","size":1073741824,"serial":null,"fstype":"xfs","mountpoint":"/data"}]}]},
 {"name":"/dev/sdc","type":"disk","size":5368709120,"serial":"S2","fstype":"mpath_member","mountpoint":null,"children":[
  {"name":"/dev/mapper/mpatha","type":"mpath","size":5368709120,"serial":null,"fstype":"LVM2_member","mountpoint":null}]},
 {"name":"/dev/sdd","type":"disk","size":"2147483648","serial":"S3","fstype":null,"mountpoint":null},
 {"name":"/dev/zram0","type":"disk","size":1073741824,"serial":null,"fstype":null,"mountpoint":"[SWAP]"},
 {"name":"/dev/sr0","type":"rom","size":1073741312,"serial":"X","fstype":null,"mountpoint":null}]}`

func TestDisksOf(t *testing.T) {
	devices, err := parseBlockDevices("lsblk: dm-3: failed to get device path\n" + lsblkText)
	if err != nil {
		t.Fatal(err)
	}
	got := disksOf(devices, map[string]string{"/dev/mapper/mpatha": "datavg"}, map[string]string{"/dev/sdd": "/dev/disk/by-id/wwn-0x5"})
	want := []executor.Disk{
		{Name: "sda", Path: "/dev/sda", Serial: "S1", Bytes: 10 << 30, Use: "partition sda1, mounted on /"},
		{Name: "mpatha", Path: "/dev/mapper/mpatha", Serial: "S2", Bytes: 5 << 30, VolumeGroup: "datavg", State: "active"},
		{Name: "sdd", Path: "/dev/sdd", ID: "/dev/disk/by-id/wwn-0x5", Serial: "S3", Bytes: 2 << 30}}
	if !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestUnknownOutputOfLsblk(t *testing.T) {
	for _, text := range []string{"{}", "NAME TYPE\nsda disk\n", lsblkText[:300], `{"blockdevices":[{"name":"sda"}]}`} {
		if list, err := parseBlockDevices(text); err == nil {
			t.Errorf("%q gives %v", text, list)
		}
	}
}

func TestStableNames(t *testing.T) {
	dir := t.TempDir()
	device := filepath.Join(dir, "sdd")
	if err := os.WriteFile(device, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"scsi-36005", "ata-DISK_1", "wwn-0x6005", "lvm-pv-uuid-abc"} {
		if err := os.Symlink(device, filepath.Join(dir, n)); err != nil {
			t.Fatal(err)
		}
	}
	if got := stableNames(dir)[device]; got != filepath.Join(dir, "wwn-0x6005") {
		t.Error(got)
	}
	if len(stableNames(filepath.Join(dir, "none"))) != 0 {
		t.Error("names out of nothing")
	}
}

// The output of this machine's real lsblk can be parsed.
func TestDisksOfThisMachine(t *testing.T) {
	if _, err := findTool("lsblk"); err != nil {
		t.Skip("lsblk is not installed")
	}
	x := NewVolumeGroup(VolumeGroupOptions{Runner: executortest.Runner(t, "")})
	list, err := x.Disks(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range list {
		if d.Name == "" || d.Path == "" || d.Bytes <= 0 {
			t.Errorf("%+v", d)
		}
	}
	t.Logf("%+v", list)
}
