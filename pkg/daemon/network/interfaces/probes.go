package interfaces

import (
	"context"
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
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// A link can be up although its switch port passes nothing. So this node pings the network's targets: its probe targets, or
// else its default gateway. The answers have two uses:
//
//   - If two nodes hear each other only on the repository volume, the one whose targets answer keeps the groups.
//   - If this node gets no answers for a while, and another node does, the network counts as lost on this node.

const (
	// rpcNetwork asks another node whether any host except the asking node answers it on a network. rpcTargets asks
	// whether the probe targets do.
	rpcNetwork = "network"
	rpcTargets = "probe-targets"

	gatewaysEvery = 30 * time.Second // between two reads of the routing table
)

// probes is the state that the probing goroutine shares with others.
type probes struct {
	wake chan struct{} // starts a round at once
	news chan struct{} // a network was lost or is back

	mu         sync.Mutex
	networks   map[string]probeHistory
	cutOff     bool                    // see SetCutOff
	interrupt  context.CancelFunc      // cancels the round in progress
	gateways   map[string][]netip.Addr // by network
	gatewaysAt lease.Instant
}

// SetCutOff sets whether this node is one of two that hear each other only on the repository volume. While it is, the
// targets are probed often.
func (ni *NICs) SetCutOff(cutOff bool) {
	p := &ni.probes
	p.mu.Lock()
	defer p.mu.Unlock()
	if cutOff && !p.cutOff {
		if p.interrupt != nil {
			p.interrupt() // it may be waiting for the other node
		}
		syncs.Wake(p.wake)
	}
	p.cutOff = cutOff
}

// ReachSince returns, for each network, how its targets have responded since the cut.
func (ni *NICs) ReachSince(cut lease.Instant) map[string]Reach {
	p, now := &ni.probes, ni.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	out := map[string]Reach{}
	for name, r := range p.networks {
		out[name] = r.since(cut, now)
	}
	return out
}

// Unanswered lists the networks whose targets have never answered this daemon.
func (ni *NICs) Unanswered() (networks []string) {
	p := &ni.probes
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, r := range p.networks {
		if r.answered == 0 && r.misses >= missLimit {
			networks = append(networks, name)
		}
	}
	return networks
}

// Forsaken returns when a target last answered, if no network brings a sign of another node, and the targets of all
// networks have fallen silent. Then nobody can tell whether clients reach this node. Otherwise it returns 0.
func (ni *NICs) Forsaken(view *state.State) (since lease.Instant) {
	hears := false
	ni.Detector(func(d *detector.Detector) {
		for name := range view.Nodes {
			silent, ok := d.Silent(name, ni.Now())
			hears = hears || name != ni.Name() && ok && silent < ni.Params().Silence
		}
	})
	if hears && othersLive(view, ni.Name()) {
		return 0
	}
	p := &ni.probes
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.networks {
		if r.answered != 0 && r.misses < missLimit {
			return 0
		}
		since = max(since, r.answered)
	}
	return since
}

// lostBy returns why the probes consider a network lost.
func (p *probes) lostBy(network string) outage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.networks[network].lost
}

// probe runs rounds until the context is done.
func (ni *NICs) probe(ctx context.Context) {
	for {
		var next <-chan time.Time
		if pause := ni.probeAll(ctx); pause > 0 {
			next = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return
		case <-ni.probes.wake:
		case <-next:
		}
	}
}

// probeAll runs one round on each network. It returns the pause before the next, or 0 to wait for a change.
func (ni *NICs) probeAll(ctx context.Context) (pause time.Duration) {
	v, p := ni.Get(), &ni.probes
	if v.definition == nil {
		return 0
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p.mu.Lock()
	before, cutOff := p.networks, p.cutOff
	p.interrupt = cancel
	p.mu.Unlock()

	after := map[string]*probeHistory{}
	var all sync.WaitGroup
	for i := range v.definition.Networks {
		if w := &v.definition.Networks[i]; ni.worthProbing(v.definition, w) {
			r := before[w.Name]
			after[w.Name] = &r
			all.Go(func() { ni.probeNetwork(ctx, v, w, &r, cutOff) })
		}
	}
	all.Wait()
	if ctx.Err() != nil {
		return askWait // an interrupted probe is inconclusive
	}
	networks := map[string]probeHistory{}
	for name, r := range after {
		networks[name] = *r
		if own := r.pause(cutOff); pause == 0 || own < pause {
			pause = own
		}
	}
	p.mu.Lock()
	p.networks = networks
	p.mu.Unlock()
	if !maps.EqualFunc(before, networks, func(a, b probeHistory) bool { return a.lost == b.lost }) {
		syncs.Wake(p.news)
	}
	return pause
}

// worthProbing reports whether probes on the network could have any consequence.
func (ni *NICs) worthProbing(d *cluster.Definition, w *cluster.Network) bool {
	self := d.Node(ni.Name())
	return len(d.Nodes) > 1 && self != nil && self.Addresses[w.Name] != "" &&
		(len(w.ProbeTargets) > 0 || len(d.Networks) > 1 || d.Repository() != nil)
}

// probeNetwork runs one round on a network, and records the result.
func (ni *NICs) probeNetwork(ctx context.Context, v View, w *cluster.Network, r *probeHistory, cutOff bool) {
	f := finding{began: ni.Now()}
	if cutOff || len(v.nics[w.Name]) == 0 { // no node can be asked, or the system already reports the fault
		r.behind = 0
		if targets := ni.targets(v, w, false); len(targets) > 0 {
			ni.needs.Prober.AskTargets(ctx, w.Name, v.nics[w.Name], targets, r.read)
		}
		return
	}
	view := ni.View()
	if r.lost != noOutage && !othersLive(view, ni.Name()) {
		r.lost = noOutage // groups are better off here than nowhere
	}
	patience := max(state.Tolerance(view, ni.Name()), minPatience)
	f.outage = ni.findOutage(ctx, v, w, r)
	if now := ni.Now(); r.needsOthers(f.outage, now, patience) {
		method := rpcNetwork
		if f.outage == targetsSilent {
			method = rpcTargets
		}
		f.asked, f.elsewhere = true, ni.worksElsewhere(ctx, v.definition, w.Name, method)
		if f.confirmed = f.elsewhere && r.due(now, patience); f.confirmed {
			// The other nodes' answers are newer than our failed probe, so the outage may just have ended for everyone.
			targets := ni.targets(v, w, false)
			if f.outage == allSilent {
				targets = ni.neighbours(v, w, "")
			}
			for i := 0; i < askAgain && f.confirmed; i++ {
				if !ni.silent(ctx, v, w.Name, targets) {
					f.outage, f.confirmed = noOutage, false
				}
			}
		}
	}
	r.record(f)
}

// othersLive reports whether any other node that could take groups may be running.
func othersLive(view *state.State, self string) bool {
	return slices.ContainsFunc(view.NodeNames(), func(name string) bool {
		n := view.Node(name)
		return name != self && n != nil && n.Incarnation != 0 && n.Dead == nil && !view.Definition.IsWitness(name)
	})
}

// findOutage finds out which machines do not answer, with as few probes as possible. A silent default gateway does not
// count while another member answers, because nothing says that the service needs it.
func (ni *NICs) findOutage(ctx context.Context, v View, w *cluster.Network, r *probeHistory) outage {
	d, named := v.definition, len(w.ProbeTargets) > 0
	var targets []netip.Addr
	if named || ni.gatewayMayDecide(d) {
		targets = ni.targets(v, w, r.misses == 1)
	}
	if ni.needs.Prober.AskTargets(ctx, w.Name, v.nics[w.Name], targets, r.read); len(targets) > 0 && r.misses == 0 {
		return noOutage
	}
	// With a single network, no other node could be asked about a silence.
	if len(d.Networks) > 1 && (len(targets) > 0 || !ni.hears(v, w.Name, ni.Now())) {
		if all := ni.neighbours(v, w, ""); len(all) > 0 && ni.silent(ctx, v, w.Name, all) {
			return allSilent
		}
	}
	if named {
		return targetsSilent
	}
	return noOutage
}

// gatewayMayDecide reports whether the default gateway may have to decide between two nodes. It counts only if it has
// answered before the cut, so the probes begin before the volume gets its vote: when only two nodes are heard.
func (ni *NICs) gatewayMayDecide(d *cluster.Definition) bool {
	if d.Repository() == nil {
		return false
	}
	view := ni.View()
	left := slices.DeleteFunc(d.NodeNames(), func(name string) bool {
		n := view.Node(name)
		return n != nil && (n.Lost != nil || n.Dead != nil)
	})
	return len(left) <= 2 || member.Votes(ni.Servers(), member.RepositoryServer(d))
}

// answers reports whether one of the targets answers.
func (ni *NICs) answers(ctx context.Context, v View, network string, targets []netip.Addr) bool {
	answered, _ := ni.needs.Prober.Ask(ctx, v.nics[network], targets)
	return answered
}

// silent reports whether it is known that none of the targets answers.
func (ni *NICs) silent(ctx context.Context, v View, network string, targets []netip.Addr) bool {
	answered, known := ni.needs.Prober.Ask(ctx, v.nics[network], targets)
	return known && !answered
}

// targets returns the network's probe targets, or else the default gateways behind its interfaces. If fresh is set, it
// rereads the routing table.
func (ni *NICs) targets(v View, w *cluster.Network, fresh bool) []netip.Addr {
	if len(w.ProbeTargets) > 0 {
		return addressesIn(w.ProbeTargets)
	}
	if w.Private || ni.needs.Gateways == nil {
		return nil
	}
	p, now := &ni.probes, ni.Now()
	p.mu.Lock()
	known, stale := p.gateways, p.gatewaysAt == 0 || now.Sub(p.gatewaysAt) >= gatewaysEvery
	p.mu.Unlock()
	if !stale && !fresh {
		return known[w.Name]
	}
	byInterface, found := ni.needs.Gateways(), map[string][]netip.Addr{}
	for _, network := range v.definition.Networks {
		if len(v.nics[network.Name]) == 0 { // the routes may have gone with the link
			found[network.Name] = known[network.Name]
		}
		for _, name := range slices.Sorted(maps.Keys(v.nics[network.Name])) {
			found[network.Name] = append(found[network.Name], byInterface[name]...)
		}
	}
	p.mu.Lock()
	p.gateways, p.gatewaysAt = found, now
	p.mu.Unlock()
	return found[w.Name]
}

// changed starts a round at once, with the current routes.
func (p *probes) changed() {
	p.mu.Lock()
	p.gatewaysAt = 0
	p.mu.Unlock()
	syncs.Wake(p.wake)
}

// neighbours returns the addresses that may answer on a network: its targets, and all other members except without.
func (ni *NICs) neighbours(v View, w *cluster.Network, without string) []netip.Addr {
	all := slices.DeleteFunc(targetsOf(v.definition, w.Name, ni.Name(), without), func(a netip.Addr) bool {
		return slices.ContainsFunc(v.definition.Nodes, func(n cluster.Node) bool { return v.routedWitness(&n, w.Name) == a })
	})
	if len(w.ProbeTargets) == 0 {
		all = append(all, ni.targets(v, w, false)...)
	}
	return all
}

// routedWitness returns a node's address on the network if the node is a witness outside this node's subnets, and
// otherwise the zero Addr. Such a witness answers no probe, and its heartbeats may come over any interface.
func (v View) routedWitness(n *cluster.Node, network string) netip.Addr {
	a, err := netip.ParseAddr(member.PlainAddress(n.Addresses[network]))
	if err != nil || !n.Witness || prober.OnLink(slices.Concat(slices.Collect(maps.Values(v.nics[network]))...), a) {
		return netip.Addr{}
	}
	return a
}

// worksElsewhere asks the other nodes, over whatever network reaches them, and reports whether one says yes. Witnesses
// are not asked: they send no probes, and no group would be better off there.
func (ni *NICs) worksElsewhere(ctx context.Context, d *cluster.Definition, network, method string) bool {
	ctx, cancel := context.WithTimeout(ctx, othersWait)
	defer cancel()
	answers := make(chan bool, len(d.Nodes))
	asked := 0
	for i := range d.Nodes {
		name := d.Nodes[i].Name
		if name == ni.Name() || d.Nodes[i].Witness || d.Nodes[i].Addresses[network] == "" {
			continue
		}
		asked++
		ni.Go(func(context.Context) {
			yes, err := member.Ask[bool](ctx, ni.Member, name, method, []byte(network))
			answers <- err == nil && yes
		})
	}
	for range asked {
		if <-answers {
			return true
		}
	}
	return false
}

// network returns the named network of the definition if this node can probe it, and nil otherwise.
func (ni *NICs) network(v View, name string) *cluster.Network {
	if v.definition == nil || !ni.needs.Prober.CanAsk() {
		return nil
	}
	return v.definition.Network(name)
}

// serveNetwork answers rpcNetwork with a fresh probe.
func (ni *NICs) serveNetwork(ctx context.Context, from string, body []byte) (bool, error) {
	v := ni.Get()
	w := ni.network(v, string(body))
	return w != nil && ni.answers(ctx, v, w.Name, ni.neighbours(v, w, from)), nil
}

// serveTargets answers rpcTargets with a fresh probe.
func (ni *NICs) serveTargets(ctx context.Context, _ string, body []byte) (bool, error) {
	v := ni.Get()
	w := ni.network(v, string(body))
	return w != nil && ni.answers(ctx, v, w.Name, addressesIn(w.ProbeTargets)), nil
}

// CheckTargets returns, for each network that is not private, why no target answers there, or "" if one does.
func (ni *NICs) CheckTargets(ctx context.Context) map[string]string {
	v, d := ni.Get(), ni.View().Definition
	if d == nil {
		return nil
	}
	out := map[string]string{}
	for i := range d.Networks {
		if w := &d.Networks[i]; !w.Private {
			out[w.Name] = ni.checkTargets(ctx, v, w)
		}
	}
	return out
}

// HasTargets reports whether CheckTargets has anybody to ask.
func (ni *NICs) HasTargets() bool {
	v, d := ni.Get(), ni.View().Definition
	return d != nil && slices.ContainsFunc(d.Networks, func(w cluster.Network) bool {
		return !w.Private && ni.network(v, w.Name) != nil && len(ni.targets(v, &w, true)) > 0
	})
}

func (ni *NICs) checkTargets(ctx context.Context, v View, w *cluster.Network) string {
	if ni.network(v, w.Name) == nil {
		return "probes cannot be sent on this system"
	}
	targets := ni.targets(v, w, true)
	if len(targets) == 0 && !ni.needs.Prober.TellsInterfacesApart() {
		return "there is no probe target"
	}
	if len(targets) == 0 {
		return "there is no probe target, and no default gateway"
	}
	if ni.ReachSince(ni.Now().Add(-justBefore))[w.Name] == Reached {
		return ""
	}
	for range missLimit {
		if ni.answers(ctx, v, w.Name, targets) {
			return ""
		}
	}
	if len(w.ProbeTargets) > 0 {
		return "no probe target answers"
	}
	return "the default gateway " + targets[0].String() + " does not answer"
}
