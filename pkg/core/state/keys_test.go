package state

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// founded creates a cluster of the nodes. apply applies the next log entry, which must be accepted.
func founded(t *testing.T, nodes ...string) (apply func(Command) *State) {
	t.Helper()
	d := &cluster.Definition{Name: "c"}
	for _, n := range nodes {
		d.Nodes = append(d.Nodes, cluster.Node{Name: n})
	}
	d.Defaults()
	s, index := New(), uint64(0)
	apply = func(c Command) *State {
		t.Helper()
		index++
		c.At = t0
		b, err := c.Encode()
		if err != nil {
			t.Fatal(err)
		}
		back, err := DecodeCommand(b)
		if err != nil {
			t.Fatal(err)
		}
		next, r := Apply(s, Entry{Index: index, Term: 1, Command: back})
		if r.Refused != "" {
			t.Fatalf("entry %d: %s", index, r.Refused)
		}
		s = next
		return s
	}
	apply(Command{Create: &Create{ClusterID: "id", Definition: d}})
	return apply
}

// A floor rises on the node's own report, its admission and its removal. It never falls, so a void certificate stays
// void.
func TestCertificateFloors(t *testing.T) {
	apply := founded(t, "a", "b", "c")
	s := apply(Command{SetMember: &SetMember{Node: "b", RaftID: "b-1", Cert: 2}})
	if s.CertFloor("a") != 0 || s.CertFloor("b") != 2 {
		t.Fatalf("after the join: %+v", s.Certs)
	}
	before := s
	s = apply(Command{RenewCerts: &RenewCerts{}}) // entry 3
	if s.CertWanted("a") != 3 || s.CertWanted("b") != 3 || s.CertFloor("b") != 2 {
		t.Fatalf("a renewal makes nothing void by itself: %+v", s.Certs)
	}
	if before.CertWanted("a") != 0 {
		t.Fatal("an older state was changed")
	}
	apply(Command{CertInUse: &CertInUse{Node: "b", Number: 3}})
	s = apply(Command{CertInUse: &CertInUse{Node: "b", Number: 2}}) // late
	if s.CertFloor("b") != 3 || s.CertWanted("b") != 0 || s.CertWanted("a") != 3 {
		t.Fatalf("after b has renewed: %+v", s.Certs)
	}
	less := s.Definition.Clone()
	less.Nodes = slices.DeleteFunc(less.Nodes, func(n cluster.Node) bool { return n.Name == "b" })
	all := s.Definition
	s = apply(Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: less}}) // 6
	s = apply(Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: all}})  // 7
	if f := s.CertFloor("b"); f != 6 {
		t.Fatalf("the name is a member's again, and certificates from %d on are good: the removed node's must not be", f)
	}
	s = apply(Command{SetMember: &SetMember{Node: "b", RaftID: "b-2", Cert: 8}})
	if s.CertFloor("b") != 8 {
		t.Fatalf("after the second join: %+v", s.Certs)
	}
	b, err := s.Encode()
	if err != nil {
		t.Fatalf("%v %.40s", err, b)
	}
	back, err := Decode(b)
	if err != nil || back.CertFloor("b") != 8 || back.CertWanted("a") != 3 {
		t.Fatalf("read again: %v %+v", err, back.Certs)
	}
}

// Stored logs have such removals, and members must replay them as they were applied.
func TestNodeRemovalBeforeAnyNumberedCertificate(t *testing.T) {
	apply := founded(t, "a", "b", "c", "d")
	s := apply(Command{Noop: &Noop{}})
	less := s.Definition.Clone()
	less.Nodes = less.Nodes[:3]
	s = apply(Command{SetDefinition: &SetDefinition{Base: 1, Definition: less}})
	if s.Certs != nil {
		t.Fatalf("%+v", s.Certs)
	}
}

// The steps of a gossip key rotation come in order, and no node ever sends with a key that the previous step did not
// distribute to all.
func TestGossipKeySteps(t *testing.T) {
	apply := founded(t, "a", "b", "c")
	s := apply(Command{Noop: &Noop{}})
	for range 3 {
		var seen [][]uint64
		seen = append(seen, s.GossipKeyNumbers())
		s = apply(Command{GossipKey: &GossipKey{Step: KeyAdd}})
		seen = append(seen, s.GossipKeyNumbers())
		for s.NextGossipStep() != nil {
			s = apply(Command{GossipKey: s.NextGossipStep()})
			seen = append(seen, s.GossipKeyNumbers())
		}
		if len(seen) != 4 || len(seen[3]) != 1 || seen[3][0] == seen[0][0] {
			t.Fatalf("the rotation went %v", seen)
		}
		for i := range seen[1:] {
			// A node may be one step behind, so each must accept the other's sending key.
			if !slices.Contains(seen[i], seen[i+1][0]) || !slices.Contains(seen[i+1], seen[i][0]) {
				t.Errorf("between %v and %v nodes do not understand each other", seen[i], seen[i+1])
			}
		}
	}
}

// The log records a member's key on the member's own report, its admission and its renewal, and forgets it with the
// member. The CA's key alone therefore cannot restore membership.
func TestMemberKeys(t *testing.T) {
	apply := founded(t, "a", "b", "c", "d")
	key := func(c string) string { return strings.Repeat(c, digestLen) }
	s := apply(Command{SetMember: &SetMember{Node: "a", RaftID: "a-1"}})
	if keys, open := s.MemberKeys(); keys != nil || open != nil {
		t.Fatalf("before any key is told: %v, %v", keys, open)
	}
	apply(Command{SetMember: &SetMember{Node: "b", RaftID: "b-1", Cert: 3, Key: key("b")}})
	before := apply(Command{SetMember: &SetMember{Node: "c", RaftID: "c-1"}})
	if keys, open := before.MemberKeys(); len(keys) != 1 || !slices.Equal(open, []string{"a", "c"}) {
		t.Fatalf("b has told its key, d never joined: %v, %v", keys, open)
	}
	apply(Command{CertInUse: &CertInUse{Node: "a", Number: 0, Key: key("a")}})
	apply(Command{CertInUse: &CertInUse{Node: "a", Number: 0, Key: key("e")}}) // a different key under the same number is not the node's
	s = apply(Command{RenewCerts: &RenewCerts{Nodes: []string{"b"}}})          // 7
	apply(Command{CertInUse: &CertInUse{Node: "b", Number: s.Index, Key: key("f")}})
	s = apply(Command{CertInUse: &CertInUse{Node: "b", Number: 3, Key: key("b")}}) // late
	want := map[string]string{"a": key("a"), "b": key("f")}
	if keys, open := s.MemberKeys(); !maps.Equal(keys, want) || !slices.Equal(open, []string{"c"}) {
		t.Fatalf("after the renewal: %v, %v", keys, open)
	}
	if keys, _ := before.MemberKeys(); len(keys) != 1 {
		t.Fatal("an older state was changed")
	}
	less := s.Definition.Clone()
	less.Nodes = slices.DeleteFunc(less.Nodes, func(n cluster.Node) bool { return n.Name == "b" })
	all := s.Definition
	apply(Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: less}})
	s = apply(Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion + 1, Definition: all}})
	if keys, open := s.MemberKeys(); keys["b"] != "" || slices.Contains(open, "b") {
		t.Fatalf("b was removed and is defined again: until it joins nobody is b: %v, %v", keys, open)
	}
	b, err := s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if back, err := Decode(b); err != nil || !maps.Equal(back.Certs.Keys, map[string]string{"a": key("a")}) {
		t.Fatalf("read again: %v", err)
	}
}
