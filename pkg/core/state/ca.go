package state

import (
	"slices"
)

// The cluster's CA is replaced while the cluster runs, in four steps that the log decides (pkg/daemon/membership/keys/doc.go):
//
//	begin   the operator asks for it
//	offer   the leader has made a CA and names it. It gives the key to each member, over the links; who has stored it trusts both CAs
//	use     every member trusts both. From this entry on certificates and the gossip key are made by the new one
//	forget  every member shows a certificate of the new one, and nobody sends with a key of the old one's: it is trusted no more
//
// No key enters the log, only the digest of the CA's certificate: a key that is given to a node counts only if it fits
// that.
//
// Safety. Nothing here touches a lease, a vote or an instance. At no step is there a member that another one does not
// let in: the new CA's certificates are shown only when all members trust it, and the old one is forgotten only when
// all show the new one's. A member that is away holds the next step up, not the cluster. Only the operator's word
// leaves it out; to the cluster it is then a node that is silent, and its lease runs out as any other's does.

// The steps. A member proposes hold itself, and the operator proposes without.
const (
	CABegin   CAStepName = "begin"
	CAOffer   CAStepName = "offer"
	CAHold    CAStepName = "hold"
	CAUse     CAStepName = "use"
	CAForget  CAStepName = "forget"
	CAWithout CAStepName = "without"
)

const (
	maxCrossSignedChain = 8
	maxCrossSignedSize  = 4 << 10
	digestLen           = 64
)

// NextCA returns the CA that is replacing the current one, or nil if there is none.
func (s *State) NextCA() *NextCA {
	if s.CA == nil {
		return nil
	}
	return s.CA.Next
}

// CAWaits lists the members for which the next step of a rotation waits.
func (s *State) CAWaits() []string {
	next := s.NextCA()
	if next == nil {
		return nil
	}
	var out []string
	for _, name := range s.NodeNames() {
		n := s.Nodes[name]
		switch {
		case n == nil || n.RaftID == "" || next.Without[name]:
		case next.Used == 0 && next.Held[name] == "", next.Used != 0 && s.CertFloor(name) < next.Used:
			out = append(out, name)
		}
	}
	return out
}

// CAExcludes reports whether the node was left out of a CA rotation and has not rejoined. A node that held the new CA's
// key and came back just before the old CA was retired may report its certificate only afterwards, and is not excluded.
func (s *State) CAExcludes(node string) bool {
	return s.CA != nil && (s.CA.Left[node] && s.CertFloor(node) < s.CA.Since || s.CA.Next != nil && s.CA.Next.Without[node])
}

// SigningCA returns the name of the CA that issues certificates, and the names of all trusted CAs. An empty name means
// the original CA.
func (s *State) SigningCA() (name string, trusted []string) {
	if s.CA == nil {
		return "", []string{""}
	}
	next := s.CA.Next
	switch {
	case next == nil || next.Name == "":
		return s.CA.Name, []string{s.CA.Name}
	case next.Used == 0:
		return s.CA.Name, []string{s.CA.Name, next.Name}
	}
	return next.Name, []string{next.Name, s.CA.Name}
}

// GossipKeyCA returns the name of the CA from whose key the gossip key with this number is derived.
func (s *State) GossipKeyCA(number uint64) string {
	if s.CA == nil {
		return ""
	}
	if next := s.CA.Next; next != nil && next.Used != 0 && number >= next.Used {
		return next.Name
	}
	return s.CA.Name
}

// ca returns the CA state for writing.
func (t *tx) ca() *CA {
	if t.ownCA {
		return t.s.CA
	}
	c := &CA{}
	if t.s.CA != nil {
		*c = *t.s.CA
	}
	if c.Next != nil {
		next := *c.Next
		next.Held, next.Without = copyMap(next.Held), copyMap(next.Without)
		c.Next = &next
	}
	t.s.CA, t.ownCA = c, true
	return c
}

func (t *tx) caStep(c *CAStep) {
	next := t.s.NextCA()
	if c.Step == CABegin {
		if next != nil {
			t.refuse("a rotation of the CA is under way already")
			return
		}
		t.ca().Next = &NextCA{}
		t.event(EventCertificate, "", "", "the cluster's CA is being replaced (by %s)", t.e.Command.By)
		return
	}
	if next == nil {
		t.refuse("no rotation of the CA is under way")
		return
	}
	if c.Step != CAOffer && c.Step != CAWithout && (c.Name == "" || c.Name != next.Name) {
		t.refuse("step %q of the CA's rotation names another CA than the one that is on its way", c.Step)
		return
	}
	switch c.Step {
	case CAOffer:
		t.caOffer(c, next)
	case CAHold:
		t.caHold(c, next)
	case CAUse:
		t.caUse(next)
	case CAForget:
		t.caForget(next)
	case CAWithout:
		t.caWithout(c, next)
	default:
		t.refuse("the CA's rotation has no step %q", c.Step)
	}
}

// caOffer names the next CA. An offered CA that is not in use yet may be replaced: if its key was lost with the
// previous leader, the new leader creates another.
func (t *tx) caOffer(c *CAStep, next *NextCA) {
	switch {
	case next.Used != 0:
		t.refuse("the new CA is in use already")
		return
	case len(c.Name) != digestLen || len(c.Former) != digestLen || len(c.CrossSigned) == 0 || len(c.CrossSigned) > maxCrossSignedSize || c.Name == c.Former:
		t.refuse("the new CA is not well named")
		return
	case t.s.CA.Name != "" && t.s.CA.Name != c.Former:
		t.refuse("the new CA was made in the place of another one than that in force")
		return
	}
	w := t.ca()
	w.Name = c.Former
	w.Next.Name, w.Next.CrossSigned, w.Next.Held = c.Name, c.CrossSigned, map[string]string{}
}

func (t *tx) caHold(c *CAStep, next *NextCA) {
	switch {
	case t.s.Nodes[c.Node] == nil:
		t.refuse("there is no node %s in the definition", c.Node)
		return
	case len(c.MemberCert) != digestLen:
		t.refuse("the digest of a certificate has %d hexadecimal digits", digestLen)
		return
	case next.Held[c.Node] == c.MemberCert:
		return
	}
	w := t.ca().Next
	w.Held[c.Node] = c.MemberCert
	if w.Used == 0 {
		delete(w.Without, c.Node) // it is back in time
	}
}

func (t *tx) caUse(next *NextCA) {
	switch waits := t.s.CAWaits(); {
	case next.Used != 0:
		return // already the case
	case len(waits) > 0:
		t.refuse("node %s does not trust the new CA yet", waits[0])
		return
	case t.s.NextGossipStep() != nil:
		t.refuse("the gossip key is being rotated")
		return
	}
	w := t.ca().Next
	w.Used = t.e.Index
	certs := t.certs()
	for _, name := range t.s.NodeNames() {
		if t.s.Nodes[name].RaftID != "" && !w.Without[name] {
			certs.Wanted[name] = t.e.Index
		}
	}
	t.s.GossipKeys = []uint64{t.s.GossipKeyNumbers()[0], t.e.Index}
	void := 0
	for _, hash := range t.s.tokenHashes() { // they pin the old CA, so a thief of its key could pose as the cluster
		if t.s.Tokens[hash].UsedBy == "" {
			void++
		}
		delete(t.tokens(), hash)
	}
	t.event(EventCertificate, "", "", "every node trusts the new CA: certificates and the gossip key are made by it from now on, under number %d; %d join tokens are void",
		t.e.Index, void)
}

func (t *tx) caForget(next *NextCA) {
	keys := t.s.GossipKeyNumbers()
	switch waits := t.s.CAWaits(); {
	case next.Used == 0:
		t.refuse("the new CA is not in use yet")
		return
	case len(waits) > 0:
		t.refuse("node %s shows no certificate of the new CA yet", waits[0])
		return
	case len(keys) > 1 || keys[0] < next.Used:
		t.refuse("a gossip key of the old CA is still understood")
		return
	}
	w := t.ca()
	n := w.Next
	w.Name, w.Since, w.Next = n.Name, n.Used, nil
	w.CrossSignedChain = append(slices.Clone(w.CrossSignedChain), n.CrossSigned)
	w.CrossSignedChain = w.CrossSignedChain[max(0, len(w.CrossSignedChain)-maxCrossSignedChain):]
	w.MemberCerts, w.Left = n.Held, copyMap(w.Left)
	for name := range n.Without {
		if t.s.CertFloor(name) < n.Used { // otherwise it came back in time
			w.Left[name] = true
		}
	}
	t.event(EventCertificate, "", "", "the old CA is forgotten: whoever holds its key is refused from now on")
}

// caWithout excludes members that a rotation is waiting for.
func (t *tx) caWithout(c *CAStep, next *NextCA) {
	if len(c.Nodes) == 0 {
		t.refuse("no node is named")
		return
	}
	for _, name := range c.Nodes {
		switch n := t.s.Nodes[name]; {
		case n == nil:
			t.refuse("there is no node %s in the definition", name)
			return
		case n.Alive():
			t.refuse("node %s is up and takes part in the rotation: it cannot be left out", name)
			return
		case !slices.Contains(t.s.CAWaits(), name) && !next.Without[name]:
			t.refuse("the rotation does not wait for node %s", name)
			return
		}
	}
	for _, name := range c.Nodes {
		if !t.s.CA.Next.Without[name] {
			t.ca().Next.Without[name] = true
			t.event(EventCertificate, name, "", "node %s is left out of the CA's rotation and must join anew (by %s)", name, t.e.Command.By)
		}
	}
}

// caAnew clears the CA state of a node that joins or is removed. A joining node has only what the leader gives it then.
func (t *tx) caAnew(name string) {
	if t.s.CA == nil {
		return
	}
	w := t.ca()
	if w.Left[name] {
		w.Left = copyMap(w.Left)
		delete(w.Left, name)
	}
	if w.Next != nil {
		delete(w.Next.Held, name)
		delete(w.Next.Without, name)
	}
}

// noJoinNow returns why no node can join while certificates switch from one CA to the next, or "" if nodes can join.
func (s *State) noJoinNow() string {
	if next := s.NextCA(); next != nil && next.Used != 0 {
		return "the cluster's CA is being replaced, and nobody can join until that is done: clmgr rotate ca says what it waits for"
	}
	return ""
}

// checkCA describes any problem with a decoded state's CAs, or returns "".
func (s *State) checkCA() string {
	if next := s.NextCA(); next != nil && (next.Name == "" && (next.Used != 0 || len(next.Held) > 0) || next.Name != "" && s.CA.Name == "") {
		return "the rotation of the CA is not well formed"
	}
	return ""
}
