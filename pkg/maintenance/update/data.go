package update

import "time"

// Data is what a node's copies of replicated data mean for an update.
type Data struct {
	Sole      string // which group's only current copy it has
	Behind    string // which of its standbys could not take its group over
	CatchesUp bool   // that standby is on its way
}

// patience returns how long the cluster may take to become whole. A standby may have much to copy.
func (s *Seen) patience() time.Duration {
	for _, n := range s.Nodes {
		if n.Data.CatchesUp {
			return leaveLimit
		}
	}
	return calmLimit
}

// unprotected returns why replicated data forbids the next step: a standby is behind or, once the node but is being
// updated, no other node has a current copy.
func (s *Seen) unprotected(nodes []Part, but string) string {
	if but != "" {
		return s.Nodes[but].Data.Sole
	}
	for i := range nodes {
		if why := s.Nodes[nodes[i].Node].Data.Behind; why != "" {
			return why
		}
	}
	return ""
}
