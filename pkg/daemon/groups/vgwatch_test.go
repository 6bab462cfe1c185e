package groups

import (
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestVGWatch(t *testing.T) {
	well, less, unseen := executor.Result{Status: executor.Running}, executor.Result{Status: executor.Degraded}, executor.Result{Status: executor.Unknown, Err: errors.New("hangs")}
	lost, closed := executor.Result{Status: executor.Degraded, Err: errors.New("incomplete")}, executor.Result{Status: executor.Stopped}
	for _, c := range []struct {
		name  string
		looks []executor.Result
		want  string // w, d, l: the change after each check; -: none
	}{
		{"well", []executor.Result{well, well}, "--"},
		{"a disk goes and comes", []executor.Result{well, less, less, well}, "-d-w"},
		{"lost", []executor.Result{well, lost, lost, lost}, "--l-"},
		{"closed", []executor.Result{closed, closed}, "-l"},
		{"a path that is away for a moment", []executor.Result{lost, well, lost, well, less, lost, well}, "----d-w"},
		{"nobody can look", []executor.Result{unseen, unseen, unseen}, "---"},
		{"nobody can look in between", []executor.Result{lost, unseen, lost}, "--l"},
		{"lost, and a disk less afterwards", []executor.Result{less, lost, lost, less, well}, "d-ldw"},
	} {
		var w vgWatch
		got := ""
		for _, r := range c.looks {
			is, fresh := w.judge(r)
			if got += "-"; fresh {
				got = got[:len(got)-1] + string("wdl"[is])
			}
		}
		if got != c.want {
			t.Errorf("%s: %s, wanted %s", c.name, got, c.want)
		}
	}
}

func TestVGConsequence(t *testing.T) {
	for _, c := range []struct {
		g     cluster.VolumeGroup
		is    vgHealth
		event string
		reset bool
	}{
		{cluster.VolumeGroup{}, vgWell, eventVGRestored, false},
		{cluster.VolumeGroup{Critical: true}, vgDegraded, eventVGDegraded, false},
		{cluster.VolumeGroup{}, vgLost, eventVGLost, false},
		{cluster.VolumeGroup{Critical: true}, vgLost, eventVGLost, true},
		{cluster.VolumeGroup{Critical: true, FailureAction: cluster.VolumeGroupHalt}, vgLost, eventVGLost, true},
		{cluster.VolumeGroup{Critical: true, FailureAction: cluster.VolumeGroupNotify}, vgLost, eventVGLost, false},
	} {
		event, reset, then := vgConsequence(&c.g, c.is)
		if event != c.event || reset != c.reset || (then == "") != (c.is != vgLost) {
			t.Errorf("%+v, %v: %s %v %q", c.g, c.is, event, reset, then)
		}
	}
	for _, name := range []string{eventVGDegraded, eventVGLost, eventVGRestored} {
		if cluster.FindEvent(name) == nil {
			t.Errorf("no command can be put around %s", name)
		}
	}
}
