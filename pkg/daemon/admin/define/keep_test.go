package define

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

func (defs *Definitions) changeTo(t *testing.T, text string) error {
	t.Helper()
	r, err := defs.Change(t.Context(), boss, api.DefinitionChange{ID: member.NewID(), YAML: text, BaseVersion: defs.View().DefinitionVersion})
	if r.Refused != "" {
		t.Fatal(r.Refused)
	}
	return err
}

// The file is just within its limit, and the cluster needs more room to write the same.
func TestLargestDefinitionIsKeptAndRestored(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	small := m.with(t, "net2")
	var large strings.Builder
	large.WriteString(small + "application_controllers:\n")
	args := strings.Join(slices.Repeat([]string{strings.Repeat("x", 240)}, 8), ", ")
	for i := 0; large.Len() < config.MaxFile-2100; i++ {
		fmt.Fprintf(&large, "- {name: a%d, start_script: /bin/true, start_args: [%s], stop_script: /bin/true}\n", i, args)
	}
	if err := m.changeTo(t, large.String()); err != nil {
		t.Fatal(err)
	}
	want, version := m.View().Definition, m.View().DefinitionVersion
	shown, err := m.Show(t.Context(), boss, api.DefinitionQuery{})
	if _, unread := Decode(true, "", shown.YAML); err != nil || unread != nil || len(shown.YAML) <= config.MaxFile {
		t.Fatalf("the export has %d bytes: %v, %v", len(shown.YAML), err, unread)
	}
	if r, err := m.AddSnapshot(t.Context(), boss, api.NewSnapshot{Name: "mine"}); err != nil || len(r.Nodes) != 3 {
		t.Fatalf("%+v, %v", r, err)
	}
	for _, name := range []string{autoName(version), "mine"} {
		if err := m.changeTo(t, small); err != nil {
			t.Fatal(err)
		}
		kept, err := all["n2"].ReadSnapshot(t.Context(), name)
		if err == nil {
			err = m.changeTo(t, kept.YAML)
		}
		if err != nil || !m.View().Definition.Equal(want) {
			t.Fatalf("%s was not restored: %v", name, err)
		}
	}
}

func TestDefinitionThatCouldNotBeRestoredIsRefused(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	text := m.with(t, "net2") + "application_controllers:\n- {name: a, start_script: /bin/true, stop_script: /bin/true, start_args: [&x " + strings.Repeat("x", 240) + "]}\n"
	for i := range 1000 {
		text += fmt.Sprintf("- {name: a%d, start_script: /bin/true, stop_script: /bin/true, start_args: [*x, *x, *x, *x, *x, *x, *x, *x, *x]}\n", i)
	}
	if err := m.changeTo(t, text); api.CodeOf(err) != api.CodeTooLarge {
		t.Error(err)
	}
}

func TestChangeNeedsASnapshotOnSomeNode(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	spoil := func(node string) { all[node].needs.SnapshotDir = filepath.Join(os.DevNull, "snapshots") }
	spoil("n1")
	spoil("n2")
	version := m.View().DefinitionVersion
	if err := m.changeTo(t, m.with(t, "net2")); err != nil {
		t.Fatal(err)
	}
	if _, err := m.ReadSnapshot(t.Context(), autoName(version)); err != nil {
		t.Error(err)
	}
	spoil("n3")
	if err := m.changeTo(t, m.with(t, "net3")); api.CodeOf(err) != api.CodeRefused || m.View().DefinitionVersion != version+1 {
		t.Errorf("version %d: %v", m.View().DefinitionVersion, err)
	}
}

func TestVersionThatIsUsedAgainIsKeptAgain(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	m.KeepOld(m.View().Definition, 7)
	other, _ := Decode(true, "", m.with(t, "net2"))
	m.KeepOld(other, 7)
	if kept, err := m.readLocal(autoName(7)); err != nil || !strings.Contains(kept.YAML, "net2") {
		t.Errorf("%v: %s", err, kept.YAML)
	}
}

// The node may have missed the question whether the name is free.
func TestNamedSnapshotIsNeverReplaced(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	if _, err := m.AddSnapshot(t.Context(), boss, api.NewSnapshot{Name: "mine", Description: "first"}); err != nil {
		t.Fatal(err)
	}
	second, _ := m.encode("mine", "second", "root", m.View().Definition, 1)
	r := m.kept(keptRequest{Op: "store", Name: "mine", Text: string(second)})
	files, _ := os.ReadDir(m.needs.SnapshotDir)
	if kept, _ := m.readLocal("mine"); r.Error == nil || r.Error.Code != api.CodeExists || kept.Description != "first" || len(files) != 1 {
		t.Errorf("%+v: %+v, %v", r, kept.Snapshot, files)
	}
}

func TestDeletedClusterLeavesNoPasswordInSnapshots(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	dir, d := m.needs.SnapshotDir, m.View().Definition.Clone()
	d.FenceDevices = []cluster.FenceDevice{{Name: "ipmi", Agent: "/usr/sbin/fence_ipmilan", Nodes: []string{"n1"},
		Params: map[string]string{"ip": "192.0.2.7", "password": "hunter22"}}}
	for _, name := range []string{autoName(1), autoName(2), "mine"} {
		if err := m.KeepSnapshot(name, "", "root", d, 1); err != nil {
			t.Fatal(err)
		}
		if name == autoName(1) {
			_ = SetAutoAside(dir) // the list below shows a failure
		}
	}
	if err := ForgetSecrets(dir); err != nil {
		t.Fatal(err)
	}
	top, _ := filepath.Glob(filepath.Join(dir, "*.*"))
	former, _ := filepath.Glob(filepath.Join(dir, "*", "*"))
	kept, err := m.readLocal("mine")
	if err != nil || len(top)+len(former) != 1 || strings.Contains(kept.YAML, "hunter22") || !strings.Contains(kept.YAML, "192.0.2.7") {
		t.Errorf("%v, %v, %v: %s", top, former, err, kept.YAML)
	}
}
