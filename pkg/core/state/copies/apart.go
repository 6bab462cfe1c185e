package copies

// ApartAttribute is how a node says that its copy was made a primary outside the cluster, while nobody held the group.
// No rule of the log reads it. The planner does, and only to refuse a start.
const ApartAttribute = "holdfast-apart"

// An Apartness is a value of ApartAttribute.
type Apartness string

// The kinds of apartness.
const (
	RunsApart Apartness = "runs" // it runs as a primary
	RanApart  Apartness = "ran"  // it no longer does, and may have commits of its own
)

// Apart returns what a node has said of its copy, or "" if that does not count. It counts only beside a report of the
// node's present life, so a node that is down blocks nothing. A kept copy that has stopped has been decided about.
func (s *Set) Apart(node string) Apartness {
	if s.IsNew() {
		return ""
	}
	switch said := Apartness(s.Attributes[node][ApartAttribute].Text); {
	case said == "", !s.Reports(node):
		return ""
	case said == RunsApart && s.Standbys[node].State == Failed:
		return RunsApart
	case s.IsKept(node), s.Chosen == node:
		return ""
	}
	return RanApart
}

// Reports is true if the node's present life has reported a standby that is not stopped.
func (s *Set) Reports(node string) bool { return s.Standbys[node].State == Failed || s.IsActive(node) }

// LastApart is like Apart, but also counts the last word of a node that no longer reports, until an operator has chosen
// a copy. A server that was started by hand outlives the daemon.
func (s *Set) LastApart(node string) Apartness {
	if s.IsNew() || s.Reports(node) || s.IsKept(node) || s.Chosen == node {
		return s.Apart(node)
	}
	return Apartness(s.Attributes[node][ApartAttribute].Text)
}
