package evidence

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Some faults need no comparison, and may be the same on all nodes. Each node looks for them in what the group uses.

// maxSharing bounds the sockets at one address that are compared with each other.
const maxSharing = 16

// ownFaults serves the holder and the standbys.
func (s *sight) ownFaults(uses *drift.Description) (found []finding) {
	var shown []drift.File
	for i := range uses.Files {
		if uses.Files[i].Shown {
			shown = append(shown, uses.Files[i])
		}
	}
	if len(shown) > 0 {
		for _, x := range see(s, drift.Expiring, shown) {
			kind, verb := problem.CertificateEnds, "expires"
			if x.Past {
				kind, verb = problem.CertificateEnded, "expired"
			}
			if x.List {
				kind = problem.RevocationListEnds
			}
			found = append(found, finding{kind: kind, subject: x.Path, patience: likelyAfter, fault: verb + " at " + x.At.UTC().Format(time.RFC3339)})
		}
	}
	return slices.Concat(found, s.endingLogins(uses.Accounts), s.strays(uses.Loads))
}

// endingLogins finds the users that su refuses, or soon will.
func (s *sight) endingLogins(accounts []drift.Account) (found []finding) {
	var names []string
	for _, a := range accounts {
		if a.Login {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	for _, x := range see(s, drift.Logins, names) {
		fault := "expires at " + x.At.UTC().Format(time.RFC3339)
		if x.Past {
			fault = "has expired"
		}
		found = append(found, finding{kind: problem.AccountEnds, subject: x.Path, patience: likelyAfter,
			fault: phrase.If(x.Password, "has a password that ") + fault + ", and su refuses it from then on"})
	}
	return found
}

// strays finds a second server with an old configuration. The kernel gives it a share of the new connections.
func (s *sight) strays(loads []drift.Load) (found []finding) {
	if len(loads) == 0 || s.needs.Processes == nil || s.needs.Census == nil {
		return nil
	}
	all, _ := s.listeners() // the look at the ports reports an error
	shared := map[netip.AddrPort][]uint32{}
	for _, l := range all {
		shared[l.At] = append(shared[l.At], l.Inode)
	}
	if maps.DeleteFunc(shared, func(_ netip.AddrPort, inodes []uint32) bool { return len(inodes) < 2 }); len(shared) == 0 {
		return nil
	}
	byProgram := map[string][]drift.Load{}
	for _, x := range loads {
		byProgram[x.Processes] = append(byProgram[x.Processes], x)
	}
	for _, program := range slices.Sorted(maps.Keys(byProgram)) {
		holders := see(s, drift.Inspect, s.running(strings.Split(program, ","))).Sockets
		for _, at := range slices.SortedFunc(maps.Keys(shared), netip.AddrPort.Compare) {
			var sockets [][]int
			for _, inode := range shared[at] {
				if pids := holders[inode]; pids != nil && len(sockets) < maxSharing &&
					!slices.ContainsFunc(sockets, func(known []int) bool { return slices.Equal(known, pids) }) {
					sockets = append(sockets, pids)
				}
			}
			if len(sockets) < 2 {
				continue
			}
			if x := see(s, drift.Stray, drift.Sharing{Loads: byProgram[program], Sockets: sockets}); x.PID != 0 {
				found = append(found, finding{kind: problem.StrayServer, subject: subjectOf(at.Port()), program: program, patience: likelyAfter,
					fault: fmt.Sprintf("is also open in process %d, which began before the last change of %s", x.PID, x.Missed.What())})
				break
			}
		}
	}
	return found
}

// usedHere returns the description that a standby has last asked for. If none asks, the holder makes one now and then,
// and more often while a file has drifted.
func (s *sight) usedHere(d *cluster.Definition, h *holding) *drift.Description {
	s.holder.mu.Lock()
	latest, age := h.latest, time.Since(h.latestAt)
	s.holder.mu.Unlock()
	if latest == nil && time.Since(h.since) < leftAlone+2*compareEvery {
		return &drift.Description{}
	}
	if age > askEvery || age > 3*compareEvery/2 && len(s.acceptance.drifted(h.group)) > 0 {
		now := s.describe(d, h, false)
		if latest = &now.Description; s.err == nil {
			s.keepLatest(h, latest)
		}
	}
	return latest
}

func (e *Evidence) keepLatest(h *holding, d *drift.Description) {
	e.holder.mu.Lock()
	defer e.holder.mu.Unlock()
	h.latest, h.latestAt = d, time.Now()
}

// unknownAddresses notes the holder's further addresses beside a service address. That is no fault, because nothing tells
// one that clients use from one for management or backups. IPv6 makes such addresses by itself.
func (s *sight) unknownAddresses(d *cluster.Definition, g *cluster.ResourceGroup) (notes []finding) {
	service := serviceAddresses(d, g, s.Name())
	if s.needs.Addresses == nil || len(service) == 0 {
		return nil
	}
	for _, p := range s.undefined() {
		if a := p.Addr(); a.Is4() && !a.IsLoopback() && slices.ContainsFunc(service, p.Contains) {
			notes = append(notes, finding{subject: "the address " + a.String(),
				fault: "is not known to the cluster, so it would not move. If clients use it, add it to the group"})
		}
	}
	return notes
}

// undefinedAddresses lists this machine's addresses that the definition does not have.
func (e *Evidence) undefinedAddresses(d *cluster.Definition) []netip.Prefix {
	defined := map[string]bool{}
	for _, ip := range d.ServiceIPs {
		defined[member.PlainAddress(ip.Address)] = true
	}
	for _, ip := range d.PersistentIPs {
		defined[member.PlainAddress(ip.Address)] = true
	}
	for i := range d.Nodes {
		for _, address := range d.Nodes[i].Addresses {
			defined[member.PlainAddress(address)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(e.needs.Addresses()), func(p netip.Prefix) bool { return defined[p.Addr().String()] })
}

// OwnAddresses lists this machine's addresses, or none if it cannot.
func OwnAddresses() (list []netip.Prefix) {
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			list = append(list, p)
		}
	}
	return list
}
