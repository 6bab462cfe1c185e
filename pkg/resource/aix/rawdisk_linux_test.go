package aix

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func freePVID(n int) string { return fmt.Sprintf("00f6f42a8bd9ff%02x", n) }

func rawDisk(n int) executor.Resource {
	name := fmt.Sprint("raw", n)
	return executor.Resource{Kind: executor.KindRawDisk, Name: name, Group: "rg",
		Disk: &cluster.RawDisk{Name: name, Device: freePVID(n), Owner: "4711", Group: "4712", Permissions: "0640"}}
}

// spare gives the machine disks that are in no volume group, from hdisk20 up, with their devices.
func (m *machine) spare() {
	m.t.Helper()
	if os.Getuid() != 0 {
		m.t.Skip("only root gives a device to another owner")
	}
	if err := os.MkdirAll(m.sys.o.DeviceDir, 0o755); err != nil {
		m.t.Fatal(err)
	}
	m.change(func(w *fake.World) {
		for n := range 8 {
			w.Shared.Disks[freePVID(n)] = &fake.Disk{Policy: "no_reserve"}
			w.ODM.Disks[fmt.Sprint("hdisk", 20+n)] = freePVID(n)
			if err := os.WriteFile(m.rdisk(n), nil, 0o600); err != nil {
				m.t.Fatal(err)
			}
		}
	})
}

func (m *machine) rdisk(n int) string {
	return filepath.Join(m.sys.o.DeviceDir, fmt.Sprint("rhdisk", 20+n))
}

func rawDiskSubject(t *testing.T) executortest.Subject {
	m := machines(t, 1)[0]
	m.spare()
	x := m.sys.RawDisks()
	return executortest.Subject{Executor: x, Resource: fresh(rawDisk),
		Present: func(_ *testing.T, r executor.Resource) bool { _, err := os.Lstat(x.link(r)); return err == nil },
		Invalid: func(*testing.T) executor.Resource { r := rawDisk(0); r.Disk.Device = pvid(0); return r }, // of vg0
		Stubborn: stubborn(m, x, rawDisk(1), func() {
			m.change(func(w *fake.World) { w.Run.Busy[m.rdisk(1)] = []int{-4711} })
		}),
		Blind: blind(m, rawDisk, fake.Fault{Command: "lspv"})}
}

func TestRawDiskWithDifferentHdiskNumber(t *testing.T) {
	m := machines(t, 1)[0]
	m.spare()
	x, r := m.sys.RawDisks(), rawDisk(1)
	m.change(func(w *fake.World) { w.Run.Busy[m.rdisk(1)] = []int{-4711} })
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Err.Error(), "processes [4711] have it open") {
		t.Errorf("a disk that a stranger has open is given away: %+v", res)
	}
	m.change(func(w *fake.World) { w.Run.Busy = nil })
	if res := x.Start(t.Context(), r); res.Err != nil || res.Status != executor.Running {
		t.Fatal(res)
	}
	if info, err := os.Stat(x.link(r)); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("%v, %v", info, err)
	}
	m.change(func(w *fake.World) {
		w.ODM.Disks["hdisk21"], w.ODM.Disks["hdisk22"] = w.ODM.Disks["hdisk22"], w.ODM.Disks["hdisk21"]
	})
	if res := x.Probe(t.Context(), r); res.Status != executor.Degraded || !strings.Contains(res.Detail, "the disk is now hdisk22") {
		t.Errorf("probe after the disks were numbered anew: %+v", res)
	}
	if res := x.Stop(t.Context(), r); res.Err != nil || res.Status != executor.Stopped {
		t.Errorf("stop: %+v", res)
	}
	if info, err := os.Stat(m.rdisk(1)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("after the release: %v, %v", info, err)
	}
}
