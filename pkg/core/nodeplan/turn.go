package nodeplan

// This file orders what the holder of a replicated group does about the other copies. It has no I/O, clock or lock, so
// that the simulation can run it.
//
// The holder does two things: it lets the primary go on without a copy (Stale, and then the order to resume), and it
// finds that a copy has caught up (a look, and then Current). If they overlapped, a late order to resume could follow a
// Current, and the primary would confirm writes that a current copy lacks. So a look counts only if no interruption
// touched it. A Current that is already on its way needs no care here: each Stale raises the version, and the log then
// refuses it.

// A CopyTurn belongs to one daemon process and one generation of the group. The zero value is ready for use.
type CopyTurn struct {
	open  int    // interruptions that have not ended
	round uint64 // counts the interruptions
	out   map[string]bool
}

// A CopyLook is one examination of a copy.
type CopyLook struct {
	Node string
	// Version is that of the log's record, read before the copy is examined.
	Version uint64
	round   uint64
}

// Interrupt begins a Stale, or anything else that changes which copies the primary waits for. It never has to wait, and
// voids all looks in progress.
func (t *CopyTurn) Interrupt() {
	t.open++
	t.round++
}

// Resume ends an interruption, once its effect is complete or cannot happen any more.
func (t *CopyTurn) Resume() { t.open-- }

// Committed notes that the log has accepted a Stale for the node. Call it before that interruption ends.
func (t *CopyTurn) Committed(node string) {
	if t.out == nil {
		t.out = map[string]bool{}
	}
	t.out[node] = true
}

// Out reports whether the node's copy is certainly not current, so that a Stale needs no commit. The holder's view of
// the log cannot tell that, because a Current may be on its way.
func (t *CopyTurn) Out(node string) bool { return t.out[node] }

// Look begins to examine a copy. ok is false during an interruption.
func (t *CopyTurn) Look(node string, version uint64) (l CopyLook, ok bool) {
	return CopyLook{Node: node, Version: version, round: t.round}, t.open == 0
}

// Accept reports whether Current may be proposed for a look that has found the copy caught up.
func (t *CopyTurn) Accept(l CopyLook) bool {
	if t.open > 0 || l.round != t.round {
		return false
	}
	delete(t.out, l.Node)
	return true
}
