//go:build linux

package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// BenchmarkWatchedGroups measures the daemons beside real services, which all run on node1. Each run takes a minute. To
// see what a change costs, run it in the commit before too.
func BenchmarkWatchedGroups(b *testing.B) {
	sayLoad()
	s := followRecipe(b, nginxRecipe, "careful")
	add := func(name, command string) {
		together(s.nodes, func(m *machine) {
			m.write("/etc/systemd/system/"+name+".service", "[Service]\nTasksMax=infinity\nExecStart="+command+"\n")
			m.must("systemctl", "daemon-reload")
		})
		s.nodes[0].must("clmgr", "add", "resource_group", name, "AGENT=systemd:"+name)
	}
	b.Run("one group", s.measureDaemons)
	for i := 1; i < 10; i++ {
		name := fmt.Sprint("site", i)
		together(s.nodes, func(m *machine) {
			m.write("/etc/"+name+"/nginx.conf", fmt.Sprintf("daemon off; pid /run/%s.pid; events {} http { server { listen %d; } }\n", name, 8000+i))
		})
		add(name, "/usr/sbin/nginx -c /etc/"+name+"/nginx.conf")
	}
	b.Run("ten groups", s.measureDaemons)
	add("many", `/bin/sh -c 'for i in $$(seq 2000); do sleep infinity & done; wait'`)
	b.Run("and one of 2000 processes", s.measureDaemons)
}

func (s *recipeCluster) measureDaemons(b *testing.B) {
	s.nodes[0].await("the first look, which reads every program, is over", func() string {
		out, status := s.nodes[0].checkStatus()
		online := strings.Count(s.nodes[0].must("clRGinfo"), "ONLINE")
		if status != 0 || strings.Contains(out, "Seen:") && strings.Count(out, ": compared ") < online { // an older commit shows no looks
			return out
		}
		return ""
	})
	before, began := []time.Duration{s.nodes[0].daemonTime(), s.nodes[1].daemonTime()}, time.Now()
	for b.Loop() {
		time.Sleep(time.Minute) // the span that is measured
	}
	for i, m := range s.nodes {
		own := m.shell(`awk '/^RssAnon/ {printf "%.1f", $2 / 1024}' /proc/$(systemctl show --value -p MainPID holdfast)/status`)
		child := m.shell(`awk '/^VmRSS/ {all = $2} /^RssAnon/ {own = $2} END {printf "%.1f MiB, %.1f of its own", all / 1024, own / 1024}' /dev/null ` + ofChild + "status)")
		figure("%s, %s: %.2f %% of a core, %s MiB of its own; the child %s", b.Name(), m.name,
			(m.daemonTime()-before[i]).Seconds()/time.Since(began).Seconds()*100, own, child)
	}
	b.ReportMetric(0, "ns/op")
}

// ofChild begins the name of a file of the process that looks. An older commit has none.
const ofChild = `$(pgrep -f 'clworker l[o]ok' | sed 's|.*|/proc/&/|' | xargs -rI@ echo @`

// daemonTime returns the processor time of the daemon, its child, and the commands that they have run.
func (m *machine) daemonTime() time.Duration {
	ticks, err := strconv.Atoi(strings.TrimSpace(m.shell(`awk '{sum += $14 + $15 + $16 + $17} END {print sum}' /proc/$(systemctl show --value -p MainPID holdfast)/stat ` + ofChild + "stat)")))
	check(m.t, err)
	return time.Duration(ticks) * 10 * time.Millisecond
}

// BenchmarkStartThatReadsManyFiles times a unit that reads 20,000 files, when the cluster starts it and when nobody watches.
func BenchmarkStartThatReadsManyFiles(b *testing.B) {
	sayLoad()
	s := followRecipe(b, nginxRecipe, "careful")
	m := s.nodes[0]
	together(s.nodes, func(m *machine) {
		m.shell(`mkdir /opt/many; cd /opt/many; for i in $(seq 20000); do echo "x$i = $i" >m$i.py; done`)
		m.write("/opt/read.py", "import time\nbegan = time.time()\nfor i in range(20000):\n    exec(open(f'/opt/many/m{i + 1}.py').read())\n"+
			"print(time.time() - began, file=open('/run/took', 'w'))\n")
		m.write("/etc/systemd/system/many.service", "[Service]\nExecStartPre=/usr/bin/python3 /opt/read.py\nExecStart=/bin/sleep infinity\n")
		m.must("systemctl", "daemon-reload")
	})
	m.must("clmgr", "add", "resource_group", "many", "AGENT=systemd:many")
	took := func(command string) float64 {
		seconds, err := strconv.ParseFloat(strings.TrimSpace(m.shell(command+" >/dev/null 2>&1 && cat /run/took")), 64)
		check(b, err)
		return seconds
	}
	var watched, alone []float64
	for b.Loop() {
		m.shell("clmgr offline resource_group many")
		time.Sleep(10 * time.Second) // the last record ends
		alone = append(alone, took("systemd-run --wait --quiet /usr/bin/python3 /opt/read.py"))
		watched = append(watched, took("clmgr online resource_group many"))
	}
	slices.Sort(watched)
	slices.Sort(alone)
	figure("a start that reads 20,000 files: a median of %.3f s, and %.3f s if nobody watches; %d runs", watched[len(watched)/2], alone[len(alone)/2], len(alone))
	b.ReportMetric(0, "ns/op")
}
