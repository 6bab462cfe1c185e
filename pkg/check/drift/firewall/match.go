package firewall

import (
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
)

// A packet is the first one of a client's TCP connection.
type packet struct {
	port    uint16
	to      netip.Addr
	links   []string     // the interfaces on the network of that address, if there are any
	members []netip.Addr // it comes from none of them
}

func (p packet) family() string {
	if p.to.Is6() {
		return "ip6"
	}
	return "ip"
}

// A field is what a condition asks about.
type field int

const (
	unknownField   field = iota // such as a rate or a mark
	unknownService              // the same, but it may ask about the port
	portField
	targetField
	senderField
	linkField
	familyField   // "ip" or "ip6"
	protocolField // by name or number
	stateField    // of the connection
)

// A condition holds if the field has one of the values.
type condition struct {
	field   field
	negated bool
	values  []value
}

// is returns the condition that a field has one of some plain values.
func is(f field, words ...string) condition {
	c := condition{field: f}
	for _, word := range words {
		c.values = append(c.values, value{first: word, last: word})
	}
	return c
}

// A share says how many clients meet a condition.
type share int

const (
	none share = iota
	some       // or an unknown number
	most       // all but some senders or interfaces
	all
)

type match struct {
	share share
	named bool // it has asked for the service's port or address
}

func (m match) and(o match) match { return match{min(m.share, o.share), m.named || o.named} }

func (p packet) meets(conditions []condition) match {
	m := match{share: all}
	for _, c := range conditions {
		s := p.shareOf(c)
		if c.negated {
			opposite := [...]share{none: all, some: some, all: none}[s]
			if s == some && (c.field == senderField || c.field == linkField) {
				opposite = most
			}
			s = opposite
		}
		m = m.and(match{s, c.field == unknownService || !c.negated && (c.field == portField || c.field == targetField)})
	}
	return m
}

// shareOf ignores a negation, and never returns most.
func (p packet) shareOf(c condition) share {
	if c.field == unknownField || c.field == unknownService {
		return some
	}
	s := none
	for _, v := range c.values {
		s = max(s, p.shareWith(c.field, v))
	}
	return s
}

func (p packet) shareWith(f field, v value) share {
	var holds bool
	switch {
	case v.unknown():
		return some
	case f == senderField:
		switch a := v.address(); {
		case v.last == "" && v.bits == 0:
			return all
		case slices.Contains(p.members, a), strings.HasPrefix(v.first, "127."), a.IsLoopback():
			return none
		}
		return some
	case f == linkField:
		fits := func(name string) bool { ok, _ := path.Match(v.first, name); return ok }
		if holds = slices.ContainsFunc(p.links, fits); len(p.links) == 0 && v.first != "lo" || holds && len(slices.Compact(slices.Clone(p.links))) > 1 {
			return some
		}
	case f == portField:
		holds = v.hasPort(p.port)
	case f == targetField:
		holds = v.hasAddress(p.to)
	case f == familyField:
		holds = v.first == p.family()
	case f == protocolField:
		holds = v.first == "tcp" || v.first == "6"
	case f == stateField:
		holds = strings.EqualFold(v.first, "new")
	}
	if holds {
		return all
	}
	return none
}

// A value is a word, a number or an address, a range of them, or a prefix.
type value struct {
	first, last string // a prefix has no last one
	bits        int
}

// unknown reports whether the value is a named set, whose elements were not read, or has a form that is not understood.
func (v value) unknown() bool { return v.first == "" || strings.ContainsAny(v.first[:1], "@{[") }

func (v value) hasPort(port uint16) bool {
	first, err := strconv.Atoi(v.first)
	last, _ := strconv.Atoi(v.last)
	return err == nil && first <= int(port) && int(port) <= last
}

func (v value) hasAddress(a netip.Addr) bool {
	first, err := netip.ParseAddr(v.first)
	if last, other := netip.ParseAddr(v.last); other == nil {
		return err == nil && first.Compare(a) <= 0 && a.Compare(last) <= 0
	}
	return err == nil && netip.PrefixFrom(first, v.bits).Contains(a)
}

// address returns the zero address unless the value is a single one.
func (v value) address() (a netip.Addr) {
	if a, _ = netip.ParseAddr(v.first); v.first == v.last || v.last == "" && v.bits == a.BitLen() {
		return a
	}
	return netip.Addr{}
}
