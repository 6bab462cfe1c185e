package interfaces

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/prober"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	askEvery    = time.Second     // between probes of an interface, while all is well
	askSeldom   = 2 * time.Second // between probes of a network as a whole, while all is well
	askWait     = prober.AskWait
	askAgain    = 3                      // extra probes after another node reports getting answers
	othersWait  = 700 * time.Millisecond // timeout for other nodes' answers
	steerWait   = 100 * time.Millisecond // between attempts to steer routes around a failed interface
	sourceEvery = 2 * time.Second        // polls the routes of networks with a chosen source: their changes are not notified
)

// An Interface says that one of several interfaces of this node on a network has failed, or works again.
type Interface struct {
	Network, Name string
	Failed        string // the reason; empty if it works again
	At            lease.Instant
}

// A Network reports whether any of this node's interfaces on one network works.
type Network struct {
	Name   string
	Up     bool
	Detail string
	// Silent means that the probes found the loss. They have waited for the tolerance already.
	Silent bool
}

// A netWatcher tracks this node's interfaces in one goroutine, from the system's link state and the neighbours that
// they hear. It posts changes, but first steers routes away from a failed interface.
type netWatcher struct {
	m       *NICs
	table   *nicTable
	uplinks uplinks
	up      map[string]bool   // network -> as last posted
	failed  map[string]string // interface -> why, as last posted
	asking  map[string]bool   // network -> a round is in progress
	rounds  chan nicRound
	asked   map[string]lease.Instant
	here    []string // the cluster's addresses on this node, with their interfaces
	steer   bool     // routes were steered, or should be
	source  bool     // routes have, or may still have, a chosen source address
}

// nicRound is the result of one probe on each interface of a network.
type nicRound struct {
	network  string
	answered map[string]bool
}

// Needs lists this package's dependencies on the rest of the daemon. A system function may be nil, in which case that
// work is skipped.
type Needs struct {
	WatchLinks  func(context.Context) (<-chan linux.LinkEvent, error)
	SteerRoutes func(names []string, detours []linux.Detour) error
	KeepSources func(networks []linux.SourceNetwork) error
	Gateways    func() map[string][]netip.Addr // the default gateways, by interface
	Moves       bool                           // addresses can be moved between interfaces here

	Prober   *prober.Prober
	Listener Listener
}

// A Listener is notified of the watcher's findings. Its methods are called from the watcher's goroutine, and must not
// block.
type Listener interface {
	// Interface is called when one of several interfaces of a network fails, or works again.
	Interface(Interface)
	// Network is called when this node loses a network, or gets it back.
	Network(Network)
	// Addresses is called when the cluster's addresses on this node have changed, or moved between interfaces.
	Addresses()
}

// NICs tracks this node's interfaces. It is safe for concurrent use, except that only the loop goroutine may call Lead.
type NICs struct {
	*member.Member
	needs   Needs
	defined chan struct{} // a new definition is in effect, perhaps with other networks
	probes  probes

	mu      sync.Mutex
	view    View
	plugged []netip.Addr        // addresses of the interfaces that are up and have a carrier
	lossy   map[string][]string // network -> the interfaces to avoid; see Avoid

	term *member.Term
	down map[string]bool // networks down on all nodes, as last noted in this term; nil before the first check
}

// New returns a NICs that answers other nodes' queries about this node's interfaces. It knows of none before Start.
func New(own *member.Member, needs Needs) *NICs {
	m := &NICs{Member: own, needs: needs, defined: make(chan struct{}, 1), lossy: map[string][]string{}}
	m.probes.wake, m.probes.news = make(chan struct{}, 1), make(chan struct{}, 1)
	member.Serve(own, rpcNetwork, m.serveNetwork)
	member.Serve(own, rpcTargets, m.serveTargets)
	return m
}

// Start starts watching the interfaces.
func (ni *NICs) Start() {
	ni.Go(ni.watch)
	if ni.needs.Prober.CanAsk() {
		ni.Go(ni.probe)
	}
}

// Defined signals that a new definition is in effect.
func (ni *NICs) Defined() { syncs.Wake(ni.defined) }

// watch follows this node's interfaces until the context ends.
func (ni *NICs) watch(ctx context.Context) {
	links, err := ni.needs.WatchLinks(ctx)
	if err != nil {
		ni.Log().Info("cannot watch the interfaces; a lost network is noticed only when heartbeats stop", "why", err)
		return
	}
	w := &netWatcher{m: ni, table: newNICTable(ni.Name(), ni.Now()), up: map[string]bool{}, failed: map[string]string{},
		asking: map[string]bool{}, rounds: make(chan nicRound, 8), asked: map[string]lease.Instant{}, uplinks: uplinks{},
		source: true} // an earlier daemon may have left routes behind
	w.table.stay = !ni.needs.Moves
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case e, ok := <-links:
			if !ok {
				return
			}
			w.table.recordEvent(w.uplinks.judge(e))
			ni.setPlugged(w.table.plugged())
		case r := <-w.rounds:
			w.take(r)
		case <-ni.defined:
		case <-ni.probes.news:
		case <-timer.C:
		}
		timer.Stop()
		if next := w.refresh(ctx); next > 0 {
			timer.Reset(next)
		}
	}
}

// refresh brings everything up to date. It returns the delay before the next call, or 0 to wait for an event.
func (w *netWatcher) refresh(ctx context.Context) time.Duration {
	d := w.m.View().Definition
	if d == nil || d.Node(w.m.Name()) == nil {
		return 0
	}
	now := w.m.Now()
	next := gatewaysEvery // the prober needs them
	sooner := func(t time.Duration) {
		next = min(next, max(t, time.Millisecond))
	}
	if w.uplinks.review(w.m.View(), w.table) {
		sooner(askEvery)
	}
	if again := w.table.follow(d, now); again != 0 {
		sooner(again.Sub(now))
	}
	for name, n := range w.table.networks {
		markFailed(n.nics, w.m.probes.lostBy(name) == allSilent)
		markLossy(n.nics, w.m.avoided(name))
	}
	w.publish(d)
	if here := w.table.here(d); !slices.Equal(here, w.here) {
		w.here = here
		w.m.needs.Listener.Addresses()
	}
	if !w.leadAround() {
		sooner(steerWait)
	}
	if w.keepSources(d) {
		sooner(sourceEvery)
	}
	w.report(now)
	w.m.Concerns.Raise("bonds", w.table.weakBonds())
	w.m.Concerns.Raise("uplinks", w.table.doubtfulUplinks())
	for name, n := range w.table.networks {
		// A single interface shares the state of its network, which probes.go tracks. Pings follow the routes, so they
		// cannot tell one interface from another.
		if w.m.needs.Prober.TellsInterfacesApart() && len(n.nics) > 1 && len(d.Nodes) > 1 {
			sooner(w.startDueProbes(ctx, d.Network(name), n, now))
		}
	}
	return next
}

// startDueProbes starts a round of probes on a network's interfaces if one is due, and returns when the next is.
func (w *netWatcher) startDueProbes(ctx context.Context, network *cluster.Network, n *nicNetwork, now lease.Instant) time.Duration {
	every, name := askEvery, network.Name
	if slices.ContainsFunc(n.nics, func(x *nic) bool { return x.link == "" && x.misses > 0 && x.misses <= missLimit }) {
		every = askWait
	}
	if since := now.Sub(w.asked[name]); w.asking[name] || since < every {
		return max(every-since, askWait)
	}
	w.asked[name] = now
	v := w.m.Get()
	targets := w.m.neighbours(v, network, "")
	if len(targets) == 0 || len(v.nics[name]) == 0 {
		return every
	}
	w.asking[name] = true
	w.m.Go(func(context.Context) {
		r := nicRound{network: name, answered: w.m.needs.Prober.AskOn(ctx, v.nics[name], targets)}
		select {
		case w.rounds <- r:
		case <-ctx.Done():
		}
	})
	return every
}

// take records the result of a round.
func (w *netWatcher) take(r nicRound) {
	delete(w.asking, r.network)
	n := w.table.networks[r.network]
	if n == nil {
		return
	}
	record(n.nics, r.answered)
}

// leadAround makes routes avoid the failed interfaces of networks that have others. It reports whether that is done.
func (w *netWatcher) leadAround() bool {
	var names []string
	var detours []linux.Detour
	for _, name := range slices.Sorted(maps.Keys(w.table.networks)) {
		n := w.table.networks[name]
		if len(n.nics) < 2 {
			continue
		}
		well := working(n.nics)
		for _, x := range n.nics {
			names = append(names, x.name)
			if x.failed != "" && len(well) > 0 {
				detours = append(detours, linux.Detour{From: x.name, To: well[0].name, Own: []netip.Addr{n.address}})
			}
		}
	}
	if w.m.needs.SteerRoutes == nil || len(names) == 0 && !w.steer {
		return true
	}
	w.steer = len(detours) > 0
	if err := w.m.needs.SteerRoutes(names, detours); err != nil {
		w.m.Log().Warn("cannot move routes away from a failed interface", "error", err)
		return false
	}
	return true
}

// keepSources sets the source address of outgoing traffic on each network according to its distribution preference. It
// reports whether that must be checked again.
func (w *netWatcher) keepSources(d *cluster.Definition) bool {
	list := sourcesOf(d, w.m.Name(), w.table)
	if w.m.needs.KeepSources == nil || len(list) == 0 && !w.source {
		return false
	}
	err := w.m.needs.KeepSources(list)
	if err != nil {
		w.m.Log().Warn("this node may send from another address than the network's distribution preference asks for", "error", err)
	}
	w.source = len(list) > 0 || err != nil
	return w.source
}

// sourcesOf lists the networks on which this node chooses the source address of outgoing traffic.
func sourcesOf(d *cluster.Definition, node string, t *nicTable) []linux.SourceNetwork {
	var out []linux.SourceNetwork
	for _, name := range slices.Sorted(maps.Keys(t.networks)) {
		n := linux.SourceNetwork{Network: name, Sources: addressesIn(d.SourceOrder(name, node))}
		if len(n.Sources) == 0 {
			continue
		}
		for _, x := range t.networks[name].nics {
			n.Interfaces = append(n.Interfaces, x.name)
		}
		if cluster.SourceRuleOf(d.Network(name).Distribution) == cluster.SourceOwn {
			for _, s := range d.ServiceIPs {
				n.Avoid = append(n.Avoid, addressesIn([]string{s.Address})...)
			}
		}
		out = append(out, n)
	}
	return out
}

func addressesIn(list []string) []netip.Addr {
	var out []netip.Addr
	for _, s := range list {
		if a, err := netip.ParseAddr(s); err == nil {
			out = append(out, a.Unmap())
		}
	}
	return out
}

// publish exposes the failed interfaces to the work on groups, and the list of interfaces to other nodes' queries.
func (w *netWatcher) publish(d *cluster.Definition) {
	v, moving := View{nics: map[string]prober.Senders{}}, movable(d)
	for name, n := range w.table.networks {
		v.nics[name] = prober.Senders{}
		for _, x := range n.nics {
			if x.link == "" {
				v.nics[name][x.name] = w.table.senders(n, x, moving)
			}
			if x.failed != "" {
				v.Failed = append(v.Failed, x.name)
			}
		}
	}
	slices.Sort(v.Failed)
	v.definition = d
	w.m.set(v)
	sides := map[string]prober.Side{}
	for i := range d.Networks {
		sides[d.Networks[i].Name] = prober.Side{Senders: v.nics[d.Networks[i].Name], Targets: w.m.targets(w.m.Get(), &d.Networks[i], false)}
	}
	w.m.needs.Prober.SetSides(sides)
}

// Avoid names the interfaces of a network that lose packets. They count as failed while another one works.
func (ni *NICs) Avoid(network string, names []string) {
	ni.mu.Lock()
	defer ni.mu.Unlock()
	if !slices.Equal(ni.lossy[network], names) {
		ni.lossy[network] = names
		syncs.Wake(ni.probes.news)
	}
}

func (ni *NICs) avoided(network string) []string {
	ni.mu.Lock()
	defer ni.mu.Unlock()
	return ni.lossy[network]
}

// report posts the changes: first the interfaces, then the networks.
func (w *netWatcher) report(now lease.Instant) {
	there := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(w.table.networks)) {
		n := w.table.networks[name]
		if len(n.nics) == 0 {
			continue
		}
		detail := ""
		for _, x := range n.nics {
			there[x.name] = true
			if was := w.failed[x.name]; was != x.failed && (was == "" || x.failed == "") && len(n.nics) > 1 {
				w.m.needs.Listener.Interface(Interface{Network: name, Name: x.name, Failed: x.failed, At: now})
			}
			if w.failed[x.name] = x.failed; x.failed != "" {
				detail += fmt.Sprintf("; interface %s: %s", x.name, x.failed)
			}
		}
		up := len(working(n.nics)) > 0
		if lost := w.m.probes.lostBy(name); up && lost != noOutage {
			up, detail = false, "; "+string(lost)
		}
		if was, seen := w.up[name]; !seen || was != up {
			w.up[name] = up
			if len(detail) > 2 {
				detail = detail[2:]
			}
			w.m.needs.Listener.Network(Network{Name: name, Up: up, Detail: detail, Silent: !up && w.m.probes.lostBy(name) != noOutage})
		}
	}
	for name := range w.failed {
		if !there[name] {
			delete(w.failed, name)
		}
	}
	for name := range w.up {
		if _, still := w.table.networks[name]; !still {
			delete(w.up, name)
		}
	}
}

// A View is the state of this node's interfaces as published outside the watcher.
type View struct {
	Failed []string // interfaces

	definition *cluster.Definition
	nics       map[string]prober.Senders // network -> interfaces that the system reports as healthy
}

func (ni *NICs) set(v View) {
	ni.mu.Lock()
	defer ni.mu.Unlock()
	same := func(a, b prober.Senders) bool {
		return maps.EqualFunc(a, b, func(_, _ []netip.Prefix) bool { return true })
	}
	if v.definition != ni.view.definition || !maps.EqualFunc(v.nics, ni.view.nics, same) {
		defer ni.probes.changed()
	}
	ni.view = v
	ni.Shared.FailedInterfaces.Store(&v.Failed)
}

func (ni *NICs) setPlugged(addresses []netip.Addr) {
	ni.mu.Lock()
	defer ni.mu.Unlock()
	ni.plugged = addresses
}

// Plugged reports whether one of the addresses (host:port) is on an interface that is up and has a carrier. It needs no definition.
func (ni *NICs) Plugged(addresses []string) bool {
	ni.mu.Lock()
	defer ni.mu.Unlock()
	return slices.ContainsFunc(addresses, func(text string) bool {
		a, err := netip.ParseAddrPort(text)
		return err == nil && slices.Contains(ni.plugged, a.Addr().WithZone(""))
	})
}

// Get returns the state of the interfaces. A nil NICs, as on a node that does not watch them, returns an empty View.
func (ni *NICs) Get() View {
	if ni == nil {
		return View{}
	}
	ni.mu.Lock()
	defer ni.mu.Unlock()
	return ni.view
}

// hears reports whether any other node was recently heard on the network's ring.
func (ni *NICs) hears(v View, network string, now lease.Instant) (yes bool) {
	d := v.definition
	ni.Detector(func(det *detector.Detector) {
		for i := range d.Nodes {
			if v.routedWitness(&d.Nodes[i], network).IsValid() {
				continue
			}
			for _, h := range det.Heard(d.Nodes[i].Name, now) {
				yes = yes || h.Path == detector.GossipOn(network) && h.Ago < askSeldom
			}
		}
	})
	return yes
}

// Lead records in the history when a network is lost on all nodes, or comes back. This is PowerHA's network_down
// without a node. No group moves, because no node would be better.
func (ni *NICs) Lead(t *member.Term, view *state.State) {
	if ni.term != t {
		ni.term, ni.down = t, nil
	}
	if view.Definition == nil {
		return
	}
	first := ni.down == nil
	if first {
		ni.down = map[string]bool{}
	}
	for _, w := range view.Definition.Networks {
		alive, lost := 0, 0
		for i := range view.Definition.Nodes {
			d := &view.Definition.Nodes[i]
			if n := view.Node(d.Name); n.Alive() && !d.Witness && d.Addresses[w.Name] != "" {
				alive++
				if n.NetworkDown(w.Name) {
					lost++
				}
			}
		}
		down := alive > 1 && lost == alive
		if was := ni.down[w.Name]; was == down {
			continue
		}
		ni.down[w.Name] = down
		switch {
		case first: // an earlier leader has noted it
		case down:
			ni.Note(state.Note{Event: state.EventNetworkDown, Sentence: "network " + w.Name + " is lost on all nodes, so no group moves because of it"})
		default:
			ni.Note(state.Note{Event: state.EventNetworkUp, Sentence: "network " + w.Name + " is no longer lost on all nodes"})
		}
	}
}
