//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lab"
)

const benchSeconds = 30

// pgbenchResult finds the throughput, and the user and system time that bash's `time -p` prints.
var pgbenchResult = regexp.MustCompile(`(?s)tps = ([\d.]+).*\nuser ([\d.]+)\nsys ([\d.]+)`)

// A benchCost has the processor times of one run of pgbench, in seconds.
type benchCost struct {
	daemons, children, postgres, pgbench float64
	tps                                  float64
	load                                 string
}

func (c benchCost) String() string {
	ours := c.daemons + c.children
	all := ours + c.postgres + c.pgbench
	return fmt.Sprintf("- %d s of pgbench, %.0f tps at load %s: Holdfast used %.2f s of %.1f s of processor time, **%.1f %%** (daemons %.2f s, their children %.2f s).",
		benchSeconds, c.tps, c.load, ours, all, 100*ours/all, c.daemons, c.children)
}

// cost measures Holdfast's share of the processor time while pgbench runs. The throughput with and without Holdfast
// would not tell: it varies by more than that share from run to run.
func (w standbyLab) cost() benchCost {
	pgbench := "env PGDATABASE=postgres " + w.bin + "/pgbench -h " + service + " -U postgres "
	w.must(lab.ClientNode, "sh", "-c", pgbench+"-i -q -s 4")
	w.current(2)
	before := w.processorTimes()
	out := w.must(lab.ClientNode, "bash", "-c", fmt.Sprintf("exec 2>&1; time -p %s -n -c 4 -T %d", pgbench, benchSeconds))
	after := w.processorTimes()
	found := pgbenchResult.FindStringSubmatch(out)
	if found == nil {
		w.t.Fatalf("pgbench printed no result:\n%s", out)
	}
	return benchCost{daemons: after.daemons - before.daemons, children: after.children - before.children, postgres: after.postgres - before.postgres,
		pgbench: w.sum(found[2:]), tps: w.sum(found[1:2]), load: loadAverage()}
}

// processorTimes sums what the processes of both nodes have used so far. A process that has ended counts for its parent.
// All that is neither PostgreSQL's server nor the lab's init counts as Holdfast's, and so do the orphans that init reaps.
func (w standbyLab) processorTimes() (c benchCost) {
	const tick = 10 * time.Millisecond
	inits := map[string]string{} // by PID namespace
	for _, n := range w.serving() {
		dir := fmt.Sprint("/proc/", w.lookAt(n).PID)
		space, err := os.Readlink(dir + "/ns/pid")
		check(w.t, err)
		inits[space] = dir
	}
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range all {
		space, _ := os.Readlink(dir + "/ns/pid")
		stat, err := os.ReadFile(dir + "/stat")
		if err != nil || inits[space] == "" {
			continue
		}
		end := strings.LastIndexByte(string(stat), ')')
		_, name, _ := strings.Cut(string(stat[:end]), "(")
		f := strings.Fields(string(stat[end+1:]))
		own, reaped := w.sum(f[11:13])*tick.Seconds(), w.sum(f[13:15])*tick.Seconds()
		switch {
		case name == "postgres":
			c.postgres += own + reaped
		case dir == inits[space]:
			c.children += reaped
		case name == "clstrmgrd", name == "cldeadman", name == "clworker":
			c.daemons += own
			c.children += reaped
		default:
			c.children += own + reaped
		}
	}
	return c
}

func (w standbyLab) sum(numbers []string) (sum float64) {
	for _, text := range numbers {
		n, err := strconv.ParseFloat(text, 64)
		check(w.t, err)
		sum += n
	}
	return sum
}
