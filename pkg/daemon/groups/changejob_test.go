package groups

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// stepRecorder stands in for all executors. It records each step by its script or device, and makes some stops fail.
type stepRecorder struct {
	executor.Executor
	steps []string
	stuck map[string]executor.Status // the status after a failed stop
}

func (*stepRecorder) Validate(context.Context, executor.Resource) error { return nil }

func (x *stepRecorder) Start(_ context.Context, r executor.Resource) executor.Result {
	if r.App != nil {
		x.steps = append(x.steps, r.App.StartScript)
	} else {
		x.steps = append(x.steps, "+"+r.FileSystem.Device)
	}
	return executor.Result{Status: executor.Running}
}

func (x *stepRecorder) Stop(_ context.Context, r executor.Resource) executor.Result {
	if r.App != nil {
		x.steps = append(x.steps, r.App.StopScript)
	} else {
		x.steps = append(x.steps, "-"+r.FileSystem.Device)
	}
	if status, ok := x.stuck[x.steps[len(x.steps)-1]]; ok {
		return executor.Result{Status: status, Err: errors.New("busy")}
	}
	return executor.Result{Status: executor.Stopped}
}

func TestChangeKeepsAsMuchRunningAsIsSafe(t *testing.T) {
	define := func(name string) *cluster.Definition {
		d := oneGroup().Definition
		d.FileSystems, d.ResourceGroups[0].FileSystems = []cluster.FileSystem{{Name: "fs", Device: name, MountPoint: "/" + name}}, []string{"fs"}
		d.ApplicationControllers[0].StartScript, d.ApplicationControllers[0].StopScript = name+"/start", name+"/stop"
		return d
	}
	for _, c := range []struct {
		stuck        map[string]executor.Status
		want         string
		failed, down bool
	}{
		{nil, "old/stop -old +new new/start", false, false},
		{map[string]executor.Status{"old/stop": executor.Running}, "old/stop new/stop -old +new new/start", false, false},
		{map[string]executor.Status{"old/stop": executor.Running, "new/stop": executor.Running}, "old/stop new/stop", true, false},
		{map[string]executor.Status{"-old": executor.Running}, "old/stop -old new/start", true, false},
		{map[string]executor.Status{"-old": executor.Unknown}, "old/stop -old", true, true},
	} {
		x := &stepRecorder{stuck: c.stuck}
		m := newNode(t, oneGroup(), x)
		m.needs.Executors[executor.KindFileSystem] = x
		w, err := resources.Resolve(reconfig.Between(define("old"), define("new"), "rg", "n1"), "rg", "n1")
		if err != nil {
			t.Fatal(err)
		}
		j := &changeJob{Rework: w, needs: &m.needs, down: map[string]bool{}}
		j.run(t.Context())
		failed := slices.ContainsFunc(w.Parts, func(p *reconfig.Part) bool { return j.results()[p.Key].why != "" })
		if got := strings.Join(x.steps, " "); got != c.want || failed != c.failed || (len(j.down) > 0) != c.down {
			t.Errorf("stuck %v: steps %q, results %v, down %v", c.stuck, got, j.results(), j.down)
		}
	}
}
