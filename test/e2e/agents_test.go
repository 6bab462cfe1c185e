//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// need skips a test if the machine lacks the given programs or files from distribution packages. CI installs them.
func need(t *testing.T, paths ...string) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	for _, p := range paths {
		if _, err := exec.LookPath(p); err != nil {
			t.Skip("not installed: ", p)
		}
	}
}

const agentDir = "/usr/lib/ocf/resource.d/heartbeat/"

// ocfGroup is a group that is run entirely by agents: the file system, the address, a web server whose configuration is
// on that file system, and the application that the client queries.
const ocfGroup = `application_controllers:
  - {name: fs, agent: ocf:heartbeat:Filesystem, params: {device: /shared/app.img, directory: /app, fstype: ext4, options: loop}}
  - {name: vip, agent: ocf:heartbeat:IPaddr2, params: {ip: 10.77.1.100, cidr_netmask: 24, arp_count: 1}}
  - {name: web, agent: ocf:heartbeat:nginx, params: {configfile: /app/nginx.conf, port: 8099}}
  - name: app
    agent: ocf:heartbeat:anything
    params: {binfile: /holdfast/bin/cllab, cmdline_options: "app run --data /app/data --listen 10.77.1.100:8080 --pid-file /run/other.pid", pidfile: /run/app.pid}
    monitors: [app_mon]
application_monitors:
  - {name: app_mon, type: agent, monitor_interval: 1s, stabilization: 2s, restart_count: 3, restart_interval: 60s, failure_action: fallover}
resource_groups:
  - {name: app_rg, nodes: [node1, node2, node3], startup: OHN, fallover: FNPN, fallback: NFB, applications: [fs, vip, web, app]}
`

const nginxConf = `pid /run/nginx.pid; error_log /run/nginx.log; events {}
http { access_log off; client_body_temp_path /run/b; proxy_temp_path /run/p; fastcgi_temp_path /run/f; uwsgi_temp_path /run/u;
scgi_temp_path /run/s; server { listen 10.77.1.100:8099; location / { return 200 "$hostname\n"; } } }
`

// A group that is run only by OCF agents survives a move, a killed application and a node crash. A definition that
// could never run is refused.
func TestOCFAgents(t *testing.T) {
	long(t)
	t.Parallel()
	need(t, agentDir+"Filesystem", agentDir+"nginx", "nginx", "mkfs.ext4", "curl", "modprobe")
	w := begin(t, setup{fence: true, body: ocfGroup, content: map[string]string{"nginx.conf": nginxConf}})
	w.ask()
	web := func(node string) {
		w.t.Helper()
		w.await("the web server answers from "+node, func() string {
			r := w.run("client", "curl", "-s", "--max-time", "2", "http://10.77.1.100:8099/")
			if strings.TrimSpace(r.Stdout) != node {
				return "it says " + r.Stdout
			}
			return ""
		})
	}
	web(w.online(group))
	w.clmgr("node3", "move", "resource_group", group, "NODE=node2")
	w.answersFrom("node2")
	web("node2")

	since, pid := w.lastEvent(), w.appPID("node2")
	w.must("node2", "kill", "-9", pid)
	w.happened(since, "server_restart_complete", "node2")
	w.answersFrom("node2")
	if now := w.appPID("node2"); now == pid || now == "" {
		t.Errorf("the application's process was %s, and is %q after it was killed", pid, now)
	}

	check(t, w.Crash(w.ctx(), "node2"))
	next := w.elsewhere("node2")
	w.answersFrom(next)
	web(next)
	check(t, w.Boot(w.ctx(), "node2"))
	w.whole()

	w.refused(next, 2, []string{"redis", "promotable"}, "add", "application_controller", "r", "AGENT=ocf:heartbeat:redis")
	w.refused(next, 2, []string{"configfil", `did you mean "configfile"`}, "--yes", "modify", "application_controller", "web", "PARAMS=configfil:/x")
	w.refused(next, 2, []string{"ocf:PROVIDER:TYPE"}, "add", "application_controller", "r", "AGENT=ocf:nginx")
	w.clmgr(next, "add", "application_controller", "delay", "AGENT=ocf:heartbeat:Delay", "PARAMS=startdelay:0 stopdelay:0 mondelay:0")
	w.clmgr(next, "modify", "resource_group", group, "APPLICATIONS=fs,vip,web,app,delay")
	w.happened(since, "resource_modify", next)
	w.answersFrom(next)
	if out := w.clmgr(next, "query", "application_controller", "web"); !strings.Contains(out, `AGENT="ocf:heartbeat:nginx"`) || !strings.Contains(out, "configfile:/app/nginx.conf") {
		t.Errorf("the query says\n%s", out)
	}
	w.served(3) // the move, the kill and the crash
	w.clmgr(next, "offline", "resource_group", group)
	for _, n := range w.nodes {
		if out := w.must(n, "sh", "-c", "cat /proc/self/mounts; ip -4 addr"); strings.Contains(out, " /app ") || strings.Contains(out, "10.77.1.100") {
			t.Errorf("%s holds something of a group that is offline:\n%s", n, out)
		}
	}
	w.loserFirst()
}

// A standby reports that it has lost the program of an application, and stops an application that was started by hand.
func TestStandbyChecksItsAgents(t *testing.T) {
	long(t)
	t.Parallel()
	need(t, agentDir+"anything")
	w := begin(t, setup{body: `resource_groups:
  - {name: app_rg, nodes: [node1, node2], startup: OHN, fallover: FNPN, fallback: NFB}
`})
	const program = "/etc/holdfast/sleep"
	w.online(group)
	w.refused("node1", 2, []string{"nothing", "not installed"}, "add", "application_controller", "app", "AGENT=ocf:heartbeat:nothing")
	w.must("node1", "cp", "/bin/sleep", program)
	w.clmgr("node1", "add", "application_controller", "app", "AGENT=ocf:heartbeat:anything",
		"PARAMS=binfile:"+program+" cmdline_options:5000 pidfile:/run/sleep.pid")
	w.refused("node1", 2, []string{program, "node2"}, "modify", "resource_group", group, "APPLICATIONS=app")
	w.must("node2", "cp", "/bin/sleep", program)
	w.clmgr("node1", "modify", "resource_group", group, "APPLICATIONS=app")

	since := w.lastEvent()
	w.must("node2", "sh", "-c", "setsid "+program+" 5000 </dev/null >/dev/null 2>&1 & echo $! >/run/sleep.pid")
	w.happened(since, "foreign_resource", "node2")
	w.await("the application is stopped on node2", func() string { return w.run("node2", "cat", "/run/sleep.pid").Stdout })

	w.must("node2", "rm", program)
	w.happened(since, "problem_found", "node2")
	if out := w.run("node1", "clmgr", "verify", "cluster").Stdout; !strings.Contains(out, "V1210") {
		t.Errorf("the verification says\n%s", out)
	}
}
