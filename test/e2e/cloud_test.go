//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// These tests run against the lab's router and its stand-in agents. No real cloud agent may run in them.

var apiOutage = flag.Duration("api-outage", 80*time.Second, "TestCloudServiceOutlivesDaemonAndAPI: how long the API is away")

const (
	overlay   = "192.168.9.9" // outside every subnet
	probePort = 62000
)

// A cloudShape says how a cloud leads clients to a group. The zero value has no group.
type cloudShape struct {
	name, address string
	agent         string // of ROUTED_BY; without one, a balancer probes a port
	google        bool   // the nodes have /32 addresses, and a local route for the balancer's address
}

var (
	likeAzure  = &cloudShape{name: "probe port", address: service}
	likeGoogle = &cloudShape{name: "probe port and host prefix", address: service, google: true}
	likeMoveIP = &cloudShape{name: "move-ip", address: overlay, agent: "ocf:cllab:move-ip"}
	likeVIP    = &cloudShape{name: "vip", address: service, agent: "ocf:cllab:vip"}
)

func eachShape(t *testing.T, test func(*testing.T, *cloudShape), shapes ...*cloudShape) {
	t.Parallel()
	long(t)
	for _, c := range shapes {
		t.Run(c.name, func(t *testing.T) { t.Parallel(); test(t, c) })
	}
}

func (c *cloudShape) serviceIP(name string) string {
	keys := ""
	if c.agent != "" {
		keys = fmt.Sprintf(", routed_by: %q, params: {ip: %s}", c.agent, c.address)
	}
	if c.address == overlay {
		keys += ", prefix: 32"
	}
	return fmt.Sprintf("{name: %s, address: %s, network: net1%s}", name, c.address, keys)
}

func (c *cloudShape) groupKeys() string {
	if c.agent != "" {
		return ""
	}
	return fmt.Sprint("probe_port: ", probePort)
}

// serviceAddress is where clients reach the group.
func (w *world) serviceAddress() string {
	if w.setup.cloud != nil {
		return w.setup.cloud.address
	}
	return service
}

// prepareCloud does what the platform does without being asked by a node.
func (w *world) prepareCloud() {
	c := w.setup.cloud
	if c == nil || c.address == "" || c.agent != "" {
		return
	}
	check(w.t, w.Balance(w.ctx(), c.address, lab.Balancer{Port: probePort, HTTP: !c.google}))
	w.addLocalRoutes()
}

// addLocalRoutes stands in for Google's guest agent. A boot removes its routes.
func (w *world) addLocalRoutes() {
	if w.setup.cloud.google {
		for _, n := range w.serving() {
			w.must(n, "ip", "route", "replace", "local", w.serviceAddress(), "scope", "host", "dev", "eth0", "proto", "66")
		}
	}
}

// leadsTo waits until the router sends the address to this node alone.
func (w *world) leadsTo(address, node string) {
	w.t.Helper()
	w.await(address+" leads to "+node, func() string {
		st, err := w.Status(w.ctx())
		check(w.t, err)
		return lacks(slices.Equal(st.Cloud.Routes[address], []string{node}), fmt.Sprint("it leads to ", st.Cloud.Routes[address]))
	})
}

// routerEvents counts the router's events of a kind that name the node.
func (w *world) routerEvents(kind, node string) int {
	st, err := w.Status(w.ctx())
	check(w.t, err)
	return len(slices.DeleteFunc(st.Events, func(e lab.Event) bool { return e.Kind != kind || e.Node != node }))
}

// agentCalls counts how often the stand-in agents were called with an action, on all nodes.
func (w *world) agentCalls(action string) int {
	text, err := os.ReadFile(w.SharedPath("route-agent.log"))
	check(w.t, err)
	return strings.Count(string(text), " "+action+"\n")
}

// beginCloudService runs the lab's application behind the router on node1, and returns once a client gets answers.
func beginCloudService(t *testing.T, s setup) *world {
	s.nodes, s.witness = 2, true
	listen := s.cloud.address + ":8080"
	args := func(action string) string { return flow([]string{"app", action, "--listen", listen}) }
	s.body = fmt.Sprintf(`service_ips: [%s]
application_controllers: [{name: app, start_script: %[2]s, start_args: %s, stop_script: %[2]s, stop_args: %[4]s}]
resource_groups: [{name: %s, nodes: [node1, node2], fallback: NFB, service_ips: [app_svc], applications: [app]%s}]
`, s.cloud.serviceIP("app_svc"), program("cllab"), args("start"), args("stop"), group, more(s.cloud.groupKeys()))
	w := begin(t, s)
	w.onlineOn(group, "node1")
	w.leadsTo(s.cloud.address, "node1")
	w.checkReports("node1", 0)
	var err error
	w.probe, err = w.StartProbe(listen, lab.ProbeOptions{Timeout: 10 * time.Second}) // a late answer is not a failure
	check(t, err)
	w.answersFrom("node1")
	return w
}

// The commands of docs/guides/clouds.md work where the network answers ARP, with a stand-in for AWS's agent.
func TestCloudGuide(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, witness: true, noGroup: true, cloud: &cloudShape{}})
	check(t, w.Balance(w.ctx(), service, lab.Balancer{Port: probePort, HTTP: true}))
	w.refused("node1", 1, []string{"in use", "ROUTED"}, "add", "resource_group", "plain", "ADDRESS="+service)

	page, err := os.ReadFile("../../docs/guides/clouds.md")
	check(t, err)
	inLab := strings.NewReplacer("10.0.0.100", service, "NETWORK=lan", "NETWORK=net1", "ocf:heartbeat:aws-vpc-move-ip", likeMoveIP.agent)
	for line := range strings.Lines(inLab.Replace(string(page))) {
		if !strings.HasPrefix(line, "clmgr ") || strings.Contains(line, "fence_") {
			continue
		}
		if strings.Count(line, "ocf:") != strings.Count(line, "ocf:cllab:") {
			t.Fatalf("the lab has no stand-in for: %s", line)
		}
		w.must("node1", "sh", "-c", line)
	}
	for name, address := range map[string]string{"web": service, "shop": overlay} {
		from := w.online(name)
		w.leadsTo(address, from)
		to := w.other(from, standbyWitness)
		w.clmgr(from, "move", "resource_group", name, "NODE="+to)
		w.leadsTo(address, to)
		if held := w.must(from, "ip", "address", "show", "to", address); held != "" {
			t.Errorf("%s still has the address: %s", from, held)
		}
	}
	w.checkReports("node1", 0)

	holder := w.online("shop")
	check(t, w.SetAPI(w.ctx(), lab.APIAway, 0))
	w.refused(holder, 1, []string{"shop_ip"}, "move", "resource_group", "shop", "NODE="+w.other(holder, standbyWitness))
	w.onlineOn("shop", holder)
	w.clmgr(holder, "offline", "resource_group", "shop")
	if n := w.agentCalls("stop"); n > 0 {
		t.Errorf("the agent's stop ran %d times", n)
	}
}

// The port is open exactly where the group is online, whatever happens to its listener.
func TestProbePortFollowsItsGroup(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, witness: true, noGroup: true})
	w.clmgr("node1", "add", "resource_group", "web", "ADDRESS="+service, "PROBE_PORT=62000")
	holder := w.online("web")
	standby := w.other(holder, standbyWitness)
	answers := func(node, port string, want bool) {
		t.Helper()
		w.await(fmt.Sprintf("port %s on %s answers: %v", port, node, want), func() string {
			r := w.run(node, "curl", "-sf", "-m", "2", "http://127.0.0.1:"+port)
			return lacks((r.Code == 0) == want, fmt.Sprint("curl ended with ", r.Code))
		})
	}
	answers(holder, "62000", true)
	answers(standby, "62000", false)
	if os.Geteuid() == 0 {
		w.must(holder, "pkill", "-KILL", "-u", "65534", "-f", "probe-port")
		answers(holder, "62000", true)
		w.must(holder, "pkill", "-STOP", "-u", "65534", "-f", "probe-port")
		answers(holder, "62000", true)
	}

	// The listener of another node's daemon is as foreign as any.
	stranger := filepath.Join(*binDir, "clworker")
	w.must(standby, "sh", "-c", stranger+" probe-port 62000 >/dev/null 2>&1")
	w.refused(holder, 1, []string{"62000"}, "move", "resource_group", "web", "NODE="+standby)
	w.checkReports(holder, 2, "another program listens on "+standby, "62000")
	w.clmgr(holder, "modify", "resource_group", "web", "PROBE_PORT=62001")
	answers(holder, "62001", true)
	answers(holder, "62000", false)
	w.checkReports(holder, 0)

	w.clmgr(holder, "unmanage", "resource_group", "web")
	w.killDaemons(holder)
	answers(holder, "62001", true)
	w.must(holder, "pkill", "-KILL", "-f", "probe-port")
	answers(holder, "62001", true)
	w.clmgr(holder, "manage", "resource_group", "web")
	w.clmgr(holder, "move", "resource_group", "web", "NODE="+standby)
	if w.run(holder, "curl", "-sf", "http://127.0.0.1:62001").Code == 0 || w.run(standby, "curl", "-sf", "http://127.0.0.1:62001").Code != 0 {
		t.Error("the move is done, but the port has not moved")
	}
	w.clmgr(holder, "modify", "resource_group", "web", "PROBE_PORT=")
	answers(standby, "62001", false)
}

// Real PostgreSQL in two subnets survives a move, a crash and a cut, and loses no row that the client had confirmed.
func TestCloudDatabase(t *testing.T) {
	eachShape(t, func(t *testing.T, c *cloudShape) {
		s := setup{nodes: 2, witness: true, rooms: true, subnets: true, cloud: c}
		if c.google { // the watcher cannot tell a local route from an address
			s.notExclusive = c.address
		}
		r := beginFaults(t, *faultSeed, s, map[string]int{})
		for _, name := range []string{"a move", "the primary crashes", "the primary is cut off"} {
			r.addLocalRoutes()
			r.suffer(standbyFaults[slices.IndexFunc(standbyFaults, func(f standbyFault) bool { return f.name == name })])
			r.onlineOn(group, r.standby)
			r.leadsTo(c.address, r.standby)
		}
		r.addLocalRoutes()
		r.sql("select pg_terminate_backend(pid) from pg_stat_replication") // the standby must find its primary again
		r.recover()
		r.judgeRows()
		t.Logf("%d rows were confirmed, and none is missing", len(r.record.Confirmed("")))
	}, likeAzure, likeGoogle, likeMoveIP)
}

// installPrograms puts new files with the programs into a directory, as a package does: running processes keep the old ones.
func installPrograms(t *testing.T, dir string, padding int) {
	for _, name := range []string{"cllab", "clstrmgrd", "clworker", "cldeadman", "clmgr"} {
		text, err := os.ReadFile(filepath.Join(*binDir, name))
		check(t, err)
		path := filepath.Join(dir, name)
		check(t, os.WriteFile(path+".new", append(text, make([]byte, padding)...), 0o755))
		check(t, os.Rename(path+".new", path))
	}
}

// No request fails while the daemons are killed or replaced, or while the API is away.
func TestCloudServiceOutlivesDaemonAndAPI(t *testing.T) {
	eachShape(t, func(t *testing.T, c *cloudShape) {
		programs := t.TempDir()
		check(t, os.Chmod(programs, 0o755))
		installPrograms(t, programs, 0)
		w := beginCloudService(t, setup{cloud: c, programs: programs})
		routed := w.routerEvents(lab.EventRoute, "node1")
		for range 3 {
			w.killDaemons("node1")
		}
		installPrograms(t, programs, 1)
		for _, n := range w.serving() {
			old := w.instance(n)
			w.must(n, "kill", "-TERM", fmt.Sprint(w.lookAt(n).Agent.PID))
			w.await(n+" runs the new program", func() string {
				st, err := w.status(n)
				return lacks(err == nil && st.Instance != old && st.Cluster.Leader != "", fmt.Sprint("no new daemon: ", err))
			})
			w.must(n, "cmp", program("clstrmgrd"), fmt.Sprintf("/proc/%d/exe", w.lookAt(n).Agent.PID))
		}
		w.checkReports("node1", 0)
		if c.agent != "" {
			w.sufferAPI()
		}
		w.onlineOn(group, "node1")
		report, err := w.probe.Stop()
		w.probe = nil
		check(t, err)
		t.Logf("%d of %d requests failed; the longest silence was %v", report.Failed, report.Attempts, report.Longest())
		if report.Failed > 0 || report.First.PID != report.Last.PID || slices.ContainsFunc(report.Outages, interrupted) {
			t.Errorf("the service was interrupted: %+v", report)
		}
		if w.routerEvents(lab.EventRoute, "node1") != routed {
			t.Error("the router had dropped node1")
		}
		// The new daemon must be able to end what the old one has started.
		w.clmgr("node1", "move", "resource_group", group, "NODE=node2")
		w.leadsTo(c.address, "node2")
	}, likeAzure, likeMoveIP, likeVIP)
}

// sufferAPI lets the API fail for the first half of its outage, and hang for the second. The holder's daemon is killed
// between the two.
func (w *world) sufferAPI() {
	check(w.t, w.SetAPI(w.ctx(), lab.APIAway, 0))
	half := time.After(*apiOutage / 2)
	w.checkReports("node1", 1, "not known whether address app_svc leads to node1")
	<-half
	check(w.t, w.SetAPI(w.ctx(), lab.APISilent, 0))
	w.killDaemons("node1")
	time.Sleep(*apiOutage / 2) // the length of the fault, during which nothing may happen
	check(w.t, w.SetAPI(w.ctx(), lab.APIWorking, 0))
	back := time.Now()
	w.checkReports("node1", 0)
	w.t.Logf("all was well %.0f s after the API's return", time.Since(back).Seconds())
}

// A route that somebody changes comes back within the tests' patience of 90 s, and the application keeps running.
func TestCloudRouteComesBack(t *testing.T) {
	eachShape(t, func(t *testing.T, c *cloudShape) {
		w := beginCloudService(t, setup{cloud: c})
		pid := w.appPID("node1")
		w.await("the checks have slowed down to one a minute", func() string { return lacks(w.agentCalls("monitor") >= 6, "they have not") })
		w.await("that check has ended, which is the worst moment", func() string {
			return lacks(w.run("node1", "pgrep", "-f", "/ocf/resource.d/").Code == 1, "its agent still runs")
		})
		check(t, w.Route(w.ctx(), c.address, "node2"))
		changed := time.Now()
		w.leadsTo(c.address, "node1")
		t.Logf("the route was back after %.0f s", time.Since(changed).Seconds())
		w.answersFrom("node1")
		w.checkReports("node1", 0)
		if now := w.appPID("node1"); now != pid {
			t.Errorf("the application was restarted: process %s became %s", pid, now)
		}
		// The agent may have replaced the address, which must still leave with the group.
		w.clmgr("node1", "move", "resource_group", group, "NODE=node2")
		w.answersFrom("node2")
	}, likeMoveIP, likeVIP)
}

// A node asks for the route and dies. Its call takes effect after the takeover, and the new holder repairs that.
func TestCloudLateCallIsRepaired(t *testing.T) {
	eachShape(t, func(t *testing.T, c *cloudShape) {
		w := beginCloudService(t, setup{cloud: c, fence: true})
		check(t, w.SetAPI(w.ctx(), lab.APILate, time.Minute))
		moved := make(chan struct{})
		go func() {
			defer close(moved)
			_, _ = w.Run(t.Context(), "node2", "clmgr", "move", "resource_group", group, "NODE=node2") // it ends with node2
		}()
		w.await("node2 asks for the route", func() string { return lacks(w.routerEvents(lab.EventRouteAsked, "node2") > 0, "no call") })
		check(t, w.Crash(w.ctx(), "node2"))
		check(t, w.SetAPI(w.ctx(), lab.APIWorking, 0))
		<-moved
		w.elsewhere("node2")
		w.answersFrom("node1")
		if w.routerEvents(lab.EventRoute, "node2") > 0 {
			t.Fatal("the call took effect before the takeover, so it was not late")
		}
		w.await("the late call takes effect", func() string { return lacks(w.routerEvents(lab.EventRoute, "node2") > 0, "no change") })
		stolen := time.Now()
		w.leadsTo(c.address, "node1")
		t.Logf("the route was back after %.0f s", time.Since(stolen).Seconds())
		w.answersFrom("node1")
	}, likeMoveIP, likeVIP)
}
