package evidence

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A firewall may rightly admit clients and not members, or only the service address. So like is compared with like: a
// fault is a port that could be reached before, or one that can be reached at the holder's address and not at this node's.

const (
	rpcKnock = "evidence-knock"

	knockEvery = 20 * time.Second // a firewall may log each SYN that it drops
	knockWait  = 900 * time.Millisecond
)

// reach is what a standby remembers of its knocks.
type reach struct {
	knocked time.Time
	ports   []uint16
	wasOpen map[netip.AddrPort]bool
	lost    bool            // the last knock has missed one of them
	reset   map[uint16]bool // this node's firewall has answered in place of its kernel
}

// A visit is one round of knocks for a group.
type visit struct {
	*watched
	group    *cluster.ResourceGroup
	network  string
	ports    []uint16
	atHolder []uint16 // those that can be reached at the holder's own address
	reached  []string
	fact     fact
}

// knock tries the ports of the groups that are due, and reports whether one should be tried again soon.
func (s *standby) knock(ctx context.Context, d *cluster.Definition, groups map[string]*watched) (soon bool) {
	var visits []*visit
	for name, w := range groups {
		k, ports := key{api.FactReachable, name}, publicPorts(w.Ports)
		_, cleared := s.clearedReach.LoadAndDelete(name)
		if cleared || w.reach.wasOpen == nil {
			w.reach = reach{wasOpen: map[netip.AddrPort]bool{}, reset: map[uint16]bool{}}
		}
		switch {
		case !w.current:
		case len(ports) == 0:
			s.forget(k)
		case d.Settings.NoPortProbes:
			s.set(k, fact{unchecked: []string{"the firewalls, because of PORT_PROBES=false"}})
		case s.needs.Ports.Knock == nil:
			s.set(k, fact{unchecked: []string{"the firewalls: this system cannot send a SYN alone"}})
		case time.Since(w.reach.knocked) >= knockEvery || !slices.Equal(ports, w.reach.ports) || s.unsettled(k, soonFor):
			w.reach.knocked, w.reach.ports = time.Now(), ports
			g := d.Group(name)
			visits = append(visits, &visit{watched: w, group: g, ports: ports, network: networkOf(d, g, s.Name(), w.holder), fact: fact{holder: w.holder}})
		}
	}
	var all sync.WaitGroup
	for _, v := range visits {
		all.Go(func() {
			defer s.Recover()
			s.knockAtHolder(ctx, d, v)
		})
	}
	all.Wait()
	for _, v := range visits { // one at a time, because the resets of this node are counted
		k := key{api.FactReachable, v.group.Name}
		if err := s.beKnockedAt(ctx, v); err != nil { // a holder that has died is no firewall
			s.fail(k, "the firewalls now: "+member.PlainCause(err), true)
			continue
		}
		s.compareRules(ctx, v, s.unsettled(k, soonFor))
		v.fact.text = strings.Join(v.reached, "; ")
		if v.fact.text == "" && len(v.fact.findings) > 0 {
			v.fact.text = "has tried " + portList(v.ports)
		}
		s.set(k, v.fact)
		soon = soon || s.unsettled(k, soonFor)
	}
	return soon
}

func publicPorts(list []Port) (ports []uint16) {
	for _, p := range list {
		if p.Public {
			ports = append(ports, p.At.Port())
		}
	}
	slices.Sort(ports)
	ports = slices.Compact(ports)
	return ports[:min(len(ports), maxPorts)]
}

func portList(ports []uint16) string {
	var words []string
	for _, p := range ports {
		words = append(words, strconv.Itoa(int(p)))
	}
	return phrase.Plural(len(ports), "port ", "ports ") + phrase.And(words)
}

// networkOf returns the network over which clients probably come, or "" if the two nodes do not share it.
func networkOf(d *cluster.Definition, g *cluster.ResourceGroup, a, b string) string {
	names := d.NetworksOf(g)
	for _, n := range d.Networks {
		if len(g.ServiceIPs) == 0 && !n.Private {
			names = append(names, n.Name)
		}
	}
	for _, name := range names {
		if addressOf(d, a, name).IsValid() && addressOf(d, b, name).IsValid() {
			return name
		}
	}
	return ""
}

func addressOf(d *cluster.Definition, node, network string) (a netip.Addr) {
	if n := d.Node(node); n != nil {
		a, _ = netip.ParseAddr(member.PlainAddress(n.Addresses[network])) // the zero address says that it has none
	}
	return a
}

func (e *Evidence) knockAt(ctx context.Context, from, to netip.Addr, ports []uint16) (map[uint16]tcpconn.Answer, error) {
	if from.Is4() != to.Is4() {
		from = netip.Addr{}
	}
	return e.needs.Ports.Knock(ctx, from, to, ports, lease.Allow(knockWait, 3, e.SlowestRoundTrip()))
}

// knockAtHolder tries the service addresses, and the holder's own.
func (s *standby) knockAtHolder(ctx context.Context, d *cluster.Definition, v *visit) {
	own := addressOf(d, s.Name(), v.network)
	for _, address := range serviceAddresses(d, v.group, v.holder) {
		answers, err := s.knockAt(ctx, own, address, v.servedAt(address))
		if err != nil {
			v.fact.unchecked = append(v.fact.unchecked, "the service address: "+err.Error())
			continue
		}
		var open []uint16
		for _, port := range v.servedAt(address) {
			switch at := netip.AddrPortFrom(address, port); {
			case answers[port] == tcpconn.Open:
				v.reach.wasOpen[at], open = true, append(open, port)
			case v.reach.wasOpen[at]:
				v.fact.findings = append(v.fact.findings, finding{kind: problem.ServiceUnreachable, subject: subjectOf(port),
					fault: "does not answer at " + address.String(), patience: likelyAfter})
			default:
				v.fact.unchecked = append(v.fact.unchecked, at.String()+", which this node has never reached")
			}
		}
		if len(open) > 0 {
			v.reached = append(v.reached, "reaches "+portList(open)+" at "+address.String())
		}
	}
	lost := len(v.fact.findings) > 0
	if lost && !v.reach.lost {
		s.needs.Holders.DoubtAddresses(v.group.Name)
	}
	v.reach.lost = lost
	there := addressOf(d, v.holder, v.network)
	if !there.IsValid() {
		v.fact.unchecked = append(v.fact.unchecked, "its own firewall: it shares no network of the group with "+v.holder)
		return
	}
	addresses := serviceAddresses(d, v.group, v.holder)
	others := slices.DeleteFunc(slices.Clone(addresses), func(a netip.Addr) bool { return a.Is4() == there.Is4() })
	for _, a := range others { // a firewall has other rules for each version of IP
		v.fact.unchecked = append(v.fact.unchecked, "its own firewall for "+a.String()+": the nodes' own addresses have another version of IP")
	}
	if len(others) > 0 && len(others) == len(addresses) {
		return
	}
	answers, _ := s.knockAt(ctx, own, there, v.ports) // without answers, no port can be compared
	for _, port := range v.ports {
		// A reset comes from the kernel only if the group does not listen at that address.
		if answers[port] == tcpconn.Open || answers[port] == tcpconn.Closed && !slices.Contains(v.servedAt(there), port) {
			v.atHolder = append(v.atHolder, port)
		} else {
			v.fact.unchecked = append(v.fact.unchecked, fmt.Sprintf("its own firewall for port %d, which %s does not admit at its own address either", port, v.holder))
		}
	}
}

func (v *visit) servedAt(address netip.Addr) []uint16 {
	return publicPorts(slices.DeleteFunc(slices.Clone(v.Ports), func(p Port) bool { return !(tcpconn.Listener{At: p.At}).Serves(address) }))
}

// A knockRequest asks a holder to try some of its group's ports at the address of the node that asks.
type knockRequest struct {
	Group   string   `json:"group"`
	Network string   `json:"network"`
	Ports   []uint16 `json:"ports,omitempty"`
}

// beKnockedAt has the holder try this node's own address. A firewall that rejects with a reset looks like a closed port,
// but the kernel does not count that reset.
func (s *standby) beKnockedAt(ctx context.Context, v *visit) error {
	before, uncounted := s.needs.Ports.Resets()
	answers, err := ask[map[uint16]tcpconn.Answer](ctx, s, v.holder, rpcKnock, knockRequest{v.group.Name, v.network, v.atHolder})
	if err != nil {
		return err
	}
	after, err := s.needs.Ports.Resets()
	var closed uint64
	for _, a := range answers {
		if a == tcpconn.Closed {
			closed++
		}
	}
	var admitted []uint16
	for _, port := range v.atHolder {
		if sent := after - before; answers[port] != tcpconn.Closed || errors.Join(err, uncounted) != nil || sent == closed {
			v.reach.reset[port] = false
		} else if sent == 0 {
			v.reach.reset[port] = true
		}
		if answers[port] == tcpconn.Silent || v.reach.reset[port] {
			v.fact.findings = append(v.fact.findings, finding{kind: problem.PortBlocked, subject: subjectOf(port), patience: likelyAfter,
				fault: "is closed by a firewall, but open on " + v.holder})
		} else if answers[port] != "" {
			admitted = append(admitted, port)
		}
	}
	if len(admitted) > 0 {
		v.reached = append(v.reached, "its own firewall admits "+v.holder+" to "+portList(admitted))
	}
	return nil
}

// serveKnock sends only to the member that asks, and only to the ports of a group that runs here.
func (e *Evidence) serveKnock(ctx context.Context, from string, q knockRequest) (map[uint16]tcpconn.Answer, error) {
	view := e.View()
	e.holder.mu.Lock()
	var own []uint16
	if h := e.holder.groups[q.Group]; h != nil {
		own = publicPorts(h.listening)
	}
	e.holder.mu.Unlock()
	if !atRest(view, q.Group, e.Name()) || view.Definition.Settings.NoPortProbes || e.needs.Ports.Knock == nil {
		return nil, fmt.Errorf("it does not try the ports of group %s now", q.Group)
	}
	ports, to := slices.DeleteFunc(own, func(p uint16) bool { return !slices.Contains(q.Ports, p) }), addressOf(view.Definition, from, q.Network)
	if len(ports) == 0 || !to.IsValid() {
		return map[uint16]tcpconn.Answer{}, nil
	}
	return e.knockAt(ctx, addressOf(view.Definition, e.Name(), q.Network), to, ports)
}
