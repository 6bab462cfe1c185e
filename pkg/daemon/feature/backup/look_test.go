package backup

import (
	"context"
	"errors"
	"os/exec"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A store whose server was down when it was defined is prepared later, and one that was deleted and comes back is prepared again.
func TestStoresArePreparedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		r.set("n1", "the server is down")
		d := definition("n1")
		r.Found(d)
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		ready := func(want string) {
			t.Helper()
			synctest.Wait()
			b := r.nodes["n1"]
			b.mu.Lock()
			defer b.mu.Unlock()
			if got := b.records.Stores["s"]; got != want {
				t.Errorf("the store that is ready: %q, want %q", got, want)
			}
		}
		ready("")
		r.set("n1", "")
		time.Sleep(time.Minute)
		ready("/backup")
		without := definition("n1")
		without.Stores, without.Backups = []cluster.Store{{Name: "other", URL: "sftp://server/backup"}}, nil
		r.Commit(&state.Command{SetDefinition: &state.SetDefinition{Base: 1, Definition: without}})
		time.Sleep(time.Minute)
		ready("")
	})
}

// set makes all worker processes on a node fail.
func (r *rig) set(node, failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fail[node] = failure
}

// The daemon abandons a process that hangs in a store, and starts no more processes for that store for a while.
func TestUnkillableProcessSuspendsItsStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		r.Found(definition("n1"))
		time.Sleep(time.Minute)
		r.mu.Lock()
		r.hangs = true
		r.mu.Unlock()
		began := time.Now()
		for range 5 {
			if _, err := r.nodes["n1"].once(t.Context(), order{Do: "list", Store: "/backup"}, 0); time.Since(began) > time.Minute {
				t.Fatalf("the daemon waits for it: %v", err)
			}
		}
		if n := r.did("n1 hangs"); n != 1 {
			t.Errorf("%d processes hang", n)
		}
		time.Sleep(stuckPause)
		if _, err := r.nodes["n1"].once(t.Context(), order{Do: "list", Store: "/backup"}, 0); err != nil || r.did("n1 hangs") != 2 {
			t.Errorf("the store is not tried again: %v", err)
		}
	})
}

// A process that was merely slow to exit does not block later backups and restores in its store.
func TestStoreIsUsableOnceStuckProcessEnds(t *testing.T) {
	process := exec.CommandContext(t.Context(), "sleep", "600")
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	p := stuckProcess{time.Now(), process.Process.Pid}
	before := p.blocks(p.since)
	_, _ = process.Process.Kill(), process.Wait()
	if after := p.blocks(p.since); !before || after {
		t.Errorf("it blocks the store while it lives: %v, and after its end: %v", before, after)
	}
}

// A backup of a group's files survives a brief loss of the leader, but stops before the node must release the group.
func TestBackupWithoutLeaderEndsBeforeGroupIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		r.Found(definition("n1", "n2"))
		ctx, stop := context.WithCancelCause(t.Context())
		go r.nodes["n2"].breakOff(ctx, stop, nil)
		soft := r.Member("n2").Params().Soft
		for _, c := range []struct {
			cut  time.Duration
			want error
		}{{soft / 3, nil}, {soft * 2 / 3, errAlone}} {
			r.Cut("n2", true)
			time.Sleep(c.cut)
			r.Cut("n2", false)
			time.Sleep(time.Minute)
			if got := context.Cause(ctx); !errors.Is(got, c.want) {
				t.Errorf("after %v: %v", c.cut, got)
			}
		}
	})
}
