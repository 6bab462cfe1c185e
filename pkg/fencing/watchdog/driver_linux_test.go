package watchdog

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Drivers are recognised by identity, because they do not report all their properties. These identities come from the
// kernel sources.
func TestDriversByIdentity(t *testing.T) {
	defer Measured(0)
	for _, c := range []struct {
		identity string
		measured int
		want     []wire.Note
	}{
		{"iTCO_wdt", 0, []wire.Note{wire.CountsTwice, wire.UntestedTwice}},
		{"iTCO_wdt", 1, nil},
		{"iTCO_wdt", 2, []wire.Note{wire.CountsTwice}},
		{"i6300ESB timer", 0, []wire.Note{wire.Untested}},
		{"i6300ESB timer", 2, []wire.Note{wire.CountsTwice}},
		{"IPMI", 1, nil},
	} {
		Measured(c.measured)
		var got []wire.Note
		for _, w := range drivers[c.identity].notes() {
			got = append(got, w.Note())
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s, measured %d: notes %v, want %v", c.identity, c.measured, got, c.want)
		}
	}
	if !drivers["IPMI"].keeps || !drivers["Software Watchdog"].software {
		t.Error("IPMI's or the software watchdog's identity is not known")
	}
}

// A device that refuses a short timeout gets the shortest one it accepts.
func TestTimeoutIsRaisedToDeviceMinimum(t *testing.T) {
	for _, c := range []struct{ ask, shortest, got int32 }{{2, 3, 3}, {2, 5, 5}, {5, 3, 5}, {7, 15, 15}, {2, 60, 60}, {2, 61, 0}} {
		got := int32(0)
		err := atLeast(c.ask, func(sec int32) error {
			if sec < c.shortest {
				return unix.EINVAL
			}
			got = sec
			return nil
		})
		if got != c.got || (err == nil) != (c.got > 0) {
			t.Errorf("asked for %d s, at least %d: %d s, %v", c.ask, c.shortest, got, err)
		}
	}
}

// Virtual machines are recognised by the files that their kernels expose.
func TestVirtual(t *testing.T) {
	for _, c := range []struct {
		name, file, text string
		want             bool
	}{
		{"bare metal", "sys/class/dmi/id/sys_vendor", "Dell Inc.", false},
		{"x86 guest", "proc/cpuinfo", "flags : fpu vme hypervisor lahf_lm", true},
		{"ARM guest of QEMU", "sys/class/dmi/id/sys_vendor", "QEMU", true},
		{"ARM guest without DMI", "proc/device-tree/hypervisor/compatible", "linux,kvm", true},
		{"Hyper-V", "sys/class/dmi/id/product_name", "Virtual Machine", true},
		{"z/VM", "proc/sysinfo", "VM00 Control Program: z/VM", true},
		{"nothing is known", "proc/none", "", false},
	} {
		root := t.TempDir()
		path := filepath.Join(root, c.file)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(c.text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := virtual(root); got != c.want {
			t.Errorf("%s: virtual %t", c.name, got)
		}
	}
}

// Only a device that keeps the timeout which it reports lets another node take over by time.
func TestWhichDevicesProveAReset(t *testing.T) {
	defer Measured(0)
	Measured(1) // one trial does not make a driver exact
	for _, c := range []struct {
		identity, action string
		guest            bool
		want             lease.Class
	}{
		{"wdrtas", "", true, lease.Process},
		{"wdrtas", "", false, lease.Process},
		{"pseries-wdt", "", true, lease.Independent},
		{"Software Watchdog", "", true, lease.Process},
		{"Software Watchdog", "", false, lease.Independent},
		{"IPMI", "none", false, lease.Process},
		{"IPMI", "reset", false, lease.Independent},
	} {
		class, warnings := drivers[c.identity].judge(true, c.guest, c.action)
		if explained := len(warnings) == 1 && warnings[0].Text() != ""; class != c.want || explained != (c.want == lease.Process) {
			t.Errorf("%+v: class %v, warnings %v", c, class, warnings)
		}
	}
}
