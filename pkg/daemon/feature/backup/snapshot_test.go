package backup

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A keeper records which snapshots are created and removed.
type keeper struct {
	*rig
	node, live string
}

func (k keeper) Snapshot(_ context.Context, r executor.Resource) (executor.Snapshot, error) {
	k.note(k.node + " snapshot " + r.Name)
	return executor.Snapshot{FileSystems: []executor.Frozen{{MountPoint: "/db", Type: "xfs"}}, Live: k.live, Without: []string{"raw"}}, nil
}

func (k keeper) EndSnapshot(_ context.Context, r executor.Resource) error {
	k.note(k.node + " end " + r.Name)
	return nil
}

// A volume group is backed up on the node that holds it. The application waits only for the snapshot, and the snapshot
// is always removed.
func TestVolumeGroupBackupUsesSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		synctest.Wait()
		r.nodes["n1"].needs.Snapshots, r.nodes["n2"].needs.Snapshots = keeper{r, "n1", ""}, keeper{r, "n2", "nothing is free"}
		d := definition("n1", "n2")
		d.VolumeGroups = []cluster.VolumeGroup{{Name: "datavg"}, {Name: "n1"}} // also the name of a node
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"datavg"}}, {Name: "h", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"n1"}}}
		d.Backups = []cluster.Backup{{Name: "data", VolumeGroups: []string{"datavg", "n1"}, Before: "/ha/suspend", After: "/ha/resume"}}
		d.Defaults()
		if found := d.Validate(); len(found) > 0 {
			t.Fatal(found)
		}
		r.Found(d)
		on := func(node string, s state.InstanceState) {
			view := *r.Member("n1").View()
			one := func(name, node string, s state.InstanceState) *state.Group {
				return &state.Group{Name: name, Instances: map[string]*state.Instance{node: {State: s, Held: true, Incarnation: 1}}}
			}
			view.Groups = map[string]*state.Group{"g": one("g", node, s), "h": one("h", "n2", state.Online)}
			r.Show(&view)
		}
		on("n1", state.Online)
		time.Sleep(10 * time.Second)
		r.with(func() { r.takes = time.Hour })
		if _, err := r.nodes["n1"].StartRun(t.Context(), api.Caller{}, api.Request{Backup: "data"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		of := func(node string) string {
			r.mu.Lock()
			defer r.mu.Unlock()
			return strings.Join(slices.DeleteFunc(slices.Clone(r.done), func(s string) bool { return !strings.HasPrefix(s, node) || strings.Contains(s, "backup") }), ", ")
		}
		if got := of("n1"); !strings.HasSuffix(got, "n1 /ha/suspend, n1 snapshot datavg, n1 /ha/resume, n1 take") {
			t.Errorf("with a snapshot: %s", got)
		}
		if got := of("n2"); !strings.HasSuffix(got, "n2 /ha/suspend, n2 snapshot n1, n2 take") {
			t.Errorf("without one: %s", got)
		}
		on("n1", state.Releasing)
		time.Sleep(300 * time.Millisecond)
		synctest.Wait()
		if got := of("n1"); !strings.HasSuffix(got, "n1 take, n1 end datavg") || strings.Contains(of("n2"), "n2 end") {
			t.Errorf("the group leaves: %s; %s", got, of("n2"))
		}
		on("n2", state.Online)
		time.Sleep(3 * time.Hour)
		synctest.Wait()
		if got := r.states("n1"); got != "datavg success, n1 success" {
			t.Error(got)
		}
		if s := r.list("n1").Subjects[1]; s.Node != "n2" || !strings.Contains(s.Sentence, "without a snapshot, because nothing is free. The image is without") {
			t.Errorf("%+v", s)
		}
		if got := of("n2"); strings.Count(got, "/ha/resume") != 2 || strings.Count(got, "n2 end") != 2 {
			t.Error(got)
		}
	})
}

func TestApplicationIsNotPausedWhileBackupWaitsForVolumeGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		synctest.Wait()
		r.nodes["n1"].needs.Snapshots = keeper{r, "n1", ""}
		d := definition("n1")
		d.VolumeGroups = []cluster.VolumeGroup{{Name: "datavg"}}
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1"}, VolumeGroups: []string{"datavg"}}}
		d.Backups = []cluster.Backup{{Name: "first", VolumeGroups: []string{"datavg"}},
			{Name: "second", VolumeGroups: []string{"datavg"}, Before: "/ha/suspend", After: "/ha/resume"}}
		d.Defaults()
		r.Found(d)
		view := *r.Member("n1").View()
		view.Groups = map[string]*state.Group{"g": {Name: "g", Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1}}}}
		r.Show(&view)
		r.with(func() { r.takes = time.Hour })
		for _, job := range []string{"first", "second"} {
			time.Sleep(10 * time.Second)
			if _, err := r.nodes["n1"].StartRun(t.Context(), api.Caller{}, api.Request{Backup: job}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(30 * time.Minute)
		if r.did("n1 take") != 1 || r.did("n1 /ha/suspend") != 0 {
			t.Errorf("while the first one reads: %q", r.done)
		}
		time.Sleep(time.Hour)
		if r.did("n1 take") != 2 || r.did("n1 /ha/suspend") != 1 || r.did("n1 /ha/resume") != 1 {
			t.Errorf("after it: %q", r.done)
		}
	})
}
