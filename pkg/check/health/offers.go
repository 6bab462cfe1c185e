package health

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// followOffers replaces each command that the cluster would refuse, and announces the harm of the others.
func followOffers(st *api.Status, problems []api.Problem) {
	for i := range problems {
		p := &problems[i]
		at := slices.IndexFunc(st.Offers, func(o api.Offer) bool { return o.Command == p.Command })
		if at < 0 {
			continue
		}
		o := st.Offers[at]
		switch p.Interrupts = len(o.Stops) > 0; {
		case o.Refused == "":
			p.Advice += o.Harm()
		case o.First != "":
			p.Advice, p.Command, p.Risky = p.Advice+". Begin with this"+o.Harm(), o.First, false
		default:
			p.Advice, p.Command, p.Risky = p.Advice+". That is not possible yet: "+o.Refused+". To see more", "clmgr status", false
			if subject := cmp.Or(p.Group, p.Node); subject != "" {
				p.Command = "clmgr explain " + subject
			}
		}
	}
}

// Remedies returns the problems whose advice is shown, the harmless first.
func (e *Entry) Remedies() []*api.Problem {
	harms := func(p *api.Problem) bool { return p.Risky || p.Interrupts }
	root, urgent := &e.Root, e.Urgent()
	all := []*api.Problem{root, urgent}
	switch {
	case Next(root) == Next(urgent):
		all = all[:1]
	case harms(root) && !harms(urgent):
		slices.Reverse(all)
	}
	// A group that waits for a word from the operator needs it whatever else is wrong.
	if waiting := e.waiting(); waiting != nil && !slices.ContainsFunc(all, func(p *api.Problem) bool { return Next(p) == Next(waiting) }) {
		all = append(all, waiting)
	}
	return all
}
