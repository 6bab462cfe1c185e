package monitor

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A scripted patient has a real file as its monitor's script. A stand-in runs it: it fails if it has the word "typo",
// or if the application is ill.
type scripted struct {
	*patient
	t           *testing.T
	dir, script string
	ended       atomic.Bool
}

func newScripted(t *testing.T) *scripted {
	p := &scripted{patient: newPatient(), t: t, dir: t.TempDir(), script: filepath.Join(t.TempDir(), "check")}
	p.App.Name, p.Proofs, p.Running, p.Monitors[0].MonitorMethod = "shop", NewProofs(p.dir), true, p.script
	p.well.Store(true)
	p.edit("first")
	ask := p.Run
	p.Run = func(ctx context.Context, m Method) Outcome {
		switch text, err := os.ReadFile(m.Path); {
		case err != nil:
			return Outcome{Exit: -1, Err: err, CannotRun: true}
		case strings.Contains(string(text), "typo"):
			return sick
		}
		return ask(ctx, m)
	}
	return p
}

func (p *scripted) edit(text string) {
	synctest.Wait()
	if err := os.WriteFile(p.script, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func (p *scripted) doubted(want string) {
	p.t.Helper()
	if got := p.Proofs.Doubts()[Subject{"shop", "m"}]; !strings.Contains(got, want) || want == "" && got != "" {
		p.t.Errorf("the doubt is %q, want %q", got, want)
	}
}

// A typo in the script of a monitor had a healthy application restarted, moved and stopped.
func TestEditedScriptRestartsNothingUntilItHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScripted(t)
		defer Watch(t.Context(), p.Config).Stop()
		p.after(t, 5*time.Second)
		p.edit("typo!")
		p.after(t, 10*time.Minute)
		p.doubted("has changed")
		if err := os.Remove(p.script); err != nil {
			t.Fatal(err)
		}
		p.after(t, time.Minute)
		p.doubted("monitor m")
		p.edit("second")
		p.after(t, 5*time.Second)
		p.doubted("")
		p.well.Store(false)
		p.after(t, 5*time.Second, Unhealthy, Restarting)
	})
}

// The edit may be older than the daemon, or have reached a standby that has never run the monitor.
func TestEditedScriptIsDoubtedByNextDaemonAndByStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, s := newScripted(t), Subject{"shop", "m"}
		if is, _ := Look(t.Context(), p.Config); is != StateRunning {
			t.Fatal(is)
		}
		p.edit("typo")
		standby := NewProofs(t.TempDir())
		if err := standby.Learn(s, p.Proofs.Of(s)); err != nil {
			t.Fatal(err)
		}
		p.Monitors[0].Mode = ModeBoth
		for _, p.Proofs = range []*Proofs{NewProofs(p.dir), standby} {
			if is, why := Look(t.Context(), p.Config); is != StateUnknown || why == "" {
				t.Errorf("a probe finds it %s: %s", is, why)
			}
			if err := AwaitStartup(t.Context(), p.Config); err != nil {
				t.Error(err)
			}
			p.Running = p.Proofs != standby
			w := Watch(t.Context(), p.Config)
			p.after(t, 10*time.Minute)
			p.doubted("has changed")
			w.Stop()
			p.doubted("")
		}
		p.edit("first") // the standby trusts what the holder has seen pass
		p.well.Store(false)
		defer Watch(t.Context(), p.Config).Stop()
		p.after(t, DefaultMethodStabilization+5*time.Second, Unhealthy, Restarting)
	})
}

// A doubt about the script must not keep an application down whose processes have ended.
func TestEndedApplicationIsRestartedDespiteEditedScript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScripted(t)
		p.Own = func(context.Context) []int {
			if p.ended.Load() {
				return nil
			}
			return []int{-1} // no real process, for which the watch would wait
		}
		p.Memory.noteProcess()
		if err := p.Proofs.Learn(Subject{"shop", "m"}, Proof{Versions: []string{"earlier"}, Processes: true}); err != nil {
			t.Fatal(err)
		}
		p.edit("typo")
		defer Watch(t.Context(), p.Config).Stop()
		p.after(t, time.Minute)
		p.ended.Store(true)
		p.after(t, 5*time.Second, Unhealthy, Restarting)
	})
}

// After a takeover the start left nothing, and a test instance on the standby answered the monitor under "All is well".
func TestStartThatLeavesNoProcessUnlikeTheLast(t *testing.T) {
	for name, c := range map[string]struct {
		had, found, heirless bool
		strangers            []int
		atOnce, later        []Kind
	}{
		"a known stranger":              {had: true, heirless: true, strangers: []int{42}, atOnce: []Kind{Failed}, later: []Kind{Failed}},
		"something unknown":             {had: true, heirless: true, later: []Kind{Failed}},
		"a supervisor runs it now":      {had: true},
		"it was found running":          {had: true, heirless: true, found: true},
		"the script only sets up a job": {heirless: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, s := newScripted(t), Subject{"shop", "m"}
				if err := p.Proofs.Learn(s, Proof{Versions: []string{"earlier"}, Processes: c.had}); err != nil {
					t.Fatal(err)
				}
				p.Running, p.Own, p.Programs = c.found, func(context.Context) []int { return nil }, func() []string { return nil }
				p.Heirless = func([]string) (bool, []int) { return c.heirless, c.strangers }
				defer Watch(t.Context(), p.Config).Stop()
				p.after(t, 5*time.Second, c.atOnce...)
				p.after(t, 10*time.Minute, c.later...)
				if got := p.Proofs.Of(s).Processes; got != (c.later != nil) || p.Memory.Remarks() != (Remarks{}) {
					t.Errorf("processes are expected: %v; remarks: %+v", got, p.Memory.Remarks())
				}
			})
		})
	}
}

// A typo in the profile that a monitor reads had a healthy application restarted and moved.
func TestEditedProfileRestartsNothingUntilItHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, s, script := newScripted(t), Subject{"shop", "m"}, filepath.Join(t.TempDir(), "reads-the-profile")
		if err := os.WriteFile(script, []byte(". "+p.script), 0o600); err != nil {
			t.Fatal(err)
		}
		p.Proofs.Sourced = func(_ string, text []byte) []string { return strings.Fields(string(text))[1:] }
		run := p.Run
		p.Monitors[0].MonitorMethod, p.Run = script, func(ctx context.Context, _ Method) Outcome { return run(ctx, Method{Path: p.script}) }
		defer Watch(t.Context(), p.Config).Stop()
		p.after(t, 5*time.Second)
		p.edit("typo")
		p.after(t, 10*time.Minute)
		p.doubted("a file that its script reads")
		p.edit("second")
		p.after(t, 5*time.Second)
		p.doubted("")
		p.well.Store(false)
		p.after(t, 5*time.Second, Unhealthy, Restarting)

		standby := p.Config // its profile has the node's name, which must not silence the monitor after a takeover
		standby.Proofs = NewProofs(t.TempDir())
		standby.Proofs.Sourced = p.Proofs.Sourced
		standby.Proofs.Broken = func(text []byte) bool { return string(text) == "typo" }
		if err := standby.Proofs.Learn(s, p.Proofs.Of(s)); err != nil {
			t.Fatal(err)
		}
		p.edit("node2")
		if is, why := Look(t.Context(), standby); is != StateStopped {
			t.Errorf("the standby finds it %s: %s", is, why)
		}
		p.edit("typo") // a syntax error needs no earlier pass on this node
		if is, why := Look(t.Context(), standby); is != StateUnknown {
			t.Errorf("the standby with a syntax error finds it %s: %s", is, why)
		}
	})
}
