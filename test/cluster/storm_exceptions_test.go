package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// An exception is a true limit of the product. It excuses a finding only by what the storm has done and the ledger has
// seen, and the manual must state it.
type exception struct {
	key            string
	questions      []question
	page, sentence string
	applies        func(*storm, finding) bool
}

var exceptions = []exception{
	{key: "unchecked-lie", questions: []question{twoHolders},
		page: "tasks/fencing.md", sentence: "Holdfast believes the device until a check finds this",
		applies: func(s *storm, _ finding) bool {
			return s.facts.has("", fenceLies) && s.facts.anywhere(lieWasHidden, wasReverted) // a restore forgets the check
		}},
	{key: "forgotten-lease", questions: []question{twoHolders},
		page: "tasks/recovery.md", sentence: "So switch off a node that they cannot reach before you boot them",
		applies: func(s *storm, _ finding) bool {
			return s.facts.anywhere(wasReverted) && (s.facts.anywhere(wasUnmanaged) ||
				s.facts.anywhere(leaseWasRaised) && (!s.setup.fence || s.fenceProvesNothing()))
		}},
	{key: "wrong-clock", questions: []question{lostChange},
		page: "tasks/recovery.md", sentence: "If a clock was wrong, the returning member's history may win instead",
		applies: func(s *storm, f finding) bool { // two histories have confirmed changes, so one must give way; rows never do
			return f.group != "db" && s.facts.anywhere(wasReverted) && s.facts.anywhere(clockWasWrong) && s.lossReported()
		},
	},
	{key: "cannot-stop", questions: []question{notServed},
		page: "reference/failure-modes.md", sentence: "It is in ERROR, and does not start elsewhere.",
		applies: func(s *storm, _ finding) bool {
			return slices.ContainsFunc(s.names, func(n string) bool {
				return s.suspects[n] && s.facts.has(n, opStop, opMonitor) && len(s.ledger.holding(n)) > 0
			})
		}},
	{key: "cannot-tell", questions: []question{notServed},
		page: "reference/failure-modes.md", sentence: "a node cannot tell whether a group is stopped there.** That group waits as UNKNOWN",
		applies: func(s *storm, _ finding) bool {
			return slices.ContainsFunc(s.names, func(n string) bool { return s.suspects[n] && s.facts.has(n, opMonitor) && s.machines[n].isOn() })
		}},
	{key: "silent-in-doubt", questions: []question{notServed},
		page: "reference/failure-modes.md", sentence: "If that node then falls silent, it may still run the group",
		applies: func(s *storm, _ finding) bool { // no power switch can show that it does not
			return (!s.setup.fence || s.fenceProvesNothing()) &&
				slices.ContainsFunc(s.names, func(n string) bool {
					return s.suspects[n] && s.facts.has(n, leftInDoubt) && (!s.machines[n].isOn() || s.facts.has(n, cutOff))
				})
		}},
	{key: "one-side-goes-on", questions: []question{notServed},
		page: "guides/two-nodes.md", sentence: "At any time, one of the two nodes casts the disk's vote.",
		applies: func(s *storm, _ finding) bool { // and that one may be the unfit one
			return s.setup.hasDisk() && s.facts.anywhere(cutLink) && s.facts.anywhere(opStart, opMonitor, servicesStopped, swappedDisk)
		}},
	{key: "copy-may-be-newer", questions: []question{notServed},
		page: "tasks/recovery.md", sentence: "waits for the absent node if the cluster has noticed the restore",
		applies: func(s *storm, _ finding) bool {
			return s.db != nil && s.facts.anywhere(wasReverted) && slices.ContainsFunc(s.setup.servingNodes(), func(n string) bool { return !s.decides(n) })
		}},
	{key: "copies-parted", questions: []question{notServed},
		page: "tasks/recovery.md", sentence: "If both have writes of their own and the group does not run, it waits until you choose one",
		applies: func(s *storm, _ finding) bool { return len(s.rowsGone) > 0 }},
	{key: "last-seconds", questions: []question{lostChange},
		page: "tasks/recovery.md", sentence: "A primary that lacks only its last ten seconds starts if its standby does not answer or is stale",
		applies: func(s *storm, _ finding) bool { // it looks as after a crash; the rows must still be kept, and be reported
			return s.facts.anywhere(primaryWentBack) && s.facts.has("", keeperUnheard)
		}},
	{key: "restored-standby", questions: []question{notServed},
		page: "tasks/recovery.md", sentence: "a standby counts again only once it has followed a primary.",
		applies: func(s *storm, f finding) bool {
			return f.group == "db" && !slices.ContainsFunc(s.setup.servingNodes(), func(n string) bool {
				return s.fits("db", n) && !s.facts.has(n, unfollowed)
			})
		}},
	{key: "unmanaged-primary", questions: []question{notServed},
		page: "tasks/replicated-data.md", sentence: "only the primary's copy is current",
		applies: func(s *storm, f finding) bool { // and that one has gone back
			return f.group == "db" && slices.ContainsFunc(s.names, func(n string) bool { return s.facts.has(n, wasUnmanaged) && s.facts.has(n, wasReverted) })
		}},
	{key: "hung-node-cannot-answer", questions: []question{notServed},
		page: "reference/failure-modes.md", sentence: "meanwhile, no group starts until then, because that node cannot say what it runs",
		applies: func(s *storm, _ finding) bool { return time.Since(s.startedBesideHang) < hungDiskEnds }},
	{key: "hang-not-yet-known", questions: []question{notServed},
		page: "reference/failure-modes.md", sentence: "Other groups avoid it after three seconds",
		applies: func(s *storm, f finding) bool { // the holder has given the group up in that time
			after := s.outages[f.group].held.Sub(s.lastHang)
			return after >= 0 && after < hungDiskShows && time.Since(s.lastHang) < hungDiskEnds && s.decides(s.lastHolder)
		}},
	{key: "room-was-away", questions: []question{notServed},
		page: "tasks/sites.md", sentence: "A site that was away cannot take over from one that has failed meanwhile",
		applies: func(s *storm, _ finding) bool { return s.facts.anywhere(votesHaveMoved) && s.facts.anywhere(staysOff) }},
	{key: "route-forgotten", questions: []question{notServed},
		page: "tasks/routed-addresses.md", sentence: "a restore from snapshots can make the cluster forget which node that is",
		applies: func(s *storm, _ finding) bool { return s.facts.has("", apiAway) && s.facts.anywhere(wasReverted) }},
	{key: "route-changed-unseen", questions: []question{notServed, calledRunning},
		page: "tasks/routed-addresses.md", sentence: "nobody can learn that the route was changed by hand",
		applies: func(s *storm, _ finding) bool { // the next call shows it
			return s.facts.has("", routeWasStolen) && (s.facts.has("", apiAway) || time.Since(s.apiBack) < routeCheck)
		}},
	{key: "nobody-to-ask", questions: []question{notServed},
		page: "reference/failure-modes.md", sentence: "Two nodes without an answering probe target cannot tell which of them is cut off",
		applies: func(s *storm, _ finding) bool {
			return s.setup.hasDisk() && s.facts.has("", gatewaySilent) && s.facts.anywhere(cutOff)
		}},
	{key: "fault-too-new", questions: []question{falseForecast},
		page: "reference/failure-modes.md", sentence: "A fault shows only after it has happened.",
		applies: func(s *storm, _ finding) bool {
			return slices.ContainsFunc(s.others(s.foretold.lost...), func(n string) bool {
				return s.facts.has(n, opMonitor) && !s.turnGiven.IsZero() && s.turnGiven.Sub(s.sickSince[n]) < standbyFaultShows
			})
		}},
	{key: "untried-start", questions: []question{falseForecast},
		page: "reference/all-is-well.md", sentence: "Only a start shows that a start works.",
		applies: func(s *storm, _ finding) bool {
			return slices.ContainsFunc(s.others(s.foretold.lost...), func(n string) bool { return s.facts.has(n, opStart) })
		}},
}

func TestStormExceptionsStandInTheManual(t *testing.T) {
	for _, e := range exceptions {
		page, err := os.ReadFile(filepath.Join("../../docs", e.page))
		must(t, err)
		if !strings.Contains(strings.Join(strings.Fields(string(page)), " "), e.sentence) {
			t.Errorf("%s: docs/%s does not say %q", e.key, e.page, e.sentence)
		}
	}
}
