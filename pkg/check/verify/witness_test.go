package verify_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// witnessed turns n3 into a witness that is as unlike the nodes as it may be.
func witnessed(in *verify.Input) {
	d, w := in.Definition, in.Nodes["n3"]
	d.Nodes[2].Witness, d.Nodes[2].Addresses = true, map[string]string{"net1": "10.9.9.3/28"}
	d.Nodes[0].Capacity, d.Nodes[1].Capacity = 10, 10
	d.ResourceGroups[0].Nodes, d.FenceDevices[0].Nodes = []string{"n1", "n2"}, []string{"n1", "n2"}
	in.Status.Nodes[2].Witness = true
	in.Boots = map[string]string{"n1": "a", "n2": "b", "n3": "c"}
	w.System = verify.System{OS: "linux", Arch: "arm64", Kernel: "6.6", Hostname: "pi", TimeZone: "CET", MemoryMiB: 512, UID: 61234, Virtual: "QEMU"}
	w.Interfaces = []verify.Interface{{Name: "eth0", Up: true, Carrier: "up", MTU: 1400, Addresses: []string{"10.9.9.3/28"}}}
	w.Deadman, w.Users, w.Names = verify.Deadman{Backend: "none"}, map[string]string{"app": ""}, map[string]verify.Name{"pi": {}, "app_svc": {}}
	w.Files, w.Missed = map[string]verify.File{"/sbin/fence": {}}, map[string]string{"devices": "permission denied"}
	w.Reach = []verify.Reach{{Node: "n1", Network: "net1", Via: "10.9.9.1"}, {Node: "n2", Network: "net1", Via: "10.9.9.1"}}
}

// conditioned gives the group a condition with a script, and one with a process.
func conditioned(in *verify.Input) {
	in.Active = true
	in.Definition.Conditions = []cluster.Condition{{Name: "proxy", Processes: []string{"haproxy"}, Owner: "haproxy"}, {Name: "probe", Script: "/ha/probe"}}
	in.Definition.ResourceGroups[0].Conditions = []string{"proxy", "probe"}
	for _, n := range in.Definition.ServingNodes() {
		in.Nodes[n].Files["/ha/probe"], in.Nodes[n].Users["haproxy"] = in.Nodes[n].Files["/ha/start"], "105"
	}
}

func failsOn(in *verify.Input, nodes ...string) {
	in.Failing = map[string]map[string]string{"proxy": {}}
	for _, n := range nodes {
		in.Failing["proxy"][n] = "no process haproxy runs"
	}
}

func init() {
	maps.Copy(plants, map[string]plant{
		"V1804": {"n3", func(in *verify.Input, _ *cluster.Definition, _ *verify.Facts) { witnessed(in); in.Boots["n3"] = "b" }},
		"V1805": {"n3", func(in *verify.Input, _ *cluster.Definition, n *verify.Facts) {
			witnessed(in)
			n.Reach = []verify.Reach{{Node: "n3", Network: "net1", Via: "10.1.1.1"}}
		}},
		"V1806": {"n3", func(in *verify.Input, d *cluster.Definition, _ *verify.Facts) {
			witnessed(in)
			d.Nodes = append(d.Nodes, cluster.Node{Name: "n4"})
		}},
		"V1807": {"n2", func(_ *verify.Input, d *cluster.Definition, n *verify.Facts) {
			d.Nodes, n.Servers = d.Nodes[:2], map[string]string{"repo": "10.1.1.100"}
		}},
		"V3012": {"n2", func(in *verify.Input, _ *cluster.Definition, _ *verify.Facts) { conditioned(in); failsOn(in, "n2") }},
		"V3013": {"", func(in *verify.Input, _ *cluster.Definition, _ *verify.Facts) {
			conditioned(in)
			failsOn(in, "n1", "n2", "n3")
		}},
	})
}

func TestFindingsWithWitnessAndConditions(t *testing.T) {
	script := func(change func(*verify.File)) func(*verify.Input) {
		return func(in *verify.Input) { file(in.Nodes["n2"], "/ha/probe", change) }
	}
	for name, c := range map[string]struct {
		spoil func(in *verify.Input)
		want  string
	}{
		"healthy": {func(*verify.Input) {}, ""},
		"storage fences": {func(in *verify.Input) {
			d := in.Definition
			d.FenceDevices = append(d.FenceDevices, cluster.FenceDevice{Name: "scsi", Storage: true, Nodes: []string{"n1", "n2"}})
		}, ""},
		"capacity":              {func(in *verify.Input) { in.Definition.ResourceGroups[0].Weight = 11 }, "warning V2805 n1, warning V2805 n2"},
		"witness silent":        {func(in *verify.Input) { delete(in.Nodes, "n3"); in.Silent["n3"] = "no answer" }, "warning V0201 n3"},
		"witness older":         {func(in *verify.Input) { in.Nodes["n3"].Version = "0.9" }, "warning V0501 n3"},
		"witness's clock":       {func(in *verify.Input) { in.Nodes["n3"].Skew = 5 * time.Second }, "warning V2601 n3"},
		"witness's certificate": {func(in *verify.Input) { in.Nodes["n3"].Certs[0].NotAfter = now }, "error V2603 n3"},
		"witness's unit": {func(in *verify.Input) {
			in.Nodes["n3"].Units = map[string]verify.Unit{"holdfast-witness@prod.service": {Exists: true}}
		}, "warning V1601 n3"},
		"no common network":            {func(in *verify.Input) { delete(in.Definition.Nodes[1].Addresses, "net1") }, "info V1604 n2, warning V1802 n2, warning V1805 n3"},
		"no target beside the witness": {func(in *verify.Input) { in.Nodes["n2"].Targets = map[string]string{"net1": "none answers"} }, ""},
		"no target on another network": {func(in *verify.Input) {
			in.Definition.ServiceIPs[0].Network, in.Nodes["n2"].Targets = "net2", map[string]string{"net2": "none answers"}
		}, "warning V0207 n2"},
		"script missing":   {script(func(f *verify.File) { *f = verify.File{} }), "error V1201 n2"},
		"script unsafe":    {script(func(f *verify.File) { f.Unsafe = "others can change it" }), "error V1203 n2"},
		"wrapped, unsafe":  {wrapped(false, verify.File{Exists: true, Kind: "file", Changeable: "it belongs to user 1234"}), "error V1203 n2"},
		"wrapped, missing": {wrapped(false, verify.File{}), ""},
		"detached, absent": {wrapped(true, verify.File{}), "error V1201 n2"},
		"script differs":   {script(func(f *verify.File) { f.Digest = "cd" }), "warning V1204 n2"},
		"owner missing":    {func(in *verify.Input) { in.Nodes["n2"].Users["haproxy"] = "" }, "error V2101 n2"},
		"unused":           {func(in *verify.Input) { in.Definition.ResourceGroups[0].Conditions = []string{"proxy"} }, "warning V0901"},
		"fails on one":     {func(in *verify.Input) { failsOn(in, "n2") }, "warning V3012 n2"},
		"fails on both":    {func(in *verify.Input) { failsOn(in, "n1", "n2") }, "warning V3013"},
		"required, on one": {func(in *verify.Input) { failsOn(in, "n2"); in.Definition.Conditions[0].Required = true }, "info V3012 n2"},
		"not active yet":   {func(in *verify.Input) { failsOn(in, "n2"); in.Active = false }, ""},
	} {
		in := healthy()
		witnessed(in)
		conditioned(in)
		c.spoil(in)
		r := verify.Run(in)
		var got []string
		for _, f := range r.Findings {
			got = append(got, strings.TrimSpace(fmt.Sprint(strings.ToLower(string(f.Severity)), " ", f.Check, " ", f.Node)))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q: %+v", name, got, c.want, r.Findings)
		}
		if slices.ContainsFunc(r.NotChecked, func(s string) bool { return strings.Contains(s, "n3") }) {
			t.Errorf("%s: facts that a witness need not have are listed: %q", name, r.NotChecked)
		}
	}
}

// wrapped lets a shell run a file on n2, as the import does for nodes that differ.
func wrapped(detached bool, f verify.File) func(*verify.Input) {
	return func(in *verify.Input) {
		a := &in.Definition.ApplicationControllers[0]
		shell := in.Nodes["n2"].Files[a.StartScript]
		in.Definition.Conditions = append(in.Definition.Conditions, cluster.Condition{Name: "wrapped", Script: "/bin/sh",
			Args: []string{"-c", `case "$HOLDFAST_NODE" in n2) ! /ha/inner;; esac`}, Detached: detached})
		g := &in.Definition.ResourceGroups[0]
		g.Conditions = append(g.Conditions, "wrapped")
		for _, node := range []string{"n1", "n2"} {
			in.Nodes[node].Files["/bin/sh"], in.Nodes[node].Files["/ha/inner"] = shell, f
		}
	}
}

func TestWitnessIsUsefulOnlyIfItAddsVotes(t *testing.T) {
	for nodes, useful := range map[int]bool{1: false, 2: true, 3: false, 4: true, 5: false} {
		d := &cluster.Definition{Nodes: []cluster.Node{{Name: "w", Witness: true}}}
		for i := range nodes {
			d.Nodes = append(d.Nodes, cluster.Node{Name: fmt.Sprint("n", i)})
		}
		r := verify.Run(&verify.Input{Definition: d, Only: func(id string) bool { return id == "V1806" }})
		if useful != (len(r.Findings) == 0) {
			t.Errorf("%d nodes: %+v", nodes, r.Findings)
		}
	}
}

func TestRepositoryServerMustBeOutsideCluster(t *testing.T) {
	for server, bad := range map[string]bool{"10.1.1.1": true, "10.2.2.2": true, "127.0.0.1": true, "10.1.1.50": false} {
		in := healthy()
		in.Definition.Nodes, in.Nodes["n2"].Servers = in.Definition.Nodes[:2], map[string]string{"repo": server}
		in.Only = func(id string) bool { return id == "V1807" }
		if r := verify.Run(in); r.Failed() != bad || bad && r.Findings[0].Severity != api.SeverityError {
			t.Errorf("%s: %+v", server, r.Findings)
		}
	}
}

func TestSecondWitnessIsSaidToAddNoVote(t *testing.T) {
	in := healthy()
	witnessed(in)
	in.Definition.Nodes = append(in.Definition.Nodes, cluster.Node{Name: "n4", Witness: true})
	var about []string
	for _, f := range verify.Run(in).Findings {
		if f.Check == "V1806" {
			about = append(about, f.Node)
		}
	}
	if !slices.Equal(about, []string{"n4"}) {
		t.Errorf("V1806 is about %q", about)
	}
}
