//go:build linux

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// This file tests two nodes and a repository volume, which is a file in their shared directory.

// volume is the file that the lab creates for the repository volume.
const volume = "/shared/repository.vol"

// host returns the node that runs the repository voter.
func (w *world) host() string {
	w.t.Helper()
	host := ""
	w.await("the repository voter runs", func() string {
		host = ""
		st := w.view()
		if st == nil || st.Cluster.Repository == nil || !st.Cluster.Repository.Alive {
			return "it does not answer"
		}
		for _, n := range w.up() { // the node that runs it knows
			if st, err := w.status(n); err == nil && st.Cluster.Repository != nil && st.Cluster.Repository.Host == n {
				host = n
			}
		}
		if host == "" {
			return "no node says that it runs it"
		}
		return ""
	})
	return host
}

// killVoter kills the voter's process on a node, as an administrator would with kill -9.
func (w *world) killVoter(node string) {
	w.t.Helper()
	w.must(node, "sh", "-c", "kill -9 $(cat /run/holdfast/voter.pid)")
}

// moveHost makes the other node the voter's host, by keeping the current host's process from opening the volume for a
// while.
func (w *world) moveHost(to string) {
	w.t.Helper()
	for range 5 {
		from := w.host()
		if from == to {
			return
		}
		w.loseVolume(from)
		w.await(to+" runs the repository voter", func() string {
			if st, err := w.status(to); err != nil || st.Cluster.Repository == nil || st.Cluster.Repository.Host != to {
				return "not yet"
			}
			return ""
		})
		w.giveVolume(from)
		w.whole()
	}
}

// loseVolume takes the volume away from a node. Its open descriptors go with the processes that held them, and the path
// leads to an empty file.
func (w *world) loseVolume(node string) {
	w.t.Helper()
	w.must(node, "sh", "-c", "touch /run/nothing && mount --bind /run/nothing "+volume)
	w.killVoter(node)
}

// giveVolume undoes loseVolume. A node that was reset meanwhile has the volume already.
// The unmount is lazy, because a voter that starts again has the empty file open for a moment.
func (w *world) giveVolume(node string) {
	w.t.Helper()
	w.must(node, "sh", "-c", "! mountpoint -q "+volume+" || umount -l "+volume)
}

// The service comes back on the other node after a crash of either, for all four placements of the leader and the
// voter's host.
func TestTwoNodesCrash(t *testing.T) {
	long(t)
	t.Parallel()
	for _, fence := range []bool{false, true} {
		t.Run(fmt.Sprintf("fence %v", fence), func(t *testing.T) {
			w := begin(t, setup{nodes: 2, profile: "fast", fence: fence})
			w.ask()
			took := map[string][]time.Duration{}
			for i := range *crashes / 5 * 4 {
				w.whole()
				victim := w.nodes[i/2%2]
				hosts := i%2 == 0
				if hosts {
					w.moveHost(victim)
				} else {
					w.moveHost(w.other(victim))
				}
				w.place(victim)
				kind := "follower"
				if w.leader() == victim {
					kind = "leader"
				}
				if hosts {
					kind += ", hosts the voter"
				}
				check(t, w.Crash(w.ctx(), victim))
				next := w.elsewhere(victim)
				w.answersFrom(next)
				took[kind] = append(took[kind], w.lastOutage(victim))
				check(t, w.Boot(w.ctx(), victim))
			}
			w.whole()
			for kind, list := range took {
				t.Logf("%d crashes of a node that was the %s: outage %s", len(list), kind, spread(list))
			}
			w.loserFirst()
		})
	}
}

// gentleStop stops the application after as many seconds as the test asks for, so that the stop can outlast the lease.
const gentleStop = `sleep $(cat /shared/linger 2>/dev/null || echo 0)
exec /holdfast/bin/cllab app stop --data /app/data --listen ` + target + `
`

// One node's port goes silent while both see the volume. The other node reaches the gateway and continues, whichever
// hosts the voter. The cut-off node hands over cleanly through the volume's mailbox, whether or not it led and however
// long its stop takes. It is not reset, fenced or declared dead.
func TestTwoNodesCutApart(t *testing.T) {
	long(t) // not beside other labs: the voter must move and a leader be elected within the fast profile's lease
	type split struct {
		name      string
		serves    string // "host" for the voter's host, or "other"
		leads     string // likewise; either node if empty
		cut       string // the loser, whose port is silent
		direction string
		linger    int // seconds that the loser's stop takes
	}
	for _, c := range []struct {
		profile string
		fence   bool
		splits  []split
	}{
		{"fast", false, []split{
			{"the host serves", "host", "", "other", lab.Both, 0},
			{"the loser serves, leads and hosts", "host", "host", "host", lab.Both, 0},
			{"the loser serves, the host leads", "other", "host", "other", lab.Both, 5},
			// A deaf leader is still heard after the election, for longer than this profile's lease allows.
			{"nothing reaches the loser", "other", "host", "other", lab.In, 0},
			{"nothing leaves the loser", "other", "", "other", lab.Out, 0},
		}},
		{"default", true, []split{
			{"the loser serves and leads", "other", "other", "other", lab.Both, 0},
			{"nothing reaches the loser, which leads", "other", "other", "other", lab.In, 3},
			{"the loser serves and hosts", "host", "other", "host", lab.Both, 9},
		}},
	} {
		t.Run(fmt.Sprintf("%s, fence %v", c.profile, c.fence), func(t *testing.T) {
			t.Parallel()
			w := begin(t, setup{nodes: 2, profile: c.profile, fence: c.fence, stop: []string{"/bin/sh", "/shared/stop.sh"},
				share: map[string]string{"stop.sh": gentleStop}})
			w.ask()
			for _, s := range c.splits {
				t.Run(s.name, func(t *testing.T) {
					w := w.sub(t)
					w.whole()
					w.linger(0)
					switch s.leads {
					case "host":
						w.moveHost(w.leader())
					case "other":
						w.moveHost(w.other(w.leader()))
					}
					host := w.host()
					nodes := map[string]string{"host": host, "other": w.other(host)}
					w.place(nodes[s.serves])
					w.linger(s.linger)
					w.handsOver(nodes[s.cut], nodes[s.serves], s.direction)
				})
			}
			w.loserFirst()
			if t.Failed() {
				w.dump()
			}
		})
	}
}

// The standby hosts the voter, and its switch port goes silent. The default gateway shows which node is cut off, so the
// application keeps running.
func TestTwoNodesStandbyWithSilentPort(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, profile: "default"})
	w.ask()
	w.whole()
	standby := w.host()
	holder := w.other(standby)
	w.place(holder)
	pid := w.appPID(holder)
	w.handsOver(standby, holder, lab.Both)
	if now, host := w.appPID(holder), w.host(); now != pid || host != holder {
		t.Errorf("the application was process %s and is %s; %s hosts the voter", pid, now, host)
	}
	if t.Failed() {
		w.dump()
	}
}

// The node that leads and hosts the voter loses the carrier of its only network. It knows that it cannot serve anyone,
// and both nodes see the volume. So the voter moves to the other node, which then leads and runs the group.
func TestTwoNodesUnplugged(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{nodes: 2, profile: "fast"})
	for _, serves := range []string{"the host", "the other"} {
		t.Run(serves+" serves", func(t *testing.T) {
			w := w.sub(t)
			w.whole()
			w.moveHost(w.leader())
			host := w.host()
			other := w.other(host)
			w.place(map[string]string{"the host": host, "the other": other}[serves])
			check(t, w.Unplug(w.ctx(), host, ""))
			w.await(other+" leads, with the voter", func() string {
				st, err := w.status(other)
				if err != nil || st.Cluster.Leader != other || st.Cluster.Repository == nil || st.Cluster.Repository.Host != other {
					return "not yet"
				}
				return ""
			})
			w.onlineOn(group, other)
			check(t, w.Heal(w.ctx(), host))
			w.whole()
			w.await("the network of "+host+" counts again", func() string {
				st := w.view()
				if st == nil || st.Node(host) == nil || slices.ContainsFunc(st.Node(host).Networks, func(n api.NodeNetwork) bool { return n.State != "UP" }) {
					return "not yet"
				}
				return ""
			})
		})
	}
	if t.Failed() {
		w.dump()
	}
}

// The only running node loses its network, and then the other one boots. It reaches no leader that could admit it, so
// it requests the voter through the volume, and serves.
func TestTwoNodesBootWhileVoterHostIsUnplugged(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{profile: "default", nodes: 2})
	w.whole()
	w.moveHost("node1")
	w.place("node1")
	check(t, w.Crash(w.ctx(), "node2"))
	w.nodesAre(api.NodeDead, "node2")
	since := w.lastEvent()
	check(t, w.Unplug(w.ctx(), "node1", ""))
	w.happened(since, "network_down", "node1")
	check(t, w.Boot(w.ctx(), "node2"))
	booted := time.Now()
	w.onlineOn(group, "node2")
	t.Logf("the group is on node2 %.1f s after its boot", time.Since(booted).Seconds())
	check(t, w.Heal(w.ctx(), "node1"))
	w.whole()
	w.timeline(since)
}

// The same with a silent port, in a cluster that is too young for the log's own snapshots. Only the gateway shows which
// node is cut off, and the booting one needs the definition to ask it.
func TestTwoNodesBootWhileVoterHostIsCutOff(t *testing.T) {
	long(t)
	t.Parallel()
	for name, hostBoots := range map[string]bool{"the host runs on": false, "the host boots too": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := begin(t, setup{profile: "default", nodes: 2})
			w.whole()
			w.moveHost("node1")
			w.place("node1")
			for _, n := range w.nodes {
				w.await(n+" has a snapshot", func() string {
					return w.run(n, "sh", "-c", "find /var/lib/holdfast -name meta.json | grep -qv '[.]tmp/' || echo none").Stdout
				})
			}
			check(t, w.Crash(w.ctx(), "node2"))
			w.nodesAre(api.NodeDead, "node2")
			check(t, w.Cut(w.ctx(), "node1", "", lab.Both))
			if hostBoots {
				before := w.incarnation("node1")
				check(t, w.Crash(w.ctx(), "node1"))
				check(t, w.Boot(w.ctx(), "node1"))
				w.await("the log knows of the boot", func() string {
					if w.incarnation("node1") == before {
						return "it still shows the group's earlier run"
					}
					return ""
				})
				w.onlineOn(group, "node1")
			}
			check(t, w.Boot(w.ctx(), "node2"))
			w.onlineOn(group, "node2")
			check(t, w.Heal(w.ctx(), "node1"))
			w.whole()
		})
	}
}

// linger makes each stop of the application take the given number of seconds, using gentleStop.
func (w *world) linger(seconds int) {
	w.t.Helper()
	w.must("node1", "sh", "-c", fmt.Sprintf("echo %d >/shared/linger", seconds))
}

// Three nodes can have a volume too, although it has no vote. A node that is cut off from both others hands over
// through it.
func TestThreeNodesIsolated(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{profile: "fast", fence: true, stop: []string{"/bin/sh", "/shared/stop.sh"}, share: map[string]string{"stop.sh": gentleStop},
		more: "repositories:\n  - {name: repo, device: " + volume + "}\n"})
	w.ask()
	for _, leads := range []bool{true, false} {
		t.Run(fmt.Sprintf("it leads %v", leads), func(t *testing.T) {
			w := w.sub(t)
			w.whole()
			w.linger(0)
			victim := w.leader()
			if !leads {
				victim = w.other(victim)
			}
			w.place(victim)
			w.linger(4)
			w.handsOver(victim, victim, lab.Both)
		})
	}
	w.loserFirst()
	if t.Failed() {
		w.dump()
	}
}

// handsOver silences the loser's port. It checks that the loser is isolated, that another node then serves the group if
// the loser had it, and that the loser was not reset, fenced or declared dead. It then heals the network.
func (w *world) handsOver(loser, serves, direction string) {
	w.t.Helper()
	since, before := w.lastEvent(), len(w.holders())
	boots, incarnation := w.boots(loser), w.incarnation(loser)
	began := time.Now()
	check(w.t, w.Cut(w.ctx(), loser, "", direction))
	w.await(loser+" is isolated", func() string {
		for _, n := range w.up() {
			if n == loser {
				continue
			}
			if st, err := w.status(n); err == nil && !st.Cluster.Stale() && st.Node(loser) != nil && st.Node(loser).State == api.NodeIsolated {
				return ""
			}
		}
		return "no other node says so"
	})
	next := serves
	if serves == loser {
		next = w.elsewhere(loser)
	}
	if out := w.clmgr(next, "query", "node", loser); !strings.Contains(out, `STATE="ISOLATED"`) {
		w.t.Errorf("clmgr query node %s on %s:\n%s", loser, next, out)
	}
	w.await(loser+" warns of it itself", func() string {
		out := w.run(loser, "clmgr", "query", "cluster").Stdout
		if !strings.Contains(out, "no network reaches this node") {
			return out
		}
		return ""
	})
	w.answersFrom(next)
	for _, e := range w.holders()[before:] {
		w.t.Logf("%.3f s after the cut: %s %s %s", e.Time.Sub(began).Seconds(), e.Node, e.Event, service)
	}
	time.Sleep(3500 * time.Millisecond) // longer than a fast-profile lease, so it is either renewed through the volume or over
	if now := w.boots(loser); now != boots {
		w.t.Errorf("%s was reset: boots before %d, now %d", loser, boots, now)
	}
	check(w.t, w.Heal(w.ctx(), loser))
	w.whole()
	if on := w.online(group); on != next {
		w.t.Errorf("after the heal the group is on %s, was on %s", on, next)
	}
	w.answersFrom(next)
	if now := w.boots(loser); now != boots {
		w.t.Errorf("%s was reset: boots before %d, after the heal %d", loser, boots, now)
	}
	if now := w.incarnation(loser); now != incarnation {
		w.t.Errorf("%s is incarnation %d after the heal, was %d", loser, now, incarnation)
	}
	for _, kind := range []string{"node_dead", "node_fence"} {
		if e := w.find(since, kind, ""); e != nil {
			w.t.Errorf("%s: %s", e.Kind, e.Sentence)
		}
	}
	w.timelineFrom(since, before)
}

// incarnation returns the number of a node's latest boot.
func (w *world) incarnation(node string) uint64 {
	w.t.Helper()
	var out uint64
	w.await("the incarnation of "+node+" is known", func() string {
		if st := w.view(); st != nil && st.Node(node) != nil {
			out = st.Node(node).Incarnation
			return ""
		}
		return "no node knows a leader"
	})
	return out
}

// Nothing moves when either or both nodes lose the volume, and the status reports the loss.
func TestTwoNodesLoseVolume(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{nodes: 2, profile: "fast", noWatch: true}) // it would count the mounts that hide the volume
	w.ask()
	w.whole()
	on := w.online(group)
	pid := w.appPID(on)
	host := w.host()
	since := w.lastEvent()

	w.loseVolume(host)
	next := w.other(host)
	w.await("the other node runs the repository voter", func() string {
		if now := w.host(); now != next {
			return "it runs on " + now
		}
		return ""
	})
	w.loseVolume(next)
	w.await("the loss is told", func() string {
		st := w.view()
		if st == nil || st.Cluster.Repository == nil {
			return "no status"
		}
		if q := st.Cluster.Quorum; q.Alive != 2 || q.Voters != 3 || !strings.Contains(st.Cluster.Repository.Sentence, "do not survive another failure") {
			return fmt.Sprintf("%+v %s", q, st.Cluster.Repository.Sentence)
		}
		return ""
	})
	time.Sleep(5 * time.Second) // longer than any lease: nothing may move
	w.giveVolume(host)
	w.giveVolume(next)
	w.whole()
	if now := w.online(group); now != on || w.appPID(now) != pid {
		t.Errorf("the group was on %s (process %s), is on %s (process %s)", on, pid, now, w.appPID(now))
	}
	w.timeline(since)
	for _, o := range w.outages() {
		if interrupted(o) {
			t.Errorf("the client saw an outage of %v", o.Length)
		}
	}
}

// The voter's process hangs on its host, as it would if its disk never answered. The other node's voter takes over the
// claim, and the first one discovers that when it resumes, before it sends anything. Nothing moves, and no answer is
// missed.
func TestTwoNodesVoterHangs(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{nodes: 2, profile: "fast"})
	w.ask()
	for range 2 {
		w.whole()
		host := w.host()
		next, on := w.other(host), w.online(group)
		pid := w.appPID(on)
		since := w.lastEvent()
		w.must(host, "sh", "-c", "kill -STOP $(cat /run/holdfast/voter.pid)")
		w.await("the other node runs the repository voter", func() string {
			if st, err := w.status(next); err != nil || st.Cluster.Repository == nil || st.Cluster.Repository.Host != next || !st.Cluster.Repository.Alive {
				return "not yet"
			}
			return ""
		})
		w.must(host, "sh", "-c", "kill -CONT $(cat /run/holdfast/voter.pid)")
		w.await("the one that stood still knows it", func() string {
			if st, err := w.status(host); err != nil || st.Cluster.Repository == nil || st.Cluster.Repository.Host != next {
				return "not yet"
			}
			return ""
		})
		w.whole()
		if now := w.online(group); now != on || w.appPID(now) != pid {
			t.Errorf("the group was on %s (process %s), is on %s (process %s)", on, pid, now, w.appPID(now))
		}
		for _, kind := range []string{"node_lost", "node_dead"} {
			if e := w.find(since, kind, ""); e != nil {
				t.Errorf("%s: %s", e.Kind, e.Sentence)
			}
		}
	}
	for _, o := range w.outages() {
		if interrupted(o) {
			t.Errorf("the client saw an outage of %v", o.Length)
		}
	}
}

// If the volume is lost and the nodes cannot see each other, neither may continue. They resume when they see each other
// again.
func TestTwoNodesLoseVolumeAndNetwork(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{nodes: 2, profile: "fast", noWatch: true})
	w.ask()
	w.whole()
	host := w.host()
	for _, n := range []string{host, w.other(host)} {
		w.loseVolume(n)
	}
	check(t, w.Cut(w.ctx(), "node1", "", lab.Both))
	w.await("both let go of the address", func() string {
		for _, n := range w.up() {
			r, err := w.Lab.Run(w.ctx(), n, "ip", "-o", "addr")
			switch {
			case err != nil && r.Code == lab.ExitLab:
				return n + " is being reset: " + err.Error()
			case strings.Contains(r.Stdout, service+"/"):
				return n + " has it"
			}
		}
		return ""
	})
	check(t, w.Heal(w.ctx(), "node1"))
	w.answersFrom(w.online(group))
	for _, n := range w.up() {
		w.giveVolume(n)
	}
	w.whole()
}

// A partition in time: node1 makes a change alone and goes down, and node2 starts alone without having heard of it. It
// acts on the newest configuration or not at all (promise P8). Then both lose power, and either comes back first.
func TestTwoNodesPartitionInTime(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{nodes: 2, profile: "default", noAutoBoot: true, rg: "priority: 1"}) // careful would wait minutes for the deaths
	for i := range 4 {
		first, second := w.nodes[i%2], w.nodes[1-i%2]
		w.whole()
		check(t, w.PowerOff(w.ctx(), second))
		w.onlineOn(group, first)
		w.await(first+" hosts the voter", func() string {
			st, err := w.status(first)
			if err != nil || st.Cluster.Stale() || st.Cluster.Leader != first || st.Cluster.Repository == nil {
				return "it does not lead"
			}
			return lacks(st.Cluster.Repository.Alive && st.Cluster.Repository.Host == first, "the voter has not come")
		})
		// Only the first knows this.
		want := fmt.Sprint(10 + i)
		w.clmgr(first, "modify", "resource_group", group, "PRIORITY="+want)
		check(t, w.PowerOff(w.ctx(), first))
		check(t, w.PowerOn(w.ctx(), second))
		w.await(second+" serves alone", func() string {
			st, err := w.status(second)
			if err != nil || len(servedOn(st)) != 1 || servedOn(st)[0] != second {
				return "not yet"
			}
			return ""
		})
		if out := w.clmgr(second, "query", "resource_group", group); !strings.Contains(out, `PRIORITY="`+want+`"`) {
			t.Errorf("%s serves with an old configuration (wanted PRIORITY %s):\n%s", second, want, out)
		}
		check(t, w.PowerOn(w.ctx(), first))
		w.whole()
	}
}

// Stopping a voter cleanly does not disturb the cluster.
func TestTwoNodesPlannedHandOver(t *testing.T) {
	long(t)
	t.Parallel()
	w := begin(t, setup{nodes: 2, profile: "fast"})
	w.ask()
	// The old host's daemon starts its voter again, which may take the vote back first.
	for round, moved := 0, 0; moved < 6; round++ {
		if round == 40 {
			t.Fatalf("the other node got the vote only %d times in %d rounds", moved, round)
		}
		w.whole()
		host := w.host()
		w.await("both nodes can run the voter", func() string {
			for _, n := range w.nodes {
				if st, err := w.status(n); err != nil || st.Cluster.Repository == nil || st.Cluster.Repository.Host != host {
					return n + " cannot yet"
				}
			}
			return ""
		})
		const pidFile = "/run/holdfast/voter.pid"
		pid := w.must(host, "cat", pidFile)
		w.must(host, "sh", "-c", "kill -TERM "+pid)
		w.await("a new voter runs", func() string {
			if now := w.run(host, "cat", pidFile); now.Code != 0 || now.Stdout == pid {
				return "the old one has not been replaced"
			}
			return ""
		})
		w.whole()
		if w.host() != host {
			moved++
		}
	}
	w.whole()
	for _, o := range w.outages() {
		if interrupted(o) {
			t.Errorf("the client saw an outage of %v", o.Length)
		}
	}
}
