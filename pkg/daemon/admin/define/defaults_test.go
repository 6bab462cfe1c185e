package define

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// silent names none of the four settings that decide whether data can be lost.
const silent = `name: c
nodes:
  - {name: n1, site: a, addresses: {net: 10.1.1.1}}
  - {name: n2, site: a, addresses: {net: 10.1.1.2}}
  - {name: n3, site: b, addresses: {net: 10.1.1.3}}
networks: [net]
sites: [{name: a}, {name: b}]
service_ips: [{name: ip, address: 10.1.1.100, network: net}]
file_systems: [{name: fs, device: /dev/files, mount_point: /srv}, {name: more, device: /dev/more, mount_point: /more}]
nfs_exports: [{name: home, directory: /srv/home}]
application_controllers:
  - {name: paf, agent: "ocf:heartbeat:pgsqlms", promotable: true, params: {pgdata: /paf}}
  - {name: pg, agent: "ocf:heartbeat:pgsql", promotable: true, params: {pgdata: /pg}}
  - {name: web, agent: "systemd:web"}
resource_groups:
  - {name: one, on_release_failure: error, nodes: [n1, n2], applications: [paf]}
  - {name: two, on_release_failure: error, nodes: [n1, n2, n3], applications: [pg]}
  - {name: files, on_release_failure: error, nodes: [n1, n2], service_ips: [ip], file_systems: [fs, more], nfs_exports: [home], applications: [web]}
`

func edited(t *testing.T, text string, pairs ...string) string {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("the text lacks %q", pair[0])
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return text
}

func withClients(t *testing.T) string {
	return edited(t, silent, "/srv/home}", "/srv/home, clients: [10.1.1.0/24]}")
}

func propose(t *testing.T, stored *cluster.Definition, text string) *cluster.Definition {
	t.Helper()
	d, err := Proposed(&state.State{Definition: stored}, false, "", text)
	if err != nil {
		t.Fatalf("%+v", err)
	}
	if problems := d.Validate(); len(problems) > 0 {
		t.Fatalf("the defaults have made it invalid: %v", problems)
	}
	return d
}

func exported(t *testing.T, d *cluster.Definition) string {
	t.Helper()
	text, err := config.EncodeCluster(d)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func risksOf(d *cluster.Definition) string {
	var codes []string
	for _, r := range d.Risks(false) {
		codes = append(codes, r.Cause.Kind.Code)
	}
	return strings.Join(codes, " ")
}

const allRisks = "asynchronous copies_in_one_site export_open nfs_locks_stay"

func TestNewObjectsLoseNothing(t *testing.T) {
	text := withClients(t)
	d := propose(t, nil, text)
	if got := risksOf(d); got != "" {
		t.Errorf("a new cluster risks %s", got)
	}
	const order = "[[file system fs file system more] [nfs export home application controller files_nfs_state] [service ip ip] [application controller web]]"
	if got := fmt.Sprint(d.Stages(d.Group("files"))); got != order {
		t.Errorf("the order is %s", got)
	}
	for _, again := range []string{text, exported(t, d)} {
		if changes := config.Diff(d, propose(t, d, again)); len(changes) > 0 {
			t.Errorf("the same definition changes %v:\n%s", changes, again)
		}
	}
	swapped := propose(t, d, edited(t, text, "[fs, more]", "[more, fs]"))
	if got := swapped.NFSStateText(swapped.Group("files")); got != "/srv/.nfs_state" {
		t.Errorf("the record of clients has gone to %s", got)
	}
	if onAIX, _ := Proposed(&state.State{}, true, "", text); onAIX.NFSStateOf(onAIX.Group("files")) != nil {
		t.Error("AIX got an application that it cannot run")
	}
}

func TestExportNeedsClients(t *testing.T) {
	old := decoded(t, silent)
	for name, c := range map[string]struct {
		stored *cluster.Definition
		text   string
	}{
		"a new export":           {nil, silent},
		"clients are taken away": {propose(t, nil, withClients(t)), silent},
		"another directory":      {old, edited(t, silent, "/srv/home", "/srv/secret")},
	} {
		_, err := Proposed(&state.State{Definition: c.stored}, false, "", c.text)
		if e, ok := err.(*api.Error); !ok || len(e.Faults) != 1 || e.Faults[0].Key != "nfs_exports[0].clients" { //nolint:errorlint // it is not wrapped
			t.Errorf("%s: %+v", name, err)
		}
	}
	for _, named := range []string{`clients: ["*"]`, `options: "rw,access=a:b"`} {
		if got := risksOf(propose(t, old, edited(t, silent, "/srv/home}", "/srv/home, "+named+"}"))); strings.Contains(got, "export_open") {
			t.Errorf("with %s: %s", named, got)
		}
	}
}

// An older clmgr or daemon writes these texts too, so they must not need a newer format.
func TestStoredDefinitionKeepsItsMeaning(t *testing.T) {
	old := decoded(t, silent)
	spelt := edited(t, silent, "pgdata: /paf", "pgdata: /paf, rep_mode: async", "[pg]}", "[pg], writes_reach: any}")
	for _, text := range []string{silent, exported(t, old), spelt} {
		if changes := config.Diff(old, propose(t, old, text)); len(changes) > 0 {
			t.Errorf("it changes %v:\n%s", changes, text)
		}
	}
	renamed := propose(t, old, edited(t, silent, "name: paf", "name: x", "[paf]", "[x]", "name: two", "name: y", "name: files", "name: z"))
	staged, err := Proposed(&state.State{Definition: decoded(t, "name: c\nnodes: [n1]\n"), Staged: &state.Staged{Definition: old}}, false, "", silent)
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := config.EncodeSnapshot(&config.Snapshot{Name: "s", Taken: time.Now(), Definition: old})
	if err != nil {
		t.Fatal(err)
	}
	restored := propose(t, propose(t, nil, withClients(t)), string(snapshot))
	for name, d := range map[string]*cluster.Definition{"stored": old, "renamed": renamed, "staged": staged, "restored": restored} {
		if got := risksOf(d); got != allRisks || needsUpgrade(d) {
			t.Errorf("%s: it risks %q, or needs an upgrade", name, got)
		}
	}
}

func TestRiskCanBeChosen(t *testing.T) {
	for risk, edit := range map[string][]string{
		"asynchronous":       {"pgdata: /paf", "pgdata: /paf, rep_mode: async"},
		"copies_in_one_site": {"[pg]}", "[pg], writes_reach: any}"},
		"nfs_locks_stay":     {"[web]}", "[web], nfs_state: none}"},
	} {
		d := propose(t, nil, edited(t, withClients(t), edit...))
		if got := risksOf(d); got != risk || !propose(t, d, exported(t, d)).Equal(d) {
			t.Errorf("with %s it risks %q, or does not survive an export", edit[1], got)
		}
		if got := risksOf(propose(t, d, withClients(t))); got != "" {
			t.Errorf("without %s in the file, it still risks %s", edit[1], got)
		}
		// An older daemon would drop the choice.
		if only := decoded(t, edited(t, silent, edit...)); !needsUpgrade(only) {
			t.Errorf("%s is not kept from the last release", edit[1])
		}
	}
}

func TestWritesReachOtherSiteOnceGroupSpansSites(t *testing.T) {
	const sites = "sites: [{name: a}, {name: b}]\n"
	for name, before := range map[string][]string{
		"the sites come later":         {sites, ""},
		"the last node gets its site":  {"n2, site: a,", "n2,"},
		"a distant node joins":         {"[n1, n2, n3]", "[n1, n2]"},
		"a neighbour joins":            {"[n1, n2, n3]", "[n1, n3]"},
		"the replication becomes sync": {"pgdata: /pg", "pgdata: /pg, rep_mode: async"},
	} {
		if got := propose(t, decoded(t, edited(t, silent, before...)), silent).Group("two").WritesReach; got != cluster.WritesReachOtherSite {
			t.Errorf("%s: %q", name, got)
		}
	}
	chosen := edited(t, silent, "[pg]}", "[pg], writes_reach: any}")
	if got := propose(t, decoded(t, edited(t, chosen, sites, "")), chosen).Group("two").WritesReach; got != cluster.WritesReachAny {
		t.Errorf("a choice that was made before the sites became %q", got)
	}
	far := edited(t, withClients(t), "[n1, n2], applications: [paf]", "[n1, n3], applications: [paf], writes_reach: other_site")
	propose(t, nil, far)
	if _, err := Proposed(&state.State{Definition: decoded(t, silent)}, false, "", far); err == nil {
		t.Error("a stored asynchronous application promises to reach another site")
	}
}

func TestNFSServerHasOneRecord(t *testing.T) {
	first := propose(t, nil, withClients(t))
	second := edited(t, withClients(t), "nfs_exports: [{", `nfs_exports: [{name: pub, directory: /more, clients: ["*"]}, {`, "[fs, more]", "[fs]",
		"resource_groups:\n", "resource_groups:\n  - {name: early, nodes: [n2, n1], file_systems: [more], nfs_exports: [pub]}\n")
	d := propose(t, first, second)
	if d.NFSStateOf(d.Group("files")) == nil || d.NFSStateOf(d.Group("early")) != nil || risksOf(d) != "nfs_locks_stay" || !propose(t, d, second).Equal(d) {
		t.Errorf("two groups on the same nodes:\n%s", exported(t, d))
	}
	if d := propose(t, first, second+"dependencies: [{different_nodes: {high: [files], low: [early]}}]\n"); risksOf(d) != "" {
		t.Errorf("two groups that stay apart:\n%s", exported(t, d))
	}
}

func TestRunningExportIsMendedWithoutStoppingItsApplication(t *testing.T) {
	defs := databaseOnN1(t, true)
	diff, err := defs.Diff(t.Context(), api.Caller{Role: api.RoleAdmin},
		api.DefinitionText{YAML: defs.edited(t, func(d *cluster.Definition) { d.Group("db").NFSState = "/data/.nfs_state" })})
	if err != nil || diff.Refused != "" || len(diff.Stops) > 0 || !strings.Contains(strings.Join(diff.Effects, "\n"), "db_nfs_state of group db is acquired") {
		t.Errorf("%+v, %v", diff, err)
	}
}

// needsUpgrade reports whether a member of the last release keeps the definition out of the log.
func needsUpgrade(d *cluster.Definition) bool {
	s := &state.State{Definition: d, Nodes: map[string]*state.Node{d.Nodes[0].Name: {Incarnation: 1, Format: state.OldestPeer}}}
	return len(s.CannotRead(&state.Command{SetDefinition: &state.SetDefinition{Definition: d}})) > 0
}
