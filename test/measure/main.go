// Command measure runs the benchmarks behind docs/measurements.md, and prints their figures as the table to paste
// there. The benchmarks' own output goes to standard error.
package main

import (
	"bufio"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A suite is one invocation of go test. Some figures need -runs runs, and others come from a single long run.
type suite struct {
	pkg, bench string
	once       bool
	atOnce     []string // cases that mostly wait, and so run in parallel
}

// usual takes about twenty minutes with five runs of each. The benchmarks whose precision depends most on a quiet
// machine come first.
var usual = []suite{
	{pkg: "./test/e2e", bench: "^BenchmarkIdle$"},
	{pkg: "./test/e2e", bench: "^Benchmark(Crash|TwoNodesCrash|Hang|PlannedMove|ApplicationKilled|ColdStart)$|^BenchmarkSilentIsolation$/^fast$"},
	{pkg: "./pkg/daemon/groups/resources", bench: "^BenchmarkMonitors$/^custom$/^cgroup$|^BenchmarkMonitors$/^bare$", once: true},
	{pkg: "./pkg/resource/linux", bench: "^BenchmarkTwentyFileSystems$"},
	tolerates,
}

// tolerates produces the second table.
var tolerates = suite{pkg: "./test/e2e", bench: "^BenchmarkBears$", atOnce: []string{"pause", "cut", "blackout,fence", "blackout,two",
	"disks,three", "disks,two", "disk,", "migration"}}

// A row gives the table's label for one metric of a benchmark. The spread of a time takes one row.
type row struct{ bench, unit, what string }

const seconds, survived = "s-median", "survived"

var rows = []row{
	{"Bears/pause,fence", survived, "the serving node pauses, fence device"},
	{"Bears/cut,fence", survived, "the serving node is cut off, fence device"},
	{"Bears/pause,watchdog", survived, "the serving node pauses, watchdog only"},
	{"Bears/cut,watchdog", survived, "the serving node is cut off, watchdog only"},
	{"Bears/pause,two", survived, "the serving node pauses, two nodes and a disk"},
	{"Bears/cut,two", survived, "the serving node is cut off, two nodes and a disk"},
	{"Bears/blackout,fence", survived, "all networks are silent, fence devices"},
	{"Bears/blackout,two", survived, "all networks are silent, two nodes and a disk, one has the groups"},
	{"Bears/disks,three", survived, "all state and log disks stall, three nodes"},
	{"Bears/disks,two", survived, "all state, log and repository disks stall, two nodes"},
	{"Bears/disk,three", survived, "the serving node's state and log disk stalls"},
	{"Bears/migration", survived, "the serving node pauses in an announced migration"},
	{"Crash/default,fence=true", seconds, "the power is lost, and the fence device says so"},
	{"TwoNodesCrash/fence=true", seconds, "the same, two nodes and a disk"},
	{"Hang/nodes=3", seconds, "the node hangs, fence device"},
	{"Hang/nodes=2", seconds, "the node hangs, fence device, two nodes and a disk"},
	{"Crash/default,fence=false", seconds, "crash, watchdog only"},
	{"TwoNodesCrash/fence=false", seconds, "crash, watchdog only, two nodes and a disk"},
	{"Crash/fast,fence=true", seconds, "crash, fast profile, fence device"},
	{"Crash/fast,fence=false", seconds, "crash, fast profile, watchdog only"},
	{"SilentIsolation/default", seconds, "the node is cut off silently, default profile, watchdog only"},
	{"SilentIsolation/fast", seconds, "the node is cut off silently, fast profile, watchdog only"},
	{"PlannedMove", seconds, "planned move"},
	{"ApplicationKilled", seconds, "the application is killed, and restarted on the same node"},
	{"ColdStart", seconds, "three machines boot at once, until the first answer"},
	{"Idle", "%core", "an idle node, mean of three: processor"},
	{"Idle", "MiB-PSS", "an idle node, mean of three: memory"},
	{"Queries/clmgr_query_cluster", seconds, "`clmgr query cluster`, from its start to its end"},
	{"Queries/clmgr_query_resource_group_-v", seconds, "`clmgr query resource_group -v`"},
	{"Queries/clmgr_query_status", seconds, "`clmgr query status`"},
	{"Queries/clRGinfo", seconds, "`clRGinfo`"},
	{"Queries/clstat_-o", seconds, "`clstat -o`"},
	{"ThirtyTwoNodes", "%core", "the leader of 32 idle nodes: processor"},
	{"ThirtyTwoNodes", "MiB-PSS", "the leader of 32 idle nodes: memory"},
	{"Saturation", "failovers", "eight busy processes for each core: false failovers"},
	{"Monitors/custom/cgroup", "own-%", "256 custom monitors each second, without their programs"},
	{"Monitors/bare", "own-%", "the same programs, started by a process that does nothing else"},
	{"TwentyFileSystems/one_after_another", "ns/op", "20 file systems, checked and mounted one after another"},
	{"TwentyFileSystems/side_by_side", "ns/op", "20 file systems, checked and mounted as a group does it"},
	{"TwentyFileSystems/programs_alone", "ns/op", "the same 20 `fsck` and `mount` alone, all at once"},
}

func main() {
	runs := flag.Int("runs", 5, "how often each is measured")
	only := flag.String("case", "", "only the benchmarks that match, as for go test -bench")
	flag.Parse()
	suites := usual
	if *only == "Bears" {
		suites = []suite{tolerates}
	} else if *only != "" {
		suites = nil
		for _, pkg := range []string{"./test/e2e", "./pkg/daemon/groups/resources", "./pkg/resource/linux"} {
			suites = append(suites, suite{pkg: pkg, bench: *only, once: pkg == "./pkg/daemon/groups/resources"})
		}
	}
	machine, failed := describe(), false
	var table []string
	for _, s := range suites {
		lines, err := s.run(*runs)
		if err != nil {
			fmt.Fprintf(os.Stderr, "the benchmarks of %s failed: %v\n", s.pkg, err)
			failed = true
		}
		table = append(table, lines...)
	}
	var times, tolerated string
	for _, line := range table {
		if strings.Contains(line, "CASE='Bears/") {
			tolerated += line
		} else {
			times += line
		}
	}
	fmt.Println(machine)
	if tolerated != "" {
		fmt.Printf("\n| trouble | lasts | survived | command |\n|---|---|---|---|\n%s", tolerated)
	}
	if times != "" {
		fmt.Printf("\n| what | median | range | runs | command |\n|---|---|---|---|---|\n%s", times)
	}
	if failed {
		os.Exit(1)
	}
}

// run returns the lines of the table.
func (s suite) run(runs int) ([]string, error) {
	if s.once {
		runs = 1
	}
	if s.atOnce != nil {
		tables, errs := make([][]string, len(s.atOnce)), make([]error, len(s.atOnce))
		var wg sync.WaitGroup
		for i, name := range s.atOnce {
			wg.Go(func() { tables[i], errs[i] = suite{pkg: s.pkg, bench: s.bench + "/^" + name}.run(runs) })
			time.Sleep(10 * time.Second) // building and starting a lab would disturb others that start at the same time
		}
		wg.Wait()
		return slices.Concat(tables...), errors.Join(errs...)
	}
	// Use -v, so that a benchmark's name and result are on one line, whatever it prints itself.
	cmd := exec.Command(cmp.Or(os.Getenv("GO"), "go"), "test", s.pkg, "-run", "XXX", "-bench", s.bench, "-benchtime", fmt.Sprintf("%dx", runs), "-timeout", "0", "-v")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	var table []string
	for lines := bufio.NewScanner(io.TeeReader(out, os.Stderr)); lines.Scan(); {
		table = append(table, parse(lines.Text())...)
	}
	return table, cmd.Wait()
}

var result = regexp.MustCompile(`^Benchmark(\S+?)(?:-\d+)?\s+(\d+)\s+(.*)$`)

// parse turns a benchmark's result into lines of the table.
func parse(line string) []string {
	m := result.FindStringSubmatch(line)
	if m == nil {
		return nil
	}
	name, runs := m[1], m[2]
	values, units := map[string]float64{}, []string{}
	for f := strings.Fields(m[3]); len(f) > 1; f = f[2:] {
		v, err := strconv.ParseFloat(f[0], 64)
		if err != nil {
			return nil
		}
		values[f[1]], units = v, append(units, f[1])
	}
	var out []string
	for _, unit := range units {
		if strings.HasPrefix(name, "Monitors/") && unit != "own-%" {
			continue // it explains the figure
		}
		what, spread := name+", "+unit, ""
		for _, r := range rows {
			if r.bench == name && r.unit == unit {
				what = r.what
			}
		}
		switch unit {
		case "s-min", "s-max", "s-trouble":
			continue
		case survived:
			out = append(out, fmt.Sprintf("| %s | **%g s** | %g of %s | `make measure CASE='%s'` |\n", what, values["s-trouble"], values[unit], runs, name))
			continue
		case seconds:
			spread = duration(values["s-min"]) + " to " + duration(values["s-max"])
		}
		out = append(out, fmt.Sprintf("| %s | **%s** | %s | %s | `make measure CASE='%s'` |\n", what, show(values[unit], unit), spread, runs, name))
	}
	return out
}

func show(v float64, unit string) string {
	switch unit {
	case seconds:
		return duration(v)
	case "ns/op":
		return duration(v / 1e9)
	case "%core", "own-%":
		return fmt.Sprintf("%.2f %% of a core", v)
	case "MiB-PSS":
		return fmt.Sprintf("%.1f MiB", v)
	}
	return strconv.FormatFloat(v, 'g', 4, 64)
}

func duration(seconds float64) string {
	if seconds < 0.095 {
		return fmt.Sprintf("%.0f ms", seconds*1000)
	}
	return fmt.Sprintf("%.2f s", seconds)
}

// describe describes the machine on which the figures were taken.
func describe() string {
	read := func(path, before, after string) string {
		text, _ := os.ReadFile(path)
		_, rest, _ := strings.Cut(string(text), before)
		value, _, _ := strings.Cut(rest, after)
		return strings.TrimSpace(value)
	}
	kib, _ := strconv.Atoi(read("/proc/meminfo", "MemTotal:", "kB"))
	kernel, _, _ := strings.Cut(read("/proc/sys/kernel/osrelease", "", "\n"), "-")
	return fmt.Sprintf("Machine: %d cores (%s), %.0f GiB, Linux %s, load %s before the first run.", runtime.NumCPU(),
		cmp.Or(read("/proc/cpuinfo", "model name\t:", "\n"), runtime.GOARCH), float64(kib)/(1<<20), kernel, read("/proc/loadavg", "", " "))
}
