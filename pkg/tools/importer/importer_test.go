package importer

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// pair returns a Builder with two nodes, and a group with an address for each name.
func pair(groups ...string) *Builder {
	b := New("a test")
	b.Def.Nodes = []cluster.Node{{Name: b.Name("node", "a")}, {Name: b.Name("node", "b")}}
	b.Def.Networks = []cluster.Network{{Name: "lan"}}
	for i, name := range groups {
		ip := name + "_ip"
		b.Def.ServiceIPs = append(b.Def.ServiceIPs, cluster.ServiceIP{Name: ip, Address: "192.0.2." + string(rune('1'+i)), Network: "lan"})
		b.Def.ResourceGroups = append(b.Def.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: []string{"a", "b"}, ServiceIPs: []string{ip}})
		b.Translated(Element{Kind: "group", ID: name, File: "source", Line: i + 1}, Group(name))
		b.Translated(Element{Kind: "address", ID: ip}, Object{"service_ip", ip})
	}
	return b
}

func finish(t *testing.T, b *Builder) *Result {
	t.Helper()
	r, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestDraftIsSimulatedAtOnceAndLoadsWhenFilledIn(t *testing.T) {
	r := finish(t, pair("web"))
	if !r.Complete || len(r.Blanks) != 3 || !strings.Contains(r.File, "# from group web (source:1)\n  - name: web") {
		t.Fatalf("%+v", r)
	}
	s, err := config.DecodeScenario("f", []byte(r.File))
	if err != nil || s.Unfilled() != 3 || s.Cluster.Undecided() {
		t.Fatalf("%v\n%s", err, r.File)
	}
	_, err = config.DecodeCluster("f", []byte(r.File))
	if err == nil || strings.Count(err.Error(), "not filled in yet") != 3 || strings.Count(err.Error(), "\n") != 2 {
		t.Fatalf("loading the draft: %v", err)
	}
	filled := strings.NewReplacer("FILL_IN(", "", `)"`, `/24"`).Replace(r.File)
	if _, err := config.DecodeCluster("f", []byte(filled)); err != nil {
		t.Fatal(err)
	}
}

func TestInvalidResourceTakesItsGroupAndDependentsOut(t *testing.T) {
	b := pair("db", "web", "mail")
	b.Def.ServiceIPs[0].Address = "224.0.0.1"
	b.Def.Dependencies = []cluster.Dependency{{Parent: "db", Child: "web"}}
	b.Translated(Element{Kind: "order"}, Dependency(b.Def.Dependencies[0]))
	r := finish(t, b)
	if r.Complete || !slices.Equal(r.Groups, []string{"mail"}) || r.Count(Refused) != 5 || strings.Contains(r.File, "web") {
		t.Fatalf("%+v", r)
	}
}

func TestNoFileIsMadeIfEveryGroupIsRefused(t *testing.T) {
	b := pair("db")
	b.LeaveOut(Group("db"), "it is odd")
	if r := finish(t, b); r.File != "" || r.Complete || !strings.Contains(r.Findings[0].Text, "because it is odd") {
		t.Fatalf("%+v", r)
	}
}

func TestNamesAreAllowedStableAndDistinct(t *testing.T) {
	b, seen := pair(), map[string]bool{"a": true}
	long := strings.Repeat("x", 70)
	for _, name := range []string{"a", "p:1", "p_1", "p 1", "_p", "äö", "", long, long + "y"} {
		ours := b.Name("resource_group", name)
		if cluster.CheckName(ours) != nil || seen[ours] || b.Name("resource_group", name) != ours {
			t.Errorf("%q became %q", name, ours)
		}
		seen[ours] = true
	}
}

func TestSecretsAreInNeitherFileNorReport(t *testing.T) {
	b := pair("db")
	b.Def.FenceDevices = []cluster.FenceDevice{{Name: "f", Agent: "/sbin/fence_x", Nodes: []string{"a"},
		Params: map[string]string{"passwd": "hunter2", "url": "https://me:hunter2@host/", "login": "me"}}}
	for _, args := range [][]string{{"mysql", "-phunter2"}, {"-c", "redis-cli -a hunter2 ping"}, {"--password", "hunter2"},
		{"PGPASSWORD=hunter2", "psql"}, {"curl", "-u", "me:hunter2"}, {"curl", "-H", "Authorization: Bearer hunter2"}} {
		b.Def.Conditions = append(b.Def.Conditions, cluster.Condition{Name: b.NewName("condition", "c"), Script: "/bin/env", Args: args})
	}
	b.Changed(Element{Kind: "option"}, Object{}, "password=hunter2 is\nnot needed")
	all, _ := json.Marshal(finish(t, b))
	if bytes.Contains(all, []byte("hunter2")) || !bytes.Contains(all, []byte("login: me")) {
		t.Fatalf("%s", all)
	}
}

func TestInputIsDecodedOrRefused(t *testing.T) {
	for _, data := range []string{"é\nb", "\ufeffé\r\nb", "\xe9\rb", "\xff\xfe\xe9\x00\n\x00b\x00", "\xfe\xff\x00\xe9\x00\n\x00b"} {
		if in, err := Read("-", strings.NewReader(data)); err != nil || string(in.Text) != "é\nb" {
			t.Errorf("%q: %q, %v", data, in.Text, err)
		}
	}
	for data, want := range map[string]string{"BZh91": "bzcat", "ab\x00c": "not a text", strings.Repeat("a", MaxInput+1): "16 MiB"} {
		if _, err := Read("-", strings.NewReader(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
