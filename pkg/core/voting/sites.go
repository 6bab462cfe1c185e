package voting

import "slices"

// spread plans the votes of a cluster with sites, so that no site has a majority. It reports false if the members that
// are left do not allow that, and the usual rules then apply.
//
// It keeps their promises: three or five vote, at most one of them cannot lead, a newcomer has caught up, a silent voter
// and the leader keep their votes, and a vote is given before another is taken. Which servers vote never decides who
// holds a group.
func spread(members []Member) ([]VoterChange, bool) {
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Site != "" }) {
		return nil, false
	}
	p := &votePlan{members: slices.Clone(members)}
	for _, size := range []int{5, 3} {
		if p.count(isVoter) > size+1 && p.count(silentVoter) > 0 { // a site may just be failing, and fewer votes would not help
			break
		}
		for _, third := range p.thirds(size) {
			if chosen := p.choose(size, third); chosen != nil {
				p.reach(chosen)
				return p.changes, true
			}
		}
	}
	return nil, false
}

func silentVoter(m *Member) bool { return livingVoter(m) && !m.Alive }
func onlyVotes(m *Member) bool   { return m.Witness || m.Repository }

// thirds lists the choices for the one voter that cannot lead, those that change least first. Nil stands for none.
func (p *votePlan) thirds(size int) []*Member {
	var voting, others []*Member
	for i := range p.members {
		switch m := &p.members[i]; {
		case !onlyVotes(m), m.Repository && size > 3: // it only ever votes beside two nodes
		case livingVoter(m):
			voting = append(voting, m)
		case fit(m):
			others = append(others, m)
		}
	}
	return slices.Concat(voting, []*Member{nil}, others)
}

// choose returns that many voters of which no site has a majority, or nil.
func (p *votePlan) choose(size int, third *Member) (chosen []*Member) {
	inSite := map[string]int{}
	keeps := func(m *Member) bool { return m.Leader || silentVoter(m) || m == third }
	for round, takes := range []func(*Member) bool{keeps, livingVoter, fit} {
		for i := range p.members {
			m := &p.members[i]
			if !takes(m) || slices.Contains(chosen, m) {
				continue
			}
			if len(chosen) < size && (m.Site == "" || inSite[m.Site] < size/2) && (m == third || !onlyVotes(m)) {
				chosen = append(chosen, m)
				inSite[m.Site]++
			} else if round == 0 {
				return nil
			}
		}
	}
	if len(chosen) < size {
		return nil
	}
	return chosen
}

// reach gives the votes to the chosen members. The number of voters never falls below theirs on the way.
func (p *votePlan) reach(chosen []*Member) {
	const why = ", so that no site has a majority of the votes"
	lacking := func(m *Member) bool { return !m.Voter && slices.Contains(chosen, m) }
	surplus := func(m *Member) bool { return m.Voter && !slices.Contains(chosen, m) }
	for {
		next, old := p.first(lacking), p.last(func(m *Member) bool { return surplus(m) && m.Dead })
		if old == nil {
			old = p.last(surplus)
		}
		switch {
		case old != nil && p.count(isVoter) > len(chosen):
			p.demote(old, "%s gives up its vote"+why, old.ID)
		case next != nil:
			if node := p.first(func(m *Member) bool { return lacking(m) && !onlyVotes(m) }); node != nil {
				next = node // a single node and a witness would be worse off than the node alone
			}
			p.promote(next, "%s votes"+why, next.ID)
		default:
			return
		}
	}
}
