package copies

import "slices"

// This file has what happens to a Set when the log may have gone back to an older state. It only takes candidates away.

// Await notes that the node may know of a newer copy than the log does. No copy is usable until that node has spoken,
// or an operator has named the source.
func (s *Set) Await(node string) *Set {
	if s.IsNew() {
		return s
	}
	w := s.edit()
	w.Unheard = with(s.Unheard, node)
	return w
}

// Awaits reports whether the copies wait for the node's word.
func (s *Set) Awaits(node string) bool { return s != nil && slices.Contains(s.Unheard, node) }

// Heard notes that the nodes know no more than the log.
func (s *Set) Heard(nodes ...string) *Set {
	w := s.edit()
	for _, node := range nodes {
		w.Unheard = without(w.Unheard, node)
	}
	return w
}

// Restore notes that a node which does not run the group was restored from a snapshot. Its copy may have gone back too,
// by too little for its recorded identity to show it. So it is left behind if another one is known to be at least as
// new.
func (s *Set) Restore(node string, f Facts) Outcome {
	if s == nil || !s.IsCurrent(node) || len(s.Current) < 2 || f.Resource == nil || !f.Resource.Synchronous && node == s.Primary {
		return Outcome{Set: s}
	}
	o := Outcome{Set: s.edit()}
	o.Set.Version++
	o.leave(f.Group.Name, node, Departure{At: f.At, Cause: Restored, Sentence: "its node was restored from a snapshot"})
	return o
}

// Reconcile takes into account the copies that were current in a history that the log has forgotten. A copy that is
// current in both has the confirmed writes of both. If there is none, or the holder's is not one of them, every copy
// that may have writes of its own is kept.
func (s *Set) Reconcile(theirs []string, f Facts) Outcome {
	theirs = slices.DeleteFunc(slices.Clone(theirs), func(node string) bool { return !f.Group.Has(node) })
	if s.Version == 0 || len(theirs) == 0 {
		return Outcome{Set: s}
	}
	o := Outcome{Set: s.edit()}
	o.Set.Version++ // an operator who was shown an earlier version has not seen this
	stay := slices.DeleteFunc(slices.Clone(s.Current), func(node string) bool { return !slices.Contains(theirs, node) })
	var keep []string
	switch holder := f.Holder.Node; {
	case s.IsCurrent(holder) && !slices.Contains(theirs, holder): // it may have written, so stopping it would mend nothing
		stay, keep = []string{holder}, theirs
	case len(stay) == 0:
		keep = slices.Concat(s.Current, theirs)
	}
	for _, node := range s.Current {
		if !slices.Contains(stay, node) {
			o.leave(f.Group.Name, node, Departure{At: f.At, Cause: Forgotten, Sentence: "the cluster had gone back to an older state, and the copies have parted"})
		}
	}
	for _, node := range keep {
		o.Set.Kept = with(o.Set.Kept, node)
	}
	if !slices.Contains(stay, s.Chosen) {
		o.Set.Chosen = ""
	}
	return o
}
