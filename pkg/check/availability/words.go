package availability

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// steps has the words of each step: what happened in it, and what shortens it.
var steps = map[api.PhaseName]struct{ what, shorter string }{
	api.PhaseNoticing: {"until the failure on NODE was noticed",
		"A failure is noticed sooner with a shorter MONITORINTERVAL of the application's monitor, and a silent node with a lower TOLERANCE."},
	api.PhaseElection: {"until there was a new leader", ""},
	api.PhaseProof: {"until it was certain that NODE had stopped it",
		"A fence device that answers proves a node's death within a second. Otherwise the cluster waits for the lease, or for you: clmgr query fence_device"},
	api.PhaseCommit: {"until a node was given the group", "GROUP waited for other groups to stop or start. These dependencies say why: clmgr query dependency"},
	api.PhaseStop:   {"NODE stopped it", "The stop of GROUP took long. To see which resource, run on NODE: clmgr view log hacmp.out"},
	api.PhaseStart:  {"NODE started it", "The start of GROUP took long. To see which resource, run on NODE: clmgr view log hacmp.out"},
	api.PhaseAnswer: {"until it answered on NODE", "The application of GROUP needed this time after its start. Only the application can shorten that."},
	api.PhaseRestart: {"NODE restarted its application",
		"If restarts on the same node do not help, a lower RESTARTCOUNT of the monitor moves GROUP sooner."},
	api.PhaseFailed: {"it stayed failed on NODE",
		"Nothing moved GROUP. That needs a monitor that sees this fault and has FAILUREACTION=fallover, and a standby: clmgr check -v"},
	api.PhaseNoNode:   {"no node could run it", "GROUP needed a standby that could take it. While there is none, this warns: clmgr check -v"},
	api.PhaseParent:   {"it waited for its parent", ""},
	api.PhaseNoQuorum: {"the cluster had no quorum", "More than half of the votes were missing. Give them separate power and networks, or add a vote: clmgr query cluster"},
	api.PhaseOff:      {"no daemon was running", "All nodes were away at once. Give them separate power, or put them into separate rooms."},
}

func fill(text string, step *api.OutageStep) string {
	return strings.NewReplacer("NODE", cmp.Or(step.Node, "its node"), "GROUP", step.Group).Replace(text)
}

// stepWords says what happened in a step. A proof's step comes with the kind of that proof in What.
func stepWords(step *api.OutageStep, f *Fact) string {
	switch {
	case step.What != "":
		return "until " + step.Node + " was ruled out: " + ProofWords(step.What)
	case f.State == api.SpanSilent && step.Name == api.PhaseNoticing:
		return "until " + step.Node + " was missed"
	case f.State == api.SpanStopped && step.Name != api.PhaseStop:
		return "it stayed stopped"
	}
	return fill(steps[step.Name].what, step)
}

// shorter returns the advice for the kinds of steps that took a fifth of the time, and at least a second.
func shorter(list []api.OutageStep) (out []string) {
	var kinds []api.OutageStep
	total := 0.0
	for _, step := range list {
		total += step.Seconds
		if step.Name == api.PhaseNoQuorum && step.Seconds < givenUp.Seconds() && len(kinds) > 0 && kinds[len(kinds)-1].Name == api.PhaseOff {
			continue // the nodes were booting
		}
		if i := slices.IndexFunc(kinds, func(k api.OutageStep) bool { return k.Name == step.Name && k.Group == step.Group }); i >= 0 {
			kinds[i].Seconds += step.Seconds
		} else {
			kinds = append(kinds, step)
		}
	}
	slices.SortStableFunc(kinds, func(a, b api.OutageStep) int { return cmp.Compare(b.Seconds, a.Seconds) })
	for _, k := range kinds {
		if text := steps[k.Name].shorter; text != "" && k.Seconds >= max(total/5, 1) {
			out = append(out, fill(text, &k))
		}
	}
	return out
}
