// Package firewall reads how the rules of nftables treat the clients of a service. A probe from another member cannot
// show that, because rules may tell members from clients, and a standby lacks the service address.
//
// It does not evaluate the rules. Its answer means something only beside another node's.
package firewall

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
)

// Rules are those that incoming packets pass.
type Rules struct {
	rules     []rule
	dropsRest bool
}

// A Treatment says what the rules say about one service.
type Treatment struct {
	// Accepts and Drops mean that a rule does so, and names its port or its address. A rule for single senders, or with
	// another condition such as a rate, does not count as dropping.
	Accepts bool `json:"accepts,omitempty"`
	Drops   bool `json:"drops,omitempty"`
	// DropsRest means that what no rule accepts is dropped.
	DropsRest bool `json:"drops_rest,omitempty"`
}

// Stricter reports whether these rules probably lock out clients that the others let in.
func (t Treatment) Stricter(than Treatment) bool {
	return t.Drops && !than.Drops && !(t.Accepts && than.DropsRest) || t.DropsRest && !t.Accepts && than.Accepts
}

// Read asks nft(8). The elements of named sets are left out, because a list of banned hosts can be huge.
func Read(ctx context.Context) (Rules, error) {
	out, err := exec.CommandContext(ctx, "/usr/sbin/nft", "--json", "--terse", "--stateless", "list", "ruleset").Output()
	if err != nil {
		return Rules{}, fmt.Errorf("nft list ruleset: %w", err)
	}
	return parse(out)
}

// Of returns the treatment of a TCP port at some addresses. Rules that accept only members do not count.
func (r Rules) Of(port uint16, addresses, members []netip.Addr) Treatment {
	t := Treatment{DropsRest: r.dropsRest}
	for _, x := range r.rules {
		ports, targets := x.values["dport"], x.values["daddr"]
		named := ports != nil || targets != nil
		fits := (ports == nil || slices.ContainsFunc(ports, func(v value) bool { return v.hasPort(port) })) &&
			(targets == nil || slices.ContainsFunc(targets, func(v value) bool { return slices.ContainsFunc(addresses, v.hasAddress) }))
		senders := x.values["saddr"]
		onlyMembers := senders != nil && !slices.ContainsFunc(senders, func(v value) bool { return !slices.Contains(members, v.address()) })
		t.Accepts = t.Accepts || x.accepts && named && (fits || x.byName) && !onlyMembers
		t.Drops = t.Drops || x.drops && named && fits && senders == nil && !x.conditional
	}
	return t
}
