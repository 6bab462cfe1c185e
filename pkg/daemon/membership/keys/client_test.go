package keys

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// A client's certificate is valid on every node, for its own key only, from its entry in the log until it is deleted or
// replaced. The list shows the client's latest call, whichever node received it.
func TestClientCertificateValidityFollowsLog(t *testing.T) {
	c := membertest.New(t, "n1", "n2", "n3")
	c.Found(membertest.Definition("n1", "n2", "n3"))
	id, err := identity.NewCluster(t.TempDir(), "c", "n1")
	if err != nil {
		t.Fatal(err)
	}
	n1 := New(c.Member("n1"), Needs{Identity: id, StateDir: t.TempDir(), Port: "6191"})
	n2 := New(c.Member("n2"), Needs{StateDir: t.TempDir()})
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		t.Fatal(err)
	}
	boss := api.Caller{User: "root", Role: api.RoleAdmin}
	access, _, err := n1.AddClient(t.Context(), boss, api.NewClient{ID: "add-1", Name: "desk", Role: api.RoleView, CSR: csr})
	if err != nil || access == nil || len(access.Nodes) != 3 || len(access.Certificate) == 0 {
		t.Fatalf("%+v %v", access, err)
	}
	known := n2.View().Client("desk")
	client := identity.Client{Name: "desk", Number: known.Number, Key: known.Key}
	if err := n2.GoodClient(client); err != nil {
		t.Errorf("on another node: %v", err)
	}
	for what, other := range map[string]identity.Client{"another key": {Name: "desk", Number: known.Number, Key: "00"},
		"an older number": {Name: "desk", Number: known.Number - 1, Key: known.Key}, "another name": {Name: "x", Number: known.Number, Key: known.Key}} {
		if err := n2.GoodClient(other); !errors.Is(err, identity.ErrClientVoid) {
			t.Errorf("%s is good: %v", what, err)
		}
	}
	now := time.Now().UTC()
	n1.clients.called("desk", known.Number, "192.0.2.9", now.Add(-time.Hour))
	n2.clients.called("desk", known.Number, "192.0.2.8", now)
	c.Cut("n3", true)
	list, err := n1.ListClients(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(list.Clients) != 1 || list.Clients[0].LastNode != "n2" || list.Clients[0].LastFrom != "192.0.2.8" || len(list.Silent) != 1 {
		t.Errorf("the list: %+v", list)
	}
	c.Commit(&state.Command{ClientDelete: &state.ClientDelete{Names: []string{"desk"}}})
	if err := n2.GoodClient(client); !errors.Is(err, identity.ErrClientVoid) {
		t.Errorf("it is good after it was deleted: %v", err)
	}
}
