package firewall

import (
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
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
	rules := loaded(t, "table inet t {\n"+more+"\nchain incoming { type filter hook input priority 0;\n"+input+"\n}\n}", "/usr/sbin/nft", "-f", "-")
	return rules.Of(80, []netip.Addr{service[0], netip.MustParseAddr("2001:db8::100")}, nodes)
}

// loaded gives a program some rules, and reads them from the kernel.
func loaded(t *testing.T, text, program string, args ...string) Rules {
	t.Helper()
	if _, err := os.Stat(program); err != nil || exec.Command("/usr/sbin/nft", "flush ruleset").Run() != nil {
		t.Skipf("needs nftables and %s", program)
	}
	load := exec.Command(program, args...)
	load.Stdin = strings.NewReader(text)
	if out, err := load.CombinedOutput(); strings.Contains(string(out), "unable to initialize table") {
		t.Skip("the kernel has no legacy iptables")
	} else if err != nil {
		t.Fatalf("%s: %v: %s", text, err, out)
	}
	rules, err := Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

func TestRulesOfFirewalld(t *testing.T) {
	rules := loaded(t, sample(t, "firewalld-1.3.3.nft"), "/usr/sbin/nft", "-f", "-")
	expectSamplePorts(t, rules)
	if got := rules.Of(82, service, nodes); !got.Unknown {
		t.Errorf("a forwarded port: %+v", got)
	}
}

func TestRulesOfUfwInTheKernel(t *testing.T) {
	t.Setenv("XTABLES_LOCKFILE", t.TempDir()+"/lock") // the usual one, in /run, belongs to root
	for _, kind := range []string{"nft", "legacy"} {
		t.Run(kind, func(t *testing.T) {
			program := "/usr/sbin/xtables-" + kind + "-multi"
			rules := loaded(t, sample(t, "ufw-0.36.2.save"), program, "iptables-restore")
			defer loaded(t, "*filter\n:INPUT ACCEPT\nCOMMIT\n", program, "iptables-restore")
			if _, err := os.ReadFile("/proc/net/ip_tables_names"); kind == "legacy" && errors.Is(err, fs.ErrPermission) {
				t.Skip("only root can list the tables of legacy iptables")
			}
			expectSamplePorts(t, rules)
		})
	}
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
		{open, "policy drop; ip saddr 0.0.0.0/0 tcp dport 80 accept", "", true}, // but for IPv6
		{open, "tcp dport 80 drop; tcp dport 80 accept", "", true},
		{open, "tcp dport 80 accept", "chain another { type filter hook input priority 9; policy drop; }", true},
		{"", "policy drop; ct state vmap { established: accept, invalid: drop }; iif lo accept; udp dport 80 accept; " + members + "accept", "", true},

		{"tcp dport 80 drop", "tcp dport { 80, 81 } drop", "", false},
		{open, "", "", false},
		{open, "policy drop; tcp dport 1-1023 accept", "", false},
		{open, "ip saddr 10.0.0.0/8 tcp dport 80 accept; ip6 saddr fd00::/8 tcp dport 80 accept; tcp dport 80 drop", "", false},
		{open, "policy drop; accept", "", false},
		{open, "policy drop; tcp dport vmap { 22: drop, 80: jump site }", "chain site { accept; }", false},
		{open, "policy drop; ip protocol . tcp dport { tcp . 80 } accept; meta nfproto ipv6 accept", "", false},
		{"", "policy drop; ip saddr 10.0.0.0/8 accept; ip6 saddr fd00::/8 accept", "", false},
		{"", "jump site", "chain site { ip saddr 10.0.0.0/8 return; ip6 saddr fd00::/8 return; tcp dport 80 drop; }", false},
		{"", "tcp dport 80 accept; tcp dport 80 drop", "", false},
		{open, "policy drop; tcp dport @web accept", "set web { type inet_service; elements = { 80 }; }", false},
		{"", "tcp dport 81 drop; udp dport 80 drop; ip daddr 192.0.2.101 drop; ip daddr 192.0.2.100 tcp dport 22 drop", "", false},
		{"", "ip saddr 198.51.100.7 tcp dport 80 drop; ip saddr @banned tcp dport 80 reject", "set banned { type ipv4_addr; }", false},
		{"", "tcp dport 80 limit rate over 100/second drop; tcp dport 80 ct state invalid drop", "", false},
		{"", "", "chain outgoing { type filter hook output priority 0; tcp dport 80 drop; }", false},
	} {
		holder, standby := treatment(t, c.holder, ""), treatment(t, c.standby, c.more)
		if standby.Stricter(holder) != c.stricter {
			t.Errorf("%q (%+v) beside %q (%+v): want stricter=%v", c.standby, standby, c.holder, holder, c.stricter)
		}
	}
}
