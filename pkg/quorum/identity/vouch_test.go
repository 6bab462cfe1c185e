package identity

import (
	"errors"
	"path/filepath"
	"testing"
)

// ringOf returns the keyring that the log would hold for these nodes.
func ringOf(at uint64, ids ...*Identity) *Keyring {
	k := &Keyring{At: at, Keys: map[string]string{}}
	for _, id := range ids {
		k.Keys[id.Node] = id.KeyDigest()
	}
	return k
}

// follow makes the nodes adopt and store a keyring.
func follow(t *testing.T, k *Keyring, ids ...*Identity) {
	t.Helper()
	for _, id := range ids {
		if store := id.FollowKeys(k); store != nil {
			if err := store(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func mustJoinAt(t *testing.T, member *Identity, node string, number uint64) *Identity {
	t.Helper()
	id, err := joinAt(t, member, node, number)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// copyOf returns the identity that an attacker gets by copying the node's disk.
func copyOf(t *testing.T, id *Identity) *Identity {
	t.Helper()
	c, err := Load(id.dir)
	if err != nil {
		t.Fatal(err)
	}
	c.dir = ""
	return c
}

// A copy of a removed member's disk holds the CA's key, which can sign any name and number, but no member accepts such
// a certificate. Without the log's key list they are all accepted.
func TestCopiedDiskGrantsNoAccess(t *testing.T) {
	n1 := newCluster(t, "prod", "n1")
	n2, n3 := mustJoinAt(t, n1, "n2", 3), mustJoinAt(t, n1, "n3", 5)
	thief := copyOf(t, n3)
	forge := func(name string, from *Identity) *Identity {
		t.Helper()
		forged, err := from.As(name, name)
		if err != nil {
			t.Fatal(err)
		}
		if err := forged.Renew(1 << 40); err != nil {
			t.Fatal(err)
		}
		return forged
	}
	forged := []*Identity{thief, forge("n1", thief), forge("n3", thief), forge("volume-1", thief)}
	for _, f := range forged {
		if err := n2.CheckKey(f.Node, f.shown().cert); err != nil {
			t.Fatalf("the log lists no keys, and %s is refused: %v", f.Node, err)
		}
	}
	follow(t, ringOf(10, n1, n2), n1, n2) // n3 was removed
	again, err := Load(n2.dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, member := range []*Identity{n1, n2, again} {
		for _, f := range forged {
			if err := member.CheckKey(f.Node, f.shown().cert); !errors.Is(err, ErrRevoked) {
				t.Errorf("%s lets in the thief of n3's disk, who names himself %s: %v", member.Node, f.Node, err)
			}
		}
		for _, good := range []*Identity{n1, n2} {
			if err := member.CheckKey(good.Node, good.shown().cert); err != nil {
				t.Errorf("%s refuses %s: %v", member.Node, good.Node, err)
			}
		}
	}
	// A stolen copy of a live member's identity is valid only until that member renews its key.
	stolen := copyOf(t, n1)
	if err := n1.Renew(20); err != nil {
		t.Fatal(err)
	}
	follow(t, ringOf(21, n1, n2), n1, n2)
	for _, f := range []*Identity{stolen, forge("n1", stolen), forge("n2", stolen)} {
		if err := n2.CheckKey(f.Node, f.shown().cert); !errors.Is(err, ErrRevoked) {
			t.Errorf("the thief of n1's old key, as %s: %v", f.Node, err)
		}
	}
	// Replaying the log does not revive a void key.
	if n2.FollowKeys(ringOf(10, stolen, n2)) != nil || n2.CheckKey("n1", stolen.shown().cert) == nil {
		t.Error("an older log makes the old key good again")
	}
}

// A member that was away while another joined and was removed sees an unchanged key list. It must not accept the
// removed node's key on the voucher of the leader that admitted it.
func TestReturningMemberRejectsRemovedNode(t *testing.T) {
	n1 := newCluster(t, "prod", "n1")
	n2 := mustJoinAt(t, n1, "n2", 3)
	follow(t, ringOf(10, n1, n2), n2)
	thief := copyOf(t, mustJoinAt(t, n1, "n3", 20))
	forged, err := thief.As("n1", "n1")
	if err != nil {
		t.Fatal(err)
	}
	follow(t, ringOf(31, n1, n2), n2) // n3 was removed by entry 30
	again, err := Load(n2.dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, member := range []*Identity{n2, again} {
		for _, f := range []*Identity{thief, forged} {
			if err := member.CheckKey(f.Node, f.shown().cert); !errors.Is(err, ErrRevoked) {
				t.Errorf("the thief of n3's disk is let in as %s: %v", f.Node, err)
			}
		}
	}
}

// An outdated key list locks out no honest node. A node that was away while others renewed their keys, rejoined or ran
// the repository voter recognises them through the keys that it knows.
func TestStaleKeyListStillAdmitsHonestNodes(t *testing.T) {
	n1 := newCluster(t, "prod", "n1")
	away := mustJoinAt(t, n1, "n2", 3)
	n3 := mustJoinAt(t, n1, "n3", 5)
	old := ringOf(10, n1, away, n3)
	follow(t, old, away)
	for i := range uint64(5) {
		if err := n1.Renew(20 + i); err != nil {
			t.Fatal(err)
		}
	}
	anew := mustJoinAt(t, n1, "n3", 30)     // rejoins with an empty disk, admitted by a leader that the absent node knows under an old key
	fourth := mustJoinAt(t, anew, "n4", 40) // let in by that one
	voter, err := fourth.As("volume-1", "volume-1")
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []*Identity{n1, anew, fourth, voter} {
		if err := away.CheckKey(id.Node, id.shown().cert); err != nil {
			t.Errorf("%s is refused by a node that was away: %v", id.Node, err)
		}
	}
	// The absent node's own key is still valid.
	follow(t, ringOf(50, n1, away, anew, fourth), n1, anew, fourth)
	if err := anew.CheckKey("n2", away.shown().cert); err != nil {
		t.Errorf("who was away is refused: %v", err)
	}
	// When its host renews its key, the voter follows before the old key becomes void.
	if err := fourth.Renew(60); err != nil {
		t.Fatal(err)
	}
	host, err := Load(fourth.dir)
	if err != nil {
		t.Fatal(err)
	}
	follow(t, ringOf(61, n1, away, anew, fourth), n1)
	if err := n1.CheckKey(voter.Node, voter.shown().cert); !errors.Is(err, ErrRevoked) {
		t.Errorf("a voter under its host's old key: %v", err)
	}
	if err := voter.FollowNode(host); err != nil {
		t.Fatal(err)
	}
	if err := n1.CheckKey(voter.Node, voter.shown().cert); err != nil {
		t.Errorf("the voter does not follow its host: %v", err)
	}
}

// When two nodes join at once, a member accepts the later one even if it has read the log only up to the entry that
// lists the earlier one.
func TestConcurrentJoins(t *testing.T) {
	n1 := newCluster(t, "prod", "n1")
	member := mustJoinAt(t, n1, "n2", 3)
	early := mustJoinAt(t, n1, "n3", 10)
	late, err := joinListedAt(t, n1, "n4", 11, 15) // its token was redeemed before the log listed n3
	if err != nil {
		t.Fatal(err)
	}
	follow(t, ringOf(12, n1, member, early), member)
	if err := member.CheckKey("n4", late.shown().cert); err != nil {
		t.Errorf("the log does not list the newcomer here yet, and it is refused: %v", err)
	}
	follow(t, ringOf(15, n1, member), member)
	if err := member.CheckKey("n4", late.shown().cert); !errors.Is(err, ErrRevoked) {
		t.Errorf("the log is as new as its admission and does not list it: %v", err)
	}
}

// A member that has not announced its key yet is accepted on the CA's signature, and a damaged key file locks nobody
// out.
func TestUnannouncedKeyIsAcceptedByCASignature(t *testing.T) {
	n1 := newCluster(t, "prod", "n1")
	n2 := mustJoin(t, n1, "n2")
	k := ringOf(10, n1)
	k.Open = []string{"n2"}
	follow(t, k, n1)
	if err := n1.CheckKey("n2", n2.shown().cert); err != nil {
		t.Errorf("a member that has not told its key: %v", err)
	}
	if err := writeFile(filepath.Join(n2.dir, fileKeys), []byte("{")); err != nil {
		t.Fatal(err)
	}
	if again, err := Load(n2.dir); err != nil || again.Keyring() != nil {
		t.Errorf("a damaged file: %v", err)
	}
}
