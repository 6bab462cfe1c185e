package aix

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Addresses is the executor of service or persistent addresses. It creates aliases with ifconfig, which do not survive
// a reboot. (An alias set with chdev would come back before the cluster does.) AIX announces an address automatically
// when it is configured.
type Addresses struct {
	kind executor.Kind
	sys  *System
}

var (
	_ executor.Executor  = (*Addresses)(nil)
	_ executor.Announcer = (*Addresses)(nil)
)

// ServiceIP returns the executor of service addresses.
func (s *System) ServiceIP() *Addresses { return &Addresses{executor.KindServiceIP, s} }

// PersistentIP returns the executor of persistent addresses.
func (s *System) PersistentIP() *Addresses { return &Addresses{executor.KindPersistentIP, s} }

// Kind returns the kind of service or persistent addresses.
func (x *Addresses) Kind() executor.Kind { return x.kind }

// Validate checks that this node has an interface for the address.
func (x *Addresses) Validate(ctx context.Context, r executor.Resource) error {
	if err := x.sys.need("ifconfig", "entstat", "arp"); err != nil {
		return err
	}
	w, err := r.IP.Wanted()
	if err != nil {
		return err
	}
	if err := noSource(r.IP, w); err != nil {
		return err
	}
	all, err := x.interfaces(ctx, r)
	if err != nil {
		return err
	}
	_, err = candidates(all, r.IP, w)
	return err
}

func (x *Addresses) interfaces(ctx context.Context, r executor.Resource) ([]*netif, error) {
	o := x.sys.ask(ctx, r, "ifconfig", "-a")
	if o.Err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", failed(o))
	}
	all, err := parseIfconfig(o.Output)
	if w, bad := r.IP.Wanted(); bad == nil {
		// Servers behind a load balancer have the service address on lo0 of every node. That copy belongs to the
		// administrator.
		own, _ := candidates(all, r.IP, w)
		all = slices.DeleteFunc(all, func(i *netif) bool { return i.name == "lo0" && !slices.Contains(own, i) })
	}
	return all, err
}

// look fills in the interface's link state. If entstat cannot tell, the state is unknown and counts as up.
func (x *Addresses) look(ctx context.Context, r executor.Resource, i *netif) {
	if o := x.sys.ask(ctx, r, "entstat", "-d", i.name); o.Err == nil {
		i.link, i.uplink = parseEntstat(o.Output), parseUplink(o.Output)
	}
}

func (i *netif) carries(a netip.Addr) (netip.Prefix, bool) {
	for _, p := range i.addresses {
		if p.Addr() == a {
			return p, true
		}
	}
	return netip.Prefix{}, false
}

// candidates lists the interfaces on the address's network, the one with the node's own address first.
func candidates(all []*netif, a *executor.Address, w executor.WantedAddress) ([]*netif, error) {
	if a.Interface != "" {
		for _, i := range all {
			if i.name == a.Interface {
				return []*netif{i}, nil
			}
		}
		return nil, a.NoInterface(w)
	}
	var out []*netif
	var subnet netip.Prefix
	if len(a.Interfaces) > 0 {
		for _, name := range a.Interfaces {
			for _, i := range all {
				if i.name == name {
					out = append(out, i)
				}
			}
		}
		if len(out) == 0 {
			return nil, a.NoInterface(w)
		}
		return out, nil
	}
	for _, i := range all {
		for _, p := range i.addresses {
			own := w.Node.IsValid() && p.Addr() == w.Node
			if !w.Node.IsValid() {
				own = p.Addr() != w.Addr && p.Masked().Contains(w.Addr)
			}
			if own && len(out) == 0 {
				out, subnet = append(out, i), p.Masked()
			}
		}
	}
	if len(out) == 0 {
		return nil, a.NoInterface(w)
	}
	for _, i := range all {
		// The first address of an interface is its own; the aliases follow.
		if i != out[0] && len(i.addresses) > 0 && i.addresses[0].Masked() == subnet && i.addresses[0].Addr() != w.Addr {
			out = append(out, i)
		}
	}
	return out, nil
}

// choose picks an interface from the usable candidates, according to the network's distribution preference.
func (x *Addresses) choose(ctx context.Context, r executor.Resource, all []*netif, w executor.WantedAddress) (*netif, int, error) {
	list, err := candidates(all, r.IP, w)
	if err != nil {
		return nil, 0, err
	}
	persistent, _ := netip.ParseAddr(r.IP.Persistent)
	var usable []*netif
	var places []cluster.Place
	var states []string
	for _, i := range list {
		x.look(ctx, r, i)
		states = append(states, i.name+" "+i.state())
		if !i.usable() {
			continue
		}
		if _, here := i.carries(w.Addr); here { // do not move it between equally good interfaces
			return i, w.PrefixOn(i.addresses), nil
		}
		_, alsoPersistent := i.carries(persistent.Unmap())
		usable = append(usable, i)
		places = append(places, cluster.Place{Name: i.name, Services: len(i.addresses), Persistent: alsoPersistent})
	}
	at, _ := cluster.PlaceAddress(r.IP.Distribution, places)
	if at < 0 {
		return nil, 0, fmt.Errorf("no interface for address %s can be used: %s", w.Addr, strings.Join(states, ", "))
	}
	return usable[at], w.PrefixOn(usable[at].addresses), nil
}

func holders(all []*netif, a netip.Addr) []*netif {
	var out []*netif
	for _, i := range all {
		if _, ok := i.carries(a); ok {
			out = append(out, i)
		}
	}
	return out
}

// Probe looks for the address on all interfaces.
func (x *Addresses) Probe(ctx context.Context, r executor.Resource) executor.Result {
	res, _ := x.probe(ctx, r)
	return res
}

func (x *Addresses) probe(ctx context.Context, r executor.Resource) (executor.Result, []*netif) {
	w, err := r.IP.Wanted()
	if err == nil {
		err = x.sys.atWork(r)
	}
	if err != nil {
		return unknown(err), nil
	}
	all, err := x.interfaces(ctx, r)
	if err != nil {
		return unknown(err), nil
	}
	on := holders(all, w.Addr)
	switch {
	case len(on) == 0:
		return say(executor.Stopped, "no interface has address %s", w.Addr), all
	case len(on) > 1:
		var names []string
		for _, i := range on {
			names = append(names, i.name)
		}
		return say(executor.Degraded, "several interfaces have address %s: %s", w.Addr, strings.Join(names, ", ")), all
	}
	x.look(ctx, r, on[0])
	own, _ := on[0].carries(w.Addr)
	if !on[0].usable() {
		return say(executor.Degraded, "address %s is on %s, but that interface %s", w.Addr, on[0].name, on[0].state()), all
	}
	return say(executor.Running, "address %s is on %s", own, on[0].name), all
}

// Start puts the address on the right interface. It refuses an address that another host on the network answers for,
// and moves one that is on the wrong local interface.
func (x *Addresses) Start(ctx context.Context, r executor.Resource) executor.Result {
	before, all := x.probe(ctx, r)
	if before.Status == executor.Unknown {
		return before
	}
	w, _ := r.IP.Wanted() // the probe has already parsed it
	on, bits, err := x.choose(ctx, r, all, w)
	if err != nil {
		return because(before, err)
	}
	fail := func(err error) executor.Result { return because(x.Probe(ctx, r), err) }
	if before.Status == executor.Stopped && !r.IP.Routed {
		if err := x.checkFree(ctx, r, w.Addr); err != nil {
			return fail(err)
		}
	}
	placed := false
	for _, i := range holders(all, w.Addr) {
		own, _ := i.carries(w.Addr)
		if placed = i == on && own.Bits() == bits; placed {
			continue
		}
		x.sys.log.Info("moving the address to another interface", "address", own.String(), "from", i.name, "to", on.name)
		if err := x.remove(ctx, r, i, w.Addr); err != nil {
			return fail(err)
		}
	}
	if !placed {
		if err := x.add(ctx, r, on, netip.PrefixFrom(w.Addr, bits), wantedFirst(r.IP, all, w.Addr)); err != nil {
			return fail(err)
		}
	}
	return x.finish(ctx, r, w)
}

// wantedFirst reports whether a new address should come first on its interface, which makes it the source address
// there. It should if the network's distribution preference wants a service IP as the source and no more preferred one
// is on this node. An existing address is not moved when a better one arrives or the one ahead of it leaves, because it
// would briefly be missing.
func wantedFirst(a *executor.Address, all []*netif, addr netip.Addr) bool {
	if a.NeverSource || addr.Is6() {
		return false
	}
	for _, text := range a.Sources {
		s, err := netip.ParseAddr(text)
		if err != nil || s.Is6() {
			continue
		}
		if s.Unmap() == addr {
			return true
		}
		if len(holders(all, s.Unmap())) > 0 {
			return false
		}
	}
	return false
}

// noSource explains why the address cannot become the node's source address, if that is wanted. The address is still
// brought up, because it matters more that clients can reach it.
func noSource(a *executor.Address, w executor.WantedAddress) error {
	if w.Addr.Is4() || len(a.Sources) == 0 || a.NeverSource {
		return nil
	}
	return fmt.Errorf("address %s cannot become the source of this node's connections, as distribution %s of network %s asks, because Holdfast "+
		"can do this on AIX for IPv4 only; choose a distribution without a source, or use another network for the address",
		w.Addr, a.Distribution, a.Network)
}

// finish checks that the address is where it was put, and that the interface's first address, the source of the node's
// own connections, is the intended one.
func (x *Addresses) finish(ctx context.Context, r executor.Resource, w executor.WantedAddress) executor.Result {
	res, all := x.probe(ctx, r)
	if res.Status != executor.Running {
		return because(res, fmt.Errorf("address %s was configured but does not work: %s", w.Addr, res.Detail))
	}
	wanted := wantedFirst(r.IP, all, w.Addr)
	if err := noSource(r.IP, w); err != nil {
		x.sys.log.Warn("the service address cannot become the source of this node's connections", "address", w.Addr.String(), "cause", err.Error())
		res.Detail += "; " + err.Error()
	}
	for _, i := range holders(all, w.Addr) {
		first := slices.IndexFunc(i.addresses, func(p netip.Prefix) bool { return p.Addr().Is4() == w.Addr.Is4() })
		stands := len(i.addresses) > 1 && first >= 0 && i.addresses[first].Addr() == w.Addr
		switch {
		case stands && !wanted:
			x.sys.log.Warn("the service address is the first on its interface, so that connections of this node will come from it",
				"address", w.Addr.String(), "interface", i.name)
			res.Detail += "; it is the first address there, so that connections of this node come from it"
		case stands:
			res.Detail += fmt.Sprintf("; it is the first address there, so that connections of this node through %s come from it (%s)", i.name, r.IP.Distribution)
		case wanted && len(i.addresses) > 1:
			x.sys.log.Warn("the service address is not the first on its interface, so that connections of this node do not come from it",
				"address", w.Addr.String(), "interface", i.name, "distribution", r.IP.Distribution)
			res.Detail += fmt.Sprintf("; it is not the first address there, so that connections of this node do not come from it, although %s asks for it", r.IP.Distribution)
		}
	}
	return res
}

// add puts the address on the interface, before or after the existing addresses.
func (x *Addresses) add(ctx context.Context, r executor.Resource, on *netif, p netip.Prefix, first bool) error {
	args := []string{on.name, "inet6", p.String(), "alias"}
	if p.Addr().Is4() {
		word := "alias"
		if first {
			word = "firstalias"
		}
		args = []string{on.name, word, p.Addr().String(), "netmask", netmask(p.Bits())}
	}
	if o := x.sys.do(ctx, r, "alias", "ifconfig", args...); o.Err != nil {
		return fmt.Errorf("add %s to %s: %w", p, on.name, failed(o))
	}
	return nil
}

// remove deletes the alias. The argument order matters, because the other order left a route behind (APAR IV21533).
func (x *Addresses) remove(ctx context.Context, r executor.Resource, i *netif, a netip.Addr) error {
	args := []string{i.name, "delete", a.String()}
	if a.Is6() {
		args = []string{i.name, "inet6", "delete", a.String()}
	}
	if o := x.sys.do(ctx, r, "delete", "ifconfig", args...); o.Err != nil {
		return fmt.Errorf("remove %s from %s: %w", a, i.name, failed(o))
	}
	return nil
}

// checkFree checks that no other host has the address. It deletes the cached neighbour entry (which may point to the
// address's previous node), triggers a new lookup, and then reads the table to see whether any host answered.
func (x *Addresses) checkFree(ctx context.Context, r executor.Resource, a netip.Addr) error {
	if x.sys.o.ProbeWait < 0 {
		return nil
	}
	tool := "arp"
	if a.Is6() {
		tool = "ndp"
	}
	_ = x.sys.ask(ctx, r, tool, "-d", a.String()) // fails if there is no such entry
	x.sys.o.Poke(a)
	if sleep.For(ctx, x.sys.o.ProbeWait) != nil {
		return fmt.Errorf("check whether another machine uses address %s: %w", a, context.Cause(ctx))
	}
	o := x.sys.ask(ctx, r, tool, "-an")
	if o.Err != nil {
		return fmt.Errorf("check whether another machine uses address %s: %w", a, failed(o))
	}
	if who, ok := parseARP(o.Output)[a]; ok {
		return fmt.Errorf("address %s was not configured because it is in use on the network: %s answers for it", a, who)
	}
	return nil
}

// Stop removes the address from all interfaces and checks that it is gone.
func (x *Addresses) Stop(ctx context.Context, r executor.Resource) executor.Result {
	before, all := x.probe(ctx, r)
	if before.Status == executor.Unknown || before.Status == executor.Stopped {
		return before
	}
	w, _ := r.IP.Wanted()
	var errs []error
	for _, i := range holders(all, w.Addr) {
		errs = append(errs, x.remove(ctx, r, i, w.Addr))
	}
	res := x.Probe(ctx, r)
	if res.Status != executor.Stopped {
		return because(res, errors.Join(append(errs, fmt.Errorf("address %s was not removed: %s", w.Addr, res.Detail))...))
	}
	return res
}

// Announce reconfigures the address in place, which makes AIX announce it again.
func (x *Addresses) Announce(ctx context.Context, r executor.Resource) error {
	if r.IP.Routed {
		return nil
	}
	res, all := x.probe(ctx, r)
	if res.Status != executor.Running {
		return fmt.Errorf("announce the address: %s", res.Detail)
	}
	w, _ := r.IP.Wanted()
	on := holders(all, w.Addr)[0]
	own, _ := on.carries(w.Addr)
	first := slices.IndexFunc(on.addresses, func(p netip.Prefix) bool { return p.Addr().Is4() })
	return x.add(ctx, r, on, own, first >= 0 && on.addresses[first] == own && wantedFirst(r.IP, all, w.Addr))
}
