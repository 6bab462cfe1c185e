package operate

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// All that this node advises passes through this file on its way to a client.

// mostOffers keeps a status quick while hundreds of groups have a problem. The worst problems come first.
const mostOffers = 16

// Advise puts the commands that a status advises to the gate, and adds the answers that change the advice.
func (o *Operations) Advise(s *api.Status) {
	var asked []string
	view := o.View()
	for i := range s.Problems {
		command := s.Problems[i].Command
		if _, ok := health.AdvisedRequest(command); !ok || len(asked) == mostOffers || slices.Contains(asked, command) {
			continue
		}
		asked = append(asked, command)
		offer := api.Offer{Command: command, Refused: "the cluster has no leader"}
		if s.Cluster.Quorum.Have {
			offer = o.offerFor(view, command)
		}
		if offer.Refused != "" || len(offer.Stops) > 0 {
			s.Offers = append(s.Offers, offer)
		}
	}
	if len(s.Offers) > 0 {
		s.Problems = health.Judge(s).Problems
	}
}

// AdviseIn does the same for the commands in an explanation.
func (o *Operations) AdviseIn(e *api.Explanation) {
	for i, sentence := range e.Sentences {
		offer := o.offerFor(o.View(), health.CommandWithin(sentence))
		e.Sentences[i] += cmp.Or(offer.Caveat(), offer.Harm())
	}
}

// withFirstStep completes a refusal whose own advice needs another step first.
func (o *Operations) withFirstStep(refusal string) string {
	if command := health.CommandWithin(refusal); command != "" {
		if offer := o.offerFor(o.View(), command); offer.First != "" {
			return refusal + offer.Caveat()
		}
	}
	return refusal
}
