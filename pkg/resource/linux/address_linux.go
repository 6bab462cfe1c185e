package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Addresses is the executor of service or persistent addresses. It is also an executor.Announcer.
type Addresses struct {
	listing syncs.Reading[[]*netInterface]

	kind executor.Kind
	wait time.Duration
	log  *slog.Logger

	routes   routeReadings
	speakers speakers

	mu        sync.Mutex
	announces map[netip.Addr]*announcement
	prepared  map[netip.Addr]*preparation
	coming    map[netip.Addr]int // addresses being added, with the target interface's index
	closed    bool
}

// A preparation is a probe made in advance.
type preparation struct {
	index int // of the interface
	begun time.Time
	done  chan struct{} // closed when the probe finishes
	free  bool          // nobody answered; read it after done
}

// changes serialises address changes in this process. The kernel removes related addresses together, and restoring them
// after one removal must not bring back an address that another is removing. It is held only for a few netlink calls,
// never while waiting.
var changes sync.Mutex

// An announcement is repeated in the background until it completes or is stopped.
type announcement struct {
	cancel context.CancelFunc
	done   chan struct{}
}

func (a *announcement) stop() {
	a.cancel()
	<-a.done
}

var (
	_ executor.Executor  = (*Addresses)(nil)
	_ executor.Announcer = (*Addresses)(nil)
	_ executor.Preparer  = (*Addresses)(nil)
	_ executor.Mover     = (*Addresses)(nil)
	_ executor.Witness   = (*Addresses)(nil)
)

// NewServiceIP returns the executor of service addresses. Close it to stop its announcements.
func NewServiceIP(o AddressOptions) *Addresses { return newAddresses(executor.KindServiceIP, o) }

// NewPersistentIP returns the executor of persistent addresses. Close it to stop its announcements.
func NewPersistentIP(o AddressOptions) *Addresses { return newAddresses(executor.KindPersistentIP, o) }

func newAddresses(kind executor.Kind, o AddressOptions) *Addresses {
	o.ProbeWait = cmp.Or(o.ProbeWait, DefaultProbeWait)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Addresses{kind: kind, wait: o.ProbeWait, log: o.Logger.With("component", "address"),
		announces: map[netip.Addr]*announcement{}, prepared: map[netip.Addr]*preparation{}, coming: map[netip.Addr]int{}}
}

// Kind returns the kind of service or persistent addresses.
func (x *Addresses) Kind() executor.Kind { return x.kind }

// Close stops the background announcements and waits for them. Addresses stay where they are.
func (x *Addresses) Close() {
	x.mu.Lock()
	x.closed = true
	all := x.announces
	x.announces = map[netip.Addr]*announcement{}
	x.mu.Unlock()
	for _, a := range all {
		a.stop()
	}
	x.speakers.close()
}

// Validate checks that this node has an interface for the address. A link that is currently down is not an error in the
// definition.
func (x *Addresses) Validate(_ context.Context, r executor.Resource) error {
	all, err := x.interfacesFor(r.IP)
	if err != nil {
		return err
	}
	c, err := choose(all, r.IP)
	if c.on != nil {
		return checkNoGateway(r.IP)
	}
	return err
}

// checkNoGateway refuses a routed address through which the node reaches other networks. No ARP probe protects a
// routed address, and each node that took this one would cut itself off.
func checkNoGateway(a *executor.Address) error {
	w, err := a.Wanted()
	if err != nil || !a.Routed {
		return err
	}
	for device, gateways := range host.Gateways() {
		if slices.Contains(gateways, w.Addr) {
			return fmt.Errorf("address %s of %s is this node's default gateway on %s: choose another address", w.Addr, a.Label, device)
		}
	}
	return nil
}

// Probe looks for the address on all interfaces.
func (x *Addresses) Probe(_ context.Context, r executor.Resource) executor.Result {
	w, err := r.IP.Wanted()
	if err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	all, err := x.interfacesFor(r.IP)
	if err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	return describe(w.Addr, holders(all, w.Addr))
}

// describe returns the probe result for an address that is on the given interfaces.
func describe(addr netip.Addr, on []*netInterface) executor.Result {
	switch {
	case len(on) == 0:
		return executor.Result{Status: executor.Stopped, Detail: fmt.Sprintf("no interface has address %s", addr)}
	case len(on) > 1:
		return executor.Result{Status: executor.Degraded,
			Detail: fmt.Sprintf("several interfaces have address %s: %s", addr, names(on))}
	case !on[0].usable():
		return executor.Result{Status: executor.Degraded,
			Detail: fmt.Sprintf("address %s is on %s, but that interface %s", addr, on[0].name, on[0].state())}
	}
	own, _ := on[0].carries(addr)
	return executor.Result{Status: executor.Running, Detail: fmt.Sprintf("address %s is on %s", own.prefix, on[0].name)}
}

// Start puts the address on the right interface and announces it. It refuses an address that another host on the
// network answers for, and moves one that is on the wrong local interface.
func (x *Addresses) Start(ctx context.Context, r executor.Resource) executor.Result {
	all, err := x.interfacesFor(r.IP)
	if err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	if err := checkNoGateway(r.IP); err != nil {
		return x.failed(ctx, r, err)
	}
	c, arrived, err := x.reserve(all, r.IP)
	if err != nil {
		return x.failed(ctx, r, err)
	}
	defer arrived()
	w, _ := r.IP.Wanted() // reserve has already parsed it
	if len(holders(all, w.Addr)) == 0 && !r.IP.Routed {
		if err := x.checkFree(ctx, c.on, all, w); err != nil {
			return x.failed(ctx, r, err)
		}
	}
	if err := x.place(c, r.IP, w.Addr); err != nil {
		return x.failed(ctx, r, err)
	}
	source := x.settleSource(r.IP, w)
	if err := x.announce(r.IP, c.on, w.Addr); err != nil {
		x.log.Warn("the address could not be announced; neighbours may use the old interface for a while", "address", w.Addr.String(),
			"cause", err.Error())
	}
	res := x.Probe(ctx, r)
	if res.Status != executor.Running {
		res.Err = fmt.Errorf("address %s was configured but does not work: %s", w.Addr, res.Detail)
		return res
	}
	res.Detail += ": " + c.why + source
	return res
}

// Relocate moves the address to a healthy interface on its network, if its current interface is unhealthy.
//
// This cannot put the address on two machines: it stays on this one, whose lease covers it before, during and after the
// move, and a caller relocates only addresses that it holds. There is no probe for whether the address is free, because
// this node is entitled to answer for it. The address is removed from the old interface first, even from one without a
// carrier, where it would otherwise stay configured. So it is briefly nowhere, but never on two interfaces. If it
// cannot be removed from the old interface, it is not added to another.
func (x *Addresses) Relocate(ctx context.Context, r executor.Resource) (executor.Relocation, error) {
	all, err := x.interfacesFor(r.IP)
	if err != nil {
		return executor.Relocation{}, err
	}
	c, arrived, err := x.reserve(all, r.IP)
	if err != nil {
		return executor.Relocation{}, err
	}
	defer arrived()
	w, _ := r.IP.Wanted() // reserve has already parsed it
	held := holders(all, w.Addr)
	if len(held) == 1 && slices.ContainsFunc(c.also, func(i *netInterface) bool { return i.index == held[0].index }) {
		return executor.Relocation{From: held[0].name, To: held[0].name, Why: held[0].name + " has it already"}, nil
	}
	m := executor.Relocation{From: names(held), To: c.on.name, Why: c.why}
	if err := x.place(c, r.IP, w.Addr); err != nil {
		return m, err
	}
	x.settleSource(r.IP, w)
	if err := x.announce(r.IP, c.on, w.Addr); err != nil {
		x.log.Warn("the address could not be announced; neighbours may use the old interface for a while", "address", w.Addr.String(),
			"cause", err.Error())
	}
	if res := x.Probe(ctx, r); res.Status != executor.Running {
		return m, fmt.Errorf("address %s was moved to %s but does not work: %s", w.Addr, c.on.name, res.Detail)
	}
	m.Moved = true
	return m, nil
}

// reserve chooses the interface for an address, and counts the address on it for other choices until arrived is called.
// Addresses are started in parallel, and each must see where the others go. An address that is already on a good enough
// interface stays there.
func (x *Addresses) reserve(all []*netInterface, a *executor.Address) (c choice, arrived func(), err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	w, err := a.Wanted()
	if err != nil {
		return c, nil, err
	}
	for addr, index := range x.coming {
		for _, i := range all {
			if _, there := i.carries(addr); i.index == index && !there && addr != w.Addr {
				i.addresses = append(i.addresses, ifAddress{prefix: netip.PrefixFrom(addr, addr.BitLen()), secondary: true})
			}
		}
	}
	if c, err = choose(all, a); err != nil {
		return c, nil, err
	}
	for _, i := range c.also { // do not move it between equally good interfaces
		if _, ok := i.carries(w.Addr); ok {
			c.on, c.prefix, c.why = i, w.PrefixOn(i.prefixes()), i.name+" has it already"
		}
	}
	x.coming[w.Addr] = c.on.index
	return c, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		delete(x.coming, w.Addr)
	}, nil
}

// failed returns the result of a start that failed with err, including the current state.
func (x *Addresses) failed(ctx context.Context, r executor.Resource, err error) executor.Result {
	res := x.Probe(ctx, r)
	return executor.Result{Status: res.Status, Detail: err.Error(), Err: err}
}

// Prepare probes whether the address is free, so that a Start within preparedFor need not wait for a probe. A reply is
// not remembered, because the address may still be on the node that is about to release it, so Start probes again.
//
// It applies only to IPv4, whose probe names no sender. Two nodes that solicit the same IPv6 address at once each
// conclude that the other is about to use it, and a node that is only preparing must not block another node's start.
func (x *Addresses) Prepare(ctx context.Context, r executor.Resource) {
	all, err := x.interfacesFor(r.IP)
	if err != nil {
		return
	}
	c, err := choose(all, r.IP)
	if err != nil {
		return
	}
	w, _ := r.IP.Wanted()
	if w.Addr.Is6() || r.IP.Routed || len(holders(all, w.Addr)) > 0 {
		return
	}
	x.mu.Lock()
	if p := x.prepared[w.Addr]; x.closed || p != nil && p.index == c.on.index && time.Since(p.begun) < preparedFor {
		x.mu.Unlock()
		return
	}
	p := &preparation{index: c.on.index, begun: time.Now(), done: make(chan struct{})}
	x.prepared[w.Addr] = p
	x.mu.Unlock()
	defer close(p.done)
	who, err := inUse(ctx, c.on, ownAddresses(all), w.Addr, x.wait)
	p.free = err == nil && who == nil && ctx.Err() == nil
}

// foundFree consumes the outcome of a preparation, and reports whether it recently found the address free.
func (x *Addresses) foundFree(ctx context.Context, on *netInterface, addr netip.Addr) bool {
	x.mu.Lock()
	p := x.prepared[addr]
	delete(x.prepared, addr)
	x.mu.Unlock()
	if p == nil || p.index != on.index || time.Since(p.begun) >= preparedFor {
		return false
	}
	select {
	case <-p.done:
		return p.free
	case <-ctx.Done():
		return false
	}
}

// Others probes once for other hosts that answer for an address. It applies only to IPv4: a host that takes an IPv6
// address probes for it first, and this node's kernel answers. Our own IPv6 probe could also block another node's start
// (see Prepare).
func (x *Addresses) Others(ctx context.Context, r executor.Resource) (string, error) {
	w, err := r.IP.Wanted()
	if err != nil || w.Addr.Is6() || r.IP.Routed {
		return "", err
	}
	all, err := x.interfacesWithin(time.Second, r.IP) // a scan asks this of one address after the other
	if err != nil {
		return "", err
	}
	on := holders(all, w.Addr)
	if c, _ := choose(all, r.IP); len(on) == 0 && c.on != nil {
		on = append(on, c.on)
	}
	for _, i := range on {
		if !i.usable() {
			continue
		}
		if who, err := inUse(ctx, i, ownAddresses(all), w.Addr, x.wait); err != nil || who != nil {
			return who.String(), err
		}
	}
	return "", nil
}

func ownAddresses(all []*netInterface) []net.HardwareAddr {
	var own []net.HardwareAddr
	for _, i := range all {
		own = append(own, i.mac)
	}
	return own
}

func (x *Addresses) checkFree(ctx context.Context, on *netInterface, all []*netInterface, w executor.WantedAddress) error {
	addr := w.Addr
	if x.foundFree(ctx, on, addr) {
		return nil
	}
	who, err := inUse(ctx, on, ownAddresses(all), addr, x.wait)
	if err != nil {
		return fmt.Errorf("check whether another machine uses address %s: %w", addr, err)
	}
	if who == nil {
		return nil
	}
	err = fmt.Errorf("address %s was not configured because it is in use on the network: %s answers for it on %s", addr, who, on.name)
	if w.Node.Is4() {
		if proxy, _ := inUse(ctx, on, ownAddresses(all), w.Node, x.wait); slices.Equal(proxy, who) {
			return fmt.Errorf("%w. %s", err, executor.RoutedHint)
		}
	}
	return err
}

// place adds the address where it belongs and removes it where it does not.
func (x *Addresses) place(c choice, wanted *executor.Address, addr netip.Addr) error {
	changes.Lock()
	defer changes.Unlock()
	all, err := interfacesFor(wanted)
	if err != nil {
		return err
	}
	for _, i := range holders(all, addr) {
		own, _ := i.carries(addr)
		if i.index == c.on.index && own.prefix.Bits() == c.prefix {
			continue
		}
		x.log.Info("moving the address to another interface", "address", own.prefix.String(), "from", i.name, "to", c.on.name)
		if err := remove(i, own); err != nil {
			return err
		}
	}
	link, err := netlink.LinkByIndex(c.on.index)
	if err != nil {
		return fmt.Errorf("find interface %s: %w", c.on.name, err)
	}
	prefix := netip.PrefixFrom(addr, c.prefix)
	a := &netlink.Addr{IPNet: ipNet(prefix)}
	if addr.Is6() {
		// Skip duplicate address detection, which takes a second; we have already probed. Do not prefer the address as
		// a source, so that the node's own connections come from its own address.
		a.Flags = unix.IFA_F_NODAD
		a.ValidLft = math.MaxUint32
		if !hasOwnIn(c.on, prefix.Masked(), addr) && !wanted.NeverSource {
			a.PreferedLft = math.MaxUint32
		}
	}
	if err := netlink.AddrAdd(link, a); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("add %s to %s: %w%s", prefix, c.on.name, err, hint(err, addr))
	}
	return nil
}

func hint(err error, addr netip.Addr) string {
	switch {
	case errors.Is(err, unix.EACCES) && addr.Is6(), errors.Is(err, unix.EOPNOTSUPP) && addr.Is6():
		return " (IPv6 may be switched off on that interface)"
	case errors.Is(err, unix.EPERM):
		return " (the daemon needs CAP_NET_ADMIN)"
	}
	return ""
}

// Stop removes the address from all interfaces and checks that it is gone. Addresses that the kernel removes along with
// it are restored.
func (x *Addresses) Stop(ctx context.Context, r executor.Resource) executor.Result {
	w, err := r.IP.Wanted()
	if err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	x.quiet(w.Addr)
	err = removeEverywhere(r.IP, w.Addr)
	x.settleSource(r.IP, w)
	res := x.Probe(ctx, r)
	if res.Status != executor.Stopped {
		res.Err = errors.Join(err, fmt.Errorf("address %s was not removed: %s", w.Addr, res.Detail))
		return res
	}
	if err != nil {
		x.log.Warn("the address was removed, but a later step failed", "address", w.Addr.String(), "cause", err.Error())
	}
	return res
}

func removeEverywhere(a *executor.Address, addr netip.Addr) error {
	changes.Lock()
	defer changes.Unlock()
	all, err := interfacesFor(a)
	if err != nil {
		return err
	}
	var errs []error
	for _, i := range holders(all, addr) {
		for _, own := range i.addresses { // an agent may have added it with another prefix length
			if own.prefix.Addr() == addr {
				errs = append(errs, remove(i, own))
			}
		}
	}
	return errors.Join(errs...)
}

// remove takes the address off the interface. The kernel may remove secondary addresses of the subnet together with their
// primary one; those are kept. The caller holds changes.
func remove(i *netInterface, own ifAddress) error {
	link, err := netlink.LinkByIndex(i.index)
	if err != nil {
		return fmt.Errorf("find interface %s: %w", i.name, err)
	}
	var siblings []netip.Prefix
	for _, o := range i.addresses {
		if !own.secondary && o.secondary && o.prefix.Masked() == own.prefix.Masked() {
			siblings = append(siblings, o.prefix)
		}
	}
	if len(siblings) > 0 {
		path := "/proc/sys/net/ipv4/conf/" + strings.ReplaceAll(i.name, "/", ".") + "/promote_secondaries"
		if os.WriteFile(path, []byte("1"), 0) == nil {
			siblings = nil // the kernel keeps them; otherwise they are restored below
		}
	}
	err = netlink.AddrDel(link, &netlink.Addr{IPNet: ipNet(own.prefix)})
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
		return fmt.Errorf("remove %s from %s: %w", own.prefix, i.name, err)
	}
	var errs []error
	for _, s := range siblings {
		err := netlink.AddrAdd(link, &netlink.Addr{IPNet: ipNet(s)})
		if err != nil && !errors.Is(err, unix.EEXIST) {
			errs = append(errs, fmt.Errorf("restore %s on %s: %w", s, i.name, err))
		}
	}
	return errors.Join(errs...)
}

// Announce announces the address to the neighbours once. The caller repeats that for as long as its lease lasts.
func (x *Addresses) Announce(ctx context.Context, r executor.Resource) error {
	w, err := r.IP.Wanted()
	if err != nil || r.IP.Routed {
		return err
	}
	all, err := x.interfacesFor(r.IP)
	if err != nil {
		return err
	}
	on := holders(all, w.Addr)
	if len(on) != 1 {
		return fmt.Errorf("announce %s: %s", w.Addr, describe(w.Addr, on).Detail)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return x.speakers.announce(on[0], w.Addr)
}

func (x *Addresses) announce(wanted *executor.Address, i *netInterface, addr netip.Addr) error {
	if wanted.Routed {
		return nil
	}
	x.quiet(addr)
	first := x.speakers.announce(i, addr)
	ctx, cancel := context.WithCancel(context.Background())
	a := &announcement{cancel: cancel, done: make(chan struct{})}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed {
		cancel()
		return first
	}
	x.announces[addr] = a
	go x.repeat(ctx, a, i, addr)
	return first
}

// repeat announces the address again until the schedule is complete.
func (x *Addresses) repeat(ctx context.Context, a *announcement, i *netInterface, addr netip.Addr) {
	defer close(a.done)
	defer a.cancel()
	began := time.Now()
	for _, after := range announceAfter {
		t := time.NewTimer(time.Until(began.Add(after)))
		select {
		case <-ctx.Done():
			t.Stop()
			return
		case <-t.C:
		}
		if time.Since(began) > after+announceLate {
			break
		}
		if err := x.speakers.announce(i, addr); err != nil {
			x.log.Warn("the address could not be announced again", "address", addr.String(), "cause", err.Error())
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.announces[addr] == a {
		delete(x.announces, addr)
	}
}

// quiet stops the address's announcements. No further frame is sent after it returns.
func (x *Addresses) quiet(addr netip.Addr) {
	x.mu.Lock()
	a := x.announces[addr]
	delete(x.announces, addr)
	x.mu.Unlock()
	if a != nil {
		a.stop()
	}
}

// interfaces takes a snapshot of all network interfaces, in the order of their indexes.
func interfaces() ([]*netInterface, error) {
	links, err := retryDump(netlink.LinkList)
	if err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", err)
	}
	addrs, err := retryDump(func() ([]netlink.Addr, error) { return netlink.AddrList(nil, netlink.FAMILY_ALL) })
	if err != nil {
		return nil, fmt.Errorf("list the addresses of the network interfaces: %w", err)
	}
	byIndex := map[int]*netInterface{}
	var out []*netInterface
	for _, l := range links {
		at := l.Attrs()
		i := &netInterface{index: at.Index, mtu: at.MTU, name: at.Name, mac: at.HardwareAddr,
			up:        at.RawFlags&unix.IFF_UP != 0,
			carrier:   at.RawFlags&unix.IFF_LOWER_UP != 0,
			inward:    at.RawFlags&unix.IFF_LOOPBACK != 0 || l.Type() == "dummy" || l.Type() == "ipip",
			broadcast: at.RawFlags&unix.IFF_BROADCAST != 0 && at.RawFlags&unix.IFF_NOARP == 0 && len(at.HardwareAddr) == 6}
		i.memberOf, i.bond = at.MasterIndex, l.Type() == "bond" || l.Type() == "team"
		if at.NetNsID < 0 && l.Type() != "veth" { // otherwise the index is that of another namespace, or of a peer
			i.parent = at.ParentIndex
		}
		if member, ok := at.Slave.(*netlink.BondSlave); ok {
			i.givenUp = member.MiiStatus == netlink.BondLinkDown
		}
		byIndex[at.Index] = i
		out = append(out, i)
	}
	for _, a := range addrs {
		ip, ok := netip.AddrFromSlice(a.IP)
		bits, _ := a.Mask.Size()
		if i := byIndex[a.LinkIndex]; ok && i != nil {
			i.addresses = append(i.addresses, ifAddress{prefix: netip.PrefixFrom(ip.Unmap(), bits),
				secondary: a.Flags&unix.IFA_F_SECONDARY != 0 && ip.Unmap().Is4()})
		}
	}
	sort.Slice(out, func(a, b int) bool { return out[a].index < out[b].index })
	return out, nil
}

// interfacesFor returns a snapshot in which the interfaces that the definition assigns to the address are eligible,
// whatever their type.
func interfacesFor(a *executor.Address) ([]*netInterface, error) {
	all, err := interfaces()
	return eligible(all, a), err
}

// interfacesFor is like the function. Addresses that are started or checked side by side share the kernel's answer.
func (x *Addresses) interfacesFor(a *executor.Address) ([]*netInterface, error) {
	return x.interfacesWithin(0, a)
}

// interfacesWithin is like interfacesFor, and also takes an answer that is not older than age.
func (x *Addresses) interfacesWithin(age time.Duration, a *executor.Address) ([]*netInterface, error) {
	shared, err := x.listing.Within(age, interfaces)
	all := make([]*netInterface, len(shared))
	for k, i := range shared {
		all[k] = new(*i)
		all[k].addresses = slices.Clip(i.addresses) // reserve appends to it
	}
	return eligible(all, a), err
}

func eligible(all []*netInterface, a *executor.Address) []*netInterface {
	if w, bad := a.Wanted(); bad == nil {
		own, _, _ := candidatesFor(all, a, w) // callers that need an interface report the error
		for _, i := range own {
			i.inward = false
		}
	}
	return all
}

// retryDump repeats a listing that the kernel reports as interrupted by a change.
func retryDump[T any](list func() ([]T, error)) ([]T, error) {
	for try := 0; ; try++ {
		out, err := list()
		if try < 10 && errors.Is(err, netlink.ErrDumpInterrupted) {
			continue
		}
		return out, err
	}
}

// holders lists the interfaces that offer the address to the network.
func holders(all []*netInterface, addr netip.Addr) []*netInterface {
	var out []*netInterface
	for _, i := range all {
		if _, ok := i.carries(addr); ok && !i.inward {
			out = append(out, i)
		}
	}
	return out
}

func names(list []*netInterface) string {
	var out []string
	for _, i := range list {
		out = append(out, i.name)
	}
	return strings.Join(out, ", ")
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}
