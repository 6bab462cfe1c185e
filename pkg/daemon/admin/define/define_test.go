package define

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

var boss = api.Caller{User: "root", Role: api.RoleAdmin}

// nodes returns three members with a definition; n1 leads.
func nodes(t *testing.T) (*membertest.Cluster, map[string]*Definitions) {
	t.Helper()
	c := membertest.New(t, "n1", "n2", "n3")
	all := map[string]*Definitions{}
	for _, n := range []string{"n1", "n2", "n3"} {
		all[n] = New(c.Member(n), Needs{ClusterName: "c", SnapshotDir: t.TempDir(),
			KeepVolumeIDs: func(_, _ *cluster.Definition) error { return nil }})
	}
	c.Found(membertest.Definition("n1", "n2", "n3"))
	return c, all
}

// with returns the current definition with one more network, as a client would send it.
func (defs *Definitions) with(t *testing.T, network string) string {
	t.Helper()
	d := defs.View().Definition.Clone()
	d.Networks = append(d.Networks, cluster.Network{Name: network})
	b, err := config.EncodeCluster(d)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// A staged change waits for its sync, which takes a snapshot first. A change based on an older version is refused, and
// a repeated request gets the first answer.
func TestChangeStageAndSync(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	version := m.View().DefinitionVersion
	first := api.DefinitionChange{ID: "change-1", YAML: m.with(t, "net2"), BaseVersion: version}
	r, err := m.Change(t.Context(), boss, first)
	if err != nil || r.Refused != "" || r.DefinitionVersion != version+1 {
		t.Fatalf("%+v %v", r, err)
	}
	if again, err := m.Change(t.Context(), boss, first); err != nil || again.DefinitionVersion != version+1 || m.View().DefinitionVersion != version+1 {
		t.Errorf("asked again: %+v %v", again, err)
	}
	late := api.DefinitionChange{ID: "change-2", YAML: m.with(t, "net3"), BaseVersion: version}
	if _, err := m.Change(t.Context(), boss, late); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("a change of an older version: %v", err)
	}
	late.BaseVersion, late.Stage = version+1, true
	if _, err := m.Change(t.Context(), boss, late); err != nil || m.View().Staged == nil || m.View().DefinitionVersion != version+1 {
		t.Fatalf("staged %v, version %d, %v", m.View().Staged, m.View().DefinitionVersion, err)
	}
	r, err = m.Sync(t.Context(), boss, api.StagedRequest{ID: "sync-1", Version: m.View().StagedVersion})
	if err != nil || r.Refused != "" || m.View().Definition.Network("net3") == nil || m.View().Staged != nil {
		t.Errorf("the sync: %+v %v", r, err)
	}
	list, err := m.ListSnapshots(t.Context())
	if err != nil || len(list.Snapshots) != 2 || !list.Snapshots[1].Auto || list.Snapshots[1].Version != version+1 {
		t.Errorf("snapshots: %+v %v", list, err)
	}
}

// A client that times out retries with the same id. If its first request is applied while the retry is being checked,
// the retry gets the first request's answer, and is not refused as a conflicting change.
func TestRetryRacingFirstRequestGetsFirstAnswer(t *testing.T) {
	for _, stage := range []bool{false, true} {
		_, all := nodes(t)
		m := all["n1"]
		version := m.View().DefinitionVersion
		c := api.DefinitionChange{ID: "change-1", YAML: m.with(t, "net2"), BaseVersion: version, Stage: stage}
		first := true
		m.needs.KeepVolumeIDs = func(_, _ *cluster.Definition) error {
			if first {
				first = false
				if r, err := m.Change(t.Context(), boss, c); err != nil || r.Refused != "" {
					t.Errorf("the first request: %+v %v", r, err)
				}
			}
			return nil
		}
		r, err := m.Change(t.Context(), boss, c)
		if err != nil || r.Refused != "" || r.Already || first {
			t.Errorf("staged %v: the second request: %+v %v", stage, r, err)
		}
		if v := m.View(); !stage && v.DefinitionVersion != version+1 || stage && v.Staged == nil {
			t.Errorf("staged %v: version %d, staged %v", stage, v.DefinitionVersion, v.Staged)
		}
	}
}

// A snapshot is kept by all nodes that answer, and read from any of them.
func TestSnapshotsAreStoredOnAllNodes(t *testing.T) {
	c, all := nodes(t)
	c.Cut("n3", true)
	r, err := all["n1"].AddSnapshot(t.Context(), boss, api.NewSnapshot{Name: "before"})
	if err != nil || strings.Join(r.Nodes, " ") != "n1 n2" || len(r.Failed) != 1 || r.Failed["n3"] == "" {
		t.Fatalf("%+v %v", r, err)
	}
	c.Cut("n3", false)
	text, err := all["n3"].ReadSnapshot(t.Context(), "before")
	if err != nil || !strings.Contains(text.YAML, "net1") {
		t.Errorf("read on the node that was away: %+v %v", text, err)
	}
	if _, err := all["n3"].AddSnapshot(t.Context(), boss, api.NewSnapshot{Name: "before"}); api.CodeOf(err) != api.CodeExists {
		t.Errorf("the same name again: %v", err)
	}
	if r, err := all["n3"].DeleteSnapshot(t.Context(), boss, api.OldSnapshot{Name: "before"}); err != nil || strings.Join(r.Nodes, " ") != "n1 n2" {
		t.Errorf("deleted: %+v %v", r, err)
	}
	if _, err := all["n2"].ReadSnapshot(t.Context(), "before"); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("read after that: %v", err)
	}
	if _, err := all["n1"].AddSnapshot(t.Context(), boss, api.NewSnapshot{Name: "../x"}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("a name that is a path: %v", err)
	}
}

func TestNextClusterDoesNotInheritAutomaticSnapshots(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	m.KeepOld(m.View().Definition, 1)
	if _, err := m.AddSnapshot(t.Context(), boss, api.NewSnapshot{Name: "mine"}); err != nil {
		t.Fatal(err)
	}
	if err := SetAutoAside(m.needs.SnapshotDir); err != nil {
		t.Fatal(err)
	}
	if list := m.localSnapshots(); len(list) != 1 || list[0].Name != "mine" {
		t.Errorf("snapshots: %+v", list)
	}
	if _, err := os.Stat(filepath.Join(m.needs.SnapshotDir, "former", "auto.1.yaml")); err != nil {
		t.Errorf("the old snapshot is lost: %v", err)
	}
}

func TestOnlyTheNewestAutomaticSnapshotsAreKept(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	if _, err := m.AddSnapshot(t.Context(), boss, api.NewSnapshot{Name: "mine"}); err != nil {
		t.Fatal(err)
	}
	want := []string{"mine"}
	for version := uint64(1); version <= autoKeep+5; version++ {
		if m.KeepOld(m.View().Definition, version); version > 5 {
			want = append(want, autoName(version))
		}
	}
	var got []string
	for _, s := range m.localSnapshots() {
		got = append(got, s.Name)
	}
	if slices.Sort(want); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("kept %v, want %v", got, want)
	}
}

// The checks of a change fill in secrets and ids, which must not reach the next caller with the same text.
func TestCallersDoNotShareADecodedDefinition(t *testing.T) {
	var l lastDecoded
	const text = "name: c\nnodes: [n1]\n"
	first, err := l.of(true, "", text)
	if err != nil {
		t.Fatal(err)
	}
	first.Nodes[0].Name = "changed"
	if again, _ := l.of(true, "", text); again.Nodes[0].Name != "n1" {
		t.Errorf("the second caller got %+v", again.Nodes)
	}
	if other, _ := l.of(true, "", "name: d\nnodes: [n1]\n"); other.Name != "d" {
		t.Errorf("another text gave the cluster %s", other.Name)
	}
}
