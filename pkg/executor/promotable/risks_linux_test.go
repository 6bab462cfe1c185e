package promotable

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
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
	c.values[[2]string{node, name}] = v.Text
	return nil
}

func TestAnotherDatabaseDoesNotPassForACurrentCopy(t *testing.T) {
	a := newApp(t, &recorder{values: map[[2]string]string{}})
	initdb := func(id string) {
		global := filepath.Join(string(a.dir), "global")
		if err := errors.Join(os.MkdirAll(global, 0o700), os.WriteFile(global+"/pg_control", []byte(strings.Repeat(id, 20)), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	v := replica.View{Self: "b", Copies: &copies.Set{Current: []string{"a", "b"}}}
	initdb("1")
	if err := errors.Join(a.sameDatabase(v), a.announceDatabase(a.view()), a.sameDatabase(v)); err != nil {
		t.Fatal(err)
	}
	initdb("2")
	if err := a.sameDatabase(v); err == nil || !strings.Contains(err.Error(), "clmgr confirm data_loss db NODE=b") {
		t.Errorf("a swapped directory: %v", err)
	}
	v.Copies.Chosen = "b"
	if err := a.sameDatabase(v); err != nil {
		t.Errorf("after an operator has named it: %v", err)
	}
}

func TestSettingsThatDefeatTheStandbyAreShown(t *testing.T) {
	a := newApp(t, &holder{})
	for _, c := range []struct {
		seen postgres.Replication
		want string
	}{
		{postgres.Replication{Commit: "on"}, ""},
		{postgres.Replication{Commit: "remote_apply"}, ""},
		{postgres.Replication{Commit: "local"}, "commits_unsafe"},
		{postgres.Replication{Commit: "off"}, "commits_unsafe"},
		{postgres.Replication{NamesAltered: true}, "standby_overridden"},
	} {
		a.watch.seen = c.seen
		var codes []string
		for _, risk := range a.Risks(a.r) {
			codes = append(codes, risk.Code)
		}
		if got := strings.Join(codes, " "); got != c.want {
			t.Errorf("%+v: %q, want %q", c.seen, got, c.want)
		}
	}
}

func TestFullPrimaryFailsOnlyIfItsCommitsHang(t *testing.T) {
	a, full := newApp(t, &holder{}), errors.New("FATAL:  sorry, too many clients already")
	if !a.onlyFull(full) || len(a.Risks(a.r)) != 1 {
		t.Errorf("a full primary must go on, with a warning: %v", a.Risks(a.r))
	}
	if a.onlyFull(errors.New("connection refused")) || a.onlyFull(nil) || len(a.Risks(a.r)) != 0 {
		t.Errorf("other results count as full: %v", a.Risks(a.r))
	}
	a.watch.seen = postgres.Replication{Names: "b", Senders: []postgres.Sender{{Name: "b", Sync: "sync"}}}
	if a.onlyFull(full) {
		t.Error("a full primary that waits for a lost standby counts as working")
	}
}
