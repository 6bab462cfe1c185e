package copies

import (
	"maps"
	"time"
)

// This file has what happens to a Set when its group or a node changes. The nil Set stays nil.

// Acquired notes that the group was given to the node. Current stays as it is, because the promotion may fail.
func (s *Set) Acquired(node string, at Stamp) *Set {
	if s == nil {
		return nil
	}
	w := s.edit()
	w.Version++ // an operator who was shown an earlier version has not seen what this holder writes
	drop(&w.Standbys, node)
	put(&w.Reported, node, at)
	return w
}

// Promoted notes that the group is online on the node.
func (s *Set) Promoted(node string) *Set {
	if s == nil {
		return nil
	}
	w := s.edit()
	w.Version++ // what was seen of the copies while the group was unmanaged does not count
	w.Primary, w.Until, w.Chosen = node, time.Time{}, ""
	return w
}

// Freed notes that the node no longer holds the group. If it lives, it owes a report on its standby, and a stop of its
// services waits for that.
func (s *Set) Freed(node string, lives bool, at Stamp) *Set {
	if s == nil {
		return nil
	}
	w := s.edit()
	if w.Primary == node && w.Until.IsZero() {
		w.Until = at.At
	}
	if lives {
		w.setStandby(node, Standby{State: Starting}, at)
	}
	return w
}

// Ended forgets the report and the attributes that end with the node's incarnation.
func (s *Set) Ended(node string) *Set {
	if s == nil {
		return nil
	}
	w, values := s.edit(), maps.Clone(s.Attributes[node])
	maps.DeleteFunc(values, func(_ string, v Value) bool { return v.Reboot })
	w.setAttributes(node, values)
	drop(&w.Standbys, node)
	drop(&w.Reported, node)
	return w
}

// Unmanage makes the other copies stale, because nobody sees to it any more that the holder commits Stale. A holder
// whose own copy is stale writes only to the others, which therefore stay.
func (s *Set) Unmanage(group, holder string, at time.Time) Outcome {
	if !s.IsCurrent(holder) {
		return Outcome{Set: s}
	}
	o := Outcome{Set: s.edit()}
	for _, node := range without(s.Current, holder) {
		o.leave(group, node, Departure{At: at, Cause: Unmanaged, Sentence: "the group was left running UNMANAGED on " + holder})
	}
	return o
}

// Distrust takes a node out of Current for the cause Replaced or Forced, even if it is the last one.
func (s *Set) Distrust(group, node string, cause Cause, at time.Time) Outcome {
	if s == nil || s.Version == 0 {
		return Outcome{Set: s}
	}
	d := Departure{At: at, Cause: cause, Sentence: "the node has left the cluster, joined it anew or been rebuilt"}
	if cause == Forced {
		d.Sentence = "the configuration was forced, so the log may not know the newest writes"
	}
	o := Outcome{Set: s.edit()}
	o.Set.Version++
	if s.Chosen == node {
		o.Set.Chosen = ""
	}
	o.leave(group, node, d)
	return o
}
