package cluster

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// changeSettling makes a new version of the definition, and returns it.
func (r *rig) changeSettling() api.Definition {
	r.t.Helper()
	_, err := r.edit(func(d *cluster.Definition) { d.Settings.SettlingTime += time.Second })
	must(r.t, err)
	time.Sleep(3 * time.Second)
	d, err := ask(r.t.Context(), r.anyAgent(), api.CallDefinition, operator, api.DefinitionQuery{})
	must(r.t, err)
	return d
}

// Without a leader, a booted node gets no further in its log than the last snapshot.
func TestBootAloneShowsNewestDefinition(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			inBubble(t, options{nodes: nodes}, func(r *rig) {
				time.Sleep(30 * time.Second) // for the snapshot after the founding
				old, active := r.changeSettling(), r.changeSettling()
				ctx, m := r.t.Context(), r.machines["n1"]
				_, err := ask(ctx, m.agent(), api.CallSetDefinition, operator, api.DefinitionChange{ID: client.NewID(), YAML: old.YAML,
					BaseVersion: active.Version, StagedVersion: active.StagedVersion, Stage: true})
				must(r.t, err)
				if nodes == 3 { // the next daemon must make up for the snapshot
					time.Sleep(500 * time.Millisecond)
					m.kill9()
					m.startAgent()
					time.Sleep(20 * time.Second)
				}
				time.Sleep(3 * time.Second)
				for _, name := range r.names {
					r.machines[name].crash()
				}
				repair := m.disturb(&diskTrouble{what: "missing", err: syscall.EIO})
				m.boot()
				time.Sleep(10 * time.Second)
				for staged, want := range map[string]string{"": active.YAML, "yes": old.YAML} {
					got, err := ask(ctx, m.agent(), api.CallDefinition, operator, api.DefinitionQuery{Staged: staged})
					if err != nil || got.Version != active.Version || got.YAML != want {
						r.fatal("staged %q: %+v, %v; want version %d:\n%s", staged, got, err, active.Version, want)
					}
				}
				if q := m.agent().Status().Cluster.Quorum; q.Alive != 1 {
					r.fatal("a node that is alone counts %d voters as alive", q.Alive)
				}
				if st := m.agent().Status(); st.Node("n1").State != api.Unknown {
					r.fatal("a node that has not joined calls itself %s", st.Node("n1").State)
				}
				repair()
				for _, name := range r.others("n1") {
					r.machines[name].boot()
				}
				r.recover(2 * time.Minute)
			})
		})
	}
}

// A node that returns skips the versions that it has missed. It must not keep an older definition under their names.
func TestAutomaticSnapshotsAfterMissedChanges(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		time.Sleep(30 * time.Second) // for the snapshot after the founding
		r.machines["n2"].crash()
		r.await(time.Minute, "n1 serves everything", r.settledBut("n2"))
		var versions []uint64
		for range 15 { // which ones it skips is left to chance
			versions = append(versions, r.changeSettling().Version-1)
		}
		r.machines["n2"].boot()
		r.recover(time.Minute)
		for _, version := range versions {
			name := fmt.Sprintf("auto.%d", version)
			if !r.keptOn("n2", name).Definition.Equal(r.keptOn("n1", name).Definition) {
				r.fatal("the nodes have different definitions in %s", name)
			}
		}
	})
}

// keptOn reads a snapshot of the definition through one node.
func (r *rig) keptOn(node, name string) *config.Snapshot {
	r.t.Helper()
	answer, err := ask(r.t.Context(), r.machines[node].agent(), api.CallSnapshots, operator, api.SnapshotsQuery{Name: name})
	must(r.t, err)
	kept, err := config.DecodeSnapshot(name, []byte(answer.(api.SnapshotText).YAML))
	must(r.t, err)
	return kept
}

// The packages' scripts ask the node whether its cluster services are stopped.
func TestBootAloneRemembersStop(t *testing.T) {
	for _, manage := range []string{api.ManageOffline, api.ManageUnmanage} {
		t.Run(manage, func(t *testing.T) {
			inBubble(t, options{nodes: 3}, func(r *rig) {
				time.Sleep(30 * time.Second) // for the snapshot after the founding
				r.do(api.Request{Op: api.OpStop, Manage: manage})
				time.Sleep(30 * time.Second)
				for _, name := range r.names {
					r.machines[name].crash()
				}
				r.machines["n1"].boot()
				time.Sleep(10 * time.Second)
				if st := r.machines["n1"].agent().Status(); st.Node("n1").State != api.NodeOffline {
					r.fatal("a stopped node calls itself %s", st.Node("n1").State)
				}
				for _, name := range r.others("n1") {
					r.machines[name].boot()
				}
				time.Sleep(30 * time.Second)
				r.do(api.Request{Op: api.OpStart})
				r.recover(2 * time.Minute)
			})
		})
	}
}

func TestBootedWitnessIsUnknownUntilItJoins(t *testing.T) {
	inBubble(t, witnessed, func(r *rig) {
		time.Sleep(30 * time.Second) // for the snapshot after the founding
		witness := r.machines["n3"]
		ownState := func() string {
			st := witness.agent().Status()
			return st.Node("n3").State
		}
		witness.crash()
		r.lan.Isolate("n3")
		witness.boot()
		time.Sleep(10 * time.Second)
		if advice := fmt.Sprint(witness.agent().Status().Problems); strings.Contains(advice, "confirm quorum_lost") {
			r.fatal("a witness advises a command that it refuses: %s", advice)
		}
		if got := ownState(); got != api.Unknown {
			r.fatal("a witness that has not joined calls itself %s", got)
		}
		r.recover(time.Minute)
		r.awaitAllWell()
		if got := ownState(); got != api.NodeNormal {
			r.fatal("a witness that has joined calls itself %s", got)
		}
	})
}

// A holder that boots without a leader asks its monitors at once, and its introduction waits for their answer.
func TestHolderThatBootedAloneIsNotShownAsServing(t *testing.T) {
	inBubble(t, options{nodes: 3}, func(r *rig) {
		r.changeSettling() // for a snapshot that has the holder
		time.Sleep(30 * time.Second)
		holder := r.holder("g1")
		other := r.others(holder)[0]
		for _, name := range r.names {
			r.machines[name].crash()
		}
		repair := r.snag(&snag{node: holder, op: opMonitor, delay: monitorTimeout, err: executor.ErrTimeout}, 0)
		r.boot(holder)
		time.Sleep(time.Second)
		r.boot(other)
		r.awaitLeader(time.Minute)
		time.Sleep(time.Second)
		if st := r.machines[other].agent().Status(); st.Cluster.Stale() || st.Group("g1").Service == api.ServiceServing {
			r.fatal("%s shows: %s", other, summary(&st))
		}
		repair()
		r.recover(2 * time.Minute)
	})
}
