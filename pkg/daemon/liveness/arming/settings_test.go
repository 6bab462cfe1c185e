package arming

import (
	"context"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A4: a deadman may be armed with the settings of its first connection, even if nothing has changed since. A restarted
// daemon gives it the same settings, even if the definition has changed by then. Otherwise it could be in mode e, and
// not reset, while the log says mode a.
func TestA4InitialSettingsSurviveDaemonRestart(t *testing.T) {
	start := func(dir string, mode lease.Mode) *Watchdog {
		return New(membertest.New(t, "n1").Member("n1"), Needs{StateDir: dir, BootID: "b1", Mode: func(*state.State) lease.Mode { return mode }})
	}
	dir := t.TempDir()
	first, err := start(dir, lease.ModeReset).lastSettings()
	if err != nil || first.Mode != lease.ModeReset {
		t.Fatalf("%+v, %v", first, err)
	}
	again, err := start(dir, lease.ModeEvent).lastSettings()
	if err != nil || again != first {
		t.Errorf("given %+v, then %+v, %v", first, again, err)
	}
	if s, err := start(dir+"/none", lease.ModeReset).lastSettings(); err == nil {
		t.Errorf("what cannot be stored is given: %+v", s)
	}
}

// patient returns a watchdog whose cluster wants the long lease of power switches, with the given text in its settings
// file.
func patient(t *testing.T, file string) *Watchdog {
	t.Helper()
	long, err := lease.Choice{Tolerance: lease.DefaultTolerance, Switches: true}.Params()
	if err != nil {
		t.Fatal(err)
	}
	own := member.New(member.Config{Name: "n1", Logger: slog.New(slog.DiscardHandler), Params: func() lease.Params { return long },
		Machine: member.NewMachine(func() {}, func(string) {})})
	m := New(own, Needs{StateDir: t.TempDir(), BootID: "b1", Mode: func(*state.State) lease.Mode { return lease.ModeReset }})
	if file != "" {
		if err := os.WriteFile(m.settingsFile(), []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// A new daemon finds its deadman armed under a fact of 5 s. Whatever has happened to the file, the deadman gets no
// longer timings.
func TestUpgradedDaemonNeverLengthensTimings(t *testing.T) {
	released, err := os.ReadFile("testdata/deadman-0.1.json")
	if err != nil {
		t.Fatal(err)
	}
	want := lease.Params{Profile: "default", Watchdog: 5 * time.Second, Hard: 4600 * time.Millisecond, Soft: 3600 * time.Millisecond}
	for name, file := range map[string]string{"of the release": string(released), "damaged": "{", "missing": ""} {
		s, err := patient(t, file).lastSettings()
		if p := s.Params; err != nil || p.Watchdog != want.Watchdog || p.Hard != want.Hard || p.Soft != want.Soft {
			t.Errorf("the file is %s: the deadman gets %+v, %v", name, p, err)
		}
		if name == "of the release" && s.Mode != lease.ModeEvent {
			t.Errorf("the file of the release was not used: %+v", s)
		}
	}
}

// The file has timings that this watchdog refuses. The node must still get its deadman.
func TestDeadmanStartsIfWatchdogRefusesStoredSettings(t *testing.T) {
	m := patient(t, "")
	if err := m.saveSettings(deadman.Settings{Params: m.Params(), Mode: lease.ModeReset}); err != nil {
		t.Fatal(err)
	}
	m.needs.Connect = func(_ context.Context, s deadman.Settings) (Deadman, error) {
		if s.Params.Watchdog > 16*time.Second {
			return nil, &deadman.AnswerError{Code: wire.DeviceFailed}
		}
		return &aDeadman{}, nil
	}
	_, with, err := m.connect(t.Context())
	if stored, _ := m.lastSettings(); err != nil || with.Params.Watchdog != 5*time.Second || stored != with {
		t.Errorf("connected with %+v, stored %+v: %v", with, stored, err)
	}
}
