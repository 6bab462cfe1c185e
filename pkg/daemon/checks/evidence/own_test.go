package evidence

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A waiver for one difference must not hide later ones in that file.
func TestMarkedWaiverAcceptsOnlyThatDifference(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.write("/etc/shop/main", "id 2\n")
		n2.write("/etc/shop/main", "id 2\n")
		r.after(within)
		n1.write("/etc/shop/main", "id 1\n")
		r.after(within, "n2 config_differs")
		object := n2.facts[key{api.FactStandby, "shop"}].findings[0].marked()
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckLikeHolder, Object: object}}
		r.show()
		r.after(within)
		if found := n2.Findings(); len(found) != 1 || found[0].Object != object {
			t.Errorf("a verification would not find the waiver of %s: %+v", object, found)
		}
		n1.write("/etc/shop/main", "id 1\nrule a\n")
		r.after(within, "n2 config_differs")
		n2.write("/etc/shop/main", "id 2\nrule a\n")
		r.after(within)
	})
}

// A certificate ran out on both nodes, which were therefore alike.
func TestEachNodeWarnsOfItsCertificate(t *testing.T) {
	issue := func(m *machine, left time.Duration) {
		public, private, err := ed25519.GenerateKey(nil)
		c := &x509.Certificate{NotBefore: time.Now().AddDate(0, -3, 0), NotAfter: time.Now().Add(left)}
		signed, second := x509.CreateCertificate(rand.Reader, c, c, public, private)
		der, third := x509.MarshalPKCS8PrivateKey(private)
		if err = errors.Join(err, second, third); err != nil {
			t.Fatal(err)
		}
		m.write("/etc/shop/main", "crt /etc/tls/a.pem")
		m.write("/etc/tls/a.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))+
			string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	}
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		issue(n1, -time.Hour)
		issue(n2, -time.Hour)
		r.after(time.Minute, "n1 service_certificate", "n2 service_certificate")
		issue(n1, 1000*time.Hour)
		issue(n2, time.Hour)
		r.after(time.Minute, "n2 service_certificate")
	})
}

// An address that was added by hand beside the service address was gone after a takeover.
func TestUnknownAddressIsANote(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, _ *machine) {
		d := r.definition.Clone()
		d.PersistentIPs = []cluster.PersistentIP{{Address: "192.0.2.50", Node: "n1"}}
		e := &Evidence{Member: n1.Member, needs: Needs{Addresses: func() (list []netip.Prefix) {
			for _, a := range []string{"192.0.2.1", service, "192.0.2.50", "198.51.100.1", "192.0.2.101"} {
				list = append(list, netip.MustParsePrefix(a+"/24"))
			}
			return list
		}}}
		if got := e.sight(t.Context(), d).unknownAddresses(d, d.Group("shop")); len(got) != 1 || got[0].subject != "the address 192.0.2.101" || got[0].alarms() {
			t.Errorf("got %+v", got)
		}
	})
}
