//go:build linux

package e2e

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const benchSeconds = 30

// pgbenchResult finds the throughput, and the user and system time that bash's `time -p` prints.
var pgbenchResult = regexp.MustCompile(`(?s)tps = ([\d.]+).*\nuser ([\d.]+)\nsys ([\d.]+)`)

// A benchCost has the processor times of one run of pgbench, in seconds.
type benchCost struct {
	daemons, children, postgres, pgbench float64
	tps                                  float64
	load                                 string
	// loss is the share of the throughput that Holdfast takes, and doubt half the width of its 95 % interval.
	loss, doubt float64
}

func (c benchCost) String() string {
	ours := c.daemons + c.children
	all := ours + c.postgres + c.pgbench
	return fmt.Sprintf("- %d s of pgbench, %.0f tps at load %s: Holdfast used %.2f s of %.1f s of processor time, **%.1f %%** (daemons %.2f s, their children %.2f s). "+
		"It cost **%.1f %% ± %.1f** of the throughput.",
		benchSeconds, c.tps, c.load, ours, all, 100*ours/all, c.daemons, c.children, 100*c.loss, 100*c.doubt)
}

// cost measures Holdfast's share of the processor time while pgbench runs, and then its effect on the throughput.
func (w standbyLab) cost() benchCost {
	pgbench := "env PGDATABASE=postgres " + w.bin + "/pgbench -h " + service + " -U postgres "
	w.must(lab.ClientNode, "sh", "-c", pgbench+"-i -q -s 4")
	w.current(2)
	_ = sleep.For(w.t.Context(), opens.Longest) // until then, each file that the new servers open is recorded
	before := w.processorTimes()
	out := w.must(lab.ClientNode, "bash", "-c", fmt.Sprintf("exec 2>&1; time -p %s -n -c 4 -T %d", pgbench, benchSeconds))
	after := w.processorTimes()
	found := pgbenchResult.FindStringSubmatch(out)
	if found == nil {
		w.t.Fatalf("pgbench printed no result:\n%s", out)
	}
	c := benchCost{daemons: after.daemons - before.daemons, children: after.children - before.children, postgres: after.postgres - before.postgres,
		pgbench: sum(w.t, found[2:]), tps: sum(w.t, found[1:2]), load: loadAverage()}
	c.loss, c.doubt = w.throughputLoss(pgbench)
	return c
}

// throughputLoss compares short slices of one run of pgbench, in half of which the daemons are stopped by a signal.
// Whole runs differ by more than the effect. The witness is stopped too, because here it shares the processors.
func (w standbyLab) throughputLoss(pgbench string) (loss, doubt float64) {
	const slice, pairs = 400 * time.Millisecond, 150
	var daemons []int
	w.eachProcess(w.nodes, func(p process) {
		if p.isDaemon() {
			daemons = append(daemons, p.pid)
		}
	})
	signal := func(s syscall.Signal) {
		for _, pid := range daemons {
			_ = syscall.Kill(pid, s)
		}
	}
	defer signal(syscall.SIGCONT)
	since, ran := w.lastEvent(), make(chan lab.Result, 1)
	go func() {
		script := fmt.Sprintf("cd $(mktemp -d); %s -n -c 4 -T %.0f -l >&2; cut -d' ' -f5,6 pgbench_log*; rm -r $PWD", pgbench, (2*pairs*slice).Seconds()+6)
		r, _ := w.Run(w.t.Context(), lab.ClientNode, "sh", "-ec", script) // a failure leaves the slices empty
		ran <- r
	}()
	time.Sleep(3 * time.Second) // pgbench warms up
	var edges []time.Time
	for range pairs {
		for _, s := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
			signal(s)
			edges = append(edges, time.Now())
			time.Sleep(slice)
		}
	}
	edges = append(edges, time.Now())
	rates := make([]float64, 2*pairs)
	for line := range strings.Lines((<-ran).Stdout) {
		var seconds, micros int64
		_, err := fmt.Sscan(line, &seconds, &micros)
		check(w.t, err)
		if i, _ := slices.BinarySearchFunc(edges, time.Unix(seconds, 1000*micros), time.Time.Compare); i > 0 && i < len(edges) {
			rates[i-1] += 1 / edges[i].Sub(edges[i-1]).Seconds()
		}
	}
	if e := w.find(since, "copy_stale", ""); e != nil || rates[0] == 0 || rates[len(rates)-1] == 0 {
		w.t.Fatalf("pgbench did not run with a standby throughout: %v, %v", e, rates)
	}
	var without, total, squares float64
	for i := 0; i < len(rates); i += 2 {
		d := rates[i] - rates[i+1]
		without, total, squares = without+rates[i], total+d, squares+d*d
	}
	return total / without, 2 * math.Sqrt(squares-total*total/pairs) / without
}

// processorTimes sums what the processes of both nodes have used so far. A process that has ended counts for its parent.
// All that is neither PostgreSQL's server nor the lab's init counts as Holdfast's, and so do the orphans that init reaps.
func (w standbyLab) processorTimes() (c benchCost) {
	w.eachProcess(w.serving(), func(p process) {
		switch {
		case p.name == "postgres":
			c.postgres += p.own + p.reaped
		case p.isInit:
			c.children += p.reaped
		case p.isDaemon():
			c.daemons += p.own
			c.children += p.reaped
		default:
			c.children += p.own + p.reaped
		}
	})
	return c
}

// A process runs on a node of a lab.
type process struct {
	pid         int // outside the lab
	name        string
	isInit      bool
	own, reaped float64 // processor time in seconds
}

func (p process) isDaemon() bool {
	return p.name == "clstrmgrd" || p.name == "cldeadman" || p.name == "clworker"
}

func (w standbyLab) eachProcess(nodes []string, visit func(process)) {
	const tick = 10 * time.Millisecond
	inits := map[string]int{} // by PID namespace
	for _, n := range nodes {
		pid := w.lookAt(n).PID
		space, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", pid))
		check(w.t, err)
		inits[space] = pid
	}
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range all {
		space, _ := os.Readlink(dir + "/ns/pid")
		stat, err := os.ReadFile(dir + "/stat")
		if err != nil || inits[space] == 0 {
			continue
		}
		end := strings.LastIndexByte(string(stat), ')')
		_, name, _ := strings.Cut(string(stat[:end]), "(")
		f := strings.Fields(string(stat[end+1:]))
		pid, _ := strconv.Atoi(filepath.Base(dir))
		visit(process{pid, name, pid == inits[space], sum(w.t, f[11:13]) * tick.Seconds(), sum(w.t, f[13:15]) * tick.Seconds()})
	}
}

func sum(t testing.TB, numbers []string) (sum float64) {
	for _, text := range numbers {
		n, err := strconv.ParseFloat(text, 64)
		check(t, err)
		sum += n
	}
	return sum
}
