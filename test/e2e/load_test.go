//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

var loadFor = flag.Duration("load", 15*time.Second, "TestLocalUsersCannotDelayLeases: how long the users keep the daemons busy")

const (
	loadEnv     = "HOLDFAST_TEST_LOAD" // makes this program the load generator; holds the duration and the cluster's ports
	loadUser    = 1234                 // has no name, group or role
	loadCallers = 8                    // of each kind of call
	loadSilent  = 512                  // connections to the socket, and as many to the cluster's ports
	// loadAgain is the delay before a closed idle connection is reopened, which gives 2,000 a second for each user.
	loadAgain = 250 * time.Millisecond
)

// An unprivileged user on each node keeps the daemons as busy as possible, with refused calls, expensive calls and idle
// connections. The daemons keep renewing their leases, the group stays, and the record of an earlier change is not
// pushed out.
func TestLocalUsersCannotDelayLeases(t *testing.T) {
	long(t)
	if os.Getuid() != 0 {
		t.Skip("left out: only root can become another user")
	}
	w := begin(t, setup{profile: "default"}) // not in parallel with other tests, because it uses all the CPUs
	w.ask()
	w.whole()
	on := w.online(group)
	w.clmgr("node2", "modify", "resource_group", group, "PRIORITY=7")
	w.clmgr("node3", "add", "snapshot", "before")
	w.whole()
	changes := w.changes()
	if len(changes) < 2 {
		t.Fatalf("the audit log has %d changes, want 2 at least", len(changes))
	}
	pid, since := w.appPID(on), w.lastEvent()
	quiet := w.leases(3*time.Second, nil)
	t.Logf("leases without load: %s", quiet)

	exe, err := os.Executable()
	check(t, err)
	ctx, cancel := context.WithTimeout(context.Background(), *loadFor+patience)
	defer cancel()
	var users sync.WaitGroup
	for _, n := range w.nodes {
		users.Go(func() {
			r, err := w.Lab.Run(ctx, n, "env", loadEnv+"="+loadFor.String()+" 10.77.1.1:6191 10.77.1.2:6191 10.77.1.3:6191", exe)
			if err != nil || r.Code != 0 {
				t.Errorf("the user on %s: exit status %d, %v: %s", n, r.Code, err, r.Stderr)
			}
			t.Logf("the user on %s: %s", n, strings.TrimSpace(r.Stdout))
		})
	}
	done := make(chan struct{})
	go func() { users.Wait(); close(done) }()
	loaded := w.leases(*loadFor+patience, done)
	<-done
	t.Logf("leases under load: %s", loaded)
	if loaded.late > 0 || loaded.looks == 0 {
		t.Errorf("leases were past their soft limit in %d of %d looks", loaded.late, loaded.looks)
	}

	w.whole()
	for _, e := range w.events(since) {
		if e.ID > since && (strings.HasPrefix(e.Kind, "rg_") || slices.Contains([]string{"node_lost", "node_dead", "node_reset"}, e.Kind)) {
			t.Errorf("%s %s: %s", e.Kind, e.Node, e.Sentence)
		}
	}
	if now := w.online(group); now != on || w.appPID(on) != pid {
		t.Errorf("the group was on %s as process %s, is on %s as process %s", on, pid, now, w.appPID(now))
	}
	after := w.changes()
	for _, c := range changes {
		if !slices.Contains(after, c) {
			t.Errorf("the audit log has lost %s", c)
		}
	}
	for _, o := range w.outages() {
		if interrupted(o) {
			t.Errorf("the service was away for %v", o.Length)
		}
	}
}

// changes returns the administrators' records from the audit logs of all nodes.
func (w *world) changes() (out []string) {
	w.t.Helper()
	_, err := w.status("node1")
	check(w.t, err)
	list, err := w.clients["node1"].Audit(w.ctx(), api.MaxAudit)
	check(w.t, err)
	if len(list.Silent) > 0 {
		w.t.Errorf("no audit records from %v", list.Silent)
	}
	for _, r := range list.Records {
		if r.Role == api.RoleAdmin && r.Result == "done" {
			out = append(out, fmt.Sprintf("%s %s %s: %s (%s)", r.Time.Format(time.RFC3339Nano), r.Node, r.User, r.What, r.Call))
		}
	}
	return out
}

// leaseLooks records the age of the nodes' leases each time the leader was asked.
type leaseLooks struct {
	looks, late int
	ages        []float64
	least       float64 // the smallest margin before a soft limit
	unanswered  int
}

func (l leaseLooks) String() string {
	if l.looks == 0 {
		return fmt.Sprintf("none seen, %d times without an answer", l.unanswered)
	}
	ages := slices.Sorted(slices.Values(l.ages))
	return fmt.Sprintf("%d looks, age in the middle %.2f s, 99 of 100 below %.2f s, at worst %.2f s, then %.2f s before the soft limit; %d times without an answer",
		l.looks, ages[len(ages)/2], ages[len(ages)*99/100], ages[len(ages)-1], l.least, l.unanswered)
}

// leases polls all leases until the time is up or done is closed.
func (w *world) leases(limit time.Duration, done <-chan struct{}) (l leaseLooks) {
	end := time.After(limit)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return l
		case <-end:
			return l
		case <-tick.C:
		}
		for _, n := range w.nodes {
			st, err := w.status(n)
			if err != nil {
				l.unanswered++
				continue
			}
			if st.Cluster.Leader != n {
				continue
			}
			for i := range st.Nodes {
				lease := st.Nodes[i].Lease
				if lease == nil || lease.AgeSeconds == nil || lease.MarginSeconds == nil {
					continue
				}
				if l.looks++; l.looks == 1 || *lease.MarginSeconds < l.least {
					l.least = *lease.MarginSeconds
				}
				l.ages = append(l.ages, *lease.AgeSeconds)
				if *lease.MarginSeconds <= 0 {
					l.late++
				}
			}
		}
	}
}

// A loader is one user's program. It counts the responses that it gets.
type loader struct {
	mu     sync.Mutex
	counts map[string]int
}

func (l *loader) count(what string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[what]++
}

// load is the user's process on a node. It drops root privileges first.
func load(order string) int {
	words := strings.Fields(order)
	d, err := time.ParseDuration(words[0])
	if err = errors.Join(err, syscall.Setgroups(nil), syscall.Setgid(loadUser), syscall.Setuid(loadUser)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	const socket = "/run/holdfast/clstrmgrd.sock"
	l := &loader{counts: map[string]int{}}
	var all sync.WaitGroup
	web := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 100,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		}}}
	text, _ := json.Marshal(api.DefinitionText{YAML: largeDefinition()})
	for name, c := range map[string]struct {
		call *api.Call
		body string
	}{
		"refused call": {api.CallRequest.Call, `{"id":"x","op":"move","group":"` + group + `","node":"node3"}`},
		"check":        {api.CallCheck.Call, string(text)},
		"diff":         {api.CallDiff.Call, string(text)},
		"snapshots":    {api.CallSnapshots.Call, ""},
	} {
		for range loadCallers {
			all.Go(func() {
				for ctx.Err() == nil {
					l.ask(ctx, web, name, c.call, c.body)
				}
			})
		}
	}
	for i := range loadSilent {
		all.Go(func() { l.silent(ctx, "unix", socket) })
		all.Go(func() { l.silent(ctx, "tcp", words[1+i%(len(words)-1)]) })
	}
	all.Wait()
	for _, what := range slices.Sorted(maps.Keys(l.counts)) {
		fmt.Printf("%s: %d; ", what, l.counts[what])
	}
	return 0
}

func (l *loader) ask(ctx context.Context, web *http.Client, name string, call *api.Call, body string) {
	r, err := http.NewRequestWithContext(ctx, call.Method, "http://node"+call.Path, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := web.Do(r)
	if err != nil {
		if ctx.Err() == nil {
			l.count(name + " without an answer")
			time.Sleep(10 * time.Millisecond) // the socket's backlog is full
		}
		return
	}
	_, _ = io.Copy(io.Discard, answer.Body)
	_ = answer.Body.Close()
	l.count(fmt.Sprintf("%s, status %d", name, answer.StatusCode))
}

// silent keeps an idle connection open, and opens a new one whenever it is closed.
func (l *loader) silent(ctx context.Context, network, address string) {
	for ctx.Err() == nil {
		c, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, address)
		if err != nil {
			l.count("silent " + network + " not accepted")
		} else {
			l.count("silent " + network + " opened")
			stop := context.AfterFunc(ctx, func() { _ = c.Close() })
			_, _ = io.Copy(io.Discard, c)
			stop()
			_ = c.Close()
		}
		select {
		case <-ctx.Done():
		case <-time.After(loadAgain):
		}
	}
}

// largeDefinition returns a definition with nearly the maximum number of service addresses, which is expensive to parse
// and compare.
func largeDefinition() string {
	var b strings.Builder
	b.WriteString("name: e2e\nnodes: [node1, node2, node3]\nnetworks: [net1]\nservice_ips:\n")
	for i := range 1000 {
		fmt.Fprintf(&b, "  - {name: s%d, address: 10.%d.%d.9, network: net1}\n", i, i/250, i%250)
	}
	return b.String()
}
