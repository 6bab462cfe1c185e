package postgres

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

func (c *viewer) Keep(context.Context, string, string) error {
	c.view.Copies.Kept = []string{c.view.Self}
	return nil
}

func shell(t *testing.T, a app, script string) {
	t.Helper()
	c := exec.Command("sh", "-ec", script)
	c.Dir = string(a.dir) + "/.."
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// b was chosen, and has a lineage of its own. Each step asks whether a's copy may be overwritten.
func TestDiscardCoversOnlyTheCopyThatWasShown(t *testing.T) {
	a, c := realStandby(t)
	ctx, f := t.Context(), &follower{app: a, send: func(copies.Standby) {}}
	if err := a.Rest(ctx, a.r); err != nil {
		t.Fatal(err)
	}
	shell(t, a, "cp -a data twin; cp -a data third")
	set := &copies.Set{Version: 3, Current: []string{"b"}, Primary: "b", Left: map[string]copies.Departure{"a": {Cause: copies.Overruled}}}
	c.view.Holder, c.view.Online, c.view.Copies, c.values[[2]string{"b", lineageAttribute}] = "b", true, set, "chosen"
	expect := func(what string, goes bool) {
		t.Helper()
		set.Kept = nil
		if err := f.protect(ctx, c.view, a.server(), pgserver.Diagnosis{Need: pgserver.NewCopy}); (err == nil) != goes || set.IsKept("a") == goes {
			t.Fatalf("%s: %v; kept: %v", what, err, set.Kept)
		}
	}
	expect("its own copy, discarded while the node was away", true)

	set.Kept = []string{"a"}
	f.showKept(ctx, c.view)
	expect("the copy that was shown", true)
	shell(t, a, "mv data first; mv twin data")
	expect("another one after the discard", false)
	expect("that one after its own discard", true)

	shell(t, a, "rm -r data; mkdir data")
	set.Kept = []string{"a"}
	f.showKept(ctx, c.view)
	shell(t, a, "rmdir data; mv first data")
	expect("a copy that was not there at the discard", false)

	f.spendShown(c.view)
	shell(t, a, "rm -r data; mv third data")
	expect("a copy that is put back after the overwrite", false)
}

func TestOlderCopyIsKeptInsteadOfStarted(t *testing.T) {
	a, c := realStandby(t)
	ctx := t.Context()
	if err := a.Rest(ctx, a.r); err != nil {
		t.Fatal(err)
	}
	shell(t, a, "cp -a data older")
	if res := a.Start(ctx, a.r); res.Err != nil {
		t.Fatal(res)
	}
	a.sql(t, "checkpoint")
	a.recordCheckpoint(ctx, c.view)
	if res := a.Stop(ctx, a.r); res.Err != nil {
		t.Fatal(res)
	}
	shell(t, a, "rm -r data; mv older data")
	c.view.Holder, c.view.Copies = "", &copies.Set{Version: 3, Current: []string{"b"}, Primary: "b"}
	if err := a.startStandby(ctx, 0); err == nil || !strings.Contains(err.Error(), "older copy") || !c.view.Copies.IsKept("a") {
		t.Fatalf("%v; kept: %v", err, c.view.Copies.Kept)
	}
	c.view.Copies.Kept = nil
	if err := a.startStandby(ctx, 0); err != nil {
		t.Errorf("after its discard: %v", err)
	}
}

func TestCopyOfAnotherLineageDoesNotPassForACurrentOne(t *testing.T) {
	c := &viewer{values: map[[2]string]string{{"b", lineageAttribute}: "chosen"}}
	c.view.Self, c.view.Copies = "a", &copies.Set{Current: []string{"a", "b"}, Primary: "b"}
	a := newApp(t, c)
	writeControl(t, a, 1, 100)
	if a.sameCopy(c.view) == nil {
		t.Error("the copy that was given up may serve")
	}
	if err := errors.Join(os.WriteFile(string(a.dir)+"/holdfast_lineage", []byte("chosen\n"), 0o600), a.sameCopy(c.view)); err != nil {
		t.Error(err)
	}
}

func TestEmptiedCopyIsNotUsableUntilItIsBack(t *testing.T) {
	c := &viewer{}
	c.view.Self, c.view.Copies = "a", &copies.Set{Version: 2, Current: []string{"a", "b"}}
	f := &follower{app: newApp(t, c)}
	if s := f.describeCopy(copies.Standby{State: copies.Failed}); !s.Partial || s.Whole {
		t.Errorf("without data: %+v", s)
	}
	c.view.Copies.Partial = []string{"a"}
	writeControl(t, f.app, 1, 100)
	if s := f.describeCopy(copies.Standby{State: copies.Failed}); s.Partial || !s.Whole {
		t.Errorf("with data that an operator may want to choose: %+v", s)
	}
}

// The group is unmanaged, so the standby is not current when the restored primary sends it other bytes.
func TestLastWALFileOfAStandbyOutlivesARestore(t *testing.T) {
	a, c := realStandby(t)
	ctx := t.Context()
	c.view.Holder, c.view.HandsOff, c.view.Copies = "b", true, &copies.Set{Version: 3, Current: []string{"b"}, Primary: "b"}
	if _, err := a.Describe(ctx, a.r, false); err != nil {
		t.Fatal(err)
	}
	if err := a.Rest(ctx, a.r); err != nil {
		t.Fatal(err)
	}
	shell(t, a, "dd if=/dev/zero of=data/pg_wal/000000010000000000000001 bs=8k seek=1 count=2047 conv=notrunc")
	c.view.Holder, c.view.HandsOff, c.view.Copies = "", false, &copies.Set{Version: 4, Current: []string{"a"}, Chosen: "a", Primary: "b"}
	if err := a.startStandby(ctx, 0); err != nil {
		t.Errorf("the chosen copy does not start: %v", err)
	}
}

func TestOnlyAStandbyThatHasBootedCastsDoubt(t *testing.T) {
	c := &viewer{values: map[[2]string]string{}}
	c.view.Self, c.view.Holder, c.view.Online, c.view.Copies = "a", "b", true, &copies.Set{Current: []string{"a", "b"}, Primary: "b"}
	a := newApp(t, c)
	for receiver, want := range []string{"7", ""} {
		clear(c.values)
		a.announceFollowed(c.view, pgserver.Reception{Receiver: receiver})
		if err := a.announceDoubt(c.view, pgserver.Point{Timeline: 7}); err != nil || c.values[[2]string{"b", doubtAttribute}] != want {
			t.Errorf("with the receiver %d: %v, %v", receiver, err, c.values)
		}
	}
}
