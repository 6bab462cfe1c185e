package cluster

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// This file has what the night operator can read in clmgr status.

// A screen is the status of one node.
type screen struct {
	node    string
	blind   bool // it does not know the cluster's state
	entries []health.Entry
	status  api.Status
}

func (s *storm) screenOf(node string) screen {
	sc := screen{node: node, status: s.machines[node].agent().Status()}
	v := health.Judge(&sc.status)
	sc.blind = v.Severity == api.SeverityUnknown
	sc.entries = slices.DeleteFunc(v.Entries(), func(e health.Entry) bool {
		return e.Root.Code == problem.VerificationFailed.Code // the rig's machines have no facts to verify
	})
	return sc
}

func textOf(e *health.Entry) string {
	var lines []string
	for _, l := range e.Lines(0, stormBegins.Location(), stormBegins) {
		lines = append(lines, strings.TrimSpace(l.Text))
	}
	return strings.Join(lines, " | ")
}

func (sc *screen) String() string {
	text := sc.node + " shows:"
	for i := range sc.entries {
		text += "\n    " + textOf(&sc.entries[i])
	}
	return text
}

var (
	ofSilence     = []*problem.Kind{problem.NodeDown, problem.WitnessDown, problem.SiteDown, problem.NoQuorum}
	ofNetwork     = append([]*problem.Kind{problem.CutOff, problem.Stale, problem.NoDirectPath, problem.NodeShutIn, problem.NetworkDown, problem.NetworkSilent}, ofSilence...)
	ofApplication = []*problem.Kind{problem.GroupError, problem.GroupRecovering, problem.NotReady, problem.StandbyFailed, problem.ApplicationFailed, problem.NotMonitored,
		problem.ChangeFailed, problem.NoTakeover, problem.GroupNowhere, problem.GroupUnknown, problem.StartTimedOut, problem.ApplicationRestarting, problem.StopUnconfirmed,
		problem.Stale, problem.SiteWithoutTakeover}
)

// leadsTo has the problems that send an administrator to a defect, if they also name its place.
var leadsTo = map[defect][]*problem.Kind{
	staysOff: ofSilence, cutOff: ofNetwork, cutLink: ofNetwork, gatewaySilent: ofNetwork,
	lossy:        append([]*problem.Kind{problem.LinkLossy, problem.PathLossy, problem.InterfaceLossy}, ofNetwork...),
	hungDisk:     append([]*problem.Kind{problem.DiskStalled, problem.LogStalled}, ofSilence...), // its daemon does not start
	fullDisk:     {problem.OtherWarning},
	noRepository: {problem.QuorumRisk, problem.VolumeUnreached, problem.NoQuorum},
	noFence:      {problem.FenceDown}, fenceLies: {problem.FenceDown}, otherHost: {problem.FenceDown},
	swappedDisk: append([]*problem.Kind{problem.OtherDisk}, ofApplication...),
	apiAway:     {problem.RouteNotSet, problem.RouteUnknown},
	opStart:     ofApplication, opStop: ofApplication, opMonitor: ofApplication,
}

// names reports whether an entry sends its reader to a defect. Nobody repairs anything who is told to wait.
func (sc *screen) names(e *health.Entry, f fact) bool {
	text := textOf(e)
	place := slices.ContainsFunc(strings.Split(f.node, " "), func(node string) bool {
		return strings.Contains(text, node) || node == sc.node && f.defect == fullDisk
	})
	switch f.defect {
	case hungDisk:
		if e.Root.Code == problem.Stale.Code {
			return place && strings.Contains(text, "the disk")
		}
	case swappedDisk:
		place = place && strings.Contains(text, otherUUID)
	case noRepository:
		place = strings.Contains(text, "repository")
	case opStart, opStop, opMonitor: // the agent's own error must be there
		if f.defect == opStop && e.Root.Code == problem.RunsTwice.Code { // it says that the stop has failed, and its command shows the error
			return place
		}
		place = place && (strings.Contains(text, errExit1.Error()) || strings.Contains(text, executor.ErrTimeout.Error()))
	}
	return place && e.Severity != api.SeverityInfo && slices.ContainsFunc(append([]api.Problem{e.Root}, e.Effects...), func(p api.Problem) bool {
		return !strings.HasPrefix(p.Advice, "Wait") && slices.ContainsFunc(leadsTo[f.defect], func(k *problem.Kind) bool { return k.Code == p.Code })
	})
}

// namedTroubles returns the places of the lasting troubles that an entry names.
func (s *storm) namedTroubles(sc *screen, e *health.Entry) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.repairs)), func(place int) bool {
		return !slices.ContainsFunc(s.defects[place], func(f fact) bool { return sc.names(e, f) })
	})
}
