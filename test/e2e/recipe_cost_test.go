//go:build linux

package e2e

import (
	"fmt"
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
		figure("%s, %s: %.2f %% of a core, %s MiB of its own", b.Name(), m.name, (m.daemonTime()-before[i]).Seconds()/time.Since(began).Seconds()*100, own)
	}
	b.ReportMetric(0, "ns/op")
}

// daemonTime returns the processor time of the daemon and of the commands that it has run.
func (m *machine) daemonTime() time.Duration {
	ticks, err := strconv.Atoi(strings.TrimSpace(m.shell(`awk '{print $14 + $15 + $16 + $17}' /proc/$(systemctl show --value -p MainPID holdfast)/stat`)))
	check(m.t, err)
	return time.Duration(ticks) * 10 * time.Millisecond
}
