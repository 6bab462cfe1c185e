package sim

import (
	"cmp"
	"flag"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

var (
	flagSteps   = flag.Int("sim.steps", 40000, "how many events to simulate, over all runs")
	flagSeed    = flag.Uint64("sim.seed", 1, "the first run's seed")
	flagBug     = flag.String("sim.bug", "", "plant this fault")
	flagReverts = flag.Bool("sim.reverts", false, "revert members in every run")
	flagSites   = flag.Bool("sim.sites", false, "give every cluster sites")
	flagTrace   = flag.Bool("sim.trace", false, "print what happens, as it happens")
)

// runSteps is the number of events in the disturbed part of one run.
const runSteps = 30000

func TestSim(t *testing.T) {
	began := time.Now()
	stats := NewStats()
	if *flagTrace {
		stats.Watch = func(line string) { fmt.Println(line) }
	}
	seed := *flagSeed
	var planted *Bug
	for _, b := range Bugs {
		if b.Name == *flagBug {
			planted = b
		}
	}
	run := func() bool {
		o := Options{Seed: seed, Steps: min(runSteps, *flagSteps), Bug: planted, Reverts: *flagReverts, Sites: *flagSites}
		if v := Run(o, stats); v != nil {
			report(t, o, v)
			return false
		}
		seed++
		return true
	}
	for stats.Steps < *flagSteps {
		if !run() {
			return
		}
	}
	// A run proves nothing about cases that it misses, so a full run continues until it has covered everything.
	// Runs with reverts alone never can, because they stay within the limits of that promise.
	if *flagSteps >= fullSteps && !*flagReverts {
		for limit := 20 * stats.Steps; len(stats.missing()) > 0 && stats.Steps < limit; {
			if !run() {
				return
			}
		}
		for _, m := range stats.missing() {
			t.Errorf("never met: %s", m)
		}
	}
	t.Logf("seeds %d to %d, steps %d in %v", *flagSeed, seed-1, stats.Steps, time.Since(began).Round(time.Millisecond))
	t.Log(stats.text())
}

// notModelled lists the commands for features that the model lacks. The repository volume and key rotation touch no
// instance, lease or vote, and test/cluster covers them with real agents. pkg/core/state tests the rule for a group's
// resources itself. Checks of fence devices decide nothing.
//
// Groups have no applications here either. Application reports and restarts leave group, lease and generation
// unchanged. The random commands of pkg/core/state and the situations of pkg/core/scheduler cover both, as does test/e2e with
// real processes. Nodes are not rebuilt either, because to the log a rebuilt node is a dead one that joins with a
// token. Package writes simulates the copies of replicated data. Nor are disks taken away, which pkg/core/leader and
// test/e2e cover. A node that is switched on again only boots. No lease, proof or placement reads a turn or an order. The
// storm has orders and routed addresses. It also has disks with identities, which only refuse a start, and the agent's real
// code that asks whether a power switch has seen a boot, which only takes proofs away.
var notModelled = []string{"rebuild", "rebuild_news", "app_report", "restart_group", "restarted", "changed", "replace_volume",
	"login_open", "renew_certs", "cert_in_use", "gossip_key", "ca", "client_add", "client_delete", "fence_check", "concerns", "copy",
	"power_on", "disk_trial", "take_turn", "end_turn", "routed", "serves", "accept_data", "seen_on", "add_order", "step_order"}

// If the model never issues a command, a full run would search for it twenty times as long, and then fail.
func TestEachCommandIsModelledOrListed(t *testing.T) {
	files, _ := filepath.Glob("*.go") // the pattern is valid
	checks, _ := filepath.Glob("checks/*.go")
	planner, _ := filepath.Glob("../../pkg/core/scheduler/*.go")
	leader, _ := filepath.Glob("../../pkg/core/leader/*.go")
	planner = append(planner, "../../pkg/core/scheduler/decision.go")
	var source strings.Builder
	for _, name := range slices.Concat(files, checks, planner, leader) {
		if text, err := os.ReadFile(name); err == nil && !strings.HasSuffix(name, "_test.go") {
			source.Write(text)
		}
	}
	for f := range reflect.TypeFor[state.Command]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Type.Kind() == reflect.Pointer && !slices.Contains(notModelled, name) &&
			!strings.Contains(source.String(), "state.Command{"+f.Name+":") &&
			!strings.Contains(source.String(), f.Type.Elem().String()+"{") && !strings.Contains(source.String(), "state."+f.Name+"{") {
			t.Errorf("the model never gives the command %s: add it there, or to notModelled", name)
		}
	}
}

// fullSteps is the minimum length of a full run.
const fullSteps = 250000

// missing lists the kinds of commands, faults and proofs that no run has covered.
func (s *Stats) missing() []string {
	var out []string
	forms := reflect.TypeFor[state.Command]()
	for f := range forms.Fields() {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.Type.Kind() == reflect.Pointer && s.Commands[name] == 0 && !slices.Contains(notModelled, name) {
			out = append(out, "command "+name)
		}
	}
	for _, f := range faults {
		if (f.weight > 0 || slices.Contains(slices.Concat(extraFaults, voterFaults, revertFaults, siteFaultNames), f.name)) && s.Faults[f.name] == 0 {
			out = append(out, "fault "+f.name)
		}
	}
	if s.Partings == 0 {
		out = append(out, "a member that parts from the log")
	}
	if s.HandedOver == 0 {
		out = append(out, "a witness that hands over")
	}
	for _, k := range []state.ProofKind{state.ProofTime, state.ProofNeverArmed, state.ProofFenced, state.ProofOperator} {
		if s.Proofs[string(k)] == 0 {
			out = append(out, "proof "+string(k))
		}
	}
	return out
}

func report(t *testing.T, o Options, v *Violation) {
	t.Helper()
	small, shrunk := o, v
	if !*flagTrace {
		small, shrunk = Shrink(o, v)
	}
	t.Errorf("seed %d: %s", o.Seed, v)
	t.Errorf("with the first %d faults only: %s\n%s", small.MaxFaults, shrunk, strings.Join(shrunk.Trace, "\n"))
	t.Errorf("again: go test ./test/sim -run 'TestSim$' -v -sim.seed=%d -sim.steps=%d -sim.reverts=%v -sim.sites=%v", o.Seed, o.Steps, o.Reverts, o.Sites)
}

// text formats all counters for a reader.
func (s *Stats) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "runs %d, simulated %v, log entries %d (%d refused), snapshots checked %d\n", s.Runs, s.Simulated.Round(time.Second), s.Entries, s.Refused, s.Snapshots)
	fmt.Fprintf(&b, "steps: %s\n", counts(s.Events))
	fmt.Fprintf(&b, "boots %d, watchdogs fired %d, kill timers %d, fenced %d, orphans %d\n", s.Boots, s.Fired, s.KillTimer, s.Fenced, s.Orphans)
	fmt.Fprintf(&b, "elections %d, terms with a leader %d, stood down %d, hand-overs by witnesses %d, changes of voters %d\n", s.Elections, s.Leads, s.StoodDown, s.HandedOver, s.VoterChanges)
	fmt.Fprintf(&b, "reverts %d, eras %d, new histories %d, partings %d, starts of the repository voter %d\n", s.Reverts, s.Eras, s.Histories, s.Partings, s.Claims)
	fmt.Fprintf(&b, "messages %d, lost %d, repeated %d; grants taken %d, requests not carried %d\n", s.Messages, s.Lost, s.Repeated, s.Grants, s.NotCarried)
	fmt.Fprintf(&b, "starts %d, failovers by proof %d, plans %d, commands acknowledged %d\n", s.Starts, s.Failovers, s.Plans, s.Acknowledged)
	fmt.Fprintf(&b, "longest time from the last fault to rest %v, groups that nothing could take %d\n", s.Settled.Round(time.Second), s.Unplaceable)
	total := 0
	for _, n := range s.Faults {
		total += n
	}
	fmt.Fprintf(&b, "faults %d: %s\n", total, counts(s.Faults))
	fmt.Fprintf(&b, "proofs: %s\nresets: %s\n", counts(s.Proofs), counts(s.Resets))
	fmt.Fprintf(&b, "actions of nodes: %s\ncommands: %s", counts(s.Local), counts(s.Commands))
	return b.String()
}

func counts(m map[string]int) string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		out = append(out, fmt.Sprintf("%s %d", k, m[k]))
	}
	return strings.Join(out, ", ")
}

// plantedSeeds is how many seeds it may take to catch a planted fault. The same kind of run must then pass for
// cleanSeeds seeds without it, to show that the planted fault was caught and not the attack.
const plantedSeeds, cleanSeeds = 400, 3

func TestSimCatchesPlantedBugs(t *testing.T) {
	for _, b := range Bugs {
		t.Run(b.Name, func(t *testing.T) {
			began, stats, steps := time.Now(), NewStats(), runSteps
			if b.AtRest || b.Check != "" && !b.reverts() { // a few faults are enough for these
				steps = runSteps / 5
			} else if b.reverts() {
				steps = runSteps / 3
			}
			for seed := uint64(1); ; seed++ {
				if seed > plantedSeeds {
					t.Fatalf("%s (%s): not caught by %d seeds, %d steps", b.Name, b.Attack, plantedSeeds, stats.Steps)
				}
				if v := Run(Options{Seed: seed, Steps: steps, Bug: b}, stats); v != nil && v.Check != b.Besides {
					if b.Check != "" && v.Check != b.Check {
						t.Errorf("%s: seed %d breaks another promise than %q: %s", b.Name, seed, b.Check, v)
					}
					t.Logf("%s (%s): caught with seed %d after %d steps in %v: %s", b.Name, cmp.Or(b.Attack, b.Check), seed, stats.Steps,
						time.Since(began).Round(time.Millisecond), v)
					break
				}
			}
			for seed := uint64(1); seed <= cleanSeeds; seed++ {
				o := Options{Seed: seed, Steps: steps, Bug: b.answered()}
				if v := Run(o, NewStats()); v != nil {
					t.Errorf("%s: seed %d without the planted fault: %s\n%s", b.Name, seed, v, strings.Join(v.Trace, "\n"))
				}
			}
		})
	}
}

// The same seed gives the same run, event by event.
func TestSimIsDeterministic(t *testing.T) {
	run := func() uint64 {
		h := fnv.New64a()
		stats := NewStats()
		stats.Watch = func(line string) { _, _ = io.WriteString(h, line) }
		if v := Run(Options{Seed: *flagSeed, Steps: 8000}, stats); v != nil {
			t.Fatal(v)
		}
		return h.Sum64()
	}
	if a, b := run(), run(); a != b {
		t.Fatalf("two runs with seed %d differ: %x and %x", *flagSeed, a, b)
	}
}
