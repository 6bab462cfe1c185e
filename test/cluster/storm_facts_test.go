package cluster

import (
	"slices"
	"time"
)

// The storm judges by what it has done itself, and by the ledger. This file derives from that what a cluster could do.
// It asks no daemon.

// A defect is a lasting condition of a node. The operations of an application are defects too.
type defect string

const (
	staysOff        defect = "stays off"
	cutOff          defect = "cut off"
	deaf            defect = "hears nothing" // it is cut off too
	gatewaySilent   defect = "the gateway answers nobody"
	cutLink         defect = "cut link" // of two nodes
	lossy           defect = "lossy"
	fullDisk        defect = "full disk"
	hungDisk        defect = "hung disk"
	noRepository    defect = "no repository"
	noFence         defect = "no fence device"
	fenceLies       defect = "the fence device lies"
	apiAway         defect = "the API is away"
	apiActsLate     defect = "the API acts late"
	routeWasStolen  defect = "somebody has changed the route"
	wrongClock      defect = "wrong clock"
	servicesStopped defect = "services stopped"
	unmanaged       defect = "unmanaged"
	empty           defect = "empty" // it has yet to join
	unfollowed      defect = "was restored, and has followed no primary since"

	// These stay once they have happened.
	wasReverted     defect = "was reverted"
	primaryWentBack defect = "the primary went back by seconds"
	leftInDoubt     defect = "went off while its monitor could not tell that the group was stopped"
	wasCold         defect = "no majority had running daemons"
	wasForced       defect = "the configuration was forced"
	votesHaveMoved  defect = "a room was away for long enough to lose its votes"
	wasUnmanaged    defect = "was unmanaged"
	lieWasHidden    defect = "no check could find the lie"
	clockWasWrong   defect = "a clock was wrong"
	leaseWasRaised  defect = "the lease was raised"
)

// repositoryDisk stands for the disk where a fact needs a node.
const repositoryDisk = "repository"

type fact struct {
	defect
	node string
}

// facts counts the troubles behind each fact.
type facts map[fact]int

func (f facts) note(what defect, node string) { f[fact{what, node}]++ }

func (f facts) hold(what defect, node string) (release func()) {
	f.note(what, node)
	return func() { f[fact{what, node}]-- }
}

func (f facts) has(node string, any ...defect) bool {
	return slices.ContainsFunc(any, func(what defect) bool { return f[fact{what, node}] > 0 })
}

func (f facts) anywhere(any ...defect) bool {
	for k, n := range f {
		if n > 0 && slices.Contains(any, k.defect) {
			return true
		}
	}
	return false
}

func (f facts) reaches(a, b string) bool {
	return a == b || !f.has(a, cutOff) && !f.has(b, cutOff) && !f.has(a+" "+b, cutLink) && !f.has(b+" "+a, cutLink)
}

// The published times of a takeover, from docs/reference/timing.md.
const (
	shortLease = 8100 * time.Millisecond
	longLease  = 39200 * time.Millisecond
	// standbyFaultShows is how long the status may take to show a fault of a standby.
	standbyFaultShows = time.Minute
	// leeway is for what the published times leave out: the boot, an election, and the start of the resources.
	leeway = bootTime + 4*time.Second
)

// limit returns how long a group may be down now, although it could run.
func (s *storm) limit() time.Duration {
	limit := shortLease + leeway
	for _, t := range s.costly {
		limit += t.costs
	}
	// A node that is on keeps its long lease if its daemon has ended, or if a new era has not heard from it.
	// After a cold start, the device's "off" proves nothing of one that is missing.
	if s.setup.fence && s.facts.anywhere(wasReverted, cutOff, cutLink, hungDisk, wasCold) && !s.fenceProvesNothing() {
		limit += longLease - shortLease
	}
	if time.Since(s.crashed) < 2*limit+monitorInterval {
		limit += monitorInterval
	}
	return limit
}

func (s *storm) votes(member string) bool { return !s.facts.has(member, staysOff, hungDisk, empty) }

// decides reports whether the node is part of a majority in which one node reaches all others.
func (s *storm) decides(node string) bool {
	return s.votes(node) && slices.ContainsFunc(s.setup.servingNodes(), func(leader string) bool {
		have, all := 0, len(s.names)
		for _, n := range s.names {
			if s.votes(n) && s.facts.reaches(leader, n) {
				have++
			}
		}
		if s.disk != nil {
			if all++; !s.facts.has(leader, noRepository) && !s.facts.has(repositoryDisk, wasReverted) {
				have++
			}
		}
		return s.votes(leader) && s.facts.reaches(leader, node) && 2*have > all
	})
}

// hasAllRows is true where there is no database.
func (s *storm) hasAllRows(node string) (has bool) {
	if s.db == nil {
		return true
	}
	s.db.do(func() {
		n := len(s.db.confirmed)
		has = n == 0 || s.db.servers[node].has(s.db.confirmed[n-1])
	})
	return has
}

// fits reports whether the group could start on the node, and clients would reach it there.
func (s *storm) fits(group, node string) bool {
	first := group == s.setup.groups()[0]
	return s.decides(node) && !s.facts.has(node, cutOff, servicesStopped) && s.hasAllRows(node) &&
		(!first || !s.facts.has(node, opStart, opMonitor, swappedDisk)) && (!s.facts.has("", apiAway) || s.isRouted(node))
}

// isRouted is true where no platform routes the address.
func (s *storm) isRouted(node string) bool {
	return !s.setup.routed || s.platform.leadsTo("g1_ip") == node
}

// couldRun reports whether some node fits the group, and its parent is served. An unmanaged group is the operator's.
func (s *storm) couldRun(group string) bool {
	if first := s.setup.groups()[0]; group != first && s.server(first) == "" || s.facts.anywhere(unmanaged) {
		return false
	}
	return slices.ContainsFunc(s.setup.servingNodes(), func(n string) bool { return s.fits(group, n) })
}

// canDo reports whether every group could run without the node.
func (s *storm) canDo(without string) bool {
	defer s.facts.hold(staysOff, without)()
	return !slices.ContainsFunc(s.setup.groups(), func(g string) bool { return !s.couldRun(g) })
}

// server returns the node on which clients are served by the group, or "".
func (s *storm) server(group string) string {
	node := s.rig.holder(group)
	if node == "" || s.facts.has(node, cutOff) || !s.isRouted(node) {
		return ""
	}
	if s.db != nil && !s.db.confirms(node) {
		return ""
	}
	return node
}

// holder returns the node that has the first group, or had it last.
func (s *storm) holder() string {
	if node := s.rig.holder(s.setup.groups()[0]); node != "" {
		s.lastHolder = node
	}
	return s.lastHolder
}

// follow notes which nodes may have parts of the first group. It passes over a node that should not have been tried,
// because its monitor was known to fail while another node fitted.
func (s *storm) follow() {
	first := s.setup.groups()[0]
	if s.holder(); s.server(first) != "" && time.Since(s.lastRestore) > s.limit() {
		clear(s.suspects)
	}
	for _, n := range s.setup.servingNodes() {
		if s.server(first) != "" && s.decides(n) {
			delete(s.facts, fact{unfollowed, n})
		}
		avoidable := s.facts.has(n, opMonitor) && time.Since(s.sickSince[n]) >= standbyFaultShows && n != s.lastHolder && s.couldRun(first)
		if !avoidable && slices.ContainsFunc(s.ledger.holding(n), func(r string) bool { return slices.Contains(s.groups[first], r) }) {
			s.suspects[n] = true
		}
	}
}

// standby returns the node that the group should try next.
func (s *storm) standby() string {
	holder := s.holder()
	others := slices.DeleteFunc(s.setup.servingNodes(), func(n string) bool { return n == holder })
	rank := func(n string) (r int) {
		if s.facts.has(n, staysOff) {
			r += 2
		}
		if s.setup.rooms != nil && !slices.Contains(s.setup.roomOf(holder), n) {
			r++
		}
		return r
	}
	return slices.MinFunc(others, func(a, b string) int { return rank(a) - rank(b) })
}

func (s *storm) third() string {
	others := s.others(s.holder(), s.standby())
	return others[len(others)-1]
}
