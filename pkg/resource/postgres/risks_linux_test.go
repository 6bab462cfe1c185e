package postgres

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// recorder is a cluster that stores attributes.
type recorder struct {
	holder
	values map[[2]string]string
}

func (c *recorder) Attribute(_, node, name string) (string, bool) {
	text, ok := c.values[[2]string{node, name}]
	return text, ok
}

func (c *recorder) SetAttribute(_, node, name string, v *copies.Value) error {
	if delete(c.values, [2]string{node, name}); v != nil {
		c.values[[2]string{node, name}] = v.Text
	}
	return nil
}

func writeControl(t *testing.T, a app, system, checkpoint uint64) {
	control := make([]byte, 52)
	binary.NativeEndian.PutUint32(control[48:], 1)
	binary.NativeEndian.PutUint64(control, system)
	binary.NativeEndian.PutUint64(control[32:], checkpoint)
	global := filepath.Join(string(a.dir), "global")
	if err := errors.Join(os.MkdirAll(global, 0o700), os.WriteFile(global+"/pg_control", control, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestOlderCopyDoesNotPassForACurrentOne(t *testing.T) {
	a := newApp(t, &recorder{values: map[[2]string]string{}})
	current, stale := &copies.Set{Current: []string{"a", "b"}}, &copies.Set{Current: []string{"a"}}
	for _, step := range []struct {
		name       string
		copies     *copies.Set
		checkpoint uint64
		refused    bool
	}{
		{"the first look", current, 1 << 32, false},
		{"it moves on", current, 2 << 32, false},
		{"an older copy is put there", current, 1 << 32, true},
		{"and stays", current, 1 << 32, true},
		{"the right one is put back", current, 2 << 32, false},
		{"it falls behind and is rewound", stale, 200, false},
		{"it is current again", current, 200, false},
		{"a backup is restored", current, 100, true},
		{"an operator accepts that", &copies.Set{Current: []string{"b"}, Chosen: "b"}, 100, false},
		{"it has been the primary", current, 100, false},
	} {
		v := replica.View{Self: "b", Copies: step.copies}
		writeControl(t, a, 1, step.checkpoint)
		a.announceCheckpoint(t.Context(), v)
		if err := a.sameCopy(v); (err != nil) != step.refused {
			t.Errorf("%s: %v", step.name, err)
		}
	}
}

func TestAnotherDatabaseDoesNotPassForACurrentCopy(t *testing.T) {
	a := newApp(t, &recorder{values: map[[2]string]string{}})
	v := replica.View{Self: "b", Copies: &copies.Set{Current: []string{"a", "b"}}}
	writeControl(t, a, 1, 100)
	if err := errors.Join(a.sameCopy(v), a.announceDatabase(a.view()), a.sameCopy(v)); err != nil {
		t.Fatal(err)
	}
	writeControl(t, a, 2, 100)
	if err := a.sameCopy(v); err == nil || !strings.Contains(err.Error(), "clmgr confirm data_loss db NODE=b") {
		t.Errorf("a swapped directory: %v", err)
	}
	v.Copies.Chosen = "b"
	if err := a.sameCopy(v); err != nil {
		t.Errorf("after an operator has named it: %v", err)
	}
}

func TestSettingsThatDefeatTheStandbyAreShown(t *testing.T) {
	a := newApp(t, &holder{})
	for _, c := range []struct {
		seen pgserver.Replication
		want string
	}{
		{pgserver.Replication{Commit: "on"}, ""},
		{pgserver.Replication{Commit: "remote_apply"}, ""},
		{pgserver.Replication{Commit: "local"}, "commits_unsafe"},
		{pgserver.Replication{Commit: "off"}, "commits_unsafe"},
		{pgserver.Replication{Commit: "on", Exempt: []string{"ROLE app"}}, "commits_unsafe"},
	} {
		a.watch.tracker = standbyTracker{synchronous: true, seen: c.seen}
		var codes []string
		for _, risk := range a.Risks(a.r) {
			codes = append(codes, risk.Code)
		}
		if got := strings.Join(codes, " "); got != c.want {
			t.Errorf("%+v: %q, want %q", c.seen, got, c.want)
		}
	}
}

func TestCopyWithoutThePromisedPositionDoesNotServe(t *testing.T) {
	a := newApp(t, &recorder{values: map[[2]string]string{{"a", promiseAttribute}: "0/200@1"}})
	v := replica.View{Self: "b", Copies: &copies.Set{Current: []string{"a", "b"}, Primary: "a"}}
	writeControl(t, a, 1, 100)
	if err := a.holdsPromise(v, 0x200); err != nil {
		t.Error(err)
	}
	if err := a.holdsPromise(v, 0x1f8); err == nil || !strings.Contains(err.Error(), "clmgr confirm data_loss db NODE=b") {
		t.Errorf("one record short: %v", err)
	}
	if err := a.announcePromise(pair, pgserver.Point{Timeline: 2, At: 0x100}, ""); err != nil || a.holdsPromise(v, 0x900) == nil {
		t.Errorf("a later position on another timeline passes: %v", err)
	}
	if v.Copies.Chosen = "b"; a.holdsPromise(v, 0) != nil {
		t.Error("the operator's choice is refused")
	}
}
