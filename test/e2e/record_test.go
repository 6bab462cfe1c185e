//go:build linux

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

var (
	recordFaults = flag.Int("record.faults", 0, "how many faults the record is compared with a client for; default: each kind once")
	recordSeed   = flag.Uint64("record.seed", 1, "the seed of their order and their pauses")
)

// recordClient asks an address ten times a second, and writes the time of each question and whether it was answered.
const recordClient = `import socket, sys, threading, time
def ask(at):
    try:
        with socket.create_connection((sys.argv[1], 8080), 0.9) as s:
            s.sendall(b"GET / HTTP/1.0\r\n\r\n")
            good = b" 200 " in s.recv(100)
    except OSError:
        good = False
    sys.stdout.write("%.3f %d\n" % (at, good)); sys.stdout.flush()
for _ in range(36000):
    threading.Thread(target=ask, args=(time.time(),)).start()
    time.sleep(0.1)
`

const recordInterval = 2 * time.Second // of the monitors

var recordTiers = map[string]string{"db": "10.77.1.111", "web": "10.77.1.112"}

// A recordFault breaks something, and returns when all that it has broken is repaired.
type recordFault struct {
	name  string
	group string // whose outage is explained
	cause string // a part of that explanation; empty if clients must notice nothing
	do    func(w *world, holder string, others []string)
}

func signalTier(signal, group string) func(*world, string, []string) {
	return func(w *world, _ string, _ []string) {
		w.must(w.online(group), "sh", "-c", "kill -"+signal+" $(cat /run/tier."+recordTiers[group]+")")
		w.checkEnds(2)
	}
}

func crashAndBoot(w *world, away time.Duration, nodes ...string) {
	for _, n := range nodes {
		check(w.t, w.Crash(w.ctx(), n))
	}
	time.Sleep(away) // the fault's length
	for _, n := range nodes {
		check(w.t, w.Boot(w.ctx(), n))
	}
}

var recordFaultKinds = []recordFault{
	{"the holder crashes", "db", "without a trace", func(w *world, holder string, _ []string) { crashAndBoot(w, 10*time.Second, holder) }},
	{"the holder boots at once", "db", "without a trace", func(w *world, holder string, _ []string) { crashAndBoot(w, 3*time.Second, holder) }},
	{"the quorum is lost", "db", "no quorum", func(w *world, _ string, others []string) { crashAndBoot(w, 15*time.Second, others...) }},
	{"all nodes lose their power", "db", "no node was running", func(w *world, _ string, _ []string) { crashAndBoot(w, 6*time.Second, w.nodes...) }},
	{"the application hangs", "web", "monitor web_url", signalTier("STOP", "web")},
	{"the parent's application crashes", "web", "its parent db", signalTier("KILL", "db")},
	{"the application stands still for a moment", "web", "recovered before", func(w *world, _ string, _ []string) {
		w.must(w.online("web"), "sh", "-c", "pid=$(cat /run/tier."+recordTiers["web"]+"); kill -STOP $pid; sleep 4.5; kill -CONT $pid")
	}},
	{"a planned move", "db", "as planned", func(w *world, holder string, others []string) {
		w.clmgr(holder, "move", "resource_group", "db", "NODE="+others[0], "CHILDREN=restart")
	}},
	{"the holder's daemon hangs", "db", "its daemon hung", func(w *world, holder string, others []string) {
		boots := w.boots(holder)
		check(w.t, w.Pause(w.ctx(), holder, "agent"))
		w.reset(holder, boots)
		w.await("query node names the reset", func() string {
			if said := w.clmgr(others[0], "-a", "LAST_END,RESETS", "query", "node", holder); !strings.Contains(said, "its deadman reset it") || strings.Contains(said, `RESETS="0"`) {
				return said
			}
			return ""
		})
	}},
	{"the holder is cut off", "db", "cut off", func(w *world, holder string, _ []string) {
		check(w.t, w.Cut(w.ctx(), holder, "", ""))
		time.Sleep(12 * time.Second)
		check(w.t, w.Heal(w.ctx(), holder))
	}},
	{"all daemons are killed", "", "", func(w *world, _ string, _ []string) {
		for _, n := range w.nodes {
			check(w.t, w.Kill(w.ctx(), n, "agent"))
		}
		w.checkEnds(0)
		if told := w.clmgr("node1", "query", "events"); strings.Contains(told, "failed while the daemon") {
			w.t.Error(told)
		}
	}},
}

func (w *world) checkEnds(code int) {
	w.t.Helper()
	w.await(fmt.Sprint("check ends with ", code), func() string {
		for _, n := range w.nodes {
			if r, _ := w.Run(w.ctx(), n, "clmgr", "check", "-v"); r.Code != code || r.Stdout == "" {
				if advice := regexp.MustCompile(`clmgr clear node \w+`).FindString(r.Stdout); advice != "" { // after its third reset
					_, _ = w.Run(w.ctx(), n, strings.Fields(advice)...)
				}
				return r.Stdout + r.Stderr + "."
			}
		}
		return ""
	})
}

// awaitClients waits until each client has had an answer to a question that it asked after a moment.
func (w *world) awaitClients(after time.Time) {
	w.t.Helper()
	for group := range recordTiers {
		w.await("the client of "+group+" is served", func() string {
			text, err := os.ReadFile(w.SharedPath(group + ".log"))
			check(w.t, err)
			for line := range strings.Lines(string(text)) {
				var seconds float64
				if _, err := fmt.Sscan(line, &seconds); err == nil && strings.HasSuffix(line, " 1\n") && int64(seconds*1000) > after.UnixMilli() {
					return ""
				}
			}
			return "it has no such answer"
		})
	}
}

// An interruption is a time without service.
type interruption struct{ from, to time.Time }

// interruptionsOf reads a client's log. A question that is sent shortly before the end may still get its answer.
func interruptionsOf(t *testing.T, path string) (out []interruption) {
	text, err := os.ReadFile(path)
	check(t, err)
	down := false
	for _, line := range slices.Sorted(strings.Lines(string(text))) {
		seconds, err := strconv.ParseFloat(strings.Fields(line)[0], 64)
		check(t, err)
		at, failed := time.UnixMilli(int64(seconds*1000)), strings.HasSuffix(line, " 0\n")
		if failed && !down && (len(out) == 0 || at.Sub(out[len(out)-1].to) > time.Second) {
			out = append(out, interruption{from: at})
		}
		if failed || down {
			out[len(out)-1].to = at
		}
		down = failed
	}
	return out
}

// Two tiers go through faults beside a client that knows nothing of the cluster.
func TestRecordAgreesWithAClient(t *testing.T) {
	long(t)
	w := begin(t, setup{profile: "default", noWatch: true, body: "resource_groups:\n  - {name: idle, nodes: [node1, node2, node3]}\n",
		share: map[string]string{"tier": strings.Replace(tierScript, `kill "`, `kill -KILL "`, 1), "tier.py": tierServer}})
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for _, node := range w.nodes {
		w.must(node, "install", "/shared/tier", "/shared/tier.py", "/etc/holdfast")
	}
	for _, name := range []string{"db", "web"} {
		address, behind := recordTiers[name], map[string]string{"web": " http://" + recordTiers["db"] + ":8080/"}[name]
		w.clmgr("node1", "add", "resource_group", name, "ADDRESS="+address, "URL=http://"+address+":8080/",
			"START=/etc/holdfast/tier start "+address+" 2"+behind, "STOP=/etc/holdfast/tier stop "+address)
		w.clmgr("node1", "modify", "application_monitor", name+"_url", "MONITORINTERVAL="+recordInterval.String(), "RESTARTCOUNT=100")
		clients.Go(func() { // until the test's context ends
			_, _ = w.Run(t.Context(), "client", "sh", "-c", `exec /usr/bin/python3 -c "$0" "$1" >"$2"`, recordClient, address, w.SharedPath(name+".log"))
		})
	}
	w.clmgr("node1", "add", "dependency", "PARENT=db", "CHILD=web")
	w.checkEnds(0)

	rng, worst, compared := rand.New(rand.NewPCG(*recordSeed, 0)), time.Duration(0), 0
	var order []int
	for round := range max(*recordFaults, len(recordFaultKinds)) {
		if len(order) == 0 {
			order = rng.Perm(len(recordFaultKinds))
		}
		fault, holder := recordFaultKinds[order[0]], w.online("db")
		order = order[1:]
		time.Sleep(4*time.Second + time.Duration(rng.Int64N(int64(recordInterval)))) // so that it falls anywhere between two questions
		began := time.Now()
		fault.do(w, holder, slices.DeleteFunc(slices.Clone(w.nodes), func(n string) bool { return n == holder }))
		w.checkEnds(0)
		w.awaitClients(time.Now().Add(2 * time.Second)) // by then, each earlier question has its answer or has timed out
		var line api.Timeline
		check(t, json.Unmarshal([]byte(w.clmgr(w.nodes[round%len(w.nodes)], "-o", "json", "query", "timeline")), &line))
		for _, group := range []string{"db", "web"} {
			client := slices.DeleteFunc(interruptionsOf(t, w.SharedPath(group+".log")), func(x interruption) bool { return x.to.Before(began) })
			var record []interruption
			for _, s := range line.Groups[group] {
				if n := len(record); s.State == api.SpanOnline || s.To.Before(began) {
					continue
				} else if n > 0 && record[n-1].to.Equal(s.From) {
					record[n-1].to = s.To
				} else {
					record = append(record, interruption{s.From, s.To})
				}
			}
			if len(client) != len(record) {
				t.Errorf("%s: a client of %s saw %v, and the record has %+v", fault.name, group, client, line.Groups[group][max(0, len(line.Groups[group])-6):])
				continue
			}
			for i, c := range client {
				r := record[i]
				off := max(r.from.Sub(c.from).Abs(), r.to.Sub(c.to).Abs(), (r.to.Sub(r.from) - c.to.Sub(c.from)).Abs())
				t.Logf("%s: %s: client %.1f s, record %.1f s, off by %.1f s", fault.name, group, c.to.Sub(c.from).Seconds(), r.to.Sub(r.from).Seconds(), off.Seconds())
				if worst, compared = max(worst, off), compared+1; off > recordInterval+time.Second {
					t.Errorf("%s: a client of %s saw %v, and the record has %v", fault.name, group, c, r)
				}
			}
		}
		if fault.cause != "" {
			told := w.clmgr(holder, "explain", "outage", fault.group, "1s")
			if t.Log(told); !strings.Contains(told, fault.cause) {
				t.Errorf("%s: the explanation lacks %q", fault.name, fault.cause)
			}
		}
	}
	figure("the record and a client: %d interruptions, which differ by at most %.1f s\n%s", compared, worst.Seconds(), w.clmgr("node1", "view", "report", "availability"))
}
