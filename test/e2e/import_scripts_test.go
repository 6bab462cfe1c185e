//go:build linux

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// scriptedConfig is one keepalived.conf for two nodes, whose scripts do what scripts in the field do.
const scriptedConfig = `global_defs {
  script_user root
  enable_script_security
}
vrrp_script proxy {
  script /ha/check
  interval 1
  timeout 5
  fall 2
}
vrrp_instance web {
  interface eth0
  virtual_router_id 51
  @node1 priority 150
  @node2 priority 100
  @node1 unicast_src_ip 10.81.1.1
  @node2 unicast_src_ip 10.81.1.2
  unicast_peer {
    @^node1 10.81.1.1
    @^node2 10.81.1.2
  }
  virtual_ipaddress {
    10.81.1.100/24
  }
  track_script {
    proxy
  }
  notify_master /ha/master
  notify_backup /ha/standby
  notify_fault /ha/standby
}
`

var scriptedFiles = map[string]string{
	// The check starts haproxy if it is missing, and a process that SIGPIPE would end. Both keep the check's output open.
	"check": `#!/bin/sh
if ! { read -r pid </run/proxy.pid && kill -0 "$pid"; }; then
	NODE=$(hostname) haproxy -db -f /ha/haproxy.cfg &
	pid=$!
	echo $pid >/run/proxy.pid
	echo >>/run/starts
	(while kill -0 $pid && echo tick; do echo >>/run/ticks; sleep 1; done) &
fi
if [ -e /run/hang ]; then trap 'echo >>/run/terminated; exit 1' TERM; cat /run/hang; fi
if [ -e /run/slow ]; then sleep 2; fi
echo >>/run/checks
[ ! -e /run/fail ]
`,
	// This one leaves a process, and fails.
	"master": `#!/bin/sh
echo master >>/run/roles
sleep 1001 &
echo $! >>/run/helpers
exit 1
`,
	// This one never ends.
	"standby": `#!/bin/sh
echo standby >>/run/roles
echo $$ >>/run/unfinished
exec sleep 1002
`,
	"haproxy.cfg": `global
  maxconn 64
  nbthread 1
defaults
  mode http
  timeout client 5s
frontend web
  bind :8080
  http-request return status 200 content-type text/plain string "$NODE"
`,
}

// A scriptedLab has those scripts on two nodes, and a manager of the address. Its third machine is the client.
type scriptedLab struct {
	*world
	start, stop, restart func(node string) // the manager
	seen                 []string
}

// TestImportedScriptsRunAsUnderKeepalived gives the same files to the real keepalived and, imported, to Holdfast. Their
// scripts restart the service, fork, hang and fail.
func TestImportedScriptsRunAsUnderKeepalived(t *testing.T) {
	long(t)
	needPrograms(t, "keepalived", "haproxy", "curl")
	var original, imported []string
	t.Run("run", func(t *testing.T) {
		t.Run("keepalived", func(t *testing.T) {
			t.Parallel()
			original = underKeepalived(t).troubles()
		})
		t.Run("Holdfast", func(t *testing.T) {
			t.Parallel()
			imported = underHoldfast(t).troubles()
		})
	})
	if !t.Failed() && !slices.Equal(original, imported) {
		t.Errorf("under keepalived:\n%s\nunder Holdfast:\n%s", strings.Join(original, "\n"), strings.Join(imported, "\n"))
	}
}

func beginScripted(t *testing.T, s setup) *scriptedLab {
	t.Helper()
	s.nodes, s.witness, s.noWatch, s.subnet = 2, true, true, "10.81"
	l := &scriptedLab{world: begin(t, s)}
	check(t, os.WriteFile(l.SharedPath("keepalived.conf"), []byte(scriptedConfig), 0o644))
	check(t, os.Mkdir(l.SharedPath("ha"), 0o755))
	for name, text := range scriptedFiles {
		check(t, os.WriteFile(l.SharedPath("ha/"+name), []byte(text), 0o644))
	}
	for _, n := range l.serving() {
		l.must(n, "sh", "-c", "cp -r /shared/ha /ha && chmod -R 755 /ha")
	}
	return l
}

func underKeepalived(t *testing.T) *scriptedLab {
	l := beginScripted(t, setup{noDaemons: true, noGroup: true})
	l.start = func(n string) {
		l.must(n, "sh", "-c", "setsid nice -n -15 keepalived --vrrp -n -l -i "+n+
			" -f /shared/keepalived.conf -p /run/keepalived.pid >/run/keepalived.log 2>&1 &")
	}
	l.stop = func(n string) {
		l.must(n, "sh", "-c", `kill $(cat /run/keepalived.pid) && while [ -e /run/keepalived.pid ]; do sleep 0.1; done`)
	}
	l.restart = func(n string) { l.must(n, "sh", "-c", "kill -HUP $(cat /run/keepalived.pid)") }
	return l
}

func underHoldfast(t *testing.T) *scriptedLab {
	l := beginScripted(t, setup{bare: true})
	l.foundFromDraft(l.clmgr("node1", "import", "keepalived", "/shared/keepalived.conf"))
	l.start = func(n string) { l.clmgr(n, "online", "node", n) }
	l.stop = func(n string) { l.clmgr(n, "offline", "node", n) }
	l.restart = func(n string) { check(t, l.Kill(l.ctx(), n, "agent")) }
	return l
}

// troubles goes through the faults, and returns what was seen after each.
func (l *scriptedLab) troubles() []string {
	killProxy := func(node string) { l.must(node, "sh", "-c", "kill -KILL $(cat /run/proxy.pid)") }
	l.start("node1")
	l.awaitAnswer("node1")
	l.start("node2")
	l.observe("the start", "node1")

	killProxy("node1")
	l.observe("haproxy is killed", "node1")

	l.restart("node1")
	l.grows("node1", "ticks", 3)
	l.observe("the manager restarts", "node1")

	l.must("node1", "touch", "/run/slow")
	l.observe("the check outlasts its interval", "node1")
	l.must("node1", "rm", "/run/slow")

	l.must("node1", "touch", "/run/fail")
	l.observe("the check fails", "node2")
	l.must("node1", "rm", "/run/fail")
	l.observe("the check passes again", "node1")

	l.must("node1", "mkfifo", "/run/hang")
	l.grows("node1", "terminated", 1)
	l.observe("the check hangs", "node2")
	// Closing the pipe also ends the checks that hang already. keepalived 2.2.7 starts one in every interval, even beside
	// an unfinished one, and would give the address up again if two of them timed out in a row after the repair.
	l.must("node1", "sh", "-c", "exec 3<>/run/hang && rm /run/hang")
	l.observe("the check ends again", "node1")

	// A known difference: keepalived ends unfinished notify scripts when it stops, and Holdfast lets them finish.
	l.must("node2", "rm", "/run/unfinished")
	l.stop("node2")
	l.grows("node2", "ticks", 2)
	killProxy("node2")
	l.observe("haproxy is killed where the manager is stopped", "node1")
	return l.seen
}

func (l *scriptedLab) awaitAnswer(node string) {
	l.t.Helper()
	l.await(node+" answers the client", func() string {
		got := l.run("node3", "curl", "-sS", "--noproxy", "*", "-m", "2", "http://10.81.1.100:8080/")
		return lacks(got.Stdout == node, "it got "+got.Stdout+got.Stderr)
	})
}

// grows waits until a file below /run has gained some lines.
func (l *scriptedLab) grows(node, file string, lines int) {
	l.t.Helper()
	count := func() int {
		n, _ := strconv.Atoi(strings.TrimSpace(l.run(node, "grep", "-c", "", "/run/"+file).Stdout)) // a missing file has none
		return n
	}
	want := count() + lines
	l.await(fmt.Sprintf("/run/%s on %s has %d lines", file, node, want), func() string { return lacks(count() >= want, "it has fewer") })
}

// observe waits until a node answers the client, and still does so some checks later. Then it notes what the scripts
// have done. keepalived calls the script for a standby twice after a fault, so repeated roles count once.
func (l *scriptedLab) observe(after, node string) {
	l.t.Helper()
	l.awaitAnswer(node)
	l.await(node+" has run its script for the master", func() string {
		return lacks(l.run(node, "tail", "-n", "1", "/run/roles").Stdout == "master\n", "it has not")
	})
	l.grows(node, "checks", 3)
	l.awaitAnswer(node)
	line := "after " + after + ", " + node + " answers"
	for _, n := range l.serving() {
		line += "; " + n + ": " + strings.Join(strings.Fields(l.must(n, "sh", "-c", `echo starts $(wc -l </run/starts), roles $(uniq /run/roles)
			for pid in $(cat /run/helpers /run/unfinished); do kill -0 $pid || echo and a notify script has lost a process; done`)), " ")
	}
	l.t.Log(line)
	l.seen = append(l.seen, line)
}
