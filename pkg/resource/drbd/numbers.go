package drbd

import (
	"fmt"
	"strconv"
)

// Version 9 knows each node by a number. It stores both numbers in the metadata, and refuses a disk or a peer with others.
// So a copy keeps the numbers that it has, whatever the nodes are called by now. The holder's invitation names them, and a
// standby that has others becomes an empty copy.

// numbers are those of this node and its peer. The zero value means none, as with version 8.
type numbers struct{ own, peer int }

// maxNumbers is how many nodes the metadata has room for.
const maxNumbers = 32

func (n numbers) none() bool { return n.own == n.peer }

// words returns the numbers as the peer must have them.
func (n numbers) words() []string {
	if n.none() {
		return nil
	}
	return []string{strconv.Itoa(n.peer), strconv.Itoa(n.own)}
}

// parseNumbers reads the peer's words. A holder with version 8, or of an older release, sends none.
func parseNumbers(words []string) (numbers, error) {
	if len(words) == 0 {
		return numbers{}, nil
	}
	own, err1 := strconv.Atoi(words[0])
	peer, err2 := strconv.Atoi(words[len(words)-1])
	if len(words) != 2 || err1 != nil || err2 != nil || own == peer || min(own, peer) < 0 || max(own, peer) >= maxNumbers {
		return numbers{}, fmt.Errorf("the invitation has the invalid node numbers %q", words)
	}
	return numbers{own, peer}, nil
}

// numbersFor chooses the numbers with which a disk is attached. Metadata has none until its first attach.
func (k kernel) numbersFor(found *Metadata) numbers {
	switch {
	case !found.numbers.none():
		return found.numbers
	case !k.offered.none():
		return k.offered
	case k.Node < k.Peer:
		return numbers{0, 1}
	}
	return numbers{1, 0}
}

// numbersInUse returns those of an attached disk.
func (k kernel) numbersInUse(st status) (numbers, error) {
	if !k.host.nine() {
		return numbers{}, nil
	}
	found, err := readMetadata(k.Disk)
	if err != nil {
		return numbers{}, fmt.Errorf("read DRBD's node number: %w", err)
	}
	return numbers{k.numbersFor(found).own, st.peerNumber}, nil
}
