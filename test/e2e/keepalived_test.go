//go:build linux

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// keepalivedConfig is the counterpart of beginProxies. Equal priorities keep the address where it is when a node comes
// back. Without haproxy a node gives the address up at once; without the router only to a node that has it. The ping
// has the interval, fall and rise that Holdfast uses by default. track_process would be quicker than the script, but the
// kernel sends its events only to the machine's first namespaces.
const keepalivedConfig = `global_defs {
  vrrp_version 3
  script_user root
}
vrrp_script proxy {
  script "/usr/bin/pgrep -x haproxy"
  interval 1
  fall 1
  rise 2
}
vrrp_script router {
  script "/usr/bin/ping -c 1 -W 1 ` + router + `"
  interval 2
  fall 4
  rise 2
  weight -20
}
vrrp_instance app {
  state BACKUP
  interface eth0
  virtual_router_id 51
  priority 100
  advert_int %s
  virtual_ipaddress {
    ` + service + `/24
  }
  track_script {
    proxy
    router
  }
}
`

const (
	startKeepalived = "pgrep -x keepalived || nice -n -15 keepalived --vrrp -f /shared/keepalived.conf"
	// keepalivedSettles covers the rise of both scripts. keepalived cannot be asked whether it is ready.
	keepalivedSettles = 5 * time.Second
)

func beginKeepalived(t testing.TB, advert string) *proxyLab {
	t.Helper()
	p := &proxyLab{world: begin(t, setup{nodes: 2, noDaemons: true, noGroup: true, notExclusive: service}), keepalived: true}
	check(t, os.WriteFile(p.SharedPath("keepalived.conf"), fmt.Appendf(nil, keepalivedConfig, advert), 0o644))
	p.open()
	return p
}

// A comparison collects the effects of faults from labs that run side by side.
type comparison struct {
	mu      sync.Mutex
	effects map[[2]string][]effect // by row and column
	rss     int64                  // the most that a witness had, in KiB
}

// measure goes through a fault at a random moment, so that it does not keep step with the checks.
func (c *comparison) measure(p *proxyLab, f proxyFault, row, column string) {
	p.t.Helper()
	time.Sleep(rand.N(time.Second))
	e := p.suffer(f)
	var rss int64
	if p.setup.witness {
		rss = field(fmt.Sprintf("/proc/%d/root/proc/%d/status", p.lookAt(witnessNode).PID, p.lookAt(witnessNode).Agent.PID), "VmRSS:")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.effects[[2]string{row, column}] = append(c.effects[[2]string{row, column}], e)
	c.rss = max(c.rss, rss)
}

// cell shows the median and the worst of the outages, and of the times with two holders if there were any.
func (c *comparison) cell(row, column string) string {
	var outages, twice []float64
	for _, e := range c.effects[[2]string{row, column}] {
		outages, twice = append(outages, e.outage.Seconds()), append(twice, e.twice.Seconds())
	}
	show := func(list []float64) string {
		slices.Sort(list)
		if list[len(list)-1] == 0 {
			return "none"
		}
		median := "none"
		if m := list[len(list)/2]; m > 0 {
			median = fmt.Sprintf("%.2f s", m)
		}
		return fmt.Sprintf("%s (%.2f)", median, list[len(list)-1])
	}
	switch {
	case len(outages) == 0:
		return "-"
	case slices.Max(twice) == 0:
		return show(outages)
	}
	return show(outages) + "; **twice for " + show(twice) + "**"
}

func (c *comparison) print(title string, rows, columns []string) {
	figure("\n| %s | %s |\n|---%s|", title, strings.Join(columns, " | "), strings.Repeat("|---", len(columns)))
	for _, row := range rows {
		cells := []string{row}
		for _, column := range columns {
			cells = append(cells, c.cell(row, column))
		}
		figure("| %s |", strings.Join(cells, " | "))
	}
}

// TestBesideKeepalived prints the tables of "Beside keepalived" in docs/measurements.md; `make compare` runs it. It is
// no benchmark, because its labs mostly wait and benchmarks cannot run side by side. It never judges a time.
func TestBesideKeepalived(t *testing.T) {
	if *rounds == 0 {
		t.Skip("a measurement: make compare")
	}
	needPrograms(t, "keepalived", "haproxy", "pgrep", "ping", "nft")
	c := &comparison{effects: map[[2]string][]effect{}}
	loads := []string{loadAverage()}
	var faults, products, cases []string
	t.Run("speed", func(t *testing.T) { cases = c.speed(t) })
	loads = append(loads, loadAverage())
	t.Run("faults", func(t *testing.T) { faults, products = c.faults(t) })
	figure("\n%d rounds on %d cores. The load was %s before the run, %s after the second table, and %s after the first.",
		*rounds, runtime.NumCPU(), loads[0], loads[1], loadAverage())
	c.print("Fault", faults, products)
	c.print("Holdfast alone", cases, []string{withWitness, withThree})
	figure("\nThe witness had at most %.1f MiB in memory (RSS).", float64(c.rss)/1024)
}

func loadAverage() string {
	b, _ := os.ReadFile("/proc/loadavg")
	load, _, _ := strings.Cut(string(b), " ")
	return load
}

// faults starts parallel subtests in which each product suffers the same faults. It returns the rows and the columns.
func (c *comparison) faults(t *testing.T) (rows, columns []string) {
	// Each half has its own labs, to save time.
	halves := [][]proxyFault{
		{rollingRestart, proxyReload, proxyKilled, holderCrash, standbyCrash, witnessCrash},
		{holderCut, standbyCut, nodesApart, holderWithoutRouter, bothWithoutRouter},
	}
	for _, f := range slices.Concat(halves...) {
		rows = append(rows, f.name)
	}
	for _, product := range []struct {
		name  string
		begin func(testing.TB) *proxyLab
	}{
		{"Holdfast", func(t testing.TB) *proxyLab {
			return beginProxies(t, setup{nodes: 2, witness: true, profile: "default"}, byProcess)
		}},
		{"keepalived", func(t testing.TB) *proxyLab { return beginKeepalived(t, "1") }},
		{"keepalived, `advert_int 0.1`", func(t testing.TB) *proxyLab { return beginKeepalived(t, "0.1") }},
	} {
		columns = append(columns, product.name)
		for _, half := range halves {
			t.Run(product.name, func(t *testing.T) {
				t.Parallel()
				p := product.begin(t)
				p.measures = true
				for range *rounds {
					for _, f := range half {
						if !f.witness || !p.keepalived {
							c.measure(p, f, f.name, product.name)
						}
					}
				}
			})
		}
	}
	return rows, columns
}

const withWitness, withThree = "two nodes and a witness", "three nodes"

// speed starts subtests that measure Holdfast alone. It returns the rows.
func (c *comparison) speed(t *testing.T) (rows []string) {
	for _, k := range []struct {
		name, check  string
		crash, fence bool
	}{
		{name: "haproxy is killed; `PROCESSES=haproxy`", check: byProcess},
		{name: "haproxy is killed; a script, `INTERVAL=0.5 FALL=1`", check: byScript},
		{name: "the serving node leads and crashes; watchdog only", check: byProcess, crash: true},
		{name: "the same with a fence device", check: byProcess, crash: true, fence: true},
	} {
		rows = append(rows, k.name)
		for _, column := range []string{withWitness, withThree} {
			s := setup{nodes: 2, witness: true, profile: "default", fence: k.fence}
			if column == withThree {
				if !k.crash {
					continue
				}
				s.nodes, s.witness = 3, false
			}
			t.Run(k.name+","+column, func(t *testing.T) {
				if k.crash {
					t.Parallel()
				}
				p := beginProxies(t, s, k.check)
				if !k.crash { // these times are the shortest, so they are taken alone, with a faster client
					p.askEvery(10 * time.Millisecond)
					p.settle()
				}
				for range 2**rounds - 1 { // these are short, so they get more rounds
					f := proxyKilled
					if k.crash {
						f = holderCrash
						p.await("a serving node leads", func() string { return lacks(slices.Contains(p.serving(), p.leader()), "the witness does") })
						p.place(p.leader())
						p.settle()
					}
					c.measure(p, f, k.name, column)
				}
			})
		}
	}
	return rows
}
