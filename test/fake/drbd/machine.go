package drbd

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

const (
	// DiskBytes is the size of each disk.
	DiskBytes = 32 << 20
	usableKiB = 32728

	justCreated = 4 // the generation of new metadata
)

// A Pair is two machines and the link between them.
type Pair struct {
	mu       sync.Mutex
	Machines [2]*Machine
	cut      bool
	nine     bool
	// slow keeps a copy from ending.
	slow        bool
	generations uint64
	writes      int
	confirmed   []int
	// OnConfirm is called for each write as it is confirmed, with the machines whose disks lack it.
	OnConfirm func(write int, lacking []*Machine)
	t         testing.TB
}

// A Machine has a disk, and DRBD's programs below Root. It implements the executor's Runner and System.
type Machine struct {
	Name, Root, Disk string
	pair             *Pair
	peer             *Machine

	off, broken bool
	loaded      bool   // the module
	summary     string // in /proc/drbd
	data        []int
	unsent      []int // DRBD's bitmap
	*resource         // nil while it is down
	wake        func()
	commands    []string
	// before is called before each command, without the lock.
	before func(command string)
}

// A resource is the kernel's state.
type resource struct {
	name, minor     string
	primary, frozen bool
	open            bool
	disk, peerDisk  string
	fencing         bool
	connection      string
	replication     string
	local, remote   string
	secret          string
	discard         bool
	differs         bool
	byBitmap        bool // the copy that it is getting
	pending         []int
	peering
}

// NewPair returns two machines with blank disks, on which the module is not loaded yet.
func NewPair(t testing.TB, a, b string) *Pair {
	p := &Pair{t: t}
	for i, name := range []string{a, b} {
		m := &Machine{Name: name, Root: t.TempDir(), pair: p}
		m.Disk = filepath.Join(m.Root, "disk")
		p.check(errors.Join(os.WriteFile(m.Disk, nil, 0o600), os.Truncate(m.Disk, DiskBytes),
			os.MkdirAll(m.Root+"/usr/sbin", 0o755), os.MkdirAll(m.Root+"/proc", 0o755)))
		for _, tool := range []string{"drbdsetup", "drbdmeta", "drbdadm", "modprobe", "blkid", "mkfs.ext4"} {
			p.check(os.WriteFile(m.Root+"/usr/sbin/"+tool, nil, 0o600))
		}
		p.Machines[i] = m
	}
	p.Machines[0].peer, p.Machines[1].peer = p.Machines[1], p.Machines[0]
	return p
}

func (p *Pair) check(err error) {
	if err != nil {
		p.t.Errorf("the stand-in for DRBD: %v", err)
	}
}

// do changes something, and then lets the two kernels react.
func (p *Pair) do(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.settle()
	for _, m := range p.Machines {
		m.summarise()
		m.noteUse()
	}
}

// Cut breaks or mends the link.
func (p *Pair) Cut(cut bool) { p.do(func() { p.cut = cut }) }

// HoldCopies keeps copies from ending, or lets them end.
func (p *Pair) HoldCopies(hold bool) { p.do(func() { p.slow = hold }) }

// Confirmed lists the writes that have succeeded.
func (p *Pair) Confirmed() (list []int) {
	p.do(func() { list = slices.Clone(p.confirmed) })
	return list
}

// Crash cuts the machine's power.
func (m *Machine) Crash() {
	m.pair.do(func() {
		if m.connected() {
			m.peer.lose()
		}
		m.off, m.resource, m.wake, m.loaded, m.summary = true, nil, nil, false, ""
		m.pair.check(errors.Join(os.RemoveAll(m.Root+"/run"), os.RemoveAll(m.Root+"/dev"), os.RemoveAll(m.Root+"/proc/drbd")))
	})
}

// Boot switches it on again.
func (m *Machine) Boot() { m.pair.do(func() { m.off = false }) }

// BreakDisk makes the disk fail, or work again. DRBD detaches a failed disk.
func (m *Machine) BreakDisk(broken bool) {
	m.pair.do(func() {
		if m.broken = broken; broken && m.resource != nil {
			m.disk = "Diskless"
			if m.connected() {
				m.peer.peerDisk, m.peer.replication, m.replication = "Diskless", "Established", "Established"
				m.peer.diverge()
			}
		}
	})
}

// ReplaceDisk puts in a disk that begins with these bytes.
func (m *Machine) ReplaceDisk(start []byte) {
	m.pair.do(func() {
		m.data, m.broken = nil, false
		m.pair.check(errors.Join(os.WriteFile(m.Disk, start, 0o600), os.Truncate(m.Disk, DiskBytes)))
	})
}

// Snapshot returns a function that sets the disk back to what it has now.
func (m *Machine) Snapshot() (revert func()) {
	var md metadata
	var data []int
	m.pair.do(func() { md, data = m.metadata(), slices.Clone(m.data) })
	return func() {
		m.pair.do(func() {
			m.data = data
			m.change(func(now *metadata) { *now = md })
		})
	}
}

// FindDifferences plays a run of drbdadm verify that finds some. The next connection repairs them.
func (m *Machine) FindDifferences() { m.pair.do(func() { m.differs = true }) }

// Open holds the device open, or closes it.
func (m *Machine) Open(open bool) { m.pair.do(func() { m.open = open }) }

// Write writes to the device, and returns the write's number. It is confirmed at once, later, or never.
func (m *Machine) Write() (write int) {
	m.pair.do(func() {
		m.pair.writes++
		write = m.pair.writes
		if m.resource == nil || !m.primary || m.disk != "UpToDate" && m.peerDisk != "UpToDate" {
			return
		}
		if m.due && !m.connected() {
			m.diverge()
		}
		m.store(write)
		if m.connected() {
			m.peer.store(write)
		}
		for _, x := range m.pair.Machines {
			if !slices.Contains(x.peer.data, write) {
				x.unsent = append(x.unsent, write)
			}
		}
		if m.pending = append(m.pending, write); !m.frozen {
			m.confirm()
		}
	})
	return write
}

// Has reports whether the disk has a write.
func (m *Machine) Has(write int) (has bool) {
	m.pair.do(func() { has = slices.Contains(m.data, write) })
	return has
}

// Commands lists the commands that have changed something, or tried to, since the last call.
func (m *Machine) Commands() (list []string) {
	m.pair.do(func() { list, m.commands = m.commands, nil })
	return list
}

// Before has f called before each command.
func (m *Machine) Before(f func(command string)) { m.pair.do(func() { m.before = f }) }

// Listen implements the executor's System.
func (m *Machine) Listen(_ context.Context, _ string, wake func()) error {
	m.pair.do(func() { m.wake = wake })
	return nil
}

// Unused implements the executor's System.
func (m *Machine) Unused(context.Context, string) (err error) {
	m.pair.do(func() {
		if m.attached() {
			err = errors.New(m.Disk + " is in use by drbd" + m.minor)
		}
	})
	return err
}

func (m *Machine) attached() bool  { return m.resource != nil && m.disk != "" && m.disk != "Diskless" }
func (m *Machine) connected() bool { return m.resource != nil && m.connection == "Connected" }

func (m *Machine) store(write int) {
	if m.attached() && !slices.Contains(m.data, write) {
		m.data = append(m.data, write)
	}
}

func (m *Machine) confirm() {
	for _, write := range m.pending {
		m.pair.confirmed = append(m.pair.confirmed, write)
		if m.pair.OnConfirm != nil {
			m.pair.OnConfirm(write, slices.DeleteFunc([]*Machine{m, m.peer}, func(x *Machine) bool { return slices.Contains(x.data, write) }))
		}
	}
	m.pending = nil
}

// metadata is the part of DRBD's record that matters here. The zero value means that there is none.
type metadata struct {
	current, parent       uint64
	whole, fresh, unclean bool // fresh: not outdated
	primary, connected    bool
	// Only format v09 has numbers, from its first attach.
	nine, numbered     bool
	number, peerNumber int
}

func (m *Machine) metadata() metadata {
	b, be := make([]byte, 4096), binary.BigEndian
	f, err := os.Open(m.Disk)
	if err == nil {
		defer f.Close()
		_, err = f.ReadAt(b, DiskBytes-4096)
	}
	m.pair.check(err)
	magic, flags := be.Uint32(b[60:]), be.Uint32(b[56:])
	if magic == magicNine {
		return decodeNine(b)
	}
	if magic != 0x8374026b && magic != 0x8374026c {
		return metadata{}
	}
	return metadata{current: be.Uint64(b[8:]), parent: be.Uint64(b[16:]), whole: flags&1 != 0, fresh: flags&16 != 0, unclean: magic == 0x8374026c,
		primary: flags&2 != 0, connected: flags&4 != 0}
}

func (m *Machine) change(edit func(*metadata)) {
	md := m.metadata()
	edit(&md)
	b, be := make([]byte, 4096), binary.BigEndian
	if md.nine {
		md.encodeNine(b)
		m.writeAt(b, DiskBytes-4096)
		return
	}
	bit := map[bool]uint32{true: 1}
	be.PutUint64(b[8:], md.current)
	be.PutUint64(b[16:], md.parent)
	be.PutUint32(b[56:], bit[md.whole]|bit[md.primary]<<1|bit[md.connected]<<2|bit[md.fresh]<<4)
	be.PutUint32(b[60:], 0x8374026b+bit[md.unclean])
	m.writeAt(b, DiskBytes-4096)
}

func (m *Machine) writeAt(b []byte, at int64) {
	f, err := os.OpenFile(m.Disk, os.O_WRONLY, 0)
	if err == nil {
		defer f.Close()
		_, err = f.WriteAt(b, at)
	}
	m.pair.check(err)
}

// noteUse writes the role and the connection into the metadata.
func (m *Machine) noteUse() {
	if !m.attached() {
		return
	}
	if md := m.metadata(); md.primary != m.primary || md.connected != m.connected() {
		m.change(func(md *metadata) { md.primary, md.connected = m.primary, m.connected() })
	}
}

// verify finds the writes that this disk lacks, and marks them for the next connection.
func (m *Machine) verify() {
	for _, write := range m.peer.data {
		if !slices.Contains(m.data, write) {
			m.differs, m.peer.differs, m.peer.unsent = true, true, append(m.peer.unsent, write)
		}
	}
}

func (m *Machine) setDisk(state string) {
	if m.disk = state; m.connected() {
		m.peer.peerDisk = state
	}
	m.change(func(md *metadata) {
		md.whole, md.fresh = state != "Inconsistent", state == "UpToDate" || state == "Consistent"
	})
}

// diverge begins a generation that the peer does not have.
func (m *Machine) diverge() {
	m.due = false
	if m.attached() && m.metadata().parent == 0 {
		m.pair.generations += 16
		m.change(func(md *metadata) { md.current, md.parent = m.pair.generations, md.current })
	}
}

// lose is the kernel's reaction to a broken connection.
func (m *Machine) lose() {
	m.connection, m.replication = "Connecting", "Off"
	if m.peerDisk != "Inconsistent" && m.peerDisk != "Outdated" {
		m.peerDisk = "DUnknown"
	}
	switch {
	case !m.primary:
	case m.fencing && m.attached() && m.peerDisk == "DUnknown":
		if m.frozen = true; m.wake != nil && m.configured() {
			m.wake()
		}
	default:
		m.diverge()
	}
}

func (p *Pair) settle() {
	a, b := p.Machines[0], p.Machines[1]
	switch {
	case a.resource == nil || b.resource == nil:
		return
	case p.cut && a.connected():
		a.lose()
		b.lose()
	case !p.cut && a.connection == "Connecting" && b.connection == "Connecting" && a.local == b.remote && a.remote == b.local:
		p.handshake(a, b)
	}
	for _, m := range p.Machines {
		if m.replication == "SyncTarget" && !p.slow {
			m.data = slices.DeleteFunc(slices.Clone(m.peer.data), func(write int) bool {
				return m.byBitmap && !slices.Contains(m.data, write) && !slices.Contains(m.peer.unsent, write)
			})
			m.unsent, m.peer.unsent, m.replication, m.peer.replication = nil, nil, "Established", "Established"
			m.peer.change(func(md *metadata) { md.parent = 0 })
			m.change(func(md *metadata) { md.current, md.parent = m.peer.metadata().current, 0 })
			m.setDisk("UpToDate")
		}
	}
}

// source chooses the direction of a copy. It returns nil if none is needed, and false if DRBD refuses the connection.
func source(a, b *Machine) (*Machine, bool) {
	if !a.attached() || !b.attached() {
		return nil, true
	}
	x, y := a.metadata(), b.metadata()
	switch {
	case x.current == y.current:
		return nil, true
	case y.current == justCreated || x.parent == y.current:
		return a, true
	case x.current == justCreated || y.parent == x.current:
		return b, true
	case x.parent != y.parent || x.parent == 0: // unrelated data
		return nil, false
	case x.whole != y.whole:
		return map[bool]*Machine{true: a, false: b}[x.whole], true
	}
	return map[bool]*Machine{true: b, false: a}[a.discard], a.discard != b.discard // split brain
}

func (p *Pair) handshake(a, b *Machine) {
	from, ok := source(a, b)
	known := a.number == b.peerNumber && b.number == a.peerNumber && a.secret == b.secret
	if !ok || !known || a.primary && b.primary || from != nil && (from.peer.primary || !from.configured() || !from.peer.configured()) {
		a.connection, b.connection = "StandAlone", "StandAlone"
		return
	}
	for _, m := range p.Machines {
		if m.frozen && from == nil && m.peer.disk == "Consistent" { // "can not thaw IO with an only Consistent peer"
			m.confirm()
			m.diverge()
			return
		}
	}
	for _, m := range p.Machines {
		m.connection, m.replication, m.discard, m.differs = "Connected", "Established", false, false
	}
	for _, m := range p.Machines {
		switch {
		case !m.attached():
			m.peer.peerDisk = "Diskless"
		case m.peer == from:
			m.replication, from.replication = "SyncTarget", "SyncSource"
			m.byBitmap = m.metadata().current == from.metadata().parent
			m.setDisk("Inconsistent")
		case m.disk == "Inconsistent":
			m.peer.peerDisk = m.disk
		default:
			m.setDisk("UpToDate")
		}
	}
	for _, m := range p.Machines {
		for _, write := range m.pending {
			m.peer.store(write)
		}
		m.frozen = false
		m.confirm()
	}
}
