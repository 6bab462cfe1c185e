package evidence

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const rpcRules = "evidence-rules"

// A rulesRequest asks how a node's firewall treats some ports of a group.
type rulesRequest struct {
	Group string   `json:"group"`
	Ports []uint16 `json:"ports"`
	Fresh bool     `json:"fresh,omitempty"`
}

func (e *Evidence) serveRules(ctx context.Context, _ string, q rulesRequest) (map[uint16]drift.Treatment, error) {
	d := e.View().Definition
	if d == nil || d.Group(q.Group) == nil || !e.needs.Firewall || e.needs.Looker == nil {
		return nil, errors.New("it cannot read them")
	}
	var members []netip.Addr
	for _, node := range d.NodeNames() {
		for _, n := range d.Networks {
			if a := addressOf(d, node, n.Name); a.IsValid() {
				members = append(members, a)
			}
		}
	}
	return drift.Firewall.Ask(ctx, e.needs.Looker, drift.Site{}, drift.Clients{Ports: q.Ports[:min(len(q.Ports), maxPorts)],
		Addresses: serviceAddresses(d, d.Group(q.Group), e.Name()), Members: members, Fresh: q.Fresh})
}

// compareRules finds the ports that this node's firewall would close to clients, although a member gets through.
func (s *standby) compareRules(ctx context.Context, v *visit, fresh bool) {
	if !s.needs.Firewall {
		return
	}
	q, shut := rulesRequest{v.group.Name, v.ports, fresh}, map[uint16]drift.Treatment{}
	here, err := s.serveRules(ctx, s.Name(), q)
	if err != nil {
		v.fact.unchecked = append(v.fact.unchecked, "the rules of its firewall for clients: "+err.Error())
		return
	}
	for _, port := range v.ports {
		if here[port].Unknown {
			v.fact.unchecked = append(v.fact.unchecked, "the rules of its firewall for "+subjectOf(port)+", which they pass on")
		}
	}
	if !slices.ContainsFunc(v.ports, func(port uint16) bool { return here[port].Drops || here[port].DropsRest }) {
		delete(s.shut, v.group.Name)
		return
	}
	there, err := ask[map[uint16]drift.Treatment](ctx, s, v.holder, rpcRules, q)
	if err != nil {
		v.fact.unchecked = append(v.fact.unchecked, "the rules of the firewall of "+v.holder+": "+member.PlainCause(err))
		return
	}
	s.shut[v.group.Name] = shut
	for _, port := range v.ports {
		if here[port].Stricter(there[port]) {
			shut[port] = there[port]
		}
		known := slices.ContainsFunc(v.fact.findings, func(x finding) bool { return x.kind == problem.PortBlocked && x.subject == subjectOf(port) })
		if here[port].Stricter(there[port]) && !known {
			v.fact.findings = append(v.fact.findings, finding{kind: problem.PortBlocked, subject: subjectOf(port), patience: likelyAfter,
				fault: "is closed to clients by rules that " + v.holder + " does not have: compare nft list ruleset and iptables-save"})
		}
	}
}

// stillShut shows the ports that this node's firewall closed when the group came here, for as long as it does. No other
// node may be left to notice. It reports whether there are any.
func (s *standby) stillShut(ctx context.Context, group string) bool {
	shut, k := s.shut[group], key{api.FactReachable, group}
	if _, cleared := s.clearedReach.LoadAndDelete(group); cleared || len(shut) == 0 {
		delete(s.shut, group)
		return false
	}
	ports := slices.Sorted(maps.Keys(shut))
	here, err := s.serveRules(ctx, s.Name(), rulesRequest{Group: group, Ports: ports})
	if err != nil {
		s.fail(k, "the rules of its firewall for clients: "+err.Error(), true)
		return true
	}
	f := fact{holder: s.Name(), text: "has read its rules for " + portList(ports)}
	for _, port := range ports {
		if here[port].Stricter(shut[port]) {
			f.findings = append(f.findings, finding{kind: problem.PortBlockedOnHolder, subject: subjectOf(port),
				fault: "is closed to clients by rules that the last holder did not have"})
		} else {
			delete(shut, port)
		}
	}
	s.set(k, f)
	return len(shut) > 0
}
