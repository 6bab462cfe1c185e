package cli

import (
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// between makes another user change the definition while the first change is in flight.
func (l *lab) between(change func(*cluster.Definition), answer func() (api.Reply, error)) {
	var once sync.Once
	l.backend.OnDefinition = func(api.Caller, api.DefinitionChange) (r api.Reply, err error) {
		once.Do(func() {
			d := l.def()
			change(d)
			text, _ := session.Encode(d)
			l.backend.ChangeYAML(string(text))
			r, err = answer()
		})
		return r, err
	}
}

func late() (api.Reply, error) {
	return api.Reply{}, api.Errorf(api.CodeConflict, "the definition has changed meanwhile")
}

func refusedLate() (api.Reply, error) {
	return api.Reply{Refused: "the definition was changed in the meantime"}, nil
}

// When two administrators make changes at once, the second is told what the first changed.
func TestConflictReportsConcurrentChange(t *testing.T) {
	set := func(group string, priority int) func(*cluster.Definition) {
		return func(d *cluster.Definition) { d.Group(group).Priority = priority }
	}
	for name, tc := range map[string]struct {
		theirs   func(*cluster.Definition)
		answer   func() (api.Reply, error)
		args     []string
		status   int
		says     []string
		rg1, rg2 int
	}{
		"something else": {set("rg2", 7), late, []string{"modify", "rg", "rg1", "PRIORITY=3"}, 0, []string{"WARNING", "rg2 PRIORITY", "Both changes are kept"}, 3, 7},
		"something else, at the last moment": {set("rg2", 7), refusedLate, []string{"modify", "rg", "rg1", "PRIORITY=3"}, 0,
			[]string{"rg2 PRIORITY"}, 3, 7},
		"the same": {set("rg1", 7), late, []string{"modify", "rg", "rg1", "PRIORITY=3"}, exit.Failed,
			[]string{"not done, because someone else has just changed the same", `rg1 PRIORITY: "0" -> "7"`}, 7, 0},
		"the same, to the same value": {set("rg1", 3), late, []string{"modify", "rg", "rg1", "PRIORITY=3"}, 0, nil, 3, 0},
		"the same, by force":          {set("rg1", 7), late, []string{"-f", "modify", "rg", "rg1", "PRIORITY=3"}, 0, []string{"WARNING", "rg1 PRIORITY"}, 3, 0},
		"what is deleted":             {set("rg2", 7), late, []string{"delete", "rg", "rg2"}, exit.Failed, []string{"rg2 PRIORITY"}, 0, 7},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			l.between(tc.theirs, tc.answer)
			got := l.run(tc.args...)
			if got.status != tc.status {
				t.Errorf("status %d, %q %q", got.status, got.out, got.errors)
			}
			for _, word := range tc.says {
				if !strings.Contains(got.errors, word) {
					t.Errorf("it does not say %q: %q", word, got.errors)
				}
			}
			if d := l.def(); d.Group("rg1").Priority != tc.rg1 || d.Group("rg2").Priority != tc.rg2 {
				t.Errorf("rg1 has %d, rg2 %d", d.Group("rg1").Priority, d.Group("rg2").Priority)
			}
		})
	}
}

// A file replaces the whole definition, but must not silently undo a change made after its plan was shown.
func TestApplyKeepsChangesMadeAfterPlan(t *testing.T) {
	l := newLab(t)
	d := l.def()
	d.Group("rg1").Priority = 3
	text, _ := session.Encode(d)
	name := l.file("c.yaml", string(text))
	l.between(func(d *cluster.Definition) { d.Group("rg2").Priority = 7 }, late)
	got := l.run("apply", "-f", name)
	if got.status != exit.Failed || !strings.Contains(got.errors, `rg2 PRIORITY: "0" -> "7"`) || !strings.Contains(got.errors, "since you saw the plan") {
		t.Errorf("%d %q", got.status, got.errors)
	}
	if d := l.def(); d.Group("rg1").Priority != 0 || d.Group("rg2").Priority != 7 {
		t.Errorf("rg1 has %d, rg2 %d", d.Group("rg1").Priority, d.Group("rg2").Priority)
	}
	if got := l.run("apply", "-f", name); got.status != 0 || l.def().Group("rg1").Priority != 3 {
		t.Errorf("the second time: %d %q", got.status, got.errors)
	}
}

// A conflict after a lost answer may be with the change itself, so the change is not retried.
func TestConflictAfterLostAnswerIsNotRetried(t *testing.T) {
	l := newLab(t)
	calls := 0
	l.backend.OnDefinition = func(api.Caller, api.DefinitionChange) (api.Reply, error) {
		if calls++; calls == 1 {
			return api.Reply{}, api.Errorf(api.CodeUncertain, "the leader's answer did not come")
		}
		return late()
	}
	got := l.run("modify", "rg", "rg1", "PRIORITY=3")
	if got.status != exit.Failed || calls != 2 || !strings.Contains(got.errors, "does not know whether this was done") {
		t.Errorf("%d calls, status %d, %q", calls, got.status, got.errors)
	}
}

// A confirmed query is either confirmed or fails, and only read-only commands can be confirmed.
func TestConfirmedQueries(t *testing.T) {
	l := newLab(t)
	if got := l.run("--confirmed", "query", "cluster"); got.status != 0 || l.backend.Confirmed == 0 {
		t.Errorf("%d %q, %d confirmed", got.status, got.errors, l.backend.Confirmed)
	}
	if got := l.run("--confirmed", "modify", "rg", "rg1", "PRIORITY=3"); got.status != exit.Incorrect || !strings.Contains(got.errors, "--confirmed works only with "+
		"query") {
		t.Errorf("%d %q", got.status, got.errors)
	}
	l.backend.ConfirmError = api.Errorf(api.CodeUnavailable, "no leader answered in time")
	if got := l.run("--confirmed", "query", "resource_group", "rg1"); got.status == 0 || !strings.Contains(got.errors, "no leader answered") || got.out != "" {
		t.Errorf("%d %q %q", got.status, got.out, got.errors)
	}
}

func TestConcurrentAdditionsToOneListAreBothKept(t *testing.T) {
	l := newLab(t)
	if got := l.run("modify", "rg", "rg1", "NODES=node1"); got.status != 0 || !strings.Contains(got.errors, "drops node2") {
		t.Fatalf("%d %q", got.status, got.errors)
	}
	l.between(func(d *cluster.Definition) { d.Group("rg1").Nodes = []string{"node1", "node2"} }, late)
	got := l.run("set", "rg", "rg1", "NODES+=node3")
	if nodes := strings.Join(l.def().Group("rg1").Nodes, ","); got.status != 0 || nodes != "node1,node2,node3" {
		t.Errorf("%d %q, nodes %s", got.status, got.errors, nodes)
	}
}

func TestListChangesAreNeverTakenForAssignments(t *testing.T) {
	l := newLab(t)
	_, before := l.backend.YAML()
	for line, want := range map[string]string{
		"add rg x NODES-=node1":       "works only when you modify",
		"modify user anna GROUPS+=db": "works only when you modify",
		"modify rg rg1 NAME+=x":       "NAME is not a list",
		"modify rg rg1 NODEZ+=node1":  "has no attribute NODEZ",
	} {
		if got := l.run(strings.Fields(line)...); got.status == 0 || !strings.Contains(got.errors, want) {
			t.Errorf("%s: %d %q, want %q", line, got.status, got.errors, want)
		}
	}
	if _, after := l.backend.YAML(); after != before {
		t.Error("the definition has changed")
	}
}
