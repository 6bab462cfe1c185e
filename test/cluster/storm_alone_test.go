package cluster

import "time"

// leftAlone is question 7. It returns a check that the first group was not started again, and that its node was not
// reset. It asks only a cluster without other troubles.
func (s *storm) leftAlone(st step) (check func()) {
	first, began := s.setup.groups()[0], time.Now()
	calm := len(s.repairs) == 0 && len(s.afterRepairs) == 0 && s.settled && s.allServed() && s.allAgree() && time.Since(s.lastRestore) > 2*s.limit()
	if st.trouble == nil || !st.trouble.harmless || !calm {
		return func() {}
	}
	holder, starts := s.server(first), s.ledger.starts(first)
	return func() {
		if s.server(first) != holder || s.ledger.starts(first) != starts || s.machines[holder].diedSince(began) {
			s.find(disturbed, first, "%s ran on %s, and was stopped after this: %s", first, holder, st.trouble.words)
		}
	}
}
