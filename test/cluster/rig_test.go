package cluster

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/test/fake"
)

var (
	verbose = flag.Bool("cluster.log", false, "print what the machines do, and the agents' logs")
	seed    = flag.Uint64("cluster.seed", 0, "run the random schedules with this seed only")
	rounds  = flag.Int("cluster.rounds", 0, "faults per random schedule; 0: the default")
)

// A rig is a cluster of machines with its checkers.
type rig struct {
	platform platform

	t       testing.TB
	options options
	params  lease.Params
	class   lease.Class
	lan     *fake.LAN
	world   *executortest.World
	ledger  *ledger
	log     *slog.Logger
	names   []string
	groups  map[string][]string // group -> its resources

	machines map[string]*machine
	zombies  []*process

	rngMu sync.Mutex
	rng   *rand.Rand

	snagMu sync.Mutex
	snags  []*snag

	wrapDeadman func(node string, d daemon.Deadman) daemon.Deadman
	naive       func(p *process) daemon.Deadman // replaces a machine's deadman
	fenceTime   time.Duration
	fenceBy     func(shooter string) time.Duration                  // overrides fenceTime
	fenceHand   func(device, node string) (proof string, err error) // overrides the devices' behaviour
	keys        keys                                                // the nodes registered with the disks
	facts       func(*verify.Facts)                                 // the facts that a node collects about itself
	fenceAnswer time.Duration                                       // from the fence action to the device's answer
	fenceBroken atomic.Bool
	fenceLies   atomic.Bool // the switch reports on other machines, which are off
	shots       atomic.Int32
	probes      atomic.Int32
	exits       atomic.Int32
	closed      bool
	planted     bool // a fault was planted: the checkers must catch it

	disk *repositorytest.Disk // the repository volume of two nodes; nil without one

	headersLocked atomic.Bool          // the member list cannot be written to it
	spare         *repositorytest.Disk // a second volume, at spareDevice
	lost          sync.Map             // devices that no node can reach
	formats       atomic.Int32
	slowFormat    time.Duration
	unformatted   bool // the cluster is formed without formatting the volume

	db *database // nil unless enabled in the options

	router *router // nil if the machines have no interfaces to probe with

	watch     *watch
	stopWatch context.CancelFunc
}

type options struct {
	nodes     int // without the witnesses, whose numbers follow theirs
	witnesses int
	groups    []string // each "name home ..." ; default g1 on n1, g2 on n2, g3 on n3
	order     string   // extra keys for each group
	profile   string
	fence     bool
	settings  string // extra lines for the definition's settings
	more      string // extra lines for the definition
	seed      uint64
	volume    bool // use a repository volume even with more than two nodes
	// snapshots makes nodes take a snapshot after a few entries instead of 2048, so that a restarted daemon can begin
	// with a somewhat old state instead of none.
	snapshots bool
	forgetful bool // a restarted daemon finds no bookmark, and so does begin with that old state
	metrics   bool // the daemons keep metrics
	database  bool // the machines can run the replicated group db
	agents    bool // applications answer as resource agents do; see agents_test.go
	// definition, if set, replaces the cluster file that the other options describe.
	definition string
	unwatched  bool // no client records the outages

	features func(node string) []feature.Feature // nil for the real ones
}

// inBubble runs a cluster test in fake time. At the end it closes the cluster that newRig created, and runs its
// checkers.
func inBubble(t *testing.T, o options, test func(r *rig)) {
	t.Helper()
	inBubbleWith(t, o, func(*rig) {}, test)
}

// inBubbleWith is like inBubble, but lets the caller change the rig before the cluster is formed.
func inBubbleWith(t *testing.T, o options, change, test func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, o)
		defer r.close()
		change(r)
		r.form()
		test(r)
	})
}

func newRig(t testing.TB, o options) *rig {
	t.Helper()
	if o.nodes == 0 {
		o.nodes = 3
	}
	if o.profile == "" {
		o.profile = "default"
	}
	if o.seed == 0 {
		o.seed = 1
	}
	params, err := lease.Choice{Profile: o.profile}.Params()
	if params.Profile == "default" { // the timings of a cluster without fence devices, which tests of the lease use
		params, err = lease.Choice{Tolerance: 5 * time.Second}.Params()
	}
	must(t, err)
	world, err := executortest.NewWorld("")
	must(t, err)
	r := &rig{t: t, options: o, params: params, class: lease.Independent, lan: fake.NewLAN(), world: world, ledger: newLedger(),
		rng: rand.New(rand.NewPCG(o.seed, 7)), log: slog.New(slog.DiscardHandler), groups: map[string][]string{}, machines: map[string]*machine{},
		fenceTime: 150 * time.Millisecond}
	r.lan.SetDelay(200 * time.Microsecond)
	if *verbose {
		r.ledger.watching = t.Logf
		r.log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	dir := scratch(t)
	for i := range o.nodes + o.witnesses {
		name := fmt.Sprintf("n%d", i+1)
		r.names = append(r.names, name)
		r.machines[name] = &machine{r: r, name: name, host: r.lan.Host(name), dir: filepath.Join(dir, name), witness: i >= o.nodes}
		r.machines[name].host.PowerOff()
	}
	if o.nodes == 2 && o.witnesses == 0 || o.volume {
		r.disk = repositorytest.NewDisk(repository.MinLabSize)
		r.options.more += "repositories:\n  - {name: repo, device: /dev/repo}\n"
	}
	if o.groups == nil && o.nodes == 2 {
		r.options.groups = []string{"g1 n1 n2", "g2 n2 n1"}
	} else if o.groups == nil {
		r.options.groups = []string{"g1 n1 n2 n3", "g2 n2 n3 n1", "g3 n3 n1 n2"}
	}
	for _, g := range r.options.groups {
		name := strings.Fields(g)[0]
		r.groups[name] = []string{name + "_ip", name + "_fs", name + "_app"}
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.stopWatch = cancel
	if o.database {
		r.db, r.groups["db"] = newDatabase(ctx, r), []string{"db_ip", "db_data"}
	}
	r.watch = newWatch(r)
	if !o.unwatched {
		go r.watch.run(ctx)
	}
	return r
}

// scratch returns a directory for the machines' disks. It is in memory if possible, because fake time stops while a
// disk writes.
func scratch(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "cluster-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// random returns a number below n, derived from the rig's seed.
func (r *rig) random(n int) int {
	r.rngMu.Lock()
	defer r.rngMu.Unlock()
	return r.rng.IntN(n)
}

// definition returns the cluster file.
func (r *rig) definition() string {
	if r.options.definition != "" {
		return r.options.definition
	}
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	p("name: test\nnodes:")
	for i, n := range r.names {
		kind := ""
		if r.machines[n].witness {
			kind = ", witness: true"
		}
		p("  - {name: %s, addresses: {net1: 10.1.0.%d/24}%s}", n, i+1, kind)
	}
	p("networks:\n  - {name: net1}\nservice_ips:")
	for i, g := range r.options.groups {
		p("  - {name: %s_ip, address: 10.1.0.%d, network: net1}", strings.Fields(g)[0], 100+i)
	}
	p("file_systems:")
	for _, g := range r.options.groups {
		n := strings.Fields(g)[0]
		p("  - {name: %s_fs, device: /dev/%s, mount_point: /mnt/%s, type: ext4}", n, n, n)
	}
	p("application_controllers:")
	for _, g := range r.options.groups {
		p("  - {name: %s_app, start_script: /opt/start, stop_script: /opt/stop}", strings.Fields(g)[0])
	}
	p("resource_groups:")
	for _, g := range r.options.groups {
		f := strings.Fields(g)
		more := strings.ReplaceAll(r.options.order, "GROUP", f[0])
		if !strings.Contains(more, "on_release_failure") { // most tests look at a group whose stop has failed
			more += ", on_release_failure: error"
		}
		p("  - {name: %s, nodes: [%s], startup: OHN, fallover: FNPN, fallback: NFB, service_ips: [%s_ip], file_systems: [%s_fs], applications: [%s_app]%s}",
			f[0], strings.Join(f[1:], ", "), f[0], f[0], f[0], more)
	}
	if r.options.fence {
		p("fence_devices:\n  - {name: power, agent: /opt/fence, nodes: [%s], timeout: 5s}", strings.Join(r.names[:r.options.nodes], ", "))
	}
	p("%s", r.options.more)
	p("settings:\n  profile: %s\n%s", r.options.profile, r.options.settings)
	return b.String()
}

var operator = api.Caller{User: "operator", Role: api.RoleAdmin}

// form creates the cluster on the first node, joins the others, starts the services, and waits until every group is
// online on its home node.
func (r *rig) form() {
	r.t.Helper()
	for _, n := range r.names {
		r.machines[n].boot()
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	reply, err := r.machines[r.names[0]].agent().CreateCluster(ctx, operator, api.CreateCluster{Name: "test", YAML: r.definition(), File: "test.yaml"})
	if err != nil {
		r.t.Fatalf("create the cluster: %v %+v", err, err)
	}
	for _, tok := range reply.Tokens {
		_, err := r.machines[tok.Node].agent().Join(ctx, operator, api.Join{Token: tok.Token})
		must(r.t, err)
	}
	r.await(30*time.Second, "all nodes are known", func() bool {
		s := r.status()
		for _, n := range s.Nodes {
			if n.Incarnation == 0 || !n.Voter && len(r.names) <= 5 && len(r.names)%2 == 1 && r.options.witnesses < 2 {
				return false
			}
		}
		return len(s.Nodes) == len(r.names)
	})
	if r.disk != nil && !r.unformatted {
		r.do(api.Request{Op: api.OpFormat, Repository: "repo"})
		r.await(30*time.Second, "the repository votes", r.allVote)
	}
	r.do(api.Request{Op: api.OpStart})
	r.settle(30 * time.Second)
	time.Sleep(2 * lookEvery)
	r.watch.forget()
}

// close stops everything and runs the checkers.
func (r *rig) close() {
	r.t.Helper()
	if r.closed {
		return
	}
	r.closed = true
	r.stopWatch()
	r.snagMu.Lock()
	for _, s := range r.snags {
		if s.gate != nil {
			closeOnce(s.gate)
		}
	}
	r.snagMu.Unlock()
	for _, n := range r.names {
		m := r.machines[n]
		m.end("the test is over")
		m.release()
	}
	for _, z := range r.zombies {
		<-z.done
	}
	time.Sleep(time.Minute)
	r.check()
}

func closeOnce(c chan struct{}) {
	select {
	case <-c:
	default:
		close(c)
	}
}

// check fails the test if a promise was broken.
func (r *rig) check() {
	r.t.Helper()
	broken, journal := r.ledger.verdict()
	for _, v := range r.world.Violations() {
		broken = append(broken, v.String())
	}
	if r.planted {
		if len(broken) == 0 {
			r.t.Errorf("the planted fault was not caught; what happened:\n%s", strings.Join(tail(journal, 150), "\n"))
		} else {
			r.t.Logf("caught: %s", broken[0])
		}
		return
	}
	if len(broken) == 0 {
		return
	}
	for _, b := range broken {
		r.t.Errorf("%s", b)
	}
	r.t.Logf("seed %d; what happened:\n%s", r.options.seed, strings.Join(tail(journal, 150), "\n"))
}

func tail(lines []string, n int) []string { return lines[max(0, len(lines)-n):] }

// fatal fails the test and shows what happened.
func (r *rig) fatal(format string, args ...any) {
	r.t.Helper()
	_, journal := r.ledger.verdict()
	for _, n := range r.names {
		if a := r.machines[n].agent(); a != nil {
			s := a.Status()
			r.t.Logf("%s sees: %s", n, summary(&s))
		}
	}
	if a := r.anyAgent(); a != nil {
		h, _ := a.Events(0, 80) // empty after an error
		for _, e := range h.Events {
			r.t.Logf("event %s %s %s %s: %s", e.Time.Format("15:04:05.000"), e.Kind, e.Node, e.Group, e.Sentence)
		}
	}
	r.t.Logf("seed %d; what happened:\n%s", r.options.seed, strings.Join(tail(journal, 120), "\n"))
	r.t.Fatalf(format, args...)
}

func summary(s *api.Status) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s leader %q term %d index %d;", s.Cluster.State, s.Cluster.Leader, s.Cluster.Term, s.Cluster.AppliedIndex)
	for _, n := range s.Nodes {
		fmt.Fprintf(&b, " %s %s/%d voter %v %s;", n.Name, n.State, n.Incarnation, n.Voter, n.Reason)
	}
	for _, g := range s.Groups {
		fmt.Fprintf(&b, " %s", g.Name)
		for _, i := range g.Instances {
			fmt.Fprintf(&b, " %s=%s", i.Node, i.State)
		}
		b.WriteString(";")
	}
	return b.String()
}

// await polls every 10 ms until the condition holds.
func (r *rig) await(limit time.Duration, what string, ok func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(limit); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			r.fatal("after %v still not: %s", limit, what)
		}
	}
}

// connected reports whether the machine is running and reaches a majority.
func (r *rig) connected(name string) bool {
	m := r.machines[name]
	m.mu.Lock()
	ok := m.on && m.frozen == nil
	m.mu.Unlock()
	if !ok {
		return false
	}
	if r.disk != nil {
		return true // with the volume, it may have a majority on its own
	}
	n := 1
	for _, o := range r.names {
		if o != name && r.machines[o].isOn() && r.lan.Open(name, o) {
			n++
		}
	}
	if r.options.witnesses > 0 && len(r.names) > 3 {
		return n > 1 // the votes move, and never to fewer than three
	}
	return n > len(r.names)/2
}

// leader returns the machine that considers itself the leader and has a majority, or "" if there is none.
func (r *rig) leader() string { return r.leaderStatus().Cluster.Leader }

// leaderStatus is empty if nobody leads.
func (r *rig) leaderStatus() (best api.Status) {
	for _, n := range r.names {
		a := r.machines[n].agent()
		if a == nil || !r.connected(n) {
			continue
		}
		if s := a.Status(); s.Cluster.Leader == n && s.Cluster.Term > best.Cluster.Term {
			best = s
		}
	}
	return best
}

func (r *rig) awaitLeader(limit time.Duration) string {
	r.t.Helper()
	r.await(limit, "somebody leads", func() bool { return r.leader() != "" })
	return r.leader()
}

// ask calls an agent as its server does for a client.
func ask[Q, A any](ctx context.Context, a *daemon.Agent, call api.TypedCall[Q, A], who api.Caller, q Q) (A, error) {
	var none A
	for _, answer := range a.Answers() {
		if answer.Call == call.Call {
			got, err := answer.Do(ctx, who, &q)
			if got, ok := got.(A); ok {
				return got, err
			}
			return none, err
		}
	}
	return none, fmt.Errorf("nobody answers %s %s", call.Method, call.Path)
}

// anyAgent returns an agent to query: the leader's, or else one with a majority, or else any.
func (r *rig) anyAgent() *daemon.Agent {
	if l := r.leader(); l != "" {
		if a := r.machines[l].agent(); a != nil {
			return a
		}
	}
	var out *daemon.Agent
	for _, n := range r.names {
		if a := r.machines[n].agent(); a != nil && (out == nil || r.connected(n)) {
			out = a
		}
	}
	return out
}

func (r *rig) status() api.Status {
	if s := r.leaderStatus(); s.Cluster.Leader != "" {
		return s
	}
	if a := r.anyAgent(); a != nil {
		return a.Status()
	}
	return api.Status{}
}

var requests atomic.Uint64

// do sends a command, which must succeed.
func (r *rig) do(q api.Request) api.Reply {
	r.t.Helper()
	reply, err := r.try(q)
	if err != nil || reply.Refused != "" {
		r.fatal("%s: %v %s", q.Op, err, reply.Refused)
	}
	return reply
}

func (r *rig) try(q api.Request) (api.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	q.ID = fmt.Sprintf("test-request-%06d", requests.Add(1))
	a := r.anyAgent()
	if a == nil {
		return api.Reply{}, errEnded
	}
	return ask(ctx, a, api.CallRequest, operator, q)
}

// settled reports whether every group is online on exactly one machine, according to both the leader and the ledger.
func (r *rig) settled() bool {
	l := r.leader()
	if l == "" {
		return false
	}
	s := r.machines[l].agent().Status()
	if s.Cluster.State != api.ClusterStable {
		return false
	}
	for _, g := range s.Groups {
		online := ""
		for _, i := range g.Instances {
			if i.State == api.GroupOnline {
				online = i.Node
			}
		}
		if online == "" || r.ledger.server(r.groups[g.Name]) != online {
			return false
		}
	}
	return true
}

func (r *rig) settle(limit time.Duration) {
	r.t.Helper()
	r.await(limit, "every group is online and the cluster is stable", r.settled)
}

// holder returns the machine that serves the group, or "" if there is none.
func (r *rig) holder(group string) string { return r.ledger.server(r.groups[group]) }

// others lists all machines except the given ones.
func (r *rig) others(but ...string) []string {
	var out []string
next:
	for _, n := range r.names {
		for _, b := range but {
			if n == b {
				continue next
			}
		}
		out = append(out, n)
	}
	return out
}

// snag adds a snag, and returns a function that removes it.
func (r *rig) snag(s *snag, times int) (remove func()) {
	s.times.Store(int32(times))
	if times == 0 {
		s.times.Store(-1)
	}
	r.snagMu.Lock()
	defer r.snagMu.Unlock()
	r.snags = append(r.snags, s)
	return func() { s.times.Store(0) }
}

func (r *rig) snagFor(node, op, resource string) *snag {
	r.snagMu.Lock()
	defer r.snagMu.Unlock()
	for _, s := range r.snags {
		if s.times.Load() == 0 || s.node != "" && s.node != node || s.op != "" && s.op != op || s.resource != "" && s.resource != resource {
			continue
		}
		if s.times.Load() > 0 {
			s.times.Add(-1)
		}
		return s
	}
	return nil
}

// expiry returns how long after the last grant a silent node's resources may be started elsewhere.
func (r *rig) expiry() time.Duration {
	p := r.params
	return lease.Armed{Watchdog: p.Watchdog, MaxAge: p.MaxAge, Residue: p.Residue, Margin: p.Margin}.Expiry()
}

// tend simulates the cluster's environment: it reboots machines that were reset, and restarts agents that have exited.
func (r *rig) reconcile() {
	for _, n := range r.names {
		m := r.machines[n]
		m.mu.Lock()
		on, gone, proc := m.on, time.Since(m.died), m.proc
		m.mu.Unlock()
		switch {
		case !on && gone > bootTime:
			m.boot()
		case on && proc == nil:
			m.startAgent()
		}
	}
}

// bootTime is the time from a machine going down until its agent runs again.
const bootTime = 3 * time.Second

// recover ends all faults and waits until the cluster serves everything again.
func (r *rig) recover(limit time.Duration) {
	r.t.Helper()
	for _, n := range r.names {
		r.machines[n].thaw()
	}
	r.lan.Heal()
	r.fenceBroken.Store(false)
	r.await(limit, "the cluster serves everything again after the end of all faults", func() bool {
		r.reconcile()
		r.reviveNodes()
		return r.allUp() && r.settled()
	})
}

// reviveNodes acts as the operator. It starts the services on running nodes where they are stopped, and clears the nodes
// that are quarantined, by design, after too many resets.
func (r *rig) reviveNodes() {
	for _, n := range r.leaderStatus().Nodes {
		switch {
		case n.State == api.NodeOffline && n.Incarnation > 0:
			_, _ = r.try(api.Request{Op: api.OpStart, Nodes: []string{n.Name}})
		case n.State == api.NodeQuarantined:
			_, _ = r.try(api.Request{Op: api.OpClear, Node: n.Name})
		}
	}
}

func (r *rig) allUp() bool {
	for _, n := range r.names {
		if r.machines[n].agent() == nil {
			return false
		}
	}
	for _, n := range r.status().Nodes {
		if n.State != api.NodeNormal {
			return false
		}
	}
	return true
}

// within fails the test if a group had an outage longer than the bound.
func (r *rig) within(bound time.Duration, what string) {
	r.t.Helper()
	for _, o := range r.watch.outages("") {
		if o.long > bound {
			r.fatal("%s: %s was not served for %v, the bound is %v", what, o.group, o.long, bound)
		}
	}
}

// ends waits until the machine is off because its watchdog or its deadman has reset it.
func (r *rig) ends(name string, limit time.Duration) {
	r.t.Helper()
	r.await(limit, name+" is reset", func() bool { return !r.machines[name].isOn() })
}
