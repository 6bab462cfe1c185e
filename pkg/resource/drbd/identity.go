package drbd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// The log says which nodes have a current copy, and a node that starts alone has no peer to compare its disk with. So
// each node records DRBD's generation of its copy, which shows whether it still has that disk.
//
// DRBD begins a generation when it goes on without its peer, and remembers the old one until the peer has caught up
// twice. The record is renewed at each change of the connection, so it is never that old. Version 9 may begin a
// generation only at the next write, which no state shows. So there the record is renewed at each look.
//
// A generation may last for months, and a snapshot from that time has the same. But its metadata says that it is in use.
// After an orderly stop that proves it to be old. After a crash it proves nothing, so the copies are compared.

const generationAttribute = "holdfast-generation"

// A record is what a node has told the log about its disk.
type record struct {
	generation uint64 // 0 while the disk is half copied
	// detached means that the node has stopped using the disk in order.
	detached bool
	// foreign means that the disk has taken the place of the node's copy, and was kept for that.
	foreign bool
	// unverified means that the disk was found in use, and has not been compared with the peer's since.
	unverified bool
}

func (r *record) words() map[string]*bool {
	return map[string]*bool{"detached": &r.detached, "foreign": &r.foreign, "unverified": &r.unverified}
}

func (m mirror) recorded() (r record, known bool) {
	text, _ := m.cluster.Attribute(m.group, m.Node, generationAttribute)
	number, rest, _ := strings.Cut(text, " ")
	for word, set := range r.words() {
		*set = slices.Contains(strings.Fields(rest), word)
	}
	var err error
	r.generation, err = strconv.ParseUint(number, 16, 64)
	return r, err == nil
}

func (m mirror) store(r record) error {
	var words []string
	for word, set := range r.words() {
		if *set {
			words = append(words, word)
		}
	}
	slices.Sort(words)
	text := strings.Join(slices.Insert(words, 0, strconv.FormatUint(r.generation, 16)), " ")
	return m.cluster.SetAttribute(m.group, m.Node, generationAttribute, &copies.Value{Text: text})
}

// A registrar keeps this node's record up to date.
type registrar struct {
	at moment // of the last record
}

// A moment is what must change before version 8 gives a disk another generation.
type moment struct {
	version               uint64
	current, primary      bool
	disk, replication     string
	connection, peersDisk string
}

// record follows the changes that the cluster makes. A copy that is not current changes only by being overwritten.
func (r *registrar) record(m mirror, st status, view replica.View) {
	current := view.Copies.IsCurrent(m.Node)
	if st.frozen || view.Copies == nil || !st.attached() || !current && st.whole() && !st.mirrored() {
		return
	}
	now := moment{view.Copies.Version, current, st.primary, st.disk, st.replication, st.connection, st.peerDisk}
	if now == r.at && !m.host.nine() {
		return
	}
	was, _ := m.recorded()
	is := record{unverified: was.unverified}
	if st.whole() {
		found, err := readMetadata(m.Disk)
		if err != nil { // the next look tries again
			return
		}
		is.generation = found.Current
	}
	if m.store(is) == nil {
		r.at = now
	}
}

// recordDetached follows an orderly stop. Without it, the disk is only treated as after a crash.
func (m mirror) recordDetached() {
	r, known := m.recorded()
	if found, err := readMetadata(m.Disk); err == nil && known && found.Current == r.generation && !found.inUse {
		r.detached = true
		_ = m.store(r)
	}
}

// admit judges a disk before it is used. One that is not what this node had does not count as current, unless an
// operator has named the node as the source. Otherwise it is kept, and becomes the disk that a discard is about.
func (m mirror) admit(ctx context.Context, found *Metadata) error {
	if m.formatting.Load() {
		return nil
	}
	view := m.cluster.View(m.group)
	r, known := m.recorded()
	setBack := r.detached && found.inUse && found.Current == r.generation
	other := fmt.Sprintf("%s is not the copy that this node had: its name leads to another disk, or it was set back", m.Disk)
	switch {
	case !known, view.Copies != nil && view.Copies.Chosen == m.Node:
		r.foreign = false
	case view.Copies.IsCurrent(m.Node): // it may have crashed before a new generation was recorded
		if setBack || r.generation != 0 && !found.stemsFrom(r.generation) {
			return fmt.Errorf("%s. Put the right one back, or accept this one: clmgr confirm data_loss %s NODE=%s", other, m.group, m.Node)
		}
	case found.New || !found.Whole: // it has nothing to lose
		return m.store(record{})
	case setBack || found.Current != r.generation:
		if err := m.cluster.Keep(ctx, m.group, other); err != nil {
			return fmt.Errorf("%s, and the log cannot keep it: %w", other, err)
		}
		r.foreign = true
	}
	return m.store(record{generation: found.Current, foreign: r.foreign, unverified: r.unverified || found.inUse})
}
