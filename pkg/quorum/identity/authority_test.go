package identity

import (
	"bytes"
	"crypto/x509"
	"errors"
	"slices"
	"testing"
)

func everybody(string) bool { return true }

// A two-node cluster replaces its CA as the log directs. The nodes accept each other at every step, and every step
// survives a restart. In the end, anything signed with the old key is refused.
func TestCAIsReplaced(t *testing.T) {
	n1 := newCluster(t, "prod", "n1")
	n2 := mustJoin(t, n1, "n2")
	thief := n1.clone()
	sealed, err := n1.Seal(n2.MemberCert(), []byte("secret"))
	if err != nil {
		t.Fatal(err)
	}
	signature, err := n2.Sign([]byte("word"))
	if err != nil {
		t.Fatal(err)
	}
	voter, err := n2.As("voter", "voter")
	if err != nil {
		t.Fatal(err)
	}
	know := func(step string) {
		t.Helper()
		for _, pair := range [][2]*Identity{{n1, n2}, {n2, n1}, {n1, voter}, {voter, n2}} {
			if err := handshake(pair[0].ServerTLS(everybody), pair[1].ClientTLS(pair[0].Node)); err != nil {
				t.Errorf("%s: %s calls %s: %v", step, pair[1].Node, pair[0].Node, err)
			}
		}
	}
	next, crossSigned, former, err := n1.NextCA()
	if err != nil || former != n1.SigningCA() {
		t.Fatalf("%v, in the place of %s", err, former)
	}
	memberCerts := []string{n1.MemberCertDigest(), n2.MemberCertDigest()}
	slices.Sort(memberCerts)
	terms := []Terms{{Signs: former, Trusted: []string{former, next.Name()}, At: 10},
		{Signs: next.Name(), Trusted: []string{next.Name(), former}, At: 20, CrossSignedChain: [][]byte{crossSigned}},
		{Signs: next.Name(), Trusted: []string{next.Name()}, At: 30, CrossSignedChain: [][]byte{crossSigned}, MemberCerts: memberCerts}}
	if err := n2.Follow(terms[1]); !errors.Is(err, ErrNoAuthority) || n2.SigningCA() != former {
		t.Errorf("without the key it follows: %v", err)
	}
	if err := n1.TakeCA(&NewCA{CA: next.CA, Key: mustKey(t)}, 9); err == nil {
		t.Error("a key is taken that does not belong to the certificate")
	}
	for i, step := range []string{"trusted", "used", "alone"} {
		for _, id := range []**Identity{&n1, &n2} {
			if err := errors.Join((*id).TakeCA(next, 9), (*id).Follow(terms[i]), (*id).Renew(uint64(i))); err != nil {
				t.Fatalf("%s: %v", step, err)
			}
			know(step + ", one after another")
			again, err := Load((*id).dir)
			if err != nil {
				t.Fatalf("%s: after a restart: %v", step, err)
			}
			*id = again
		}
		if err := errors.Join(voter.FollowNode(n2)); err != nil {
			t.Fatal(err)
		}
		know(step)
	}
	// In none of the cases above was the presented certificate signed by the old CA when that CA was due to be
	// forgotten. Go one step further.
	for _, id := range []*Identity{n1, n2} {
		if err := id.Follow(terms[2]); err != nil || id.HoldsCA(former) || !id.Follows(terms[2]) {
			t.Errorf("%s: %v, holds the old CA: %v", id.Node, err, id.HoldsCA(former))
		}
		// A replayed log yields obsolete terms.
		if err := id.Follow(terms[0]); err != nil || id.SigningCA() != next.Name() {
			t.Errorf("%s goes back to what is over: %v", id.Node, err)
		}
	}
	if err := thief.Renew(1 << 40); err != nil {
		t.Fatal(err)
	}
	if err := handshake(n2.ServerTLS(everybody), thief.ClientTLS("n2")); !errors.Is(err, ErrOtherCA) {
		t.Errorf("the thief: %v", err)
	}
	if n1.Trusts(thief.shown().cert) || !n1.Trusts(n2.shown().cert) {
		t.Error("an open connection of the thief's would stay, or one of a member's end")
	}
	// On the repository volume, data sealed and signed earlier stays valid, but new member certificates from the old CA
	// are refused.
	if got, err := n2.Open(sealed); err != nil || string(got) != "secret" {
		t.Errorf("what was sealed before: %q, %v", got, err)
	}
	if err := n1.Verify("n2", n2.MemberCert(), []byte("word"), signature); err != nil {
		t.Errorf("what was signed before: %v", err)
	}
	if _, err := n1.Seal(thief.shown().cert.Raw, []byte("x")); err == nil {
		t.Error("a secret is sealed to the thief's new card")
	}
	ca, err := x509.ParseCertificate(crossSigned)
	if err != nil || ca.CheckSignatureFrom(thief.ca) != nil || n2.shown().cert.CheckSignatureFrom(ca) != nil {
		t.Errorf("the old CA does not lead to the new one: %v", err)
	}
	a, _ := n1.GossipKeyNumber(20, next.Name())
	b, _ := n2.GossipKeyNumber(20, "")
	c, _ := thief.GossipKeyNumber(20, "")
	if !bytes.Equal(a, b) || bytes.Equal(a, c) {
		t.Error("the gossip key is not the members' alone")
	}
	third := mustJoin(t, n1, "n3")
	if err := handshake(n2.ServerTLS(everybody), third.ClientTLS("n2")); err != nil {
		t.Errorf("who joins later: %v", err)
	}
}

func mustKey(t *testing.T) []byte {
	t.Helper()
	k, err := newKey()
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		t.Fatal(err)
	}
	return der
}
