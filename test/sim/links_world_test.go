package sim

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/quality"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A switchboard runs the product's table of links, and the rules of package quality, on a simulated switch. It
// has one goroutine, so a seed fixes each result.

const linkStep = 100 * time.Millisecond

var routerAddress = netip.MustParseAddr("192.0.2.254")

// A port is a port of the switch, with what is plugged into it.
type port struct {
	loss                       float64       // of the frames in each direction
	pingLoss, udpLoss, tcpLoss float64       // of those round trips alone
	largest                    int           // frame that passes; 0: any
	shut                       bool          // the members' TCP port
	delay                      time.Duration // of each round trip
	rate                       float64       // bytes a second
	ours                       bool          // that traffic is the cluster's datagrams
	gap, pingGap               time.Duration // the least time between two answers, and between two to pings
	// The daemon runs for 0.2 s between pauses of that length.
	pause time.Duration

	bytes    float64
	answered lease.Instant
}

// A layout describes a cluster whose group db runs on n1.
type layout struct {
	nodes      int
	noRouter   bool
	noARP      bool   // as on AIX
	second     bool   // n1 has a second interface
	advises    bool   // BAD_LINK=advise
	mute       string // a node whose daemon returns no datagram, and gives no figures
	noCounters bool
	north      int  // that many nodes stand in the site north, with the router, and the others in south
	third      bool // but the last one stands in a third place, which has links of its own
}

// A station is one node.
type station struct {
	name  string
	table linktable.Table
	link  *quality.Link
	rules quality.PathRules
	found []concern.Raised
	avoid []string
	mail  []delivery

	closely bool
}

type delivery struct {
	at lease.Instant
	do func()
}

// The ports are named after the nodes. The others are router, eth1, and trunk for the link between the sites.
type switchboard struct {
	layout
	t        *testing.T
	random   *rand.Rand
	now      lease.Instant
	view     *state.State
	stations []*station
	ports    map[string]*port

	probes, asked int // all, and those for the router
}

// onSwitch runs a test with that many seeds, after a quiet minute.
func onSwitch(t *testing.T, l layout, seeds uint64, test func(w *switchboard)) {
	t.Helper()
	var names []string
	for i := range l.nodes {
		names = append(names, "n"+strconv.Itoa(i+1))
	}
	for seed := range seeds {
		w := &switchboard{layout: l, t: t, random: rand.New(rand.NewPCG(seed, 1)), now: lease.Instant(time.Hour), ports: map[string]*port{"router": {}, "eth1": {}, "trunk": {}}}
		d := membertest.Definition(names...)
		if d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: names, Network: "net1"}}; l.north > 0 {
			d.Sites = []cluster.Site{{Name: "north"}, {Name: "south"}}
			for i := range d.Nodes {
				if !l.third || i < l.nodes-1 {
					d.Nodes[i].Site = d.Sites[min(i/l.north, 1)].Name
				}
			}
		}
		d.Defaults()
		w.view = &state.State{Definition: d, DefinitionVersion: 1, Nodes: map[string]*state.Node{}, Groups: map[string]*state.Group{
			"db": {Instances: map[string]*state.Instance{"n1": {Held: true, State: state.Online, Incarnation: 1}}}}}
		if l.advises {
			d.Settings.BadLink = cluster.BadLinkAdvise
		}
		for _, name := range names {
			w.ports[name], w.view.Nodes[name] = &port{}, &state.Node{Name: name, Incarnation: 1, Format: state.Format, Services: state.ServicesOn}
			w.stations = append(w.stations, w.newStation(name, names))
		}
		w.expect(time.Minute, "")
		if test(w); t.Failed() {
			t.Fatalf("with the seed %d", seed)
		}
	}
}

func (w *switchboard) newStation(name string, all []string) *station {
	n := linktable.Network{Name: "net1", Interfaces: []string{"eth0"}}
	if w.second && name == "n1" {
		n.Interfaces = append(n.Interfaces, "eth1")
	}
	if !w.noRouter {
		n.Targets = []netip.Addr{routerAddress}
	}
	for i, other := range all {
		if other != name {
			n.Members = append(n.Members, linktable.Member{Name: other, Address: netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)}), Running: true, Expected: true, Size: 1500})
		}
	}
	return &station{name: name, table: linktable.Table{Networks: []linktable.Network{n}}, link: quality.NewLink(name, "net1"), rules: quality.PathRules{Own: name}}
}

func (w *switchboard) lose(share float64, names ...string) {
	for _, name := range names {
		w.ports[name].loss = share
	}
}

func (w *switchboard) loseAll(share float64) { w.lose(share, w.view.NodeNames()...) }

// awake returns when a daemon next runs, from that time on.
func (p *port) awake(at lease.Instant) lease.Instant {
	return at.Add(max(p.pause-time.Duration(at)%(p.pause+2*linkStep), 0))
}

// trip makes one round trip, and returns when its answer arrives.
func (w *switchboard) trip(from string, p linktable.Probe) (at lease.Instant, answered bool) {
	far := w.ports[p.Party]
	if w.probes++; p.To == routerAddress {
		w.asked, far = w.asked+1, w.ports["router"]
	}
	way := []*port{w.ports[from], far}
	if p.Interface == "eth1" {
		way[0] = w.ports["eth1"]
	}
	here, there := w.view.Definition.SiteOf(from), w.view.Definition.SiteOf(p.Party)
	if p.To == routerAddress {
		there = "north"
	}
	if here != "" && there != "" && here != there {
		way = append(way, w.ports["trunk"])
	}
	passes, took, wait, gap := 1.0, 200*time.Microsecond, 5*time.Second, far.gap
	for _, x := range way {
		passes, took = passes*(1-x.loss)*(1-x.loss), took+x.delay
		switch {
		case x.largest > 0 && p.Size > x.largest, p.Kind == linktable.Connect && x.shut:
			passes = 0
		case p.Kind == linktable.Connect:
			passes *= 1 - x.tcpLoss
		case p.Kind == linktable.Echo:
			passes *= 1 - x.udpLoss
		case p.Kind == linktable.Ping || p.Size > 0:
			passes, gap = passes*(1-x.pingLoss), max(gap, far.pingGap)
		}
	}
	switch at = w.now.Add(took); p.Kind {
	case linktable.Echo:
		if at, wait = far.awake(at), time.Hour; p.Party == w.mute {
			passes = 0
		}
	case linktable.Neighbour:
		if wait = linkStep; w.noARP {
			passes = 0
		}
	case linktable.Connect:
		wait = lease.Allow(900*time.Millisecond, 1, p.Delay)
	default:
	}
	if answered = w.random.Float64() < passes && took < wait && w.now.Sub(far.answered) >= gap; answered {
		far.answered = w.now
	}
	return at, answered
}

// step lets each daemon that runs do what the prober, quality.Watch and quality.WatchPaths would.
func (w *switchboard) step() {
	w.now = w.now.Add(linkStep)
	for _, p := range w.ports {
		p.bytes += p.rate * linkStep.Seconds()
	}
	for i, s := range w.stations {
		own := w.ports[s.name]
		if own.awake(w.now) != w.now {
			continue
		}
		s.mail = slices.DeleteFunc(s.mail, func(d delivery) bool {
			if d.at <= w.now {
				d.do()
			}
			return d.at <= w.now
		})
		second := (int(time.Duration(w.now)/linkStep)+3*i)%10 == 0 || own.pause > 0
		if second && s.name != w.mute {
			w.judge(s)
		}
		if !second && !s.closely {
			continue
		}
		var due []linktable.Probe
		due, s.closely = s.table.Due(w.now)
		for _, p := range due {
			if at, answered := w.trip(s.name, p); answered {
				sent, at := w.now, own.awake(at)
				s.mail = append(s.mail, delivery{at, func() { s.table.Answer(p.Key, sent, at) }})
			}
		}
	}
}

func (w *switchboard) judge(s *station) {
	n := s.table.Networks[0]
	for _, name := range n.Interfaces {
		p := cmp.Or(w.ports[name], w.ports[s.name])
		r := quality.Reading{At: w.now, Sent: uint64(p.bytes)}
		if p.ours {
			r.OwnSent = r.Sent
		}
		if !w.noCounters {
			s.link.Count(name, r)
		}
	}
	f := s.link.Judge(quality.Read(&s.table, n, w.now), w.view, time.Time{})
	for _, other := range w.stations {
		if slices.Contains(f.Ask, other.name) && other.name != w.mute {
			s.link.Heard(other.name, quality.Proof(&other.table, "net1", f.Seconds, w.now), w.now)
		}
	}
	s.avoid, s.found = f.Avoid, nil
	found := s.rules.Judge(&s.table, w.now, quality.PathMoment{View: w.view, MaxAge: 500 * time.Millisecond})
	for _, source := range slices.Sorted(maps.Keys(found)) {
		for _, c := range found[source] {
			s.found = append(s.found, concern.Raised{Node: s.name, Source: source, Concern: c})
		}
	}
	for _, c := range f.Causes {
		s.found = append(s.found, concern.Raised{Node: s.name, Concern: concern.Of(c.On(s.name))})
	}
}

// shown returns what the status shows, by node and code. A path belongs to no node.
func (w *switchboard) shown() map[string]concern.Concern {
	all, shown := []concern.Raised{}, map[string]concern.Concern{}
	for _, s := range w.stations {
		all = append(all, s.found...)
		for _, name := range s.avoid {
			shown["avoided:"+name] = concern.Concern{}
		}
	}
	broken, rest := quality.SeparatePaths(w.view, all)
	for _, r := range slices.Concat(rest, broken.Merged()) {
		if strings.Contains(r.Code, "path") {
			shown[r.Code] = r.Concern
		} else {
			shown[r.Node+":"+r.Code] = r.Concern
		}
	}
	return shown
}

// during lets time pass, and lists all that was shown at any moment.
func (w *switchboard) during(d time.Duration) string {
	seen := map[string]concern.Concern{}
	for i := range d / linkStep {
		if w.step(); i%10 == 9 || i == d/linkStep-1 {
			maps.Copy(seen, w.shown())
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(seen)), " ")
}

func (w *switchboard) expect(d time.Duration, want ...string) {
	w.t.Helper()
	if got := w.during(d); !slices.Contains(want, got) {
		w.t.Errorf("in %s: got %q, want %q", d, got, want)
	}
}

// await returns a concern as soon as it is shown.
func (w *switchboard) await(key string, limit time.Duration) concern.Concern {
	w.t.Helper()
	for range limit / time.Second {
		w.during(time.Second)
		if c, ok := w.shown()[key]; ok {
			return c
		}
	}
	w.t.Errorf("no %s within %s, but %q", key, limit, w.during(time.Second))
	return concern.Concern{}
}
