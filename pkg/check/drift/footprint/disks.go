package footprint

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// rereadAfter keeps a node from reading shared disks in every round. A name that has moved is read at once.
const rereadAfter = 30 * time.Second

// format is what a device had at its start.
type format struct {
	number, name string
	err          error
	read         time.Time
}

func (l *Look) format(device, number string) *format {
	l.m.mu.Lock()
	f := l.m.formats[device]
	l.m.mu.Unlock()
	if f != nil && f.number == number && f.err == nil && f.name != "" && l.now.Sub(f.read) < rereadAfter {
		return f
	}
	f = &format{number: number, read: l.now}
	f.name, f.err = l.m.Identify(device)
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	l.m.formats[device] = f
	return f
}

// compareDisk leaves a missing disk, and one with another file system, to the checks of readiness.
func (l *Look) compareDisk(want drift.Disk, holder string) drift.Difference {
	d := drift.Difference{Subject: want.Device, Weight: drift.Certain}
	here, number, ok := l.m.Measure(want.Device)
	switch {
	case !ok:
	case here.ReadOnly && !want.ReadOnly:
		d.Fault, d.Aspect = "is read-only", "access"
	case here.Bytes < want.Bytes:
		d.Fault = fmt.Sprintf("has %s, but %s on %s: let the node rescan the disk", size(here.Bytes), size(want.Bytes), holder)
		if d.Aspect = fmt.Sprint("size ", here.Bytes, want.Bytes); here.Bytes >= want.Used {
			d.Weight = drift.Likely
		}
	case here.Sector != want.Sector:
		d.Aspect = "sectors"
		d.Fault, d.Weight = fmt.Sprintf("has sectors of %d bytes, but of %d on %s", here.Sector, want.Sector, holder), drift.Likely
	case want.Format == "":
	default:
		if f := l.format(want.Device, number); f.err != nil { // a reservation may keep a standby out until the takeover
			d.Fault, d.Aspect, d.Weight = "cannot be read: "+f.err.Error(), "reading", drift.Likely
		} else if f.name != want.Format {
			d.Aspect = "format"
			d.Fault = fmt.Sprintf("lacks the %s file system that %s has mounted, so it is another disk", want.Format, holder)
		}
	}
	return d
}

func size(bytes int64) string {
	if bytes%(1<<20) == 0 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d bytes", bytes)
}
