package diskprobe

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A layer is a block device, as its directory in sysfs.
type layer string

// drbdMajor belongs to mirrored disks. Opening one can make this node its primary, and its writes may wait for the other
// node.
const drbdMajor = 147

// maxDepth bounds the walk through stacked devices.
const maxDepth = 16

func (p *Prober) layerOf(number uint64) layer {
	return layer(fmt.Sprintf("%s/dev/block/%d:%d", p.sys, unix.Major(number), unix.Minor(number)))
}

// read returns an attribute, or "". Package os would need twice the system calls.
func (l layer) read(name string) string {
	fd, err := unix.Open(string(l)+"/"+name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	var text [512]byte
	n, _ := unix.Read(fd, text[:])
	return strings.TrimSpace(string(text[:max(n, 0)]))
}

func (l layer) has(name string) bool { return unix.Access(string(l)+"/"+name, unix.F_OK) == nil }

func (l layer) number() uint64 {
	var major, minor uint32
	_, _ = fmt.Sscanf(l.read("dev"), "%d:%d", &major, &minor) // 0 is no device
	return unix.Mkdev(major, minor)
}

// whole returns the disk of a partition, and any other device itself.
func (l layer) whole() layer {
	if l.has("partition") {
		return l + "/.."
	}
	return l
}

// name returns the path under which an administrator knows the device.
func (l layer) name() string {
	if name := l.read("dm/name"); name != "" {
		return "/dev/mapper/" + name
	}
	target, _ := os.Readlink(string(l))
	return "/dev/" + strings.ReplaceAll(filepath.Base(target), "!", "/")
}

// completed returns the device's counts of finished reads and writes, which only serve to see a change. See
// Documentation/block/stat.rst.
func (l layer) completed() (reads, writes string) {
	f := strings.Fields(l.read("stat"))
	if len(f) < 5 {
		return "", ""
	}
	return f[0], f[4]
}

// writing reports whether the driver has writes that it has not finished. Only a device with request queues counts them
// afresh each time; the others keep a sum, which faults in drivers have been known to leave above zero.
func (l layer) writing() bool {
	f := strings.Fields(l.read("inflight"))
	return len(f) == 2 && f[1] != "0" && l.has("mq") && l.read("queue/iostats") == "1"
}

// A stack is what lies beneath some devices, including themselves.
type stack struct {
	mapped []layer  // devices of device-mapper, which can be suspended
	disks  []uint64 // where the walk ends
	maps   []uint64 // multipath maps, where it ends too
}

// descend adds a device and what it is built on.
func (p *Prober) descend(s *stack, number uint64, depth int) {
	l := p.layerOf(number)
	if depth > maxDepth || unix.Major(number) == drbdMajor || slices.Contains(s.mapped, l) ||
		slices.Contains(s.disks, number) {
		return
	}
	mapped := l.has("dm")
	if mapped {
		s.mapped = append(s.mapped, l)
	}
	if mapped && strings.HasPrefix(l.read("dm/uuid"), "mpath-") {
		s.maps = append(s.maps, number)
		return
	}
	whole := l.whole()
	var below []os.DirEntry
	if mapped || whole.has("md") {
		below, _ = os.ReadDir(string(whole) + "/slaves")
	} else {
		s.disks = append(s.disks, number)
	}
	for _, e := range below {
		if !strings.Contains(whole.read("md/dev-"+e.Name()+"/state"), "faulty") { // the array goes on without it
			p.descend(s, (whole + "/slaves/" + layer(e.Name())).number(), depth+1)
		}
	}
}

func (p *Prober) stackOf(numbers []uint64) (s stack) {
	for _, n := range numbers {
		p.descend(&s, n, 0)
	}
	return s
}
