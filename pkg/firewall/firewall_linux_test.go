package firewall

import (
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/executor/executortest"
)

// TestMain runs the tests in a network namespace of their own, whose rules they may change.
func TestMain(m *testing.M) {
	inside, status := executortest.InNamespaces()
	if !inside {
		os.Exit(status)
	}
	os.Exit(m.Run())
}

// treatment loads an input chain, and more chains and sets after it, into the real nftables.
func treatment(t *testing.T, input, more string) Treatment {
	t.Helper()
	load := exec.Command("/usr/sbin/nft", "-f", "-")
	if load.Stdin = strings.NewReader("flush ruleset"); load.Run() != nil {
		t.Skip("no nftables here")
	}
	load = exec.Command("/usr/sbin/nft", "-f", "-")
	load.Stdin = strings.NewReader("table inet t {\n" + more + "\nchain in { type filter hook input priority 0;\n" + input + "\n}\n}")
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", input, err, out)
	}
	rules, err := Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return rules.Of(80, []netip.Addr{netip.MustParseAddr("192.0.2.100"), netip.MustParseAddr("2001:db8::100")},
		[]netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")})
}

func TestStandbyBesideHolder(t *testing.T) {
	const members, open = "ip saddr { 192.0.2.1, 192.0.2.2 } ", "policy drop; tcp dport { 22, 80 } accept"
	for _, c := range []struct {
		holder, standby, more string
		stricter              bool
	}{
		{"", "ip daddr 192.0.2.100 drop", "", true},
		{"", "ip6 daddr 2001:db8::/64 tcp dport 1-1023 counter reject", "", true},
		{"", members + "accept; tcp dport 80 drop", "", true},
		{"", "ip saddr != { 192.0.2.1, 192.0.2.2 } tcp dport 80 ct state new drop", "", true},
		{"", "jump site", "chain site { tcp dport 80 drop; }", true},
		{open, "policy drop; " + members + "accept; tcp dport 22 accept", "", true},
		{open, members + "tcp dport 80 accept; reject", "", true},

		{"tcp dport 80 drop", "tcp dport { 80, 81 } drop", "", false},
		{open, "", "", false},
		{open, "policy drop; tcp dport 1-1023 accept", "", false},
		{open, "ip saddr 10.0.0.0/8 tcp dport 80 accept; tcp dport 80 drop", "", false},
		{open, "policy drop; tcp dport @web accept", "set web { type inet_service; elements = { 80 }; }", false},
		{"", "tcp dport 81 drop; udp dport 80 drop; ip daddr 192.0.2.101 drop; ip daddr 192.0.2.100 tcp dport 22 drop", "", false},
		{"", "ip saddr 198.51.100.7 tcp dport 80 drop; ip saddr @banned tcp dport 80 reject", "set banned { type ipv4_addr; }", false},
		{"", "tcp dport 80 limit rate over 100/second drop; tcp dport 80 ct state invalid drop", "", false},
		{"", "", "chain out { type filter hook output priority 0; tcp dport 80 drop; }", false},
	} {
		holder, standby := treatment(t, c.holder, ""), treatment(t, c.standby, c.more)
		if standby.Stricter(holder) != c.stricter {
			t.Errorf("%q (%+v) beside %q (%+v): want stricter=%v", c.standby, standby, c.holder, holder, c.stricter)
		}
	}
}
