package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func digest(c string) string { return strings.Repeat(c, digestLen) }

// caLog is a log of a cluster of three members, of which a and b are up.
type caLog struct {
	t *testing.T
	s *State
	n uint64
}

func newCALog(t *testing.T) *caLog {
	l := &caLog{t: t, s: New()}
	d := &cluster.Definition{Name: "c"}
	for _, n := range []string{"a", "b", "c", "never"} {
		d.Nodes = append(d.Nodes, cluster.Node{Name: n})
	}
	d.Defaults()
	l.must(Command{Create: &Create{ClusterID: "id", Definition: d}})
	for _, n := range []string{"a", "b", "c"} {
		l.must(Command{SetMember: &SetMember{Node: n, RaftID: n + "-1"}})
		l.must(Command{NodeBoot: &NodeBoot{Node: n, BootID: n, AllStopped: true, Format: Format}})
	}
	l.must(Command{NodeLost: &NodeLost{Node: "c", Incarnation: 1, Sentence: "silent"}})
	return l
}

// apply returns the refusal, or "" if the command was accepted. Each state is encoded and decoded, as by a snapshot.
func (l *caLog) apply(c Command) string {
	l.t.Helper()
	l.n++
	c.At = t0
	next, r := Apply(l.s, Entry{Index: l.n, Term: 1, Command: &c})
	b, err := next.Encode()
	if err == nil {
		next, err = Decode(b)
	}
	if err != nil {
		l.t.Fatalf("entry %d: %v", l.n, err)
	}
	l.s = next
	return r.Refused
}

func (l *caLog) must(c Command) {
	l.t.Helper()
	if why := l.apply(c); why != "" {
		l.t.Fatalf("entry %d: %s", l.n, why)
	}
}

func (l *caLog) refused(want string, c Command) {
	l.t.Helper()
	if why := l.apply(c); !strings.Contains(why, want) || why == "" {
		l.t.Errorf("entry %d: %q, want a refusal with %q", l.n, why, want)
	}
}

func (l *caLog) signs(want string, trusted ...string) {
	l.t.Helper()
	if name, all := l.s.SigningCA(); name != want || !slices.Equal(all, trusted) {
		l.t.Errorf("after entry %d %.4q signs and %.4q are trusted, want %.4q and %.4q", l.n, name, all, want, trusted)
	}
}

func (l *caLog) hold(node, name string) Command {
	return Command{CA: &CAStep{Step: CAHold, Name: digest(name), Node: node, MemberCert: digest("e")}}
}

func step(s CAStepName, name string) Command {
	c := &CAStep{Step: s, Name: digest(name)}
	if s == CAOffer {
		c.Former, c.CrossSigned = digest("0"), []byte("heir")
	}
	return Command{CA: c}
}

// The new CA signs nothing until every member trusts it, and the old one is trusted for as long as a member may present
// a certificate that it issued.
func TestCASteps(t *testing.T) {
	l := newCALog(t)
	l.must(Command{TokenAdd: &TokenAdd{Hash: digest("f"), Node: "never", Expires: t0.AddDate(1, 0, 0)}})
	l.refused("no rotation", step(CAOffer, "1"))
	l.must(Command{CA: &CAStep{Step: CABegin}})
	l.refused("under way", Command{CA: &CAStep{Step: CABegin}})
	l.signs("", "")
	l.refused("another CA", l.hold("a", "1"))
	l.must(step(CAOffer, "1"))
	l.must(l.hold("a", "1"))
	// A leader without the key creates another CA, which holders of the first must then store too.
	l.must(step(CAOffer, "2"))
	l.refused("another CA", l.hold("a", "1"))
	l.signs(digest("0"), digest("0"), digest("2"))
	l.must(l.hold("a", "2"))
	l.must(l.hold("b", "2"))
	l.refused("node c does not trust", step(CAUse, "2"))
	if w := l.s.CAWaits(); !slices.Equal(w, []string{"c"}) {
		t.Errorf("waits for %q", w)
	}
	l.must(l.hold("c", "2"))
	l.must(Command{GossipKey: &GossipKey{Step: KeyAdd}})
	first := l.n
	l.refused("gossip key", step(CAUse, "2"))
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(step(CAUse, "2"))
	used := l.n
	l.signs(digest("2"), digest("2"), digest("0"))
	if l.s.GossipKeyCA(first) != digest("0") || l.s.GossipKeyCA(used) != digest("2") || len(l.s.Tokens) != 0 {
		t.Errorf("gossip keys of %.4s and %.4s, %d tokens", l.s.GossipKeyCA(first), l.s.GossipKeyCA(used), len(l.s.Tokens))
	}
	l.refused("in use already", step(CAOffer, "3"))
	l.refused("nobody can join", Command{TokenAdd: &TokenAdd{Hash: digest("f"), Node: "never", Expires: t0.AddDate(1, 0, 0)}})
	l.refused("nobody can join", Command{SetMember: &SetMember{Node: "never", RaftID: "n-1"}})
	for _, n := range []string{"a", "b", "c"} {
		l.refused("shows no certificate", step(CAForget, "2"))
		l.must(Command{CertInUse: &CertInUse{Node: n, Number: used}})
	}
	l.refused("gossip key", step(CAForget, "2"))
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(step(CAForget, "2"))
	l.signs(digest("2"), digest("2"))
	if ca := l.s.CA; ca.Next != nil || ca.Since != used || len(ca.CrossSignedChain) != 1 || ca.MemberCerts["c"] != digest("e") || len(ca.Left) != 0 || l.s.GossipKeyCA(used) != digest("2") {
		t.Errorf("at the end: %+v", ca)
	}
	l.must(Command{SetMember: &SetMember{Node: "never", RaftID: "n-1"}})
}

// Only an absent member can be left out, by name. It must rejoin, and nothing is expected of it until then.
func TestCARotationWithoutAbsentMember(t *testing.T) {
	l := newCALog(t)
	without := func(nodes ...string) Command { return Command{CA: &CAStep{Step: CAWithout, Nodes: nodes}} }
	l.refused("no rotation", without("c"))
	l.must(Command{CA: &CAStep{Step: CABegin}})
	l.must(step(CAOffer, "1"))
	l.must(l.hold("a", "1"))
	l.refused("is up", without("c", "b"))
	l.refused("does not wait", without("never"))
	l.refused("no node", without("x"))
	l.refused("no node", without())
	l.must(without("c"))
	l.must(l.hold("c", "1"))
	if l.s.CAExcludes("c") {
		t.Error("c is back in time, and left out")
	}
	l.must(l.hold("b", "1"))
	l.must(step(CAOffer, "2")) // everything starts over
	l.must(l.hold("a", "2"))
	l.must(l.hold("b", "2"))
	l.must(without("c"))
	l.must(step(CAUse, "2"))
	used := l.n
	l.must(Command{CertInUse: &CertInUse{Node: "a", Number: used}})
	l.must(Command{CertInUse: &CertInUse{Node: "b", Number: used}})
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(step(CAForget, "2"))
	if !l.s.CAExcludes("c") || l.s.CertWanted("c") != 0 {
		t.Errorf("c: left out %v, wanted %d", l.s.CAExcludes("c"), l.s.CertWanted("c"))
	}
	l.must(Command{SetMember: &SetMember{Node: "c", RaftID: "c-2"}})
	if l.s.CAExcludes("c") {
		t.Error("c has joined anew, and is left out")
	}
	// A member has the key, but returns so late that it presents its new certificate only once the old CA is retired.
	l.must(Command{CA: &CAStep{Step: CABegin}})
	offer := step(CAOffer, "3")
	offer.CA.Former = digest("2")
	l.must(offer)
	for _, n := range []string{"a", "b", "c"} {
		l.must(l.hold(n, "3"))
	}
	l.must(step(CAUse, "3"))
	used = l.n
	l.must(without("c"))
	l.must(Command{CertInUse: &CertInUse{Node: "a", Number: used}})
	l.must(Command{CertInUse: &CertInUse{Node: "b", Number: used}})
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(Command{GossipKey: l.s.NextGossipStep()})
	l.must(step(CAForget, "3"))
	if !l.s.CAExcludes("c") {
		t.Error("c shows no certificate of the new CA, and is not left out")
	}
	l.must(Command{CertInUse: &CertInUse{Node: "c", Number: used}})
	if l.s.CAExcludes("c") {
		t.Error("c shows a certificate of the new CA, and is left out")
	}
}
