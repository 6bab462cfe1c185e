package define

import (
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// A read-only user cannot discover a secret in the definition by comparing texts with it. An administrator is told that
// the secret differs.
func TestDiffDoesNotRevealSecrets(t *testing.T) {
	view := func(password string) *state.State {
		text := `name: c
nodes: [{name: a, addresses: {n: 10.1.1.1/24}}, {name: b, addresses: {n: 10.1.1.2/24}}, {name: c, addresses: {n: 10.1.1.3/24}}]
networks: [n]
fence_devices: [{name: f, agent: /usr/sbin/fence_x, nodes: [a], params: {ip: 10.0.0.1, password: ` + password + `}}]
application_controllers: [{name: app, start_script: /s, stop_script: /t, monitors: []}]
`
		d, err := config.DecodeCluster("test", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return &state.State{Definition: d, DefinitionVersion: 3}
	}
	_, all := nodes(t)
	m, now := all["n1"], view("hunter2")
	viewer, admin := api.Caller{User: "mary", UID: 1001, Role: api.RoleView}, api.Caller{User: "root", Role: api.RoleAdmin}
	right := m.diffFor(viewer, now, view("hunter2").Definition, nil)
	wrong := m.diffFor(viewer, now, view("hunter3").Definition, nil)
	if !right.Same || !reflect.DeepEqual(right, wrong) {
		t.Errorf("a viewer can tell a right secret from a wrong one:\n%+v\n%+v", right, wrong)
	}
	if d := m.diffFor(admin, now, view("hunter3").Definition, nil); d.Same || len(d.Changes) != 1 || strings.Contains(d.Changes[0].To, "hunter") {
		t.Errorf("an administrator is not told of another secret, or is told the secret: %+v", d)
	}
}

// Before a change is made, it reports its effects on running groups: what stops, what starts, and what is refused.
func TestChangeReportsEffectsOnRunningGroups(t *testing.T) {
	read := func(group, more string) *cluster.Definition {
		d, err := config.DecodeCluster("test", []byte(`name: c
nodes: [{name: n1, addresses: {net: 10.1.1.1/24}}, {name: n2, addresses: {net: 10.1.1.2/24}}, {name: n3, addresses: {net: 10.1.1.3/24}}]
networks: [net]
service_ips: [{name: ip1, address: 10.1.1.8, network: net}, {name: ip2, address: 10.1.1.9, network: net}]
resource_groups: [`+group+`]
`+more))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	view := &state.State{Definition: read("{name: g, nodes: [n1, n2], service_ips: [ip1]}", ""), Groups: map[string]*state.Group{
		"g": {Name: "g", Instances: map[string]*state.Instance{"n1": {Held: true, State: state.Online}}}}}
	withoutIP2 := view.Definition.Clone()
	withoutIP2.ServiceIPs = withoutIP2.ServiceIPs[:1]
	for _, c := range []struct {
		what               string
		d                  *cluster.Definition
		effect, disruptive string
	}{
		{"nothing changes", view.Definition, "", ""},
		{"an unused address is deleted", withoutIP2, "", ""},
		{"another address", read("{name: g, nodes: [n1, n2], service_ips: [ip2]}", ""), "service_ip ip2 of group g is acquired on node n1",
			"service_ip ip1 of group g is released on node n1"},
		{"its node is taken away", read("{name: g, nodes: [n2, n3], service_ips: [ip1]}", ""), "this is refused until the group has moved", ""},
		{"the group is gone", read("", ""), "this is refused until the group is offline", ""},
		{"other timings", read("{name: g, nodes: [n1, n2], service_ips: [ip1]}", "settings: {profile: careful}"), "each node changes to the new timings", ""},
	} {
		effects, stops := effectsOf(view, c.d)
		var disruptive []string
		for _, stop := range stops {
			disruptive = append(disruptive, stop.Sentence)
		}
		if got := strings.Join(effects, "; "); (got == "") != (c.effect == "") || !strings.Contains(got, c.effect) {
			t.Errorf("%s: %q", c.what, got)
		}
		if got := strings.Join(disruptive, "; "); got != c.disruptive {
			t.Errorf("%s: disruptive is %q", c.what, got)
		}
	}
}

func TestChangeTellsOfASetThatItSplitsOverSites(t *testing.T) {
	read := func(siteOfN2, set string) *cluster.Definition {
		d, err := config.DecodeCluster("test", []byte(`name: c
sites: [{name: a}, {name: b}]
nodes: [{name: n1, site: a}, {name: n2, site: `+siteOfN2+`}, {name: n3, site: b}]
resource_groups: [{name: db, nodes: [n1, n2, n3]}, {name: app, nodes: [n2, n1, n3]}]
dependencies: [`+set+`]`))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	const set = "{same_site: [db, app]}"
	on := func(node string) *state.Group {
		return &state.Group{Instances: map[string]*state.Instance{node: {Held: true, State: state.Online}}}
	}
	for name, c := range map[string]struct {
		old, next *cluster.Definition
		told      bool
	}{
		"a new set over two sites": {read("b", ""), read("b", set), true},
		"a node changes its site":  {read("a", set), read("b", set), true},
		"a new set in one site":    {read("a", ""), read("a", set), false},
		"it is split already":      {read("b", set), read("b", set), false},
	} {
		effects, _ := effectsOf(&state.State{Definition: c.old, Groups: map[string]*state.Group{"db": on("n1"), "app": on("n2")}}, c.next)
		if told := strings.Contains(strings.Join(effects, "; "), "db, app then run in different sites"); told != c.told {
			t.Errorf("%s: %q", name, effects)
		}
	}
}

func TestDiffOfFileWithoutVolumeIDsIsEmpty(t *testing.T) {
	defs, _ := runningWeb(t)
	file := defs.View().Definition.Clone()
	file.Repositories = []cluster.Repository{{Name: "vote", Device: "/dev/disk/by-id/a"}}
	view := *defs.View()
	view.Definition = file.Clone()
	view.Definition.Repositories[0].UUID = "7f432d83-045a-4059-b84d-3c3101fa93b1"
	defs.needs.KeepVolumeIDs = func(old, d *cluster.Definition) error {
		d.Repositories[0].UUID = old.Repositories[0].UUID
		return nil
	}
	if d := defs.diffFor(boss, &view, file, nil); !d.Same {
		t.Errorf("apply would change nothing, but the plan is %+v", d)
	}
}

func TestPlanSaysWhatTheChangeWouldAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		edit            func(*cluster.Definition)
		inDiff, inTrial bool
	}{
		"a running group is dropped": {func(d *cluster.Definition) { d.ResourceGroups = nil }, true, true},
		"the cluster is renamed":     {func(d *cluster.Definition) { d.Name = "other" }, true, true},
		"a required condition fails": {gaining(cluster.Condition{Name: "gone", Processes: []string{"x"}, Required: true}), false, true},
		"a harmless setting":         {func(d *cluster.Definition) { d.Settings.FreeCommands = true }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			defs, _ := runningWeb(t)
			text := defs.edited(t, c.edit)
			diff, err1 := defs.Diff(t.Context(), boss, api.DefinitionText{YAML: text})
			tried, err2 := defs.Trial(t.Context(), boss, api.TrialRequest{YAML: text})
			if err1 != nil || err2 != nil || diff.Refused != "" != c.inDiff || tried.Refused != "" != c.inTrial {
				t.Fatalf("the diff: %+v, %v; the trial: %+v, %v", diff, err1, tried, err2)
			}
			_, err := defs.Change(t.Context(), boss, api.DefinitionChange{YAML: text, BaseVersion: defs.View().DefinitionVersion})
			if err != nil && err.Error() != tried.Refused {
				t.Errorf("the trial said %q, but the change %v", tried.Refused, err)
			}
		})
	}
}
