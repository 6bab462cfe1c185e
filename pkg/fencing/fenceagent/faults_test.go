package fenceagent_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// faultsOf lists the faults as seen from a node that none of the devices switches.
func faultsOf(t *testing.T, f *fenceagent.Fencer, devices ...cluster.FenceDevice) string {
	var out []string
	for _, x := range f.Faults(t.Context(), devices, "observer") {
		out = append(out, fmt.Sprintf("%s %s: %s", x.Device, x.Kind, x.Text))
	}
	return strings.Join(out, "\n")
}

// installed returns a device with an agent from the fence-agents package. nodes are NODE or NODE=PLUG, params are
// NAME=VALUE. The tests below run such agents only for metadata and validate-all, unless they say otherwise.
func installed(t *testing.T, agent, nodes, params string) cluster.FenceDevice {
	d := cluster.FenceDevice{Agent: "/usr/sbin/fence_" + agent, Params: map[string]string{}, Plugs: map[string]string{}}
	if _, err := os.Stat(d.Agent); err != nil {
		t.Skip("the package fence-agents is not installed")
	}
	for word := range strings.FieldsSeq(nodes) {
		node, plug, given := strings.Cut(word, "=")
		if d.Nodes = append(d.Nodes, node); given {
			d.Plugs[node] = plug
		}
	}
	for word := range strings.FieldsSeq(params) {
		name, value, _ := strings.Cut(word, "=")
		d.Params[name] = value
	}
	d.Name = agent + "_" + d.Nodes[0]
	return d
}

func TestFaultsWithRealAgents(t *testing.T) {
	b := newBench(t)
	const good = "ip=192.0.2.1 username=ha password=hunter2 "
	for _, c := range []struct{ agent, params, want string }{
		{"ipmilan", "ipaddr=192.0.2.1 login=ha passwd=hunter2 power-wait=4 delay=10 lanplus=1", ""},
		{"ipmilan", good + "power_wiat=4", `power_wiat (did you mean "power_wait"?)`},
		{"ipmilan", good + "b=hunter2", "put that value in quotes"},
		{"ipmilan", good + "delay=17", "delay:17 and power_wait:2 the agent waits 20 s"},
		{"ipmilan", good + "lanplus=y", "lanplus must be 1 or 0"},
		{"ipmilan", good + "ipaddr=192.0.2.2", "ip and ipaddr are the same parameter"},
		{"ipmilan", "username=ha password=hunter2", `objects: "You have to enter fence address`},
		{"lpar", good, "lacks the parameter managed"},
		{"ovh", "username=ha password=hunter2 email=a@example.org", "does not know the action status"},
		{"kdump", "", ""},
		{"kdump", "timeout=60", "TIMEOUT=80"},
		{"heuristics_ping", "ping_targets=192.0.2.1", "idle: it is a heuristic"},
		{"heuristics_ping", "ping_targets=192.0.2.1 ping_count=30", "ping_count:30"},
	} {
		got := faultsOf(t, b.f, installed(t, c.agent, "n2=192.0.2.12", c.params))
		if !strings.Contains(got, c.want) || c.want == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%s with %s: %q, wanted %q", c.agent, c.params, got, c.want)
		}
	}
}

func TestMissingAgentIsFaultOnlyWhereUsed(t *testing.T) {
	f, devices := newBench(t).f, []cluster.FenceDevice{{Name: "bmc", Agent: "/nowhere/fence_x", Nodes: []string{"n2"}}}
	if got := f.Faults(t.Context(), devices, "n1"); len(got) != 1 || got[0].Kind != fenceagent.FaultAgent {
		t.Errorf("n1 finds %v", got)
	}
	if got := f.Faults(t.Context(), devices, "n2"); len(got) != 0 {
		t.Errorf("n2 finds %v", got)
	}
}

func TestSharedPortsOfRealAgents(t *testing.T) {
	b := newBench(t)
	d := func(agent, nodes, params string) cluster.FenceDevice { return installed(t, agent, nodes, params) }
	type all = []cluster.FenceDevice
	const ip = "ip=192.0.2.1 "
	for _, c := range []struct {
		what    string
		devices all
		shared  bool
	}{
		{"one BMC", all{d("ipmilan", "n1 n2", ip)}, true},
		{"a BMC ignores plugs", all{d("ipmilan", "n1=1 n2=2", ip)}, true},
		{"plugs as addresses", all{d("ipmilan", "n1=192.0.2.1 n2=192.0.2.2", "port_as_ip=1")}, false},
		{"a plug as the other's address", all{d("ipmilan", "n1=192.0.2.1", "port_as_ip=1"), d("ipmilan", "n2", ip)}, true},
		{"two BMCs", all{d("ipmilan", "n1", ip), d("ipmilan", "n2", "ip=192.0.2.2")}, false},
		{"other spellings", all{d("ipmilan", "n1", ip+"login=a lanplus=1"), d("ipmilan", "n2", `ipaddr="192.0.2.1" username=b ipport=623`)}, true},
		{"name and address", all{d("ipmilan", "n1", "ip=LocalHost"), d("ipmilan", "n2", "ip=127.0.0.1")}, true},
		{"two protocols", all{d("ipmilan", "n1", ip+"ipport=623"), d("redfish", "n2", ip+"ipport=8443")}, true},
		{"virtual BMCs on one host", all{d("ipmilan", "n1", ip+"ipport=6231"), d("ipmilan", "n2", ip+"ipport=6232")}, false},
		{"bridged BMCs", all{d("ipmilan", "n1", ip+"target=0x82"), d("ipmilan", "n2", ip+"target=0x84")}, false},
		{"two outlets", all{d("apc", "n1=1 n2=2", ip)}, false},
		{"one outlet", all{d("apc", "n1=3 n2=03", ip)}, true},
		{"one of several outlets", all{d("apc", "n1=1,2 n2=2,3", ip)}, true},
		{"one outlet by two agents", all{d("apc", "n1=3", ip), d("apc_snmp", "n2=3", ip)}, true},
		{"chained units", all{d("apc", "n1=1:3 n2=2:3", ip)}, false},
		{"one unit in two ways", all{d("apc", "n1=2:3", ip), d("apc", "n2=3", ip+"switch=2")}, true},
		{"the other's name as plug", all{d("apc", "n1 n2=n1", ip)}, true},
		{"partitions of two servers", all{d("lpar", "n1=db", ip+"managed=a"), d("lpar", "n2=db", ip+"managed=b")}, false},
		{"an undeclared plug", all{d("powerman", "n1 n2", ip)}, false},
		{"one sender of crash messages", all{d("kdump", "n1=192.0.2.1 n2=192.0.2.1", "")}, true},
	} {
		_, err := b.f.Arrange(t.Context(), c.devices, c.devices[len(c.devices)-1:], "n2")
		if (err != nil) != c.shared || err != nil && !strings.Contains(err.Error(), "would switch the other off") {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

func TestSharedPortIsReportedForBothDevices(t *testing.T) {
	b := newBench(t)
	other := *b.d
	other.Name, other.Nodes, other.Plugs = "copy", []string{"n1"}, map[string]string{"n1": "7"}
	got := faultsOf(t, b.f, *b.d, other)
	for _, want := range []string{"pdu shared: node n2 and node n1 (in fence device copy) lead to the same plug 7", "copy shared: node n1"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q, wanted %q", got, want)
		}
	}
	all := []cluster.FenceDevice{*b.d, other}
	if _, err := b.f.Arrange(t.Context(), all, all[:1], "n3"); err != nil {
		t.Errorf("n3 has a plug of its own: %v", err)
	}
}

// The fake agent's off action succeeds, and it would even report "off" afterwards.
func TestHeuristicProvesNothing(t *testing.T) {
	b := newBench(t)
	b.write(t, "metadata", strings.NewReplacer(`<action name="status" />`, "", "fence_test", "fence_heuristics_test",
		`"passwd"`, `"ping_targets"`).Replace(metadata))
	if err := b.f.Allows(t.Context(), b.d, "n2"); err != nil {
		t.Error(err)
	}
	if proof, err := b.f.Off(t.Context(), b.d, "n2", nil); err == nil {
		t.Errorf("it gives the proof %q", proof)
	}
	all := []cluster.FenceDevice{*b.d}
	if _, err := b.f.Arrange(t.Context(), all, all, "n2"); err == nil {
		t.Error("it makes a level by itself")
	}
	b.write(t, "broken", "")
	if err := b.f.Allows(t.Context(), b.d, "n2"); err == nil {
		t.Error("it allows the fencing although it has failed")
	}
	if _, err := b.f.Check(t.Context(), b.d, "n2"); err == nil {
		t.Error("the regular check does not see that it fails")
	}
}

// The real fence_kdump listens on a free port, and the real sender talks to it over the loopback interface.
func TestKdumpProofRequiresMessageFromNode(t *testing.T) {
	const sender = "/usr/libexec/fence-agents/fence_kdump_send"
	if _, err := os.Stat(sender); err != nil {
		t.Skip(err)
	}
	free, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(free.LocalAddr().String())
	free.Close()
	b, d := newBench(t), installed(t, "kdump", "n2=127.0.0.1", "ipport="+port)
	d.Timeout = 2 * time.Second
	if proof, err := b.f.Off(t.Context(), &d, "n2", nil); err == nil {
		t.Errorf("silence gives the proof %q", proof)
	}
	send := exec.CommandContext(t.Context(), sender, "-p", port, "-i", "1", "-c", "60", "127.0.0.1")
	if err := send.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = send.Wait() })
	d.Timeout = time.Minute
	if proof, err := b.f.Off(t.Context(), &d, "n2", nil); err != nil || !strings.Contains(proof, "crash kernel of node n2") {
		t.Errorf("%q, %v", proof, err)
	}
	d.Timeout, d.Plugs["n2"] = 3*time.Second, "127.0.0.2"
	if proof, err := b.f.Off(t.Context(), &d, "n2", nil); err == nil {
		t.Errorf("another machine's message gives the proof %q", proof)
	}
}

func TestErrorNamesNodeAndDevice(t *testing.T) {
	b := newBench(t)
	b.write(t, "broken", "")
	if _, err := b.f.Status(t.Context(), b.d, "n2"); err == nil || !strings.Contains(err.Error(), "node n2 with device pdu") {
		t.Error(err)
	}
}

func TestProofReportsNodeAlreadyOff(t *testing.T) {
	b := newBench(t)
	if proof, err := b.f.Off(t.Context(), b.d, "n2", nil); err != nil || fenceagent.FoundOff(proof) {
		t.Errorf("%q, %v", proof, err)
	}
	b.write(t, "already", "Success: Already OFF")
	if proof, err := b.f.Off(t.Context(), b.d, "n2", nil); err != nil || !fenceagent.FoundOff(proof) {
		t.Errorf("%q, %v", proof, err)
	}
}
