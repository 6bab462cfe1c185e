package mib

import (
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// example is a cluster of two nodes with each kind of row.
func example() *api.Status {
	age := 0.5
	since := time.Unix(1386133818, 0)
	return &api.Status{
		Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.FixedZone("", -6*3600)),
		Cluster: api.Cluster{Name: "demo", ID: 1234, State: api.ClusterUnstable, Leader: "node2", LocalNode: "node1",
			AgeSeconds: &age, StaleSeconds: 5},
		Networks: []api.Network{{Name: "net1", State: api.Up}},
		Nodes: []api.Node{
			{Name: "node1", ID: 1, State: api.NodeNormal, Since: &since, Networks: []api.NodeNetwork{{Name: "net1", State: api.Up}, {Name: "gone", State: api.Up}},
				Addresses: []api.Address{{Label: "node1_boot", Address: "10.0.0.1", Network: "net1", State: api.Up}, {Label: "six", Address: "fd00::1", Network: "net1", State: api.Up}}},
			{Name: "node2", ID: 2, State: api.NodeDead, Networks: []api.NodeNetwork{{Name: "net1", State: api.Down}}},
		},
		Groups: []api.Group{{Name: "app_rg", ID: 1, Instances: []api.Instance{{Node: "node1", State: api.GroupOnline}, {Node: "node2", State: api.GroupOffline, Due: api.DueNodeForced}}}},
	}
}

// show has one line for each object, without the root.
func show(t Tree) string {
	var b strings.Builder
	for _, o := range t {
		fmt.Fprint(&b, strings.TrimPrefix(o.Name.String(), Root.String()), " ")
		switch o.Kind {
		case Integer:
			fmt.Fprintln(&b, o.Number)
		case String:
			fmt.Fprintf(&b, "%q\n", o.Text)
		case Address:
			fmt.Fprintln(&b, o.Text)
		}
	}
	return b.String()
}

func TestBuild(t *testing.T) {
	const want = `.1.1.0 1234
.1.2.0 "demo"
.1.3.0 ""
.1.4.0 2
.1.5.0 2
.1.6.0 1386133818
.1.7.0 21600
.1.8.0 16
.1.9.0 "node1"
.1.10.0 "node2"
.1.11.0 2
.1.12.0 1
.1.13.0 0
.2.1.1.1.1 1
.2.1.1.1.2 2
.2.1.1.2.1 2
.2.1.1.2.2 4
.2.1.1.3.1 1
.2.1.1.3.2 0
.2.1.1.4.1 "node1"
.2.1.1.4.2 "node2"
.3.1.1.1.1.10.0.0.1 1
.3.1.1.2.1.10.0.0.1 [10 0 0 1]
.3.1.1.3.1.10.0.0.1 "node1_boot"
.3.1.1.5.1.10.0.0.1 1
.3.1.1.6.1.10.0.0.1 2
.3.1.1.7.1.10.0.0.1 1
.4.1.1.1.1.1 1
.4.1.1.1.2.1 2
.4.1.1.2.1.1 1
.4.1.1.2.2.1 1
.4.1.1.3.1.1 "net1"
.4.1.1.3.2.1 "net1"
.4.1.1.4.1.1 2
.4.1.1.4.2.1 2
.4.1.1.5.1.1 2
.4.1.1.5.2.1 4
.11.1.1.1.1 1
.11.1.1.2.1 "app_rg"
.11.3.1.1.1.1 1
.11.3.1.1.1.2 1
.11.3.1.2.1.1 1
.11.3.1.2.1.2 2
.11.3.1.3.1.1 2
.11.3.1.3.1.2 2097152
`
	if got := show(Build(example())); got != want {
		t.Errorf("the tree is\n%s", got)
	}
}

// A stale status says nothing about the present, so every state is unknown, even a healthy one.
func TestStaleStatusShowsUnknownStates(t *testing.T) {
	for name, age := range map[string]*float64{"old": new(60.0), "never heard": nil} {
		st := example()
		st.Cluster.AgeSeconds = age
		got := Build(st)
		for _, ids := range []OID{{1, 4, 0}, {1, 8, 0}, {2, 1, 1, 2, 1}, {2, 1, 1, 2, 2}, {3, 1, 1, 6, 1, 10, 0, 0, 1}, {4, 1, 1, 5, 1, 1}, {11, 3, 1, 3, 1, 1}, {11, 3, 1, 3, 1, 2}} {
			if o := got.Get(slices.Concat(Root, ids)); o == nil || o.Number != unknown {
				t.Errorf("%s: %s is %+v, not unknown(8)", name, ids, o)
			}
		}
		for _, ids := range []OID{{1, 5, 0}, {3, 1, 1, 7, 1, 10, 0, 0, 1}} { // the leader, and the place of an address
			if o := got.Get(slices.Concat(Root, ids)); o == nil || o.Number != 0 {
				t.Errorf("%s: %s is %+v, not 0", name, ids, o)
			}
		}
	}
}

func TestClusterStates(t *testing.T) {
	for state, want := range map[string][2]int32{api.ClusterStable: {2, 32}, api.ClusterError: {2, 64}, api.ClusterOffline: {4, 32}, api.Unknown: {8, 8}, "": {8, 8}, "NEW": {2, 8}} {
		st := example()
		st.Cluster.State = state
		got := Build(st)
		if a, b := got.Get(slices.Concat(Root, OID{1, 4, 0})).Number, got.Get(slices.Concat(Root, OID{1, 8, 0})).Number; a != want[0] || b != want[1] {
			t.Errorf("%q is shown as %d, %d", state, a, b)
		}
	}
	if got := show(Build(&api.Status{Cluster: api.Cluster{State: api.ClusterNotConfigured, LocalNode: "node1"}})); !strings.Contains(got, ".1.4.0 256\n") || !strings.Contains(got, ".1.8.0 256\n") {
		t.Errorf("without a cluster:\n%s", got)
	}
}

// Whatever the daemon sends, names are unique and sorted, and values fit SNMP's limits.
func TestOddStatus(t *testing.T) {
	st := example()
	st.Cluster.ID, st.Cluster.Name = math.MaxUint64, strings.Repeat("x", 1000)
	st.Nodes[0].Addresses = append(st.Nodes[0].Addresses, st.Nodes[0].Addresses...)
	st.Nodes[1].ID = -7
	st.Groups[0].Instances = append(st.Groups[0].Instances, api.Instance{Node: "elsewhere", State: "NEW"})
	got := Build(st)
	for i := 1; i < len(got); i++ {
		if slices.Compare(got[i-1].Name, got[i].Name) >= 0 {
			t.Errorf("%s stands before %s", got[i-1].Name, got[i].Name)
		}
	}
	if id, name := got[0].Number, got[1].Text; id != math.MaxInt32 || len(name) != 255 {
		t.Errorf("the id is %d, the name has %d bytes", id, len(name))
	}
}

func TestNext(t *testing.T) {
	all := Build(example())
	n := 0
	for o := all.Next(Root, false); o != nil; o = all.Next(o.Name, false) {
		if o != &all[n] {
			t.Fatalf("object %d of a walk is %s", n, o.Name)
		}
		n++
	}
	if n != len(all) {
		t.Errorf("a walk has %d of %d objects", n, len(all))
	}
	if first := all.Next(all[0].Name, true); first != &all[0] {
		t.Errorf("the object itself is not included: %+v", first)
	}
	if o := all.Next(nil, false); o != &all[0] {
		t.Errorf("the first object of all is %+v", o)
	}
	if Tree(nil).Next(Root, true) != nil || Tree(nil).Get(all[0].Name) != nil {
		t.Error("an empty tree has objects")
	}
}

const files = "../../../../deploy/snmp/RISC6000CLSMUXPD-MIB"

var (
	definition = regexp.MustCompile(`(?s)([\w-]+) (?:OBJECT IDENTIFIER|OBJECT-TYPE\s+SYNTAX (.*?)\s+ACCESS.*?)\s+::= \{ ([^}]*?) ?(\d+) \}`)
	definedAs  = regexp.MustCompile(`(?m)^(\w+) +(\w+)\.([\d.]+)(?: +(\w+))?`)
)

// columns maps the place of each object that a file defines, below the root, to its name.
func columns(t *testing.T, lines [][3]string) map[string]string {
	t.Helper()
	places, out := map[string]string{"iso": "1"}, map[string]string{}
	for _, l := range lines {
		above, ok := places[l[1]]
		if !ok {
			t.Fatalf("%s is below %q, which is not defined before it", l[0], l[1])
		}
		places[l[0]] = above + "." + l[2]
		if rest, ok := strings.CutPrefix("."+places[l[0]], Root.String()+"."); ok {
			out[rest] = l[0]
		}
	}
	return out
}

// The files that give the objects their names define each object that is served, and no others.
func TestNameFilesMatchTree(t *testing.T) {
	read := func(path string) string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	var mib, defs [][3]string
	for _, m := range definition.FindAllStringSubmatch(read(files+".txt"), -1) {
		above := m[3]
		if m[1] == "ibm" {
			above, m[4] = "iso", "3.6.1.4.1.2"
		}
		mib = append(mib, [3]string{m[1], above, m[4]})
	}
	for _, m := range definedAs.FindAllStringSubmatch(read(files+".defs"), -1) {
		defs = append(defs, [3]string{m[1], m[2], m[3]})
	}
	named := columns(t, mib)
	if other := columns(t, defs); !maps.Equal(named, other) || len(named) == 0 {
		t.Errorf("the two files differ:\n%v\n%v", named, other)
	}
	served := map[string]bool{}
	for _, o := range Build(example()) {
		ids := o.Name[len(Root):]
		length := 4 // of a table's column
		if ids[0] == 1 {
			length = 2
		}
		place := strings.TrimPrefix(ids[:length].String(), ".")
		served[place] = true
		if named[place] == "" {
			t.Errorf("%s has no name", place)
		}
	}
	for place, name := range named {
		parts := strings.Split(place, ".")
		leaf := len(parts) == 4 || len(parts) == 2 && parts[0] == "1"
		if leaf && !served[place] {
			t.Errorf("%s (%s) is not served", name, place)
		}
	}
	for place, name := range map[string]string{"1.4": "clusterState", "1.8": "clusterSubState", "2.1.1.2": "nodeState", "11.3.1.3": "resGroupNodeState"} {
		if named[place] != name {
			t.Errorf("%s is called %q", place, named[place])
		}
	}
}
