package state

// The log decides which certificates and gossip keys are valid. The keys themselves never enter it.
//
// A certificate issued by a decision of the log has that decision's index as its number, so a later certificate for a
// name always has a higher number. The log keeps one number per name, its floor, below which certificates are void. It
// keeps a floor rather than a list of serial numbers because floors are bounded by the number of names. It keeps a
// floor rather than the number of the one valid certificate because a node that was away and has an older log must
// still accept newer certificates, or no peer could ever bring it the newer log.
//
// The log also lists the digest of each member's key, so the CA's key, which is on every member and
// every copy of its disk, grants no access by itself (pkg/quorum/identity/doc.go says how a node with an older
// log still recognises the others).
//
// Safety. Nothing here touches a lease, a vote or an instance. A floor rises only when the node reports that it uses
// the newer certificate, when it is admitted under a new server id, and when it is removed from the definition (which
// unsafeDefinition refuses while it may hold anything). So a floor never locks out the certificate that a live member
// uses. A node that it does lock out (a restored image, a copied disk) looks silent to the cluster, and its lease runs
// out like any other.

// Certs is the log's record of certificates.
type Certs struct {
	// Floors maps each name to its floor; certificates with a lower number are refused. Names of removed nodes are
	// kept.
	Floors map[string]uint64 `json:"floors,omitempty"`
	// Wanted maps each node to the number of the certificate that it should issue itself. The entry is removed once it
	// has.
	Wanted map[string]uint64 `json:"wanted,omitempty"`
	// Keys maps each node to the SHA-256 of the public key of its current certificate, as 64 hexadecimal digits.
	Keys map[string]string `json:"keys,omitempty"`
}

// RenewCerts makes nodes renew their certificates, each by itself and one after another; empty Nodes means all. A node
// that is away renews when it is back.
type RenewCerts struct {
	Nodes []string `json:"nodes,omitempty"`
}

// CertInUse is a node's report that it has stored and is using the certificate with this number. Its older certificates
// become void.
type CertInUse struct {
	Node   string `json:"node"`
	Number uint64 `json:"number"`
	Key    string `json:"key,omitempty"` // digest of its key; empty if some daemon does not support that
}

// KeyStep is a step of the rotation of a key.
type KeyStep string

// The steps, in order. Every live node completes a step before the next one starts.
const (
	KeyAdd    KeyStep = "add"    // a new key, numbered by the entry's index, is accepted alongside the old one
	KeyUse    KeyStep = "use"    // the new key is used for sending; the old one is still accepted
	KeyRemove KeyStep = "remove" // the old key is forgotten
)

// GossipKey is one step of the rotation of the gossip key. Key names the key for the steps use and remove.
type GossipKey struct {
	Step KeyStep `json:"step"`
	Key  uint64  `json:"key,omitempty"`
}

// CertFloor returns the lowest valid certificate number for the name.
func (s *State) CertFloor(name string) uint64 {
	if s.Certs == nil {
		return 0
	}
	return s.Certs.Floors[name]
}

// CertWanted returns the number of the certificate that the node should issue itself, or 0 if there is none.
func (s *State) CertWanted(node string) uint64 {
	if s.Certs == nil {
		return 0
	}
	return s.Certs.Wanted[node]
}

// MemberKeys returns the digests of the members' keys, and the members that have not reported theirs. If it returns no
// keys, the log does not list any yet.
func (s *State) MemberKeys() (keys map[string]string, open []string) {
	if s.Certs == nil || len(s.Certs.Keys) == 0 {
		return nil, nil
	}
	for _, name := range s.NodeNames() {
		if n := s.Nodes[name]; n != nil && n.RaftID != "" && s.Certs.Keys[name] == "" {
			open = append(open, name)
		}
	}
	return s.Certs.Keys, open
}

// GossipKeyNumbers returns the numbers of the gossip keys in force, the sending key first.
func (s *State) GossipKeyNumbers() []uint64 {
	if len(s.GossipKeys) == 0 {
		return []uint64{0}
	}
	return s.GossipKeys
}

// NextGossipStep returns the next step of the rotation in progress, or nil if there is none.
func (s *State) NextGossipStep() *GossipKey {
	switch k := s.GossipKeyNumbers(); {
	case len(k) < 2:
		return nil
	case k[1] > k[0]:
		return &GossipKey{Step: KeyUse, Key: k[1]}
	default:
		return &GossipKey{Step: KeyRemove, Key: k[1]}
	}
}

// certs returns the certificate state for writing.
func (t *tx) certs() *Certs {
	if t.ownCerts {
		return t.s.Certs
	}
	c := &Certs{}
	if old := t.s.Certs; old != nil {
		*c = *old
	}
	c.Floors, c.Wanted = copyMap(c.Floors), copyMap(c.Wanted)
	if c.Keys != nil {
		c.Keys = copyMap(c.Keys)
	}
	t.s.Certs, t.ownCerts = c, true
	return c
}

func (t *tx) renewCerts(c *RenewCerts) {
	nodes := c.Nodes
	if len(nodes) == 0 {
		nodes = t.s.NodeNames()
	}
	for _, n := range nodes {
		if t.s.Nodes[n] == nil {
			t.refuse("there is no node %s in the definition", n)
			return
		}
	}
	w := t.certs()
	for _, n := range nodes {
		w.Wanted[n] = t.e.Index
	}
	t.event(EventCertificate, "", "", "the certificates of %d nodes are being renewed, under number %d", len(nodes), t.e.Index)
}

func (t *tx) certInUse(c *CertInUse) {
	switch {
	case t.s.Nodes[c.Node] == nil:
		t.refuse("there is no node %s in the definition", c.Node)
		return
	case c.Number > t.e.Index:
		t.refuse("the certificate of node %s has the number %d, which no entry has given out", c.Node, c.Number)
		return
	case c.Key != "" && len(c.Key) != digestLen:
		t.refuse("the digest of a key has %d hexadecimal digits", digestLen)
		return
	case c.Number < t.s.CertFloor(c.Node):
		return // late
	case c.Number == t.s.CertFloor(c.Node) && (c.Key == "" || t.s.Certs != nil && t.s.Certs.Keys[c.Node] != ""):
		return // already known
	}
	w := t.certs()
	news := c.Number > w.Floors[c.Node]
	w.useKey(c.Node, c.Key)
	if !news { // the log's first record of a key that the node has long been using
		return
	}
	w.Floors[c.Node] = c.Number
	if w.Wanted[c.Node] <= c.Number {
		delete(w.Wanted, c.Node)
	}
	t.event(EventCertificate, c.Node, "", "node %s uses certificate %d; those before it are void", c.Node, c.Number)
}

// useKey records a node's key, which is empty if unknown.
func (c *Certs) useKey(node, key string) {
	if key == "" {
		delete(c.Keys, node)
		return
	}
	if c.Keys == nil {
		c.Keys = map[string]string{}
	}
	c.Keys[node] = key
}

// revoke permanently voids the certificates of a removed node; a node that reuses the name gets a higher number. It does
// nothing until some certificate has been numbered, because stored logs were applied that way.
func (t *tx) revoke(name string) {
	if t.s.Certs == nil {
		return
	}
	w := t.certs()
	w.Floors[name] = t.e.Index
	delete(w.Wanted, name)
	delete(w.Keys, name)
}

func (t *tx) gossipKey(c *GossipKey) {
	keys := t.s.GossipKeyNumbers()
	next := t.s.NextGossipStep()
	switch {
	case c.Step == KeyAdd && next != nil:
		t.refuse("a rotation of the gossip key is under way: its next step is %s of key %d", next.Step, next.Key)
		return
	case c.Step == KeyAdd:
		t.s.GossipKeys = []uint64{keys[0], t.e.Index}
		t.event(EventGossipKey, "", "", "gossip key %d is added: it is understood beside key %d, which is still sent with", t.e.Index, keys[0])
		return
	case next == nil || *next != *c:
		t.refuse("step %q of gossip key %d is not the next one", c.Step, c.Key)
		return
	}
	if c.Step == KeyUse {
		t.s.GossipKeys = []uint64{keys[1], keys[0]}
		t.event(EventGossipKey, "", "", "gossip key %d is used; key %d is still understood", keys[1], keys[0])
		return
	}
	t.s.GossipKeys = []uint64{keys[0]}
	t.event(EventGossipKey, "", "", "gossip key %d is removed; key %d is the only one", keys[1], keys[0])
}

// checkKeys describes any problem with a decoded state's gossip keys, or returns "".
func (s *State) checkKeys() string {
	if k := s.GossipKeys; len(k) > 2 || len(k) == 2 && k[0] == k[1] {
		return "there are more gossip keys than a rotation has"
	}
	return ""
}
