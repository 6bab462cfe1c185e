package loss

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/agent/nics"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

var routerAddress = netip.MustParseAddr("192.0.2.254")

// A port is a port of the simulated switch, with what is plugged into it.
type port struct {
	loss     float64       // of the frames in each direction
	pingLoss float64       // of the pings that the machine sends or gets
	delay    time.Duration // of each round trip
	rate     float64       // bytes a second
	ours     bool          // that traffic is the cluster's datagrams
	gap      time.Duration // the least time between two answers

	bytes             float64
	counted, answered time.Time
}

// A layout describes a cluster whose group db runs on n1.
type layout struct {
	nodes      int
	noRouter   bool
	noARP      bool   // as on AIX
	second     bool   // n1 has a second interface
	upgraded   bool   // an older release has created the cluster
	older      string // a node whose daemon does not measure
	noCounters bool
}

// A world has the members' watches on one switch. Its ports are named after the nodes; the others are router and eth1.
type world struct {
	layout
	t       *testing.T
	members *membertest.Cluster
	names   []string
	view    *state.State
	watches []*Watch

	mu            sync.Mutex
	random        *rand.Rand
	ports         map[string]*port
	avoided       []string
	handedTo      string // the lead
	probes, asked int    // all, and those for the router
}

func inWorld(t *testing.T, l layout, seed uint64, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{layout: l, t: t, names: []string{"n1", "n2", "n3"}[:l.nodes], random: rand.New(rand.NewPCG(seed, 1)), ports: map[string]*port{}}
		for _, name := range append([]string{"router", "eth1"}, w.names...) {
			w.ports[name] = &port{counted: time.Now()}
		}
		d := membertest.Definition(w.names...)
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: w.names, Network: "net1"}}
		d.Defaults()
		w.view = &state.State{Definition: d, DefinitionVersion: 1, Nodes: map[string]*state.Node{}, Groups: map[string]*state.Group{
			"db": {Instances: map[string]*state.Instance{"n1": {Held: true, State: state.Online, Incarnation: 1}}}}}
		if !l.upgraded {
			w.view.ClusterID = "8d77b026-a569-8b09-ba63-92ab85dedd4b"
		}
		w.members = membertest.New(t, w.names...)
		for _, name := range w.names {
			w.view.Nodes[name] = &state.Node{Name: name, Incarnation: 1, Format: state.Format, Services: state.ServicesOn}
		}
		w.members.Show(w.view)
		for _, name := range w.names {
			if own, m := w.members.Member(name), (machine{w, name}); name != l.older {
				watch := New(own, Needs{NICs: m, Voters: m, Meter: m, Dial: m.dial, Traffic: m.traffic, Datagrams: m.datagrams})
				w.watches = append(w.watches, watch)
				own.Go(watch.Keep)
			}
			time.Sleep(330 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		test(w)
	})
}

func (w *world) set(name string, change func(*port)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ports[name].count()
	change(w.ports[name])
}

func (w *world) lose(share float64, names ...string) {
	for _, name := range names {
		w.set(name, func(p *port) { p.loss = share })
	}
}

func (p *port) count() uint64 {
	p.bytes, p.counted = p.bytes+p.rate*time.Since(p.counted).Seconds(), time.Now()
	return uint64(p.bytes)
}

// raised returns the present concerns, by node and code.
func (w *world) raised() map[string]concern.Concern {
	all := map[string]concern.Concern{}
	for _, name := range w.names {
		for _, r := range w.members.Member(name).Concerns.All(w.view) {
			all[r.Node+":"+r.Code] = r.Concern
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range w.avoided {
		all["avoided:"+name] = concern.Concern{}
	}
	return all
}

// during lets time pass, and lists all that was raised at any moment.
func (w *world) during(d time.Duration) string {
	seen := map[string]concern.Concern{}
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(time.Second, time.Until(end)))
		maps.Copy(seen, w.raised())
	}
	return strings.Join(slices.Sorted(maps.Keys(seen)), " ")
}

func (w *world) expect(d time.Duration, want string) {
	w.t.Helper()
	if got := w.during(d); got != want {
		w.t.Errorf("in %s: got %q, want %q", d, got, want)
	}
}

// await returns a concern as soon as it is raised.
func (w *world) await(key string, limit time.Duration) concern.Concern {
	w.t.Helper()
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if c, ok := w.raised()[key]; ok {
			return c
		}
	}
	w.t.Fatalf("no %s within %s, but %q", key, limit, w.during(time.Second))
	return concern.Concern{}
}

// A machine is one node's view of the world.
type machine struct {
	w    *world
	name string
}

func (m machine) Sides() []nics.Side {
	s := nics.Side{Network: "net1", Interfaces: []string{"eth0"}}
	if m.w.second && m.name == "n1" {
		s.Interfaces = append(s.Interfaces, "eth1")
	}
	if !m.w.noRouter {
		s.Targets = []netip.Addr{routerAddress}
	}
	for i, name := range m.w.names {
		if name != m.name {
			s.Members = append(s.Members, netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)}))
		}
	}
	return []nics.Side{s}
}

func (m machine) Avoid(_ string, names []string) {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	if m.name == "n1" {
		m.w.avoided = names
	}
}

func (m machine) HandOverTo(fit func(node string) bool) bool {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	m.w.handedTo = m.w.names[slices.IndexFunc(m.w.names, fit)]
	return true
}

func (m machine) port(name string) *port {
	if name == "eth1" {
		return m.w.ports[name]
	}
	return m.w.ports[m.name]
}

// trip makes one round trip, and reports whether it ended in time.
func (m machine) trip(ctx context.Context, name string, to netip.Addr, ping bool, wait time.Duration) (bool, error) {
	w := m.w
	w.mu.Lock()
	near, far := m.port(name), w.ports["router"]
	if w.probes++; to == routerAddress {
		w.asked++
	} else {
		far = w.ports[w.names[to.As4()[3]-1]]
	}
	passes := (1 - near.loss) * (1 - near.loss) * (1 - far.loss) * (1 - far.loss)
	if ping {
		passes *= (1 - near.pingLoss) * (1 - far.pingLoss)
	}
	took := near.delay + far.delay + 200*time.Microsecond
	answered := w.random.Float64() < passes && took < wait && time.Since(far.answered) >= far.gap
	if answered {
		far.answered, wait = time.Now(), took
	}
	w.mu.Unlock()
	if err := sleep.For(ctx, wait); err != nil {
		return false, err
	}
	return answered, nil
}

func (m machine) Ping(ctx context.Context, to netip.Addr, _ int, wait time.Duration) (bool, error) {
	return m.trip(ctx, "eth0", to, true, wait)
}

func (m machine) AskOn(ctx context.Context, name string, to netip.Addr, wait time.Duration) (bool, error) {
	if m.w.noARP {
		return false, errors.ErrUnsupported
	}
	return m.trip(ctx, name, to, false, wait)
}

func (m machine) dial(ctx context.Context, address string) (net.Conn, error) {
	if answered, _ := m.trip(ctx, "eth0", netip.MustParseAddrPort(address).Addr(), false, time.Minute); !answered {
		return nil, context.DeadlineExceeded
	}
	near, _ := net.Pipe()
	return near, nil
}

func (m machine) traffic(_ context.Context, name string) (received, sent uint64, err error) {
	if m.w.noCounters {
		return 0, 0, errors.ErrUnsupported
	}
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	return 0, m.port(name).count(), nil
}

func (m machine) datagrams() (received, sent uint64) {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	if p := m.port("eth0"); p.ours {
		sent = p.count()
	}
	return 0, sent
}
