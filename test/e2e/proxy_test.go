//go:build linux

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// This file has labs with an address in front of the real haproxy, and the faults that they must tolerate.

// router is the nodes' gateway. The client runs on the same machine, so a node that loses one loses both.
const router = "10.77.1.249"

// The checks of haproxy, as keys of a condition.
const (
	byProcess = "processes: [haproxy]"
	byScript  = "script: /usr/bin/pgrep, args: [-x, haproxy], interval: 500ms, fall: 1, timeout: 5s" // a busy machine is no failure
)

// Each haproxy passes its connections to an application on the same node, so that the answer names the node.
const haproxyConfig = `global
  maxconn 256
  nbthread 1
defaults
  mode tcp
  timeout connect 1s
  timeout client 5s
  timeout server 5s
listen app
  bind :8080
  server local 127.0.0.1:8081
`

const (
	// The servers get the priority that the lab gives to Holdfast's daemons, so that a busy machine is no outage.
	startHaproxy = `nice -n -15 cllab app start --data /run/app --listen 127.0.0.1:8081 &&
		{ pgrep -x haproxy || nice -n -15 haproxy -W -D -f /shared/haproxy.cfg -p /run/haproxy.pid; }`
	// signalHaproxy sends signal $1 to the master and its workers, and waits until they have ended.
	signalHaproxy = `master=$(cat /run/haproxy.pid) && kill -"$1" $master $(pgrep -P $master)
		while pgrep -x haproxy; do sleep 0.05; done`
)

// A proxyLab has haproxy on each serving node, an address that Holdfast or keepalived moves, a client and a watcher.
type proxyLab struct {
	*world
	keepalived bool
	// measures lets each fault last for a fixed time, whatever the cluster does, and judges nothing.
	measures bool
}

func needPrograms(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skip("not installed: ", name)
		}
	}
}

// beginProxies starts a cluster whose only group is an address, with conditions for haproxy and for the router.
func beginProxies(t testing.TB, s setup, proxyCheck string) *proxyLab {
	t.Helper()
	needPrograms(t, "haproxy", "pgrep", "nft")
	s.body = fmt.Sprintf(`service_ips: [{name: app_svc, address: %s, network: net1}]
conditions:
  - {name: proxy, %s}
  - {name: router, ping: [%s]}
resource_groups:
  - {name: %s, nodes: %s, startup: OFAN, fallback: NFB, service_ips: [app_svc], conditions: [proxy, router]}
`, service, proxyCheck, router, group, flow((&lab.Config{Nodes: s.nodes}).NodeNames()))
	p := &proxyLab{world: begin(t, s)}
	p.open()
	return p
}

// open starts the proxies and the client.
func (p *proxyLab) open() {
	p.t.Helper()
	check(p.t, os.WriteFile(p.SharedPath("haproxy.cfg"), []byte(haproxyConfig), 0o644))
	p.askEvery(25 * time.Millisecond) // several labs with faster clients would keep two cores busy
	p.settle()
}

// askEvery starts a new client, which counts a gap of three intervals as an outage.
func (p *proxyLab) askEvery(interval time.Duration) {
	p.t.Helper()
	if p.probe != nil {
		p.outages()
	}
	var err error
	p.probe, err = p.StartProbe(target, lab.ProbeOptions{Interval: interval, Threshold: 3 * interval})
	check(p.t, err)
}

// settle starts what a boot has left stopped, waits until the next fault can be tolerated, and returns the address's
// node.
func (p *proxyLab) settle() (holder string) {
	p.t.Helper()
	if !p.keepalived {
		p.whole()
	}
	for _, n := range p.serving() {
		p.startProxy(n)
		if p.keepalived {
			p.must(n, "sh", "-c", startKeepalived)
		}
	}
	if p.keepalived {
		time.Sleep(keepalivedSettles)
	} else {
		p.conditionIs("proxy", api.ConditionPasses, p.serving()...)
		p.conditionIs("router", api.ConditionPasses, p.serving()...)
		holder = p.online(group)
	}
	p.await("one node has the address", func() string {
		on := p.addressOn()
		if len(on) != 1 || holder != "" && on[0] != holder { // the watcher may be a look behind
			return fmt.Sprintf("it is on %v", on)
		}
		holder = on[0]
		return ""
	})
	p.answersFrom(holder)
	return holder
}

// addressOn returns the nodes on which the watcher sees the address.
func (p *proxyLab) addressOn() (on []string) {
	for _, e := range p.holders() {
		on = slices.DeleteFunc(on, func(n string) bool { return n == e.Node })
		if e.Event == "gained" {
			on = append(on, e.Node)
		}
	}
	return on
}

func (p *proxyLab) conditionIs(name, state string, nodes ...string) {
	p.t.Helper()
	p.await(fmt.Sprintf("condition %s %s on %v", name, state, nodes), func() string {
		st := p.view()
		if st == nil || st.Condition(name) == nil {
			return "no node shows it"
		}
		found := 0
		for _, n := range st.Condition(name).Nodes {
			if slices.Contains(nodes, n.Node) && n.State == state {
				found++
			}
		}
		return lacks(found == len(nodes), fmt.Sprintf("%+v", st.Condition(name).Nodes))
	})
}

func (p *proxyLab) startProxy(node string) {
	p.t.Helper()
	p.must(node, "sh", "-c", startHaproxy)
}

func (p *proxyLab) endProxy(node, signal string) {
	p.t.Helper()
	p.must(node, "sh", "-c", signalHaproxy, "sh", signal)
}

// separate drops all frames between two machines, and returns the repair. Their links stay up.
func (p *proxyLab) separate(a, b string) (repair func()) {
	p.t.Helper()
	for _, pair := range [][2]string{{a, b}, {b, a}} {
		mac := strings.Fields(p.must(pair[1], "ip", "-br", "link", "show", "eth0"))[2]
		p.must(pair[0], "nft", fmt.Sprintf("add table netdev from_%[1]s; "+
			"add chain netdev from_%[1]s in { type filter hook ingress device eth0 priority 0; }; "+
			"add rule netdev from_%[1]s in ether saddr %[2]s drop", pair[1], mac))
	}
	return func() {
		p.must(a, "nft", "delete table netdev from_"+b)
		p.must(b, "nft", "delete table netdev from_"+a)
	}
}

// The times for which faults last.
const (
	restartLasts = 4 * time.Second
	faultLasts   = 14 * time.Second // longer than the lease of the default and the careful profile
)

// lastsUntil leaves a fault in place: for d in a measurement, and otherwise until the cluster has reacted.
func (p *proxyLab) lastsUntil(d time.Duration, reaction func()) {
	p.t.Helper()
	if p.measures {
		time.Sleep(d)
	} else {
		reaction()
	}
}

// lasts leaves a fault in place to which the cluster must not react. A move of the address ends the wait.
func (p *proxyLab) lasts(d time.Duration) {
	before := len(p.holders())
	p.waitFor(d, func() string { return lacks(!p.measures && len(p.holders()) > before, "nothing has moved") })
}

// A proxyFault breaks something, waits, and repairs it.
type proxyFault struct {
	name    string
	moves   int  // of the address
	witness bool // it needs one
	do      func(p *proxyLab, holder, standby string)
}

const witnessNode = "node3"

var (
	rollingRestart = proxyFault{name: "haproxy is stopped for 4 s on each node in turn", moves: 2,
		do: func(p *proxyLab, holder, standby string) {
			for _, turn := range [][2]string{{holder, standby}, {standby, holder}} {
				p.endProxy(turn[0], "TERM")
				p.lastsUntil(restartLasts, func() { p.answersFrom(turn[1]) })
				p.startProxy(turn[0])
				p.lastsUntil(5*time.Second, func() { p.conditionIs("proxy", api.ConditionPasses, turn[0]) })
			}
		}}
	proxyReload = proxyFault{name: "haproxy is reloaded", do: func(p *proxyLab, holder, _ string) {
		master := strings.TrimSpace(p.must(holder, "cat", "/run/haproxy.pid"))
		worker := p.must(holder, "pgrep", "-P", master)
		p.must(holder, "kill", "-USR2", master)
		p.await("a new worker has replaced the old one", func() string {
			now := p.run(holder, "pgrep", "-P", master).Stdout
			return lacks(now != "" && !slices.Contains(strings.Fields(now), strings.TrimSpace(worker)), "the workers are "+now)
		})
		p.lasts(2 * time.Second)
	}}
	proxyKilled = proxyFault{name: "haproxy is killed", moves: 1, do: func(p *proxyLab, holder, standby string) {
		p.endProxy(holder, "KILL")
		p.lastsUntil(restartLasts, func() { p.answersFrom(standby) })
	}}
	holderCrash = proxyFault{name: "the serving node crashes", moves: 1, do: func(p *proxyLab, holder, _ string) {
		p.powerCut(holder, func() { p.answersFrom(p.elsewhere(holder)) })
	}}
	standbyCrash = proxyFault{name: "the standby crashes", do: func(p *proxyLab, _, standby string) {
		p.powerCut(standby, func() { p.nodesAre(api.NodeDead, standby) })
	}}
	witnessCrash = proxyFault{name: "the witness crashes", witness: true, do: func(p *proxyLab, holder, _ string) {
		p.powerCut(witnessNode, func() {
			p.await("clmgr check warns of the witness", func() string {
				r := p.run(holder, "clmgr", "check")
				return lacks(r.Code == 1 && strings.Contains(r.Stdout, witnessNode), r.Stdout+r.Stderr)
			})
		})
	}}
	holderCut = proxyFault{name: "the serving node's switch port is silent", moves: 1, do: func(p *proxyLab, holder, standby string) {
		check(p.t, p.Cut(p.ctx(), holder, "", lab.Both))
		p.lastsUntil(faultLasts, func() { p.answersFrom(standby) })
		check(p.t, p.Heal(p.ctx(), holder))
	}}
	standbyCut = proxyFault{name: "the standby's switch port is silent",
		do: func(p *proxyLab, _, standby string) { p.silentPort(standby) }}
	witnessCut = proxyFault{name: "the witness's switch port is silent", witness: true,
		do: func(p *proxyLab, _, _ string) { p.silentPort(witnessNode) }}
	nodesApart = proxyFault{name: "the two nodes do not reach each other",
		do: func(p *proxyLab, holder, standby string) { p.silentPath(holder, standby) }}
	holderWithoutWitness = proxyFault{name: "the serving node does not reach the witness", witness: true,
		do: func(p *proxyLab, holder, _ string) { p.silentPath(holder, witnessNode) }}
	standbyWithoutWitness = proxyFault{name: "the standby does not reach the witness", witness: true,
		do: func(p *proxyLab, _, standby string) { p.silentPath(standby, witnessNode) }}
	holderWithoutRouter = proxyFault{name: "the serving node loses the router", moves: 1, do: func(p *proxyLab, holder, standby string) {
		repair := p.separate(holder, lab.ClientNode)
		p.lastsUntil(faultLasts, func() { p.answersFrom(standby) })
		repair()
	}}
	bothWithoutRouter = proxyFault{name: "both nodes lose the router", do: func(p *proxyLab, holder, standby string) {
		p.must(lab.ClientNode, "nft", "add table netdev dead; add chain netdev dead in { type filter hook ingress device eth0 priority 0; policy drop; }")
		p.lastsUntil(faultLasts, func() {
			p.conditionIs("router", api.ConditionFails, holder, standby)
			p.lasts(restartLasts)
		})
		p.must(lab.ClientNode, "nft", "delete table netdev dead")
	}}
)

func (p *proxyLab) powerCut(node string, reaction func()) {
	p.t.Helper()
	check(p.t, p.PowerOff(p.ctx(), node))
	p.lastsUntil(faultLasts, reaction)
	check(p.t, p.PowerOn(p.ctx(), node))
}

func (p *proxyLab) silentPort(node string) {
	p.t.Helper()
	check(p.t, p.Cut(p.ctx(), node, "", lab.Both))
	p.lasts(faultLasts)
	check(p.t, p.Heal(p.ctx(), node))
}

func (p *proxyLab) silentPath(a, b string) {
	p.t.Helper()
	repair := p.separate(a, b)
	p.lasts(faultLasts)
	repair()
}

// An effect is what the client and the watcher saw from the beginning of a fault until the lab had settled again.
type effect struct {
	outage, twice time.Duration
	moves         int
}

// suffer goes through one fault, in a lab that has settled.
func (p *proxyLab) suffer(f proxyFault) (e effect) {
	p.t.Helper()
	holder := p.addressOn()[0]
	asked, watched := len(p.probe.Events()), len(p.watch.Events())
	f.do(p, holder, p.other(holder))
	p.settle()
	for _, event := range p.probe.Events()[asked:] {
		if event.Outage != nil {
			e.outage += event.Outage.Length
		}
	}
	for _, event := range p.watch.Events()[watched:] {
		switch {
		case event.Event == "overlap_end":
			e.twice += event.Overlap.Took
		case event.Event == "gained" && event.Holding.What == service:
			e.moves++
		}
	}
	p.t.Logf("%s: %d moves, %.2f s without an answer, %.2f s on two nodes", f.name, e.moves, e.outage.Seconds(), e.twice.Seconds())
	return e
}

// testProxies checks that each fault moves the address exactly as often as it must. The watcher reports any overlap.
func testProxies(t *testing.T, proxyCheck string, faults ...proxyFault) {
	t.Parallel()
	p := beginProxies(t, setup{nodes: 2, witness: true}, proxyCheck)
	for _, f := range faults {
		since := p.lastEvent()
		if e := p.suffer(f); e.moves != f.moves {
			p.timeline(since)
			t.Errorf("%s: the address was started %d times, want %d", f.name, e.moves, f.moves)
		}
	}
	p.loserFirst()
}

func TestAddressFollowsHaproxy(t *testing.T) {
	testProxies(t, byProcess, rollingRestart, proxyReload, witnessCrash, holderWithoutRouter)
}

func TestAddressFollowsScript(t *testing.T) {
	long(t)
	testProxies(t, byScript, proxyKilled, rollingRestart, proxyReload)
}

func TestProxiesBearCrashesAndLostRouter(t *testing.T) {
	long(t)
	testProxies(t, byProcess, proxyKilled, holderCrash, standbyCrash, witnessCrash, holderCrash, bothWithoutRouter)
}

func TestProxiesBearEachCut(t *testing.T) {
	long(t)
	testProxies(t, byProcess, nodesApart, holderWithoutWitness, standbyWithoutWitness, witnessCut, standbyCut, holderCut)
}
