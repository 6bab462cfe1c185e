package firewall

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

var (
	service = []netip.Addr{netip.MustParseAddr("192.0.2.100")}
	nodes   = []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}
)

func sample(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// expectSamplePorts checks what the real firewalld and ufw were told when they made the samples. Port 81 is open on
// another interface, 83 to a member, and 84 to a network. 8005 is rejected within an open range.
func expectSamplePorts(t *testing.T, rules Rules) {
	t.Helper()
	rules.links = []link{{"eth0", netip.MustParsePrefix("192.0.2.0/24")}, {"other0", netip.MustParsePrefix("198.51.100.0/24")}}
	for port, closed := range map[uint16]bool{22: false, 80: false, 81: true, 83: true, 84: false, 443: true, 8004: false, 8005: true} {
		got := rules.Of(port, service, nodes)
		if got.Stricter(Treatment{Accepts: true}) != closed || got.Stricter(Treatment{}) != closed || got.Stricter(got) {
			t.Errorf("port %d: %+v, want closed=%v", port, got, closed)
		}
	}
}

func TestRulesOfUfw(t *testing.T) {
	chains, err := parseSaved(sample(t, "ufw-0.36.2.save"), table{Family: "ip"})
	if err != nil {
		t.Fatal(err)
	}
	expectSamplePorts(t, Rules{chains: chains})
}

// Each sample has a policy that drops, a rule of nft for port 80, and a rule that iptables has made for a list of ports.
func TestOutputOfSeveralVersionsOfNft(t *testing.T) {
	files, _ := filepath.Glob("testdata/nft-*.json")
	if len(files) == 0 {
		t.Fatal("no samples")
	}
	for _, file := range files {
		chains, opaque, err := parseNft([]byte(sample(t, filepath.Base(file))))
		open, closed := Rules{chains: chains}.Of(80, service, nodes), Rules{chains: chains}.Of(81, service, nodes)
		if err != nil || !slices.Equal(opaque, []string{"ip"}) || !closed.Stricter(open) || open.Stricter(Treatment{}) {
			t.Errorf("%s: %v, %v, %+v, %+v", file, err, opaque, open, closed)
		}
	}
}

func TestUnknownOutputIsAnError(t *testing.T) {
	for _, text := range []string{"", "{}", "table inet t {\n}\n", `{"nftables": [{"rule": {"chain": "in"}}]}`} {
		if _, _, err := parseNft([]byte(text)); err == nil {
			t.Errorf("nft: %q is accepted", text)
		}
	}
	for _, text := range []string{"Chain INPUT (policy DROP)\n", "*filter\n:INPUT DROP [0:0]\n", "*filter\n-A INPUT -j DROP\nCOMMIT\n"} {
		if _, err := parseSaved(text, table{}); err == nil {
			t.Errorf("iptables-save: %q is accepted", text)
		}
	}
}

func FuzzSaved(f *testing.F) {
	f.Add(`-p tcp ! -s 10.0.0.0/8 -m comment --comment "a -j b" -m multiport --dports 1:2,80 -g INPUT`)
	f.Add("-p tcp ! !")
	f.Fuzz(func(t *testing.T, rule string) {
		chains, _ := parseSaved("*filter\n:INPUT DROP\n-A INPUT "+rule+"\nCOMMIT\n", table{Family: "ip"})
		if got := (Rules{chains: chains}).Of(80, service, nodes); got.Stricter(got) {
			t.Errorf("%+v is stricter than itself", got)
		}
	})
}
