package cluster

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/verdict"
)

// This file has what the night operator can read in clmgr status.

// A screen is the status of one node.
type screen struct {
	node    string
	blind   bool // it does not know the cluster's state
	entries []verdict.Entry
	status  api.Status
}

func (s *storm) screenOf(node string) screen {
	sc := screen{node: node, status: s.machines[node].agent().Status()}
	v := verdict.Judge(&sc.status)
	sc.blind = v.Severity == api.SeverityUnknown
	sc.entries = slices.DeleteFunc(v.Entries(), func(e verdict.Entry) bool {
		return e.Root.Code == cause.VerificationFailed.Code // the rig's machines have no facts to verify
	})
	return sc
}

func textOf(e *verdict.Entry) string {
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
	ofSilence     = []*cause.Kind{cause.NodeDown, cause.WitnessDown, cause.SiteDown, cause.NoQuorum}
	ofNetwork     = append([]*cause.Kind{cause.CutOff, cause.Stale, cause.NoDirectPath, cause.NodeShutIn, cause.NetworkDown, cause.NetworkSilent}, ofSilence...)
	ofApplication = []*cause.Kind{cause.GroupError, cause.GroupRecovering, cause.NotReady, cause.StandbyFailed, cause.ApplicationFailed, cause.NotMonitored,
		cause.ChangeFailed, cause.NoTakeover, cause.GroupNowhere, cause.GroupUnknown, cause.StartTimedOut, cause.ApplicationRestarting, cause.StopUnconfirmed,
		cause.Stale, cause.SiteWithoutTakeover}
)

// leadsTo has the problems that send an administrator to a defect, if they also name its place.
var leadsTo = map[defect][]*cause.Kind{
	staysOff: ofSilence, cutOff: ofNetwork, cutLink: ofNetwork,
	lossy:        append([]*cause.Kind{cause.LinkLossy, cause.PathLossy, cause.InterfaceLossy}, ofNetwork...),
	hungDisk:     append([]*cause.Kind{cause.DiskStalled, cause.LogStalled}, ofSilence...), // its daemon does not start
	fullDisk:     {cause.OtherWarning},
	noRepository: {cause.QuorumRisk, cause.VolumeUnreached, cause.NoQuorum},
	noFence:      {cause.FenceDown}, fenceLies: {cause.FenceDown}, otherHost: {cause.FenceDown},
	swappedDisk: append([]*cause.Kind{cause.OtherDisk}, ofApplication...),
	apiAway:     {cause.RouteNotSet, cause.RouteUnknown},
	opStart:     ofApplication, opStop: ofApplication, opMonitor: ofApplication,
}

// names reports whether an entry sends its reader to a defect. Nobody repairs anything who is told to wait.
func (sc *screen) names(e *verdict.Entry, f fact) bool {
	text := textOf(e)
	place := slices.ContainsFunc(strings.Split(f.node, " "), func(node string) bool {
		return strings.Contains(text, node) || node == sc.node && f.defect == fullDisk
	})
	switch f.defect {
	case hungDisk:
		if e.Root.Code == cause.Stale.Code {
			return place && strings.Contains(text, "the disk")
		}
	case swappedDisk:
		place = place && strings.Contains(text, otherUUID)
	case noRepository:
		place = strings.Contains(text, "repository")
	case opStart, opStop, opMonitor: // the agent's own error must be there
		if f.defect == opStop && e.Root.Code == cause.RunsTwice.Code { // it says that the stop has failed, and its command shows the error
			return place
		}
		place = place && (strings.Contains(text, errExit1.Error()) || strings.Contains(text, executor.ErrTimeout.Error()))
	}
	return place && e.Severity != api.SeverityInfo && slices.ContainsFunc(append([]api.Problem{e.Root}, e.Effects...), func(p api.Problem) bool {
		return !strings.HasPrefix(p.Advice, "Wait") && slices.ContainsFunc(leadsTo[f.defect], func(k *cause.Kind) bool { return k.Code == p.Code })
	})
}

// namedTroubles returns the places of the lasting troubles that an entry names.
func (s *storm) namedTroubles(sc *screen, e *verdict.Entry) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.repairs)), func(place int) bool {
		return !slices.ContainsFunc(s.defects[place], func(f fact) bool { return sc.names(e, f) })
	})
}
