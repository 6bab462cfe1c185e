package cluster

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/config"
)

// changeSettling makes a new version of the definition that causes no snapshot of the log.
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
	inBubble(t, options{nodes: 2}, func(r *rig) {
		time.Sleep(30 * time.Second) // for the snapshot after the founding
		want, m := r.changeSettling(), r.machines["n1"]
		r.machines["n2"].crash()
		m.crash()
		repair := m.disturb(&diskTrouble{what: "missing", err: syscall.EIO})
		m.boot()
		time.Sleep(10 * time.Second)
		ctx, a := r.t.Context(), m.agent()
		if have := a.Status().Cluster.DefinitionVersion; have == 0 || have >= want.Version {
			r.fatal("the test needs a snapshot before version %d, but the node has version %d", want.Version, have)
		}
		for _, q := range []api.DefinitionQuery{{}, {Staged: "yes"}} {
			if got, err := ask(ctx, a, api.CallDefinition, operator, q); err != nil || got.Version != want.Version || got.YAML != want.YAML {
				r.fatal("%+v: %+v, %v; want %+v", q, got, err, want)
			}
		}
		_, err := ask(ctx, a, api.CallAddSnapshot, operator, api.NewSnapshot{Name: "alone"})
		must(r.t, err)
		if kept := r.keptOn("n1", "alone"); kept.Version != want.Version {
			r.fatal("the snapshot has version %d, want %d", kept.Version, want.Version)
		}
		same := api.DefinitionText{YAML: want.YAML}
		if diff, err := ask(ctx, a, api.CallDiff, operator, same); api.CodeOf(err) != api.CodeUnavailable {
			r.fatal("a plan from an old state: %+v, %v", diff, err)
		}

		repair()
		r.machines["n2"].boot()
		r.recover(2 * time.Minute)
		if diff, err := ask(ctx, m.agent(), api.CallDiff, operator, same); err != nil || !diff.Same {
			r.fatal("after catching up: %+v, %v", diff, err)
		}
	})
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
