package backup

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// rigFeature exposes the backups of a rig's node through the feature interface.
type rigFeature struct {
	Feature
	rig *rig
}

func (f rigFeature) Open(env feature.Env) (feature.Instance, error) {
	name := env.Member.Name()
	b, err := New(env.Member, Needs{Runner: runner{f.rig, name, "/tmp/"}, Cluster: stableCluster{}, ClusterID: "c",
		StateDir: env.Node.StateDir, RunDir: env.Node.StateDir, Metrics: metrics.New("0")})
	f.rig.nodes[name] = b
	return withoutLinks{b, b}, err
}

// withoutLinks hides Connect.
type withoutLinks struct {
	feature.Instance
	feature.Cleaner
}

func TestPanicDuringBackupResumesApplicationAndFailsPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, nodes: map[string]*Backups{}, takes: 10 * time.Minute, fail: map[string]string{}}
		dirs := map[string]string{"n1": t.TempDir(), "n2": t.TempDir()}
		r.Cluster = membertest.New(t, "n1", "n2")
		for name, dir := range dirs {
			env := feature.Env{Member: r.Member(name), Node: &config.Node{StateDir: dir}}
			feature.Open([]feature.Feature{rigFeature{rig: r}}, env).Start(nil)
		}
		d := definition("n1", "n2")
		d.Backups[0].Nodes = []string{"n2"}
		r.Found(d)
		ran := func(what string) (yes bool) {
			r.with(func() { yes = slices.Contains(r.done, what) })
			return yes
		}
		if _, err := r.nodes["n1"].StartRun(t.Context(), api.Caller{}, api.Request{Backup: d.Backups[0].Name}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		after := "n2 " + d.Backups[0].After
		if !ran("n2 take") || ran(after) {
			t.Fatalf("before the panic: %v", r.done)
		}
		r.nodes["n2"].Go(func(context.Context) { panic("planted") })
		time.Sleep(time.Minute)
		if !ran(after) {
			t.Errorf("the application is still paused: %v", r.done)
		}
		list, err := r.nodes["n1"].List(t.Context())
		if err != nil || len(list.Subjects) != 1 || !strings.Contains(list.Subjects[0].Sentence, "has stopped on node n2") {
			t.Errorf("the leader shows %+v, %v", list.Subjects, err)
		}
	})
}
