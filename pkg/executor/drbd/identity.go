package drbd

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
)

// The log says which nodes have a current copy, and a node that starts alone has no peer to compare its disk with. So
// each node records DRBD's generation of its current copy, which shows whether it still has that disk.
//
// DRBD begins a generation when it goes on without its peer, and remembers the old one until the peer has caught up
// twice. The record is renewed at each change of the connection, so it is never that old.

const generationAttribute = "holdfast-generation"

// A registrar keeps this node's record of its generation.
type registrar struct {
	at moment // of the last record
}

// A moment is what must change before a disk gets another generation.
type moment struct {
	version               uint64
	primary               bool
	disk, replication     string
	connection, peersDisk string
}

// record brings the record up to date. It forgets it while the copy is not current, because a copy from the peer
// replaces the generation.
func (r *registrar) record(m mirror, st status, view replica.View) {
	if !view.Copies.IsCurrent(m.Node) {
		r.at = moment{}
		_ = m.cluster.SetAttribute(m.group, m.Node, generationAttribute, nil)
		return
	}
	now := moment{view.Copies.Version, st.primary, st.disk, st.replication, st.connection, st.peerDisk}
	if now == r.at || !st.whole() || st.frozen {
		return
	}
	if found, err := readMetadata(m.Disk); err == nil { // otherwise the next look tries again
		value := &copies.Value{Text: strconv.FormatUint(found.Current, 16)}
		if m.cluster.SetAttribute(m.group, m.Node, generationAttribute, value) == nil {
			r.at = now
		}
	}
}

// sameCopy returns an error if the log calls this node's copy current, but the disk is another one or was set back.
// An operator who names the node as the source accepts what it has.
func (m mirror) sameCopy(found *Metadata) error {
	view := m.cluster.View(m.group)
	text, _ := m.cluster.Attribute(m.group, m.Node, generationAttribute)
	recorded, err := strconv.ParseUint(text, 16, 64)
	binds := err == nil && found.Format == "v08" && !m.formatting.Load() && view.Copies.IsCurrent(m.Node) && view.Copies.Chosen != m.Node
	if !binds || slices.Contains([]uint64{found.Current, found.Parent, found.history[0], found.history[1]}, recorded) {
		return nil
	}
	return fmt.Errorf("%s is not the copy that this node had: its name leads to another disk, or it was set back. Put the right one back, "+
		"or accept this one: clmgr confirm data_loss %s NODE=%s", m.Disk, m.group, m.Node)
}
