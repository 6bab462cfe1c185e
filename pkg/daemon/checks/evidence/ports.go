package evidence

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
)

const (
	maxPorts = 16
	// Ports come and go. One that the group had from the beginning counts at once, and a later one after this time.
	learnedAfter = 2 * time.Minute
	// Tolerated is how long a port may be closed, or its application busy, as during a reload.
	Tolerated = 9 * time.Second
)

// A Port is where a group listens.
type Port struct {
	At netip.AddrPort `json:"at"`
	// Own means that the group's start binds it, so it must be free on a standby.
	Own bool `json:"own,omitempty"`
	// Public means that it gets the connections to a service address, or to any address.
	Public bool `json:"public,omitempty"`
	// Standing means that the processes of a condition have it, so a standby's must have it too.
	Standing bool `json:"standing,omitempty"`
	// Of names those processes if the condition is a command, which may pass where they do not run.
	Of string `json:"of,omitempty"`

	app string // whose it is, on the holder
}

type listener struct {
	tcpconn.Listener
	holders []int // the group's processes that have it
}

// port is what the holder remembers of one.
type port struct {
	since   time.Time
	learned bool
	queued  bool
	waiting map[tcpconn.Conn]time.Time // the connections that were not accepted, since when
}

// listeners leaves out the ports that the kernel has chosen, because they differ after each start.
func (e *Evidence) listeners() ([]listener, error) {
	if e.needs.Ports.Listeners == nil {
		return nil, errors.New("the ports, which this system does not show")
	}
	first, last, err := e.needs.Ports.Ephemeral()
	if err != nil || first <= 1024 || int(last)-int(first) > 40_000 { // a busy server may have given nearly all ports to the range
		first, last = 32768, 60999
	}
	all, err := e.needs.Ports.Listeners()
	var out []listener
	for _, l := range all {
		if p := l.At.Port(); p < first || p > last {
			out = append(out, listener{Listener: l})
		}
	}
	return out, err
}

func serviceAddresses(d *cluster.Definition, g *cluster.ResourceGroup, node string) (out []netip.Addr) {
	for _, name := range d.ServiceIPsOn(g, node) {
		if a, err := netip.ParseAddr(d.ServiceIP(name).Address); err == nil {
			out = append(out, a)
		}
	}
	return out
}

// portsOf returns the listeners of the group's processes. If it has none, any at its service addresses are the service.
func (e *Evidence) portsOf(uses *drift.Group, addresses []netip.Addr, all []listener) (public map[uint16][]listener, ports []Port) {
	public = map[uint16][]listener{}
	add := func(l listener, own, standing bool, of, app string) {
		p := Port{At: l.At, app: app, Own: own && !slices.Contains(e.holder.ofInit, l.Inode), Standing: standing, Of: of,
			Public: slices.ContainsFunc(addresses, l.Serves) || len(addresses) == 0 && l.At.Addr().IsUnspecified()}
		if p.Public && (len(public) < maxPorts || public[l.At.Port()] != nil) {
			public[l.At.Port()] = append(public[l.At.Port()], l)
		}
		if !slices.Contains(ports, p) && len(ports) < 2*maxPorts {
			ports = append(ports, p)
		}
	}
	slices.SortFunc(all, func(a, b listener) int { return cmp.Or(cmp.Compare(a.At.Port(), b.At.Port()), a.At.Compare(b.At)) })
	processes := false
	for i := range uses.Applications {
		a := &uses.Applications[i]
		processes = processes || a.Running.Oldest != 0
		of := ""
		if a.Inferred {
			of = a.Standing[0]
		}
		for _, l := range all {
			if l.holders = a.Running.Sockets[l.Inode]; l.holders != nil {
				add(l, !a.Everywhere, a.Everywhere && !a.OwnFiles, of, a.Name)
			}
		}
	}
	for _, l := range all {
		if !processes && slices.Contains(addresses, l.At.Addr()) {
			add(l, false, false, "", "")
		}
	}
	return public, ports
}

// watchPorts finds out whether the group still listens, and accepts connections.
func (s *sight) watchPorts(d *cluster.Definition, g *cluster.ResourceGroup, h *holding, all []listener) {
	public, ports := s.portsOf(h.uses, serviceAddresses(d, g, s.Name()), all)
	s.holder.mu.Lock()
	h.listening = ports
	s.holder.mu.Unlock()

	if _, cleared := s.clearedPorts.LoadAndDelete(g.Name); cleared || len(h.ports) == 0 || h.restarted && len(public) > 0 {
		h.ports, h.restarted = map[uint16]*port{}, false
		for number := range public {
			h.ports[number] = &port{since: time.Now(), learned: true}
		}
	}
	var f fact
	open := slices.Sorted(maps.Keys(public))
	for _, number := range open {
		p := cmp.Or(h.ports[number], &port{since: time.Now()})
		h.ports[number], p.learned = p, p.learned || time.Since(p.since) >= learnedAfter
		if x, hangs := s.hangs(number, p, public[number]); hangs {
			f.findings = append(f.findings, x)
		}
	}
	f.findings = append(f.findings, s.closed(h, public)...)
	switch {
	case len(open) > 0:
		f.text = "listens on " + portList(open)
	case len(f.findings) > 0:
		f.text = "listens on no port"
	case len(ports) == 0:
		f.unchecked = []string{"whether it answers: it has no TCP port"}
	case s.unreachable(d, g, h.uses):
		f.text = "listens at no service address"
		f.findings = append(f.findings, finding{kind: problem.NoPortAtAddress, subject: subjectOf(ports[0].At.Port()), patience: likelyAfter,
			fault: "is open only at " + ports[0].At.Addr().String()})
	default:
		f.unchecked = []string{"whether clients reach it: it listens at " + ports[0].At.String() + ", and at no service address"}
	}
	for _, number := range declaredPorts(d, g) { // a condition passes at any address of the node
		i := slices.IndexFunc(ports, func(p Port) bool { return p.At.Port() == number })
		if i >= 0 && public[number] == nil && len(g.ServiceIPs) > 0 {
			f.text = cmp.Or(f.text, "listens at no service address")
			f.findings = slices.DeleteFunc(f.findings, func(x finding) bool { return x.kind == problem.NoPortAtAddress })
			f.findings = append(f.findings, finding{kind: problem.PortElsewhere, subject: subjectOf(number), patience: Tolerated,
				fault: "is open only at " + ports[i].At.Addr().String()})
		}
	}
	f.findings = slices.Concat(f.findings, s.serviceFaults(h), s.missedReloads(d, g.Name), s.unsavedBinding(serviceAddresses(d, g, s.Name()), ports),
		s.ownFaults(s.usedHere(d, h)), s.unknownAddresses(d, g))
	s.conclude(key{api.FactAnswers, g.Name}, f)
}

// unreachable reports whether a group has service addresses at which nothing of it can be reached, as when a database still
// listens on localhost. It reports false if anything else could be the service: an export, an application without a port of
// its own, datagrams, a port in the kernel's range, or another program that listens at such an address.
func (s *sight) unreachable(d *cluster.Definition, g *cluster.ResourceGroup, uses *drift.Group) bool {
	addresses := serviceAddresses(d, g, s.Name())
	if len(addresses) == 0 || len(g.NFSExports) > 0 {
		return false
	}
	all, err := s.needs.Ports.Listeners()
	if err != nil || slices.ContainsFunc(all, func(l tcpconn.Listener) bool { return slices.Contains(addresses, l.At.Addr()) }) {
		return false
	}
	return !slices.ContainsFunc(uses.Applications, func(a drift.Application) bool {
		own := slices.DeleteFunc(slices.Clone(all), func(l tcpconn.Listener) bool { return a.Running.Sockets[l.Inode] == nil })
		serves := func(l tcpconn.Listener) bool { return slices.ContainsFunc(addresses, l.Serves) }
		return len(own) == 0 || slices.ContainsFunc(own, serves) || see(s, drift.Receives, a.Running.Sockets)
	})
}

// declaredPorts lists the ports of the group's conditions that name no host, and so stand for the service.
func declaredPorts(d *cluster.Definition, g *cluster.ResourceGroup) (ports []uint16) {
	for _, name := range g.Conditions {
		if c := d.Condition(name); c != nil && c.Port != 0 && c.Host == "" {
			ports = append(ports, uint16(c.Port)) //nolint:gosec // the definition is valid
		}
	}
	return ports
}

// closed returns the learned ports that are gone. While others are left, a change of the configuration explains that.
func (s *sight) closed(h *holding, public map[uint16][]listener) (found []finding) {
	for _, number := range slices.Sorted(maps.Keys(h.ports)) {
		p, kind := h.ports[number], problem.PortClosed
		switch {
		case public[number] != nil:
			continue
		case !p.learned || len(public) > 0 && s.reconfigured(h, p):
			delete(h.ports, number)
			continue
		case len(public) == 0:
			kind = problem.AllPortsClosed
		}
		found = append(found, finding{kind: kind, subject: subjectOf(number), fault: "is closed", patience: Tolerated})
	}
	return found
}

// reconfigured reports whether the configuration has changed since the port was first seen.
func (s *sight) reconfigured(h *holding, p *port) bool {
	return see(s, drift.ChangedSince, drift.Since{Group: *h.uses, Time: p.since})
}

func subjectOf(port uint16) string { return fmt.Sprint("port ", port) }

// hangs needs no connection of its own: the kernel completes those of a hung application, and keeps them in a queue.
func (e *Evidence) hangs(number uint16, p *port, listeners []listener) (x finding, hangs bool) {
	x = finding{kind: problem.ServiceSilent, subject: subjectOf(number)}
	queued, stopped, running := false, false, false
	for _, l := range listeners {
		queued, x.hung = queued || l.Queued > 0, append(x.hung, l.holders...)
		for _, pid := range l.holders {
			if !running {
				alive, isStopped := e.needs.Processes.State(pid)
				stopped, running = stopped || alive && isStopped, alive && !isStopped
			}
		}
	}
	before := p.waiting
	if p.waiting = nil; queued && p.queued { // a busy server often has a queue for a moment, and the search reads all connections
		list, _ := e.needs.Ports.Unaccepted(number) // the next round asks again
		p.waiting = map[tcpconn.Conn]time.Time{}
		for _, c := range list {
			p.waiting[c] = cmp.Or(before[c], time.Now())
			hangs = hangs || time.Since(p.waiting[c]) >= Tolerated
		}
	}
	if p.queued, x.fault = queued, "has connections that the application does not accept"; stopped && !running {
		x.fault, x.patience, hangs = "belongs to processes that a signal or a debugger has stopped", Tolerated, true
	}
	return x, hangs
}
