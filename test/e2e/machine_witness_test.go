//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// One machine is the witness of two clusters and the only node of a third, from the packages and under systemd.
func TestWitnessesShareMachine(t *testing.T) {
	long(t)
	t.Parallel()
	all := machines(t, 5)
	small := all[4]
	newPackages(t, all...)
	prepare(all[:4]...)
	together(all, func(m *machine) {
		m.install(newVersion)
		if m != small {
			m.must("systemctl", "enable", "--now", "holdfast-deadman", "holdfast")
		}
	})

	// The first witness needs only what the token's advice says.
	token, advice := foundPair(all[0], all[1], "shop", small.address())
	if out, err := small.try("clmgr", "join", "cluster", token); err == nil || !strings.Contains(out, "holdfast-witness@shop") {
		t.Errorf("a join without a witness: %v: %s", err, out)
	}
	small.must("sh", "-ec", advice)
	all[0].await("shop has three votes", all[0].threeVotes)
	if out, err := small.try("systemctl", "is-active", "holdfast", "holdfast-deadman", "holdfast-shutdown"); err == nil {
		t.Errorf("the units of a node run on the witness: %s", out)
	}
	all[0].must("clmgr", "online", "cluster")
	for line := range strings.Lines(all[0].must("clmgr", "verify", "cluster")) {
		if strings.Contains(line, " wit:") && !strings.Contains(line, "V2602") { // the host's clock may not be synchronised
			t.Errorf("a healthy witness: %s", line)
		}
	}
	if out := all[0].must("sh", "-c", "cd /root && clmgr manage logs collect && clmgr query audit"); !strings.Contains(out, "wit") {
		t.Errorf("the logs and the audit log lack the witness: %s", out)
	}
	if out := all[0].must("clmgr", "update", "cluster", "COMMAND=/usr/bin/true", "DRY_RUN=yes"); !strings.Contains(out, "witness wit") {
		t.Errorf("an update does not mention the witness: %s", out)
	}

	// The usual daemon gets other ports, and each witness an address.
	prepare(small)
	small.write("/etc/holdfast/node.yaml", "deadman: {backend: lab, device: /mnt/outside/watchdog}\nport: 6201\ngossip_port: 6202\n")
	small.must("systemctl", "start", "holdfast")
	small.must("clmgr", "add", "cluster", "own", "NODES=node5")
	small.must("ip", "address", "add", "10.78.1.15/24", "dev", "eth0")
	small.write("/etc/holdfast/witness/shop.yaml", "listen: ["+small.address()+"]\n")
	small.write("/etc/holdfast/witness/mail_eu.yaml", "listen: [10.78.1.15]\n")
	small.must("systemctl", "restart", "holdfast-witness@shop")
	token, advice = foundPair(all[2], all[3], "mail.eu", "10.78.1.15")
	if out, err := small.try("clmgr", "join", "cluster", token); err == nil || !strings.Contains(out, "holdfast-witness@mail_eu") {
		t.Errorf("a join of another cluster's node: %v: %s", err, out)
	}
	small.must("sh", "-ec", advice)
	vote := func() {
		t.Helper()
		all[0].await("shop has three votes", all[0].threeVotes)
		all[2].await("mail.eu has three votes", all[2].threeVotes)
	}
	vote()
	shop, mail := small.witnessStatus("shop"), small.witnessStatus("mail_eu")
	if shop["Uid"] == mail["Uid"] || shop["Uid"] == "0" || strings.Trim(shop["CapBnd"], "0") != "" {
		t.Errorf("the witnesses run as users %s and %s, with the capabilities %s", shop["Uid"], mail["Uid"], shop["CapBnd"])
	}
	t.Logf("a witness has %s KiB in memory, of which %s are its own", shop["VmRSS"], shop["RssAnon"])

	small.install(newVersion) // dpkg treats this as an upgrade
	if small.witnessStatus("shop")["Pid"] == shop["Pid"] || small.witnessStatus("mail_eu")["Pid"] == mail["Pid"] {
		t.Error("the upgrade has not restarted both witnesses")
	}
	small.must("systemctl", "kill", "--signal=KILL", "holdfast-witness@shop")
	small.await("the witness is back", func() string {
		if out, _ := small.try("systemctl", "show", "-p", "NRestarts,ActiveState", "holdfast-witness@shop"); strings.Contains(out, "NRestarts=0") ||
			!strings.Contains(out, "=active") {
			return out
		}
		return ""
	})
	vote()

	small.must("systemctl", "disable", "--now", "holdfast-witness@mail_eu")
	small.must("systemctl", "clean", "--what=state", "--what=logs", "holdfast-witness@mail_eu")
	if left := small.must("ls", "/var/lib/private/holdfast-witness"); left != "shop\n" {
		t.Errorf("the states of these witnesses are left: %s", left)
	}
	_, advice, _ = strings.Cut(all[2].must("clmgr", "add", "token", "wit"), "\n") // as for a new machine
	small.must("sh", "-ec", advice)
	vote()

	small.must("dpkg", "-r", "holdfast")
	if left, _ := small.try("sh", "-c", "pgrep -a clstrmgrd; find /etc/systemd/system -name 'holdfast-witness*'"); left != "" {
		t.Errorf("the removal has left %s", left)
	}
}

// foundPair founds a cluster of two nodes and the witness wit. It returns the witness's token, and the commands that
// clmgr prints for it.
func foundPair(first, second *machine, name, witness string) (token, advice string) {
	first.t.Helper()
	first.write("/root/cluster.yaml", fmt.Sprintf(`name: %s
networks: [{name: lan}]
nodes:
  - {name: %s, addresses: {lan: %s/24}}
  - {name: %s, addresses: {lan: %s/24}}
  - {name: wit, addresses: {lan: %s/24}, witness: true}
settings: {profile: careful}
`, name, first.name, first.address(), second.name, second.address(), witness))
	forNode, forWitness, _ := strings.Cut(first.must("sh", "-c", "clmgr add cluster FILE=/root/cluster.yaml 2>/dev/null"), "on wit, as root")
	second.must("clmgr", "join", "cluster", tokenLine.FindString(forNode))
	_, advice, _ = strings.Cut(forWitness, "\n")
	return tokenLine.FindString(advice), advice
}

func (m *machine) threeVotes() string {
	if out, _ := m.try("clmgr", "-c", "-S", "-a", "QUORUM", "query", "cluster"); !strings.Contains(out, "3 of 3") {
		return "quorum: " + out
	}
	return ""
}

// witnessStatus returns the first word of each line of a witness's /proc/PID/status.
func (m *machine) witnessStatus(instance string) map[string]string {
	m.t.Helper()
	status := map[string]string{}
	for line := range strings.Lines(m.must("sh", "-c", "cat /proc/$(systemctl show -P MainPID holdfast-witness@"+instance+")/status")) {
		if words := strings.Fields(line); len(words) > 1 {
			status[strings.TrimSuffix(words[0], ":")] = words[1]
		}
	}
	return status
}
