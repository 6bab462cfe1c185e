package rescue

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/test/fake/volume"
)

// A fakeMachine has loop devices for its disks: the system on sda, a shared disk of the same size, and a repository volume.
type fakeMachine struct {
	machine
	t *testing.T
}

const diskSize = 8 << 20

func newMachine(t *testing.T) fakeMachine {
	if os.Geteuid() != 0 {
		t.Skip("loop devices need root")
	}
	m := fakeMachine{machine{t.TempDir()}, t}
	m.disk("sda", "SYS", func(f *os.File) { m.write(f, 510, "\x55\xaa") })
	m.part("sda", "sda1")
	m.disk("sdb", "SHARED", func(f *os.File) {
		in, err := os.Open("testdata/pv.gz") // a physical volume of the group data-vg, created by LVM 2.03.16
		m.check(err)
		defer in.Close()
		z, err := gzip.NewReader(in)
		m.check(err)
		_, err = io.Copy(f, z)
		m.check(err)
	})
	m.disk("sdc", "REPO", func(f *os.File) { volume.Format(t, f.Name()) })
	m.file("proc/self/mountinfo", "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n21 20 0:5 / /proc rw - proc proc rw\n22 20 8:16 / /data rw - ext4 /dev/mapper/data--vg-lv rw\n")
	m.file("proc/swaps", "Filename Type Size Used Priority\n/dev/sda1 partition 1 0 -2\n")
	return m
}

func (m fakeMachine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m fakeMachine) write(f *os.File, at int64, text string) {
	_, err := f.WriteAt([]byte(text), at)
	m.check(err)
}

func (m fakeMachine) file(name, text string) {
	m.check(os.MkdirAll(filepath.Dir(m.path(name)), 0o755))
	m.check(os.WriteFile(m.path(name), []byte(text), 0o755))
}

// loop creates a device with the given content.
func (m fakeMachine) loop(name string, fill func(*os.File)) {
	path := m.path("disk-" + name)
	f, err := os.Create(path)
	m.check(err)
	m.check(f.Truncate(diskSize))
	fill(f)
	m.check(f.Close())
	out, err := exec.Command("losetup", "--find", "--show", path).Output()
	m.check(err)
	device := strings.TrimSpace(string(out))
	m.t.Cleanup(func() { _ = exec.Command("losetup", "--detach", device).Run() })
	var s unix.Stat_t
	m.check(unix.Stat(device, &s))
	m.check(os.MkdirAll(m.path("dev"), 0o755))
	m.check(unix.Mknod(m.path("dev", name), unix.S_IFBLK|0o600, int(s.Rdev)))
}

func (m fakeMachine) disk(name, serial string, fill func(*os.File)) {
	m.loop(name, fill)
	m.file("sys/block/"+name+"/size", "16384\n")
	m.file("sys/block/"+name+"/serial", serial+"  \n")
	m.check(os.MkdirAll(m.path("sys/block", name, "device"), 0o755))
	m.check(os.MkdirAll(m.path("sys/class/block"), 0o755))
	m.check(os.Symlink("../../block/"+name, m.path("sys/class/block", name)))
}

func (m fakeMachine) part(disk, name string) {
	m.loop(name, func(f *os.File) { m.check(exec.Command("mkfs.ext4", "-q", "-F", f.Name()).Run()) })
	m.file("sys/block/"+disk+"/"+name+"/partition", "1\n")
	m.file("sys/block/"+disk+"/"+name+"/size", "16384\n")
	m.check(os.Symlink("../../block/"+disk+"/"+name, m.path("sys/class/block", name)))
}

// fakeReaR reads its settings as ReaR does, and lists the disks that it would recreate.
const fakeReaR = `#!/bin/bash
set -e
[ "$1 $2 $4" = "-v -c mkrescue" ] || { echo "ERROR: called with $*"; exit 1; }
COPY_AS_IS=() COPY_AS_IS_EXCLUDE=() REQUIRED_PROGS=() PROGS=() EXCLUDE_COMPONENTS=() EXCLUDE_VG=()
. "$3/local.conf"
[ -z "$REFUSE" ] || { echo "ERROR: $REFUSE"; exit 1; }
mkdir -p "$ISO_DIR" ROOT/var/lib/rear/layout ROOT/etc/rear
cp "$3"/* ROOT/etc/rear/
echo "an ISO" >"$ISO_DIR/$ISO_PREFIX.iso"
printf 'disk /dev/%s 8388608 msdos\n' ${DISKS:-sda} >ROOT/var/lib/rear/layout/disklayout.conf
`

// The ISO is built on the node, and its rescue system finds the disk again on a machine where all names have changed.
// It writes nothing if the disk holds any of the cluster's data.
func TestRescueSystemFindsRenamedDisk(t *testing.T) {
	m := newMachine(t)
	store := t.TempDir()
	s, err := archive.Create(t.Context(), store, "c")
	m.check(err)
	m.check(s.Close())
	o := isoTask{orders.ISO{Store: store, Owner: "c", Own: m.path("own.conf"), Shared: orders.Shared{Groups: []string{"data-vg"}, Points: []string{"/data"}},
		Record: rules.Record{Version: 1, Node: "n3", Groups: []string{"data-vg"}, Left: []string{"/var/lib/holdfast"},
			Cluster: rules.Cluster{Name: "c", ID: "00000000-0000-4000-8000-000000000001", CA: strings.Repeat("ab", 32), Members: []string{"192.0.2.1:6191"}}}}}
	made := func(want string) {
		t.Helper()
		iso, err := o.make(t.Context(), m.machine)
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
			if _, err := os.Stat(filepath.Join(store, "rescue/n3.iso")); err == nil {
				t.Errorf("%s: there is an ISO", want)
			}
			return
		}
		if err != nil || iso.Size != 7 || iso.Path != filepath.Join(store, "rescue/n3.iso") {
			t.Fatalf("%+v %v", iso, err)
		}
	}
	made("Install the package rear")
	m.file("usr/sbin/rear", strings.ReplaceAll(fakeReaR, "ROOT", m.root))
	m.file("own.conf", "REFUSE='no room'\n")
	made("no room")
	m.file("own.conf", "DISKS='sda sdb'\n")
	made("also has the disk /dev/sdb")
	m.file("own.conf", "")
	m.file("sys/block/sda/serial", "\n")
	made("neither a serial number nor a WWN")
	m.file("sys/block/sda/serial", "SYS\n")
	made("")
	out, err := exec.Command("sh", "-c", "cd "+store+"/rescue && sha256sum -c n3.iso.sha256").CombinedOutput()
	if err != nil {
		t.Errorf("%s", out)
	}

	self, err := os.Executable()
	m.check(err)
	if settings := m.text("etc/rear/local.conf"); !strings.Contains(settings, "COPY_AS_IS+=( '"+self+"' )") {
		t.Errorf("the rescue system lacks the program that made it:\n%s", settings)
	}

	var r rules.Record
	text, err := os.ReadFile(m.path(recordFile))
	m.check(err)
	m.check(json.Unmarshal(text, &r))
	if len(r.System) != 1 || len(r.System[0].Marks) != 2 || len(r.Others) != 2 || r.Others[0].Marks[0].Group != "data-vg" || !r.Others[1].Marks[0].Repository {
		t.Fatalf("the record: %s", text)
	}
	// Now the shared disk has the system disk's name.
	m.file("sys/block/sda/serial", "SHARED\n")
	m.file("sys/block/sdb/serial", "SYS\n")
	m.check(os.Rename(m.path("dev/sda"), m.path("dev/x")))
	m.check(os.Rename(m.path("dev/sdb"), m.path("dev/sda")))
	m.check(os.Rename(m.path("dev/x"), m.path("dev/sdb")))
	// Use a fake, because a loop device would stay read-only for its next user. make vm VM=rebuild uses the real
	// blockdev.
	m.file("sbin/blockdev", "#!/bin/sh\necho \"$@\" >>"+m.path("protected")+"\n")
	t.Chdir(t.TempDir())
	t.Setenv(envImage, store+"/system/n3/1") // someone at the console decides, so no cluster is asked
	var said strings.Builder
	if status := Work([]string{"--root", m.root, "disk"}, nil, &said, &said); status != 1 || !strings.Contains(said.String(), "there is no image") {
		t.Fatalf("a disk would be overwritten for an image that does not exist: status %d: %s", status, &said)
	}
	about := catalog.About{Job: "system", Of: "n3"}
	_, err = s.Take(t.Context(), about, archive.Files{Root: m.path("sbin")}, archive.Options{})
	m.check(err)
	if status := Work([]string{"--root", m.root, "disk"}, nil, &said, &said); status != 1 || !strings.Contains(said.String(), envAny+"=yes") {
		t.Fatalf("a disk would be overwritten for an unsigned image: status %d: %s", status, &said)
	}
	t.Setenv(envAny, "yes")
	if status := Work([]string{"--root", m.root, "disk"}, nil, &said, &said); status != 0 {
		t.Fatalf("status %d: %s", status, &said)
	}
	if got, err := os.ReadFile(mappingFile); err != nil || string(got) != "/dev/sda /dev/sdb\n" {
		t.Errorf("%q %v", got, err)
	}
	if got := strings.ReplaceAll(m.text("protected"), m.root, ""); got != "--setro /dev/sda /dev/sda1\n--setrw /dev/sdb\n--setro /dev/sdc" {
		t.Errorf("write protection: %s", got)
	}
	m.check(os.Remove(mappingFile))
	m.check(os.Rename(m.path("dev/sda"), m.path("dev/sdb"))) // the storage system gives the serial number to another disk
	said.Reset()
	if status := Work([]string{"--root", m.root, "disk"}, nil, &said, &said); status != 1 || !strings.Contains(said.String(), "LVM volume group data-vg") {
		t.Errorf("status %d: %s", status, &said)
	}
	if _, err := os.Stat(mappingFile); err == nil {
		t.Error("ReaR would begin")
	}
}
