package events

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events/eventstest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A paper is a log file in memory.
type paper struct {
	mu   sync.Mutex
	text strings.Builder // not embedded: its WriteString would bypass the lock
}

func (p *paper) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.Write(b)
}

func (p *paper) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.String()
}

func (p *paper) Close() error { return nil }

// An eventRig runs fake commands.
type eventRig struct {
	*Scripts
	*eventstest.Commands
	out paper
}

func newEventRig(t *testing.T) *eventRig {
	r := &eventRig{Commands: eventstest.New()}
	r.Scripts = &Scripts{Member: member.New(member.Config{}), cluster: "c1", node: "n1", run: r.Play, out: &r.out, now: time.Now, log: slog.New(slog.DiscardHandler),
		mark: filepath.Join(t.TempDir(), "mark"), boot: "b1", met: func(bool) {}, unfinished: r.Unfinished}
	t.Cleanup(func() { r.Member.Close(nil) })
	return r
}

func eventDefinition(list ...cluster.EventCommands) *cluster.Definition {
	return &cluster.Definition{Name: "c1", Events: list}
}

// history returns a state in which these events have happened.
func history(t *testing.T, d *cluster.Definition, at time.Time, names ...string) *state.State {
	t.Helper()
	s := state.New()
	s.Definition = d
	for i, name := range names {
		c := &state.Command{ID: fmt.Sprint(name, i, at.UnixNano()), At: at, Note: &state.Note{Event: name, Node: "n2", Sentence: "it is so"}}
		next, res := state.Apply(s, state.Entry{Index: uint64(i + 1), Term: 1, Command: c})
		if res.Refused != "" {
			t.Fatal(res.Refused)
		}
		s = next
	}
	return s
}

func TestCommandsRunInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newEventRig(t)
		d := eventDefinition(
			cluster.EventCommands{Name: "node_down", Pre: []string{"/p1", "/p2"}, Post: []string{"/q"}, Notify: "/tell"},
			cluster.EventCommands{Name: "rg_move_acquire", Pre: []string{"/p"}, Post: []string{"/q"}},
			cluster.EventCommands{Name: "start_server", Pre: []string{"/p"}, Post: []string{"/q"}})
		r.begun = true
		r.Take(t.Context(), history(t, d, time.Now(), "node_lost", "node_down", "no_such_event"), true)
		run := r.Group(t.Context(), d, "rg")
		err := run.Around(t.Context(), "rg_move_acquire", "", false, func() error {
			return run.Around(t.Context(), "start_server", "app", true, func() error { r.Note("WORK"); return nil })
		})
		synctest.Wait()
		var rest []string
		for word := range strings.FieldsSeq(r.Noted()) {
			if !strings.HasSuffix(word, ":tell") { // at any time
				rest = append(rest, word)
			}
		}
		got := strings.Join(rest, " ")
		want := "node_down/pre:p1 node_down/pre:p2 node_down/post:q rg_move_acquire/pre:p start_server/pre:p WORK start_server/post:q rg_move_acquire/post:q"
		if err != nil || got != want {
			t.Errorf("%v\n got %s\nwant %s", err, got, want)
		}
		env := strings.Join(r.Env["start_server/post:q"], "\n")
		for _, w := range []string{"HOLDFAST_EVENT=start_server", "HOLDFAST_PHASE=post", "HOLDFAST_GROUP=rg", "HOLDFAST_RESOURCE=app", "HOLDFAST_NODE=n1",
			"HOLDFAST_STATUS=0", "HOLDFAST_CLUSTER=c1"} {
			if !strings.Contains(env, w) {
				t.Errorf("%s is not in the environment:\n%s", w, env)
			}
		}
		for _, w := range []string{" EVENT START: node_lost n2\n", " EVENT COMPLETED: node_down n2 0\n", " EVENT START: start_server n1 rg app\n",
			"Event: TE_START_SERVER\n", "Acquiring resource:             app                             start_server\nResource online:                app                             start_server\n", "Resource group online:          rg                              process_resources\n", ":node_down[pre] all\n:node_down[pre] well\n",
			"Pre-event command:              app                             p rc=0\n"} {
			if !strings.Contains(r.out.String(), w) {
				t.Errorf("%q is not in hacmp.out:\n%s", w, r.out.String())
			}
		}
	})
}

// Nothing waits for a notify command, not even that of another event.
func TestHangingNotifyCommandDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newEventRig(t)
		d := eventDefinition(cluster.EventCommands{Name: "node_down", Notify: "/hang", Post: []string{"/q"}, Timeout: time.Hour},
			cluster.EventCommands{Name: "rg_move_acquire", Notify: "/hang", Timeout: time.Hour}, cluster.EventCommands{Name: "rg_move_complete", Notify: "/tell"})
		r.begun = true
		began := time.Now()
		r.Take(t.Context(), history(t, d, began, "node_down", "rg_move_complete"), true)
		run := r.Group(t.Context(), d, "rg")
		ctx, cancel := context.WithCancel(t.Context())
		if err := run.Around(ctx, "rg_move_acquire", "", false, func() error { r.Note("WORK"); return nil }); err != nil {
			t.Error(err)
		}
		cancel() // the work is over, but its notify command keeps running
		synctest.Wait()
		if time.Since(began) != 0 || !strings.Contains(r.Noted(), "WORK") || strings.Count(r.Noted(), "rg_move_complete/complete:tell") != 1 {
			t.Errorf("after %v: %s", time.Since(began), r.Noted())
		}
		if strings.Contains(r.Noted(), "complete:hang") {
			t.Errorf("two notify commands of one event ran at once: %s", r.Noted())
		}
		if err := r.Ended("rg"); err != nil {
			t.Errorf("the group's release waits for a notify command: %v", err)
		}
		r.wg.Wait()
	})
}

func TestFailingPreCommands(t *testing.T) {
	for _, c := range []struct {
		what     string
		commands cluster.EventCommands
		fails    map[string]int // of commands, and of the work
		again    bool
		book     string
		failed   string
	}{
		{"it is written down and no more", cluster.EventCommands{Pre: []string{"/fail", "/p"}, Post: []string{"/q"}}, nil, true, "pre:fail pre:p WORK post:q", ""},
		{"the event fails with it", cluster.EventCommands{Pre: []string{"/fail", "/p"}, Post: []string{"/q"}, FailOnError: true}, nil, true, "pre:fail post:q", "pre-command"},
		{"it is recovered", cluster.EventCommands{Pre: []string{"/p"}, FailOnError: true, Recovery: "/r"}, map[string]int{"/p": 1}, false,
			"pre:p recovery:r pre:p WORK", ""},
		{"the work is recovered", cluster.EventCommands{Pre: []string{"/p"}, Recovery: "/r", RecoveryLimit: 2, Post: []string{"/q"}}, map[string]int{"WORK": 2}, true,
			"pre:p WORK recovery:r WORK recovery:r WORK post:q", ""},
		{"the tries are used up", cluster.EventCommands{Recovery: "/r", RecoveryLimit: 2}, map[string]int{"WORK": 9}, true, "WORK recovery:r WORK recovery:r WORK", "no work"},
		{"once where no limit is said", cluster.EventCommands{Recovery: "/r"}, map[string]int{"WORK": 9}, true, "WORK recovery:r WORK", "no work"},
		{"the recovery fails", cluster.EventCommands{Recovery: "/fail", RecoveryLimit: 5}, map[string]int{"WORK": 9}, true, "WORK recovery:fail", "its recovery command"},
		{"a whole move is not tried again", cluster.EventCommands{Pre: []string{"/p"}, FailOnError: true, Recovery: "/r", RecoveryLimit: 5},
			map[string]int{"WORK": 9}, false, "pre:p WORK", "no work"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newEventRig(t)
			if c.fails != nil {
				r.Fails = c.fails
			}
			c.commands.Name = "start_server"
			run := r.Group(t.Context(), eventDefinition(c.commands), "rg")
			err := run.Around(t.Context(), "start_server", "app", c.again, func() error {
				r.Note("WORK")
				if r.Fails["WORK"] > 0 {
					r.Fails["WORK"]--
					return errors.New("no work")
				}
				return nil
			})
			got := strings.ReplaceAll(r.Noted(), "start_server/", "")
			if got != c.book || (err == nil) != (c.failed == "") || err != nil && !strings.Contains(err.Error(), c.failed) {
				t.Errorf("%s: %v\n got %s\nwant %s", c.what, err, got, c.book)
			}
			if word := map[bool]string{true: "EVENT COMPLETED: start_server n1 rg app 0\n", false: "EVENT FAILED: 1: start_server n1 rg app 1 # "}[c.failed == ""]; !strings.Contains(r.out.String(), word) {
				t.Errorf("%s: %q is not in hacmp.out:\n%s", c.what, word, r.out.String())
			}
		})
	}
}

// From L_soft on, a release waits neither for the running command nor for those of earlier events, and no new command
// starts.
func TestExpiringLeaseDoesNotWaitForCommands(t *testing.T) {
	for _, first := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newEventRig(t)
			d := eventDefinition(cluster.EventCommands{Name: "node_down", Pre: []string{"/hang"}, Timeout: time.Hour},
				cluster.EventCommands{Name: "rg_move_release", Pre: []string{"/hang"}, Post: []string{"/q"}, Timeout: time.Hour},
				cluster.EventCommands{Name: "stop_server", Pre: []string{"/p"}, Recovery: "/r", Timeout: time.Hour})
			r.begun = true
			if first {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
				defer cancel()
				r.Take(ctx, history(t, d, time.Now(), "node_down"), true)
			}
			run := r.Group(t.Context(), d, "rg")
			began := time.Now()
			go func() {
				time.Sleep(3 * time.Second)
				run.Hurry()
				run.Hurry()
			}()
			var at time.Duration
			err := run.Around(t.Context(), "rg_move_release", "", false, func() error {
				at = time.Since(began)
				return run.Around(t.Context(), "stop_server", "app", true, func() error { r.Note("WORK"); return errors.New("no work") })
			})
			if at != 3*time.Second || time.Since(began) != at {
				t.Errorf("the work began after %v, all was over after %v", at, time.Since(began))
			}
			for _, not := range []string{"post:q", "stop_server/pre", "recovery"} {
				if strings.Contains(r.Noted(), not) {
					t.Errorf("%s ran although the lease was over: %s", not, r.Noted())
				}
			}
			if err == nil || !strings.Contains(r.out.String(), ":rg_move_release[post] /q # not run") {
				t.Errorf("%v\n%s", err, r.out.String())
			}
			if err := r.Ended("rg"); err != nil {
				t.Errorf("a command that was killed is still there: %v", err)
			}
			r.wg.Wait()
		})
	}
}

// If the lease runs out while an acquisition waits for a command, the end of the wait does not let it continue.
// Whatever it has acquired is released.
func TestAcquisitionAbortsWhenLeaseExpiresDuringCommand(t *testing.T) {
	for _, name := range []string{"rg_move_acquire", "start_server"} {
		synctest.Test(t, func(t *testing.T) {
			r := newEventRig(t)
			run := r.Group(t.Context(), eventDefinition(cluster.EventCommands{Name: name, Pre: []string{"/hang"}, Timeout: time.Hour}), "rg")
			go func() {
				time.Sleep(time.Second)
				run.Hurry()
			}()
			err := run.Around(t.Context(), name, "app", true, func() error { r.Note("WORK"); return nil })
			if !errors.Is(err, errHurry) || strings.Contains(r.Noted(), "WORK") {
				t.Errorf("%s: %v, %s", name, err, r.Noted())
			}
			// The clean-up of that start is a release.
			if err := run.Around(t.Context(), "stop_server", "app", true, func() error { r.Note("STOP"); return nil }); err != nil {
				t.Error(err)
			}
			r.wg.Wait()
			if !strings.HasSuffix(r.Noted(), " STOP") {
				t.Errorf("nothing was stopped: %s", r.Noted())
			}
		})
	}
}

// A command that cannot be killed does not delay a release, but the group does not count as released.
func TestUnkillableCommandKeepsGroupUnreleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newEventRig(t)
		r.Stuck = true
		run := r.Group(t.Context(), eventDefinition(cluster.EventCommands{Name: "rg_move_release", Pre: []string{"/hang"}, Timeout: time.Hour}), "rg")
		go func() {
			time.Sleep(time.Second)
			run.Hurry()
		}()
		began := time.Now()
		if err := run.Around(t.Context(), "rg_move_release", "", false, func() error { return nil }); err != nil || time.Since(began) != time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if err := r.Ended("rg"); err == nil {
			t.Error("a command lives, and the group counts as released")
		}
		if err := r.Ended("other"); err != nil {
			t.Errorf("another group: %v", err)
		}
	})
}

// After a restart of the daemon, commands that were already started are not run again, but new ones are. In a new boot,
// no past command is run.
func TestPastCommandsAreNotRerun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := eventDefinition(cluster.EventCommands{Name: "node_down", Pre: []string{"/p"}}, cluster.EventCommands{Name: "node_up", Pre: []string{"/p"}})
		r := newEventRig(t)
		look := func(known bool, at time.Time, names ...string) string {
			r.Forget()
			r.Take(t.Context(), history(t, d, at, names...), known)
			synctest.Wait()
			return r.Noted()
		}
		now := time.Now()
		if got := look(false, now, "node_down"); got != "" {
			t.Errorf("before the log knows this boot: %s", got)
		}
		if got := look(true, now, "node_down"); got != "" {
			t.Errorf("of the past: %s", got)
		}
		if got := look(true, now, "node_down", "node_up"); got != "node_up/pre:p" {
			t.Errorf("new: %s", got)
		}
		mark := r.mark
		again := func(boot string) {
			r = newEventRig(t)
			r.mark, r.boot = mark, boot
			r.loadMark()
		}
		again("b1")
		if got := look(true, now, "node_down"); got != "" {
			t.Errorf("while the log is replayed: %s", got)
		}
		if got := look(true, now, "node_down", "node_up", "node_down"); got != "node_down/pre:p" {
			t.Errorf("after a restart of the daemon: %s", got)
		}
		again("b2")
		if got := look(true, now, "node_down", "node_up", "node_down", "node_up"); got != "" {
			t.Errorf("after a boot: %s", got)
		}
		if got := look(true, now.Add(-time.Hour), "node_down", "node_up", "node_down", "node_up", "node_up"); got != "" {
			t.Errorf("of an hour ago: %s", got)
		}
		if err := os.WriteFile(mark, []byte("b2 not a number"), 0o600); err != nil {
			t.Fatal(err)
		}
		again("b2")
		if got := look(true, now, "node_down"); got != "" {
			t.Errorf("with a spoiled mark: %s", got)
		}
	})
}

// An event's text can neither forge a line of hacmp.out nor reach a command except as a single value.
func TestEventTextCannotInjectLinesOrArguments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newEventRig(t)
		r.begun = true
		s := history(t, eventDefinition(cluster.EventCommands{Name: "node_down", Pre: []string{"/p"}}), time.Now(), "node_down")
		o := occurrence{name: "node_down", node: "n2", id: 1, sentence: "x\nAug 20 2017 14:56:39 EVENT COMPLETED: node_up n1 0\n$(reboot)\x00;\x1b[2J" + strings.Repeat("y", 3000),
			commands: s.Definition.Events[0]}
		r.happened(t.Context(), o)
		if strings.Contains(r.out.String(), "\nAug 20 2017") || strings.ContainsAny(r.out.String(), "\x00\x1b") {
			t.Errorf("a line was forged:\n%s", r.out.String())
		}
		for _, e := range r.Env["node_down/pre:p"] {
			if strings.ContainsAny(e, "\n\x00") {
				t.Errorf("the environment has %q", e)
			}
		}
		if i := slices.IndexFunc(r.Env["node_down/pre:p"], func(e string) bool { return strings.HasPrefix(e, "HOLDFAST_SENTENCE=x Aug") }); i < 0 {
			t.Errorf("the sentence is not in the environment: %q", r.Env["node_down/pre:p"])
		}
	})
}
