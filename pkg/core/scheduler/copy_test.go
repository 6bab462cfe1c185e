package scheduler

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// withDatabase has a replicated group db without a source.
func withDatabase(t *testing.T, mode string) *planWorld {
	t.Helper()
	return newPlanWorld(t, &cluster.Definition{
		ApplicationControllers: []cluster.ApplicationController{{Name: "pg", Agent: cluster.AgentPgsql, Promotable: true, Params: map[string]string{"rep_mode": mode}}},
		ResourceGroups:         []cluster.ResourceGroup{{Name: "db", Applications: []string{"pg"}}}})
}

// primaryOn has db online on the node, and all copies current.
func primaryOn(t *testing.T, mode, primary string) *planWorld {
	t.Helper()
	w := withDatabase(t, mode)
	w.do(state.Command{OnlineGroup: &state.OnlineGroup{Group: "db", Node: primary}})
	w.do(state.Command{UnsetPriority: &state.UnsetPriority{Group: "db"}})
	w.online("db", primary)
	for _, n := range w.s.NodeNames() {
		if n != primary {
			w.standby(n, copies.Running)
			w.copy(primary, copies.Command{Current: &copies.Current{Node: n, Version: w.s.Groups["db"].Copies.Version}})
		}
	}
	return w
}

func (w *planWorld) copy(from string, c copies.Command) {
	w.t.Helper()
	c.Group, c.From = "db", copies.Sender{Node: from, Incarnation: w.s.Nodes[from].Incarnation, Generation: w.s.Instance("db", from).Generation}
	w.do(state.Command{Copy: &c})
}

func (w *planWorld) standby(node string, s copies.StandbyState) {
	w.t.Helper()
	w.copy(node, copies.Command{Standby: &copies.Report{State: s}})
}

func (w *planWorld) leaveBehind(holder string, nodes ...string) {
	w.t.Helper()
	for _, n := range nodes {
		w.copy(holder, copies.Command{Stale: &copies.Stale{Node: n}})
	}
}

func (w *planWorld) reboot(node string) {
	w.t.Helper()
	w.do(state.Command{NodeBoot: &state.NodeBoot{Node: node, BootID: "again", Replaces: 1, AllStopped: true}})
}

func (w *planWorld) refuses(c state.Command, text string) {
	w.t.Helper()
	if got := Admit(w.s, &c, start).Refused; (got == "") != (text == "") || !strings.Contains(got, text) {
		w.t.Errorf("%s: the refusal is %q, want %q", c.Kind(), got, text)
	}
}

func moveDatabase(to string) state.Command {
	return state.Command{MoveGroup: &state.MoveGroup{Group: "db", Node: to}}
}

func TestFirstStartWaitsForSourceAndItsStandby(t *testing.T) {
	w := withDatabase(t, "sync")
	w.want()
	w.says("db", "Name the node that has the data: clmgr online resource_group db NODE=NAME")
	w.refuses(moveDatabase("n2"), "clmgr online resource_group db NODE=NAME")
	w.refuses(state.Command{OnlineGroup: &state.OnlineGroup{Group: "db"}}, "clmgr online resource_group db NODE=NAME")
	online := state.Command{OnlineGroup: &state.OnlineGroup{Group: "db", Node: "n2"}}
	w.refuses(online, "")
	w.do(online)
	w.want()
	w.says("db", "it waits, because the standby of db on n2 does not run yet")
	if got := Queued(w.s, start)["db"].Node; got != "n2" {
		t.Errorf("it is queued for %q", got)
	}
	w.standby("n2", copies.Failed)
	w.says("db", "Its source n2 is not ready. If the data is on another node: clmgr online resource_group db NODE=n1")
	w.refuses(state.Command{OnlineGroup: &state.OnlineGroup{Group: "db", Node: "n1"}}, "")
	w.standby("n2", copies.Running)
	w.want("acquire db n2")
}

func TestColdStartWaitsForLastPrimaryButNotForEver(t *testing.T) {
	w := primaryOn(t, "sync", "n2")
	for _, n := range []string{"n1", "n3", "n2"} {
		w.crash(n)
	}
	w.reboot("n1")
	w.reboot("n2")
	w.standby("n1", copies.Running)
	w.waitsUntil(replicas.Patience, "n1")
	w.standby("n2", copies.Running)
	w.want("acquire db n2")
	w.standby("n2", copies.Failed)
	w.want("acquire db n1")
}

func TestTakeoverWaitsForRebootedPrimaryOnlyToSaveData(t *testing.T) {
	w := primaryOn(t, "sync", "n1")
	w.reboot("n1")
	w.want("acquire db n2")
	w = primaryOn(t, "async", "n1")
	w.reboot("n1")
	w.waitsUntil(replicas.Patience, "n2")
}

func TestOldHolderIsAwaitedAfterRefusedPromotion(t *testing.T) {
	w := primaryOn(t, "sync", "n1")
	w.leaveBehind("n1", "n3")
	w.releasing("db", "n1")
	w.report("db", "n1", state.OutcomeReleased)
	w.want("acquire db n2")
	w.acquiring("db", "n2")
	w.report("db", "n2", state.OutcomeAcquireFailed)
	w.want()
	w.standby("n1", copies.Running)
	w.want("acquire db n1")
	w.standby("n1", copies.Failed)
	w.want("give-up db n2")
}

func TestStaleCopyIsRefusedAndForecast(t *testing.T) {
	w := primaryOn(t, "sync", "n1")
	w.leaveBehind("n1", "n2")
	w.says("db", "if n1 fails, it moves to n3")
	w.refuses(moveDatabase("n2"), "the copy of db on n2 lacks what was written since "+start.Format("2006-01-02T15:04:05Z")+". It must catch up first")
	w.standby("n3", copies.Starting)
	w.refuses(moveDatabase("n3"), "does not run yet")
	if gap := Gaps(w.s, start, func(_, _ string) string { return "" })["db"]; gap.Copy != replicas.Stale || gap.ByDesign || gap.Command == "" {
		t.Errorf("%+v", gap)
	}
	w.leaveBehind("n1", "n3")
	source := state.Command{Copy: &copies.Command{Group: "db", Source: &copies.Source{Node: "n2", Version: w.s.Groups["db"].Copies.Version}}}
	w.refuses(source, "holds the group")

	w.crash("n1")
	if p := Plan(w.s, start); len(p.Decisions) > 0 || !p.Next.IsZero() {
		t.Errorf("it does more than wait: %+v", p)
	}
	const wayOut = "Only n1 has the newest data. Start it; if it is lost: clmgr confirm data_loss db NODE=n2"
	w.says("db", wayOut)
	w.refuses(moveDatabase("n2"), wayOut)
	w.refuses(source, "")
	w.do(source)
	w.want("acquire db n2")
	w.online("db", "n2")
	w.reboot("n1")
	w.refuses(moveDatabase("n1"), "clmgr discard copy db NODE=n1")
}

func TestHolderWithStaleCopyStaysUntilAnotherCanTakeOver(t *testing.T) {
	w := primaryOn(t, "sync", "n1")
	w.standby("n2", copies.Starting)
	w.leaveBehind("n1", "n3", "n1")
	w.want()
	w.says("db", "it stays on n1 although the copy of db on n1 lacks")
	w.standby("n2", copies.Running)
	w.want("release db n1")
}

func (w *planWorld) apart(node string, how copies.Apartness, s copies.StandbyState) {
	w.t.Helper()
	w.copy(node, copies.Command{Attribute: &copies.Attribute{Node: node, Name: copies.ApartAttribute, Value: &copies.Value{Text: string(how)}}})
	w.standby(node, s)
}

// Somebody makes a copy a primary while the group is offline. A start on another would give two, or lack its commits.
func TestNoPlannedStartBesideAPrimaryMadeByHand(t *testing.T) {
	online := state.Command{OnlineGroup: &state.OnlineGroup{Group: "db"}}
	stopped := func() *planWorld {
		w := primaryOn(t, "sync", "n1")
		w.do(state.Command{OfflineGroup: &state.OfflineGroup{Group: "db"}})
		w.releasing("db", "n1")
		w.report("db", "n1", state.OutcomeReleased)
		w.standby("n1", copies.Running)
		return w
	}
	w := stopped()
	w.apart("n2", copies.RunsApart, copies.Failed)
	w.refuses(online, "Stop that server on n2")
	w.do(online)
	w.want()
	w.apart("n2", copies.RanApart, copies.Failed)
	w.want()
	w.says("db", "data_loss db NODE=n1. To go on from that on n2, which was current until it was made a primary: clmgr confirm data_loss db NODE=n2")
	w.do(state.Command{Copy: &copies.Command{Group: "db", Source: &copies.Source{Node: "n1", Version: w.s.Groups["db"].Copies.Version}}})
	w.want("acquire db n1")
	w.apart("n2", copies.RunsApart, copies.Failed) // also a kept copy must not run
	w.want()
	w.crash("n2")
	w.want("acquire db n1")

	w = stopped()
	w.apart("n1", copies.RanApart, copies.Running)
	w.refuses(state.Command{OnlineGroup: &state.OnlineGroup{Group: "db", Node: "n2"}}, "clmgr online resource_group db NODE=n1")
	w.do(online)
	w.want("acquire db n1")

	w = stopped() // the server outlives its node's daemon
	w.apart("n2", copies.RunsApart, copies.Failed)
	w.crash("n2")
	w.refuses(online, "when that node last reported")
	w.refuses(online, "clmgr confirm data_loss db NODE=n1")
	w.do(state.Command{Copy: &copies.Command{Group: "db", Source: &copies.Source{Node: "n1", Version: w.s.Groups["db"].Copies.Version}}})
	w.refuses(online, "")

	w = primaryOn(t, "sync", "n1") // the living copy is offered first
	w.apart("n2", copies.RanApart, copies.Failed)
	w.crash("n1")
	w.says("db", "the other one is kept. To go on from that on n2")

	w = primaryOn(t, "sync", "n1") // a takeover does not wait for a node that is down
	w.apart("n3", copies.RunsApart, copies.Failed)
	w.reboot("n3")
	w.crash("n1")
	w.want("acquire db n2")
}
