//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

var (
	troubles    = flag.Int("troubles", 8, "TestFaultsNearToleranceLimit: how many crashes, and how many cuts")
	troubleSeed = flag.Uint64("trouble-seed", 1, "TestFaultsNearToleranceLimit: the seed of their lengths")
)

// tolerance is that of the default profile.
const tolerance = 5 * time.Second

// A trouble starts a fault on the serving node or on all nodes, and returns a function that ends it.
type trouble func(w *world, serving string) (end func())

func pauseNode(w *world, serving string) func() {
	check(w.t, w.Pause(w.ctx(), serving))
	return func() { _ = w.Resume(w.ctx(), serving) } // it may have been switched off, which the caller sees
}

func cutNode(w *world, serving string) func() {
	check(w.t, w.Cut(w.ctx(), serving, "", lab.Both))
	return func() { check(w.t, w.Heal(w.ctx(), serving)) }
}

func cutAll(w *world, _ string) func() {
	for _, n := range w.nodes {
		check(w.t, w.Cut(w.ctx(), n, "", lab.Both))
	}
	return func() {
		for _, n := range w.nodes {
			check(w.t, w.Heal(w.ctx(), n))
		}
	}
}

// stalledRepository is the location of the repository volume when it has its own file system.
const stalledRepository = "/run/repository"

// freeze simulates a stalled disk. It is milder than a real stall because reads continue; `make vm VM=stall` stalls
// those too.
func (w *world) freeze(node, path string) (thaw func()) {
	w.must(node, "fsfreeze", "-f", path)
	thaw = func() { _, _ = w.Lab.Run(w.ctx(), node, "fsfreeze", "-u", path) } // fails if it is already thawed
	w.t.Cleanup(thaw)
	return thaw
}

func stallDisk(w *world, serving string) func() { return w.freeze(serving, "/run/small") }

func stallAllDisks(w *world, _ string) func() {
	thaws := []func(){w.freeze(w.nodes[0], stalledRepository)}
	for _, n := range w.nodes {
		thaws = append(thaws, stallDisk(w, n))
	}
	return func() {
		for _, thaw := range thaws {
			thaw()
		}
	}
}

func migrate(w *world, serving string) func() {
	w.clmgr(serving, "start", "migration", serving)
	resume := pauseNode(w, serving)
	return func() {
		resume()
		w.whole()
		w.clmgr(serving, "stop", "migration", serving)
	}
}

// beginOnOwnDisks starts a lab in which state, logs and the repository volume are on file systems that can be frozen.
func beginOnOwnDisks(t testing.TB, s setup) *world {
	if os.Getuid() != 0 {
		t.Skip("mounting file systems needs root")
	}
	s.bare, s.disk = true, stalledRepository+"/volume"
	w := begin(t, s)
	check(t, os.Mkdir(w.SharedPath("app"), 0o755))
	check(t, os.WriteFile(w.SharedPath("cluster.yaml"), []byte(w.definition(false)), 0o644))
	w.must(w.nodes[0], "sh", "-ec", "truncate -s 128M /shared/repository.img; mkfs.ext4 -q /shared/repository.img")
	for _, n := range w.nodes { // mount finds the loop device again, so all nodes see one file system
		w.must(n, "sh", "-ec", "mkdir "+stalledRepository+"; mount -o loop /shared/repository.img "+stalledRepository)
		w.smallDisk(n, 400)
	}
	w.must(w.nodes[0], "fallocate", "-l", "64M", s.disk)
	w.found()
	return w
}

// victim makes the group run on the leader in even rounds and on another node in odd ones.
func (w *world) victim(round int) string {
	w.whole()
	node := w.leader()
	if round%2 == 1 {
		node = w.other(node)
	}
	w.place(node)
	return node
}

// tolerates returns the harm done by a fault of the given length. The result is empty if the application kept running
// and no node was reset.
func (w *world) tolerates(serving string, t trouble, length time.Duration) (harm []string) {
	pid, since, boots := w.appPID(serving), w.lastEvent(), map[string]int{}
	for _, n := range w.nodes {
		boots[n] = w.boots(n)
	}
	began := time.Now()
	end := t(w, serving)
	time.Sleep(length - time.Since(began))
	end()
	time.Sleep(3 * time.Second) // the fault's effects may come after it has ended
	for _, n := range w.nodes {
		if now := w.lookAt(n); now.Boots != boots[n] || now.State != lab.StateUp {
			harm = append(harm, n+" was reset or switched off")
			_ = w.PowerOn(w.ctx(), n) // fails if the node is already on
		}
	}
	w.whole()
	if w.online(group) != serving || w.appPID(serving) != pid {
		harm = append(harm, "the application was stopped")
	}
	if slices.ContainsFunc(w.events(since), func(e api.Event) bool { return e.ID > since && e.Kind == "node_dead" }) {
		harm = append(harm, "a node was declared dead")
	}
	return harm
}

// hiccups lists the faults that a cluster with default settings tolerates.
var hiccups = []struct {
	name    string
	setup   setup
	trouble trouble
	length  time.Duration
	disks   bool
}{
	{name: "pause,fence", setup: setup{fence: true}, trouble: pauseNode, length: tolerance},
	{name: "cut,fence", setup: setup{fence: true}, trouble: cutNode, length: tolerance},
	{name: "pause,watchdog", trouble: pauseNode, length: tolerance},
	{name: "cut,watchdog", trouble: cutNode, length: tolerance},
	{name: "pause,two", setup: setup{nodes: 2}, trouble: pauseNode, length: tolerance},
	{name: "cut,two", setup: setup{nodes: 2}, trouble: cutNode, length: tolerance},
	{name: "blackout,fence", setup: setup{fence: true}, trouble: cutAll, length: 30 * time.Second},
	{name: "blackout,two", setup: setup{nodes: 2}, trouble: cutAll, length: time.Minute},
	{name: "disks,three", trouble: stallAllDisks, length: 2 * time.Minute, disks: true},
	{name: "disks,two", setup: setup{nodes: 2}, trouble: stallAllDisks, length: 2 * time.Minute, disks: true},
	{name: "disk,three", trouble: stallDisk, length: time.Minute, disks: true},
	{name: "migration", setup: setup{fence: true}, trouble: migrate, length: 100 * time.Second},
}

// BenchmarkBears counts how often each fault is survived.
func BenchmarkBears(b *testing.B) {
	for _, h := range hiccups {
		b.Run(h.name, func(b *testing.B) {
			sayLoad()
			h.setup.noWatch = true // these all run in parallel, and the watcher would use most of the CPU
			start := begin
			if h.disks {
				start = beginOnOwnDisks
			}
			w := start(b, h.setup)
			runs, survived := 0, 0
			for b.Loop() {
				serving := w.victim(runs)
				time.Sleep(2 * time.Second)
				harm := w.tolerates(serving, h.trouble, h.length)
				if runs++; harm == nil {
					survived++
				} else {
					w.dump()
				}
				figure("%s of %v on %s, run %d: harm %q", h.name, h.length, serving, runs, harm)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(h.length.Seconds(), "s-trouble")
			b.ReportMetric(float64(survived), "survived")
		})
	}
}

// BenchmarkHang measures the takeover from a node that hangs with its power on.
func BenchmarkHang(b *testing.B) {
	for _, nodes := range []int{3, 2} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) {
			measureFailover(b, setup{nodes: nodes, fence: true},
				func(w *world, victim string) { check(w.t, w.Pause(w.ctx(), victim)) },
				func(w *world, victim string) { check(w.t, w.PowerOn(w.ctx(), victim)) })
		})
	}
}

func BenchmarkTwoNodesCrash(b *testing.B) {
	for _, fence := range []bool{true, false} {
		b.Run(fmt.Sprintf("fence=%v", fence), func(b *testing.B) {
			measureFailover(b, setup{nodes: 2, fence: fence},
				func(w *world, victim string) { check(w.t, w.PowerOff(w.ctx(), victim)) },
				func(w *world, victim string) { check(w.t, w.PowerOn(w.ctx(), victim)) })
		})
	}
}

// A node that pauses or is cut off for a few seconds is not switched off, but a node that loses power is replaced
// before its tolerance is over. The tolerance is long here, so that a busy machine cannot use it up.
func TestHiccupIsToleratedButPowerLossIsNot(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{profile: "default", fence: true, settings: "tolerance: 100s"})
	w.ask()
	for round, trouble := range []trouble{pauseNode, cutNode} {
		if harm := w.tolerates(w.victim(round), trouble, 3*time.Second); harm != nil {
			t.Fatalf("round %d: %s", round, strings.Join(harm, "; "))
		}
	}
	victim := w.online(group)
	check(t, w.PowerOff(w.ctx(), victim))
	w.answersFrom(w.elsewhere(victim)) // it waits for less than the tolerance
	w.served(1)
}

// Crashes and cuts end shortly before or after the tolerance does. Whether the node keeps its group or loses it, the
// group never runs twice.
func TestFaultsNearToleranceLimit(t *testing.T) {
	long(t)
	t.Parallel()
	for i, s := range []setup{{fence: true}, {}, {nodes: 2, fence: true}, {nodes: 2}} {
		t.Run(fmt.Sprintf("%d nodes, fence %v", 3-i/2, s.fence), func(t *testing.T) {
			t.Parallel()
			s.profile = "default"
			w := begin(t, s)
			w.ask()
			random := rand.New(rand.NewPCG(*troubleSeed, uint64(i)))
			crash := func(w *world, serving string) func() {
				check(w.t, w.Crash(w.ctx(), serving))
				return func() { check(w.t, w.PowerOn(w.ctx(), serving)) }
			}
			rounds, kept := *troubles/4, 0
			for round := range rounds {
				for _, trouble := range []trouble{cutNode, crash} {
					length := tolerance - time.Second + time.Duration(random.Int64N(int64(5*time.Second)))
					if w.tolerates(w.victim(round), trouble, length) == nil {
						kept++
					}
				}
			}
			w.answersFrom(w.online(group))
			t.Logf("%d crashes and %d cuts, of which %d were tolerated; the address moved %d times", rounds, rounds, kept, w.loserFirst())
		})
	}
}
