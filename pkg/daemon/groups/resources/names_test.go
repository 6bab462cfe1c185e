package resources

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// strayedDisks stands in for an executor whose names have all moved.
type strayedDisks struct{ executor.Executor }

func (strayedDisks) Strayed(context.Context, executor.Resource) []string {
	return []string{"/dev/link now leads to /dev/sdc"}
}

func workerWithDisk(t *testing.T, i state.Instance) (*Worker, executor.Resource) {
	view := state.New()
	view.Definition = &cluster.Definition{Name: "c1", Nodes: []cluster.Node{{Name: "n1"}},
		FileSystems:    []cluster.FileSystem{{Name: "data", Device: "/dev/link", MountPoint: "/data"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1"}, FileSystems: []string{"data"}}}}
	view.Groups = map[string]*state.Group{"db": {Instances: map[string]*state.Instance{"n1": &i}}}
	c := membertest.New(t, "n1")
	c.Show(view)
	m := New(c.Member("n1"), Needs{Executors: executor.Registry{executor.KindFileSystem: strayedDisks{}}})
	i.Incarnation += m.Incarnation(view)
	return m, executor.Resource{Kind: executor.KindFileSystem, Name: "data", Group: "db", FileSystem: &view.Definition.FileSystems[0]}
}

func TestMovedNameRaisesConcernOnGroupHolder(t *testing.T) {
	m, _ := workerWithDisk(t, state.Instance{State: state.Online, Held: true})
	got := m.strayedNames(t.Context(), m.View())
	if len(got) != 1 || got[0].Class != "file_system" || got[0].Object != "data" || got[0].Group != "db" || !strings.Contains(got[0].Why, "/dev/sdc") {
		t.Errorf("%+v", got)
	}
	m, _ = workerWithDisk(t, state.Instance{State: state.Offline})
	if got := m.strayedNames(t.Context(), m.View()); len(got) != 0 {
		t.Errorf("on a standby: %+v", got)
	}
}

// An executor assumes that whatever is on the mount point of an inherited file system is its own, so nothing else may
// count as inherited.
func TestOnlyPreviouslyAcquiredResourcesAreInherited(t *testing.T) {
	added := []state.Change{{Thing: "file_system/data//dev/link//data"}}
	for name, c := range map[string]struct {
		instance state.Instance
		started  bool
		want     executor.Tenure
	}{
		"online":                 {state.Instance{State: state.Online, Held: true}, false, executor.Inherited},
		"releasing":              {state.Instance{State: state.Releasing, Held: true}, false, executor.Inherited},
		"started by this daemon": {state.Instance{State: state.Releasing, Held: true}, true, executor.Acquired},
		"acquiring":              {state.Instance{State: state.Acquiring, Held: true}, false, executor.Acquired},
		"just added":             {state.Instance{State: state.Online, Held: true, Changes: added}, false, executor.Acquired},
		"of another boot":        {state.Instance{State: state.Online, Held: true, Incarnation: 7}, false, executor.Acquired},
		"standby":                {state.Instance{State: state.Offline}, false, executor.Foreign},
	} {
		m, r := workerWithDisk(t, c.instance)
		if c.started {
			m.started.Store("db", true)
		}
		if got := m.tenure(r); got != c.want {
			t.Errorf("%s: %d, wanted %d", name, got, c.want)
		}
	}
}
