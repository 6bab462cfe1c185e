package connections

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

var (
	service4 = netip.MustParseAddr("192.0.2.100")
	service6 = netip.MustParseAddr("2001:db8::100")
)

// client returns the nth connection to a service IP.
func client(service netip.Addr, n int) tcpconn.Conn {
	a := netip.AddrFrom4([4]byte{198, 51, byte(n >> 8), byte(n)})
	if service.Is6() {
		a = netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, 14: byte(n >> 8), 15: byte(n)})
	}
	return tcpconn.New(netip.AddrPortFrom(service, 5432), netip.AddrPortFrom(a, uint16(10_000+n)))
}

func clients(service netip.Addr, from, to int) (out []tcpconn.Conn) {
	for n := from; n < to; n++ {
		out = append(out, client(service, n))
	}
	return out
}

// A sent is one call of SendACKs.
type sent struct {
	at     time.Duration
	list   []tcpconn.Conn
	number uint32
}

// A machine stands in for the system of one node.
type machine struct {
	*Connections
	began time.Time

	mu     sync.Mutex
	open   []tcpconn.Conn
	opened uint64
	lists  int           // calls of List
	cost   time.Duration // of one scan
	hangs  chan struct{} // Close waits for it
	sent   []sent
}

func (m *machine) serve(list ...tcpconn.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open = list
	m.opened++
}

func (m *machine) stillOpen() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.open)
}

// knows returns the connections of an address that another node has reported to this one.
func (m *machine) knows(ip netip.Addr) map[tcpconn.Conn]bool {
	m.Connections.mu.Lock()
	defer m.Connections.mu.Unlock()
	if r := m.received[ip]; r != nil {
		return maps.Clone(r.conns)
	}
	return nil
}

func (m *machine) system() tcpconn.System {
	of := func(ips []netip.Addr) []tcpconn.Conn {
		return slices.DeleteFunc(slices.Clone(m.open), func(c tcpconn.Conn) bool { return !slices.Contains(ips, c.Local().Addr()) })
	}
	return tcpconn.System{
		List: func(ips []netip.Addr) ([]tcpconn.Conn, error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.lists++
			return of(ips), nil
		},
		Opened: func() (uint64, error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			return m.opened, nil
		},
		Close: func(_ context.Context, ip netip.Addr) ([]tcpconn.Conn, int, error) {
			if m.hangs != nil {
				<-m.hangs
			}
			m.mu.Lock()
			defer m.mu.Unlock()
			list := of([]netip.Addr{ip})
			m.open = slices.DeleteFunc(m.open, func(c tcpconn.Conn) bool { return slices.Contains(list, c) })
			return list, len(list), nil
		},
		SendACKs: func(list []tcpconn.Conn, number uint32) error {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.sent = append(m.sent, sent{time.Since(m.began), slices.Clone(list), number})
			return nil
		},
		Took: func(f func()) time.Duration {
			f()
			m.mu.Lock()
			defer m.mu.Unlock()
			return m.cost
		},
	}
}

// reset lists the connections on which this node has sent something, without duplicates.
func (m *machine) reset() []tcpconn.Conn {
	m.mu.Lock()
	defer m.mu.Unlock()
	seen := map[tcpconn.Conn]bool{}
	var out []tcpconn.Conn
	for _, s := range m.sent {
		for _, c := range s.list {
			if !seen[c] {
				out = append(out, c)
			}
			seen[c] = true
		}
	}
	return out
}

// A world is a cluster whose first node has a group with two service IPs.
type world struct {
	*membertest.Cluster
	t     *testing.T
	state *state.State
	nodes map[string]*machine
}

func begin(t *testing.T, names ...string) *world {
	d := membertest.Definition(names...)
	d.ServiceIPs = []cluster.ServiceIP{{Name: "four", Address: service4.String(), Network: "net1"}, {Name: "six", Address: service6.String(), Network: "net1"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "rg", Nodes: names, ServiceIPs: []string{"four", "six"}}}
	w := &world{Cluster: membertest.New(t, names...), t: t, nodes: map[string]*machine{},
		state: &state.State{Definition: d, Nodes: map[string]*state.Node{}, Groups: map[string]*state.Group{"rg": {Name: "rg"}}}}
	for _, name := range names {
		w.state.Nodes[name] = &state.Node{Name: name, Incarnation: 1, Services: state.ServicesOn, Version: "2"}
	}
	w.hold(names[0])
	for _, name := range names {
		m := &machine{began: time.Now()}
		m.Connections = New(w.Member(name), Needs{System: m.system(), Metrics: metrics.New("")})
		w.nodes[name] = m
	}
	return w
}

// hold makes a node the group's holder.
func (w *world) hold(name string) {
	w.change(func(s *state.State) {
		s.Groups["rg"] = &state.Group{Name: "rg", Instances: map[string]*state.Instance{name: {State: state.Online, Held: true, Incarnation: 1}}}
	})
}

func (w *world) change(f func(*state.State)) {
	next := *w.state
	next.Nodes, next.Groups = map[string]*state.Node{}, map[string]*state.Group{}
	for name, n := range w.state.Nodes {
		copied := *n
		next.Nodes[name] = &copied
	}
	maps.Copy(next.Groups, w.state.Groups)
	f(&next)
	w.state = &next
	w.Show(&next)
	for name := range w.state.Nodes {
		w.Member(name).Changed()
	}
}

func (w *world) start() {
	for _, m := range w.nodes {
		m.Start()
	}
}

// crash removes the first node and lets another take over.
func (w *world) crash(next string) *machine {
	w.Cut("n1", true)
	w.hold(next)
	w.nodes[next].began = time.Now()
	w.nodes[next].Acquired("four")
	w.nodes[next].Acquired("six")
	time.Sleep(10 * time.Second)
	synctest.Wait()
	return w.nodes[next]
}

func same(a, b []tcpconn.Conn) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(c tcpconn.Conn) bool { return !slices.Contains(b, c) })
}

// The node that takes over resets exactly the connections that were open two seconds before the crash, in small batches
// and repeatedly.
func TestTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "n1", "n2", "n3")
		w.start()
		gone := clients(service4, 0, 50)
		stay := slices.Concat(clients(service4, 50, 950), clients(service6, 0, 100))
		w.nodes["n1"].serve(slices.Concat(gone, stay[:500])...)
		time.Sleep(3 * time.Second)
		w.nodes["n1"].serve(stay...)
		time.Sleep(2 * time.Second)
		n3 := w.crash("n3")
		if got := n3.reset(); !same(got, stay) {
			t.Errorf("%d connections were reset, want %d", len(got), len(stay))
		}
		if got := w.nodes["n2"].reset(); len(got) > 0 {
			t.Errorf("a node without the address has reset %d", len(got))
		}
		var rounds []uint32
		count := map[time.Duration]int{}
		for _, s := range n3.sent {
			if !slices.Contains(rounds, s.number) {
				rounds = append(rounds, s.number)
			}
			if len(s.list) > portion {
				t.Errorf("%d segments at once", len(s.list))
			}
			count[s.at.Truncate(portionEvery)] += len(s.list)
		}
		numbers := tcpconn.Numbers(0)
		if len(rounds) != len(tries)*len(numbers[:]) || len(n3.sent) < len(tries)*len(stay)/portion {
			t.Errorf("%d rounds, %d portions", len(rounds), len(n3.sent))
		}
		for at, n := range count {
			if n > portion { // of both addresses together
				t.Errorf("after %v %d segments in %v", at, n, portionEvery)
			}
		}
		if last := n3.sent[len(n3.sent)-1].at; last > 5*time.Second {
			t.Errorf("the last segment was sent after %v", last)
		}
	})
}

// The new holder in turn reports its connections to the next nodes, including the first node once it is back.
func TestTwoTakeovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "n1", "n2")
		w.start()
		w.nodes["n1"].serve(clients(service4, 0, 5)...)
		time.Sleep(2 * time.Second)
		w.crash("n2")
		w.Cut("n1", false)
		w.nodes["n1"].serve()
		w.nodes["n2"].serve(clients(service4, 5, 9)...)
		time.Sleep(10 * time.Second)
		w.hold("n1")
		w.nodes["n1"].Acquired("four")
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if got := w.nodes["n1"].reset(); !same(got, clients(service4, 5, 9)) {
			t.Errorf("reset: %v", got)
		}
	})
}

// In a planned move, connections that the application closed are forgotten. Those it left open are reset here, and
// again by the next node in case the reset is lost.
func TestPlannedMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "n1", "n2")
		w.start()
		n1 := w.nodes["n1"]
		n1.serve(clients(service4, 0, 10)...)
		time.Sleep(2 * time.Second)
		n1.serve(clients(service4, 0, 3)...) // the application has stopped
		n1.Releasing(t.Context(), "four")
		synctest.Wait()
		if n := n1.stillOpen(); n != 0 {
			t.Errorf("%d are still open", n)
		}
		time.Sleep(3 * time.Second) // the address is still held during a slow release
		w.hold("n2")
		w.nodes["n2"].Acquired("four")
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if got := w.nodes["n2"].reset(); !same(got, clients(service4, 0, 3)) {
			t.Errorf("the next node resets %v", got)
		}
	})
}

func TestReleaseDoesNotWaitForConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "n1")
		n1 := w.nodes["n1"]
		n1.hangs = make(chan struct{})
		began := time.Now()
		n1.Releasing(t.Context(), "four")
		if took := time.Since(began); took > releaseLimit {
			t.Errorf("the release waited for %v", took)
		}
		n1.Acquired("four") // again, before the previous call has finished
		synctest.Wait()
		close(n1.hangs)
		synctest.Wait()
		if n1.isLeaving(service4) {
			t.Error("the node does not look at the connections of an address that is back")
		}
		var none *Connections
		none.Releasing(t.Context(), "four")
		none.Acquired("four")
	})
}

func TestSwitchedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "n1", "n2")
		w.state.Definition.ServiceIPs[0].NoConnectionReset = true
		w.start()
		n1 := w.nodes["n1"]
		n1.serve(slices.Concat(clients(service4, 0, 5), clients(service6, 0, 5))...)
		time.Sleep(3 * time.Second)
		n1.Releasing(t.Context(), "four")
		if n := n1.stillOpen(); n != 10 {
			t.Errorf("%d are open", n)
		}
		if got := w.crash("n2").reset(); !same(got, clients(service6, 0, 5)) {
			t.Errorf("reset: %v", got)
		}
	})
}

// Other nodes know a node's newest 20,000 connections, and the full list takes at most 512 KiB.
func TestOnlyNewestConnectionsAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "n1", "n2")
		var size, longest atomic.Int64
		w.Intercept = func(_, _, method string, body []byte, call func() ([]byte, error)) ([]byte, error) {
			if method == rpcConnections {
				size.Add(int64(len(body)))
				longest.Store(max(longest.Load(), int64(len(body))))
			}
			return call()
		}
		w.start()
		n1 := w.nodes["n1"]
		n1.serve(clients(service6, 0, 15_000)...)
		time.Sleep(3 * time.Second)
		size.Store(0)
		n1.serve(clients(service6, 0, 22_000)...)
		time.Sleep(3 * time.Second)
		if n := size.Load(); n > 9_000*25 {
			t.Errorf("%d bytes tell of 7,000 new connections, and 2,000 that count no longer", n)
		}
		got := w.nodes["n2"].knows(service6)
		old := 0
		for _, c := range clients(service6, 0, 15_000) {
			if got[c] {
				old++
			}
		}
		if len(got) != limit || old != limit-7_000 {
			t.Errorf("%d are known, %d of them old", len(got), old)
		}
		size.Store(0)
		w.nodes["n2"].Connections.mu.Lock()
		clear(w.nodes["n2"].received) // as after a restart of the daemon
		w.nodes["n2"].Connections.mu.Unlock()
		time.Sleep(2 * scanSeldom)
		synctest.Wait()
		if got := len(w.nodes["n2"].knows(service6)); got != limit || size.Load() > 512<<10 || longest.Load() > 64<<10 {
			t.Errorf("%d are known again; the list has %d bytes, one message up to %d", got, size.Load(), longest.Load())
		}
	})
}

// A node limits the lists that it keeps for other nodes, whatever they send.
func TestReceivedConnectionsAreBounded(t *testing.T) {
	w := begin(t, "n1", "n2")
	n2 := w.nodes["n2"]
	for i := range 2 * maxReceived / 5000 {
		m := message{Address: service6.String(), Run: "r", Number: uint64(i), Whole: i == 0, Opened: ends{uint16(i + 1): pack(clients(service6, 0, 5000))[5432]}}
		if a, err := n2.Connections.serve(t.Context(), "n1", m); err != nil || a.Again {
			t.Fatal(a, err)
		}
	}
	if n := len(n2.knows(service6)); n != maxReceived {
		t.Errorf("%d are kept", n)
	}
	scrape := httptest.NewRecorder()
	n2.needs.Metrics.Handler().ServeHTTP(scrape, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if want := fmt.Sprintf("\nholdfast_connections_known %v\n", float64(maxReceived)); !strings.Contains(scrape.Body.String(), want) {
		t.Errorf("the metrics lack %s", want)
	}
	for _, m := range []message{{Address: "x"}, {Address: service6.String(), Whole: true, Opened: ends{1: make([]byte, 17)}}, {Address: service4.String(), Closed: ends{1: make([]byte, 5)}}} {
		if _, err := n2.Connections.serve(t.Context(), "n1", m); err == nil {
			t.Errorf("%+v is taken", m)
		}
	}
}

// A node scans only while it has a service IP, lists connections only if there may be new ones, and stays within its
// share of the processor.
func TestScanFrequency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := begin(t, "n1", "n2")
		w.start()
		time.Sleep(scanEvery / 2) // the change arrives between two scans
		n1 := w.nodes["n1"]
		looks := func(during time.Duration, news bool) int {
			n1.mu.Lock()
			before := n1.lists
			n1.mu.Unlock()
			for range int(during / time.Second) {
				if news {
					n1.serve(client(service4, 1))
				}
				time.Sleep(time.Second)
			}
			synctest.Wait()
			n1.mu.Lock()
			defer n1.mu.Unlock()
			return n1.lists - before
		}
		if n := looks(time.Minute, true); n < 59 || n > 61 {
			t.Errorf("%d lists in a minute with news", n)
		}
		if n := looks(time.Minute, false); n < 1 || n > 2 {
			t.Errorf("%d lists in a minute without news", n)
		}
		n1.mu.Lock()
		n1.cost = 50 * time.Millisecond
		n1.mu.Unlock()
		if n := looks(time.Minute, true); n < 11 || n > 13 {
			t.Errorf("%d lists of 50 ms in a minute", n)
		}
		w.hold("n2")
		time.Sleep(scanSeldom)
		if n := looks(time.Minute, true); n != 0 {
			t.Errorf("%d lists without a service IP", n)
		}
	})
}

func TestNextNodesAreNotified(t *testing.T) {
	w := begin(t, "n1", "n2", "n3", "n4", "n5", "n6")
	w.change(func(s *state.State) {
		s.Nodes["n3"].Lost = &state.Loss{}
		s.Nodes["n4"].Services = state.ServicesOff
	})
	held := addressesOn(w.state, "n1")
	if len(held) != 2 || fmt.Sprint(held[0].next) != "[n2 n5 n6]" {
		t.Errorf("%+v", held)
	}
}

// The message format must stay compatible with other versions.
func TestMessageFormatIsStable(t *testing.T) {
	b, err := json.Marshal(message{Address: "192.0.2.100", Run: "r", Number: 7, Whole: true, Opened: pack(clients(service4, 1, 2))})
	if want := `{"address":"192.0.2.100","run":"r","number":7,"whole":true,"opened":{"5432":"xjMAAScR"}}`; err != nil || string(b) != want {
		t.Errorf("%s\n%s", b, want)
	}
}
