package cli

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// One command in PowerHA's syntax creates two nodes and their volume.
func TestAddTwoNodeClusterWithRepository(t *testing.T) {
	l := newLab(t)
	var asked api.CreateCluster
	l.backend.OnCreate = func(c api.CreateCluster) (api.CreateClusterReply, error) {
		asked = c
		return api.CreateClusterReply{UUID: "u", Tokens: []api.JoinToken{{Node: "b", Token: "T-b"}}}, nil
	}
	for _, words := range []string{"REPOSITORIES=/shared/one.vol,/shared/two.vol", "REPOSITORY=/shared/one.vol REPOSITORIES=/shared/two.vol"} {
		got := l.run(append([]string{"add", "cluster", "shop", "NODES=a,b", "ADDRESSES=a:10.0.0.1/24,b:10.0.0.2/24"}, strings.Fields(words)...)...)
		if got.status != 0 {
			t.Fatalf("%s: %d %q", words, got.status, got.errors)
		}
		d, faults := session.Decode("", []byte(asked.YAML))
		if len(faults) > 0 || d.Name != "shop" || asked.Name != "shop" || asked.Node != "a" || len(d.Repositories) != 2 || len(d.Nodes) != 2 ||
			d.Node("b").Addresses[define.DefaultNetwork] != "10.0.0.2/24" {
			t.Errorf("%s: asked for %+v (%v)", words, asked, faults)
		}
	}
	if got := l.run("add", "cluster", "NODES=a,b", "ADDRESSES=a:10.0.0.1/24,b:10.0.0.2/24", "REPOSITORY=/shared/one.vol"); got.status != 0 || asked.Name != "a_cluster" {
		t.Errorf("without a name: %d %q, cluster %s", got.status, got.errors, asked.Name)
	}
	for line, want := range map[string]string{
		"REPOSITORIES=/dev/no-such-disk": "there is no device /dev/no-such-disk on this node",
		"REPOSITORIES=repo.vol":          "is not a path",
		"":                               "REPOSITORIES=/dev/",
	} {
		if got := l.run(append([]string{"add", "cluster", "shop", "NODES=a,b", "ADDRESSES=a:10.0.0.1/24,b:10.0.0.2/24"}, strings.Fields(line)...)...); got.status == 0 ||
			!strings.Contains(got.errors, want) {
			t.Errorf("%q: %d %q", line, got.status, got.errors)
		}
	}
	if got := l.run("add", "cluster", "shop", "NODES=a,b", "REPOSITORY=/shared/one.vol"); got.status != exit.Missing || !strings.Contains(got.errors, "/etc/hosts") {
		t.Errorf("names that lead nowhere: %d %q", got.status, got.errors)
	}
}

func TestNewClusterAddresses(t *testing.T) {
	addrs := func(s string) (out []netip.Addr) {
		for f := range strings.FieldsSeq(s) {
			out = append(out, netip.MustParseAddr(f))
		}
		return out
	}
	for _, c := range []struct{ self, other, own, want string }{
		{"10.1.1.1", "10.1.1.2", "10.1.1.1/24", "10.1.1.1/24 10.1.1.2"},
		{"", "10.1.1.2", "192.168.122.1/24 10.1.1.1/24", "10.1.1.1/24 10.1.1.2"}, // its own name resolves to 127.0.1.1, as on a default Debian
		{"", "10.1.1.2", "192.168.122.1/24", ""},
		{"fd00::1 10.1.1.1", "10.1.1.2 fd00::2", "10.1.1.1/24 fd00::1/64", "10.1.1.1/24 10.1.1.2"},
		{"fd00::1 10.1.1.1", "fd00::2", "10.1.1.1/24 fd00::1/64", "fd00::1/64 fd00::2"},
	} {
		var own []netip.Prefix
		for f := range strings.FieldsSeq(c.own) {
			own = append(own, netip.MustParsePrefix(f))
		}
		got, ok := define.ChooseAddresses("a", []string{"a", "b"}, map[string][]netip.Addr{"a": addrs(c.self), "b": addrs(c.other)}, own)
		if text := got["a"] + " " + got["b"]; ok != (c.want != "") || ok && text != c.want {
			t.Errorf("%+v: %s %v", c, text, ok)
		}
	}
	if got, ok := define.ChooseAddresses("a", []string{"a"}, nil, []netip.Prefix{netip.MustParsePrefix("10.1.1.1/24")}); !ok || got["a"] != "10.1.1.1/24" {
		t.Errorf("a node alone with one address: %v %v", got, ok)
	}
}

// A token that cannot work is not created: the command reports what is missing before changing anything.
func TestNoTokenWithoutAnAddress(t *testing.T) {
	l := newLab(t)
	if got := l.run("add", "node", "node9"); got.status != exit.Missing || !strings.Contains(got.errors, "ADDRESS=net1:") || l.def().Node("node9") != nil {
		t.Errorf("%d %q", got.status, got.errors)
	}
	if got := l.run("add", "node", "svc1"); got.status == 0 || !strings.Contains(got.errors, "10.1.1.10") {
		t.Errorf("a name that leads to an address that is taken: %d %q", got.status, got.errors)
	}
	l.backend.SetYAML("name: c1\nnodes: [node1]\n")
	got := l.run("add", "node", "node2", "ADDRESS=lan:10.1.1.2/24")
	if got.status != exit.Dependency || !strings.Contains(got.errors, "clmgr add network net_ether_01, then clmgr modify node node1 ADDRESSES=") || l.def().Node("node2") != nil {
		t.Errorf("%d %q", got.status, got.errors)
	}
	l.backend.SetYAML("name: c1\nnodes: [{name: node1, addresses: {lan: 10.1.1.1/24}}]\nnetworks: [lan]\n")
	if got := l.run("add", "node", "node2", "ADDRESS=10.1.1.2/24"); got.status != exit.Failed || !strings.Contains(got.errors, "clmgr add repository /dev/") {
		t.Errorf("%d %q", got.status, got.errors)
	}
	l.backend.SetYAML("name: c1\nnodes: [node1]\n")
	if got := l.run("add", "token", "node1"); got.status != exit.Dependency {
		t.Errorf("%d %q", got.status, got.errors)
	}
}

// On a terminal the token is printed unbroken on its own line, however narrow the terminal. A script gets the first
// release's line.
func TestTokenIsPrintedOnOwnLine(t *testing.T) {
	l := newLab(t)
	long := strings.Repeat("a-b.c_D", 60)
	l.backend.OnToken = func(n api.NewToken) (api.JoinToken, error) { return api.JoinToken{Node: n.Node, Token: long}, nil }
	if got := l.call(t.Context(), session.Env{Terminal: true, Width: 60, Columns: 60}, "add", "token", "node3"); got.status != 0 ||
		!strings.Contains(got.out, "\n  clmgr join cluster\n") || !strings.Contains(got.out, "TOKEN="+long+"\n") {
		t.Errorf("%d %q %q", got.status, got.out, got.errors)
	}
	if got := l.run("add", "token", "node3"); got.out != "on node3, as root:\n  clmgr join cluster TOKEN="+long+"\n" {
		t.Errorf("%q", got.out)
	}
}

// Joining reads the token from standard input, and also accepts the whole printed line.
func TestJoinReadsTokenFromStdin(t *testing.T) {
	l := newLab(t)
	var joined api.Join
	l.backend.OnJoin = func(j api.Join) (api.Reply, error) { joined = j; return api.Reply{}, nil }
	for _, typed := range []string{"sekret\n", "  TOKEN=sekret  \n"} {
		for _, terminal := range []bool{true, false} {
			joined.Token = ""
			got := l.call(t.Context(), session.Env{Terminal: terminal, Stdin: strings.NewReader(typed)}, "join", "cluster")
			if got.status != 0 || joined.Token != "sekret" || strings.Contains(got.errors, "token (") != terminal {
				t.Errorf("%q: %d %q %q", typed, got.status, got.errors, joined.Token)
			}
		}
	}
}

func TestErrorsUseCommandLineTerms(t *testing.T) {
	l := newLab(t)
	for line, want := range map[string]string{
		"add service_ip svc2 ADDRESS=10.9.9.9 NETWORK=net1": "ERROR: service_ip svc2: ADDRESS=10.9.9.9: 10.9.9.9 is not in the subnet",
		"modify network net1 PROBE_TARGETS=10.9.9.9":        "ERROR: network net1: PROBE_TARGETS=10.9.9.9: ",
		"modify cluster VERIFICATION_INTERVAL=1":            "ERROR: cluster c1: VERIFICATION_INTERVAL=1: ",
	} {
		if got := l.run(strings.Fields(line)...); got.status != exit.NotFound || !strings.Contains(got.errors, want) || strings.Contains(got.errors, "[0]") {
			t.Errorf("%s: %d %q", line, got.status, got.errors)
		}
	}
	if _, err := attribute.FindClass("nosuch"); err == nil || strings.HasSuffix(err.Error(), ": not found") {
		t.Errorf("%v", err)
	}
}

// A new member hears from the leader before it has the log, but the command that follows a join needs the definition.
func TestJoinWaitsForTheDefinition(t *testing.T) {
	l := newLab(t)
	l.backend.OnJoin = func(api.Join) (api.Reply, error) { return api.Reply{}, nil }
	l.backend.Change(func(st *api.Status) { st.Nodes = nil })
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	l.backend.OnWait = func(uint64) { interrupt() } // clmgr has seen the status, and waits for a better one
	got := l.call(ctx, session.Env{Name: "clmgr"}, "join", "cluster", "TOKEN=sekret")
	if got.status == 0 || !strings.Contains(got.errors, "definition") {
		t.Errorf("without the definition: %d %q %q", got.status, got.out, got.errors)
	}
}
