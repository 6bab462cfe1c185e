package cspoc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A sharedGroup is a fake volume group shared by several nodes. It records each operation, and which node has it varied
// on.
type sharedGroup struct {
	executor.Executor
	made, on bool // on means varied on here
	knows    map[string]bool
	log      []string
	wrong    []string
	failing  string // the step that fails
}

func (g *sharedGroup) do(what string, change func()) error {
	g.log = append(g.log, what)
	if g.failing == what {
		return errors.New(what + " failed")
	}
	change()
	return nil
}

func (g *sharedGroup) Create(context.Context, executor.Resource, []string) error {
	return g.do("create", func() { g.made = true })
}
func (g *sharedGroup) Learn(context.Context, executor.Resource) error  { return errors.New("not here") }
func (g *sharedGroup) Forget(context.Context, executor.Resource) error { return errors.New("not here") }

func (g *sharedGroup) Destroy(context.Context, executor.Resource, []string) error {
	return g.do("destroy", func() { g.made = false })
}

func (g *sharedGroup) Start(context.Context, executor.Resource) executor.Result {
	if g.do("start", func() { g.on = true }) != nil {
		return executor.Result{Status: executor.Stopped, Detail: "start failed"}
	}
	return executor.Result{Status: executor.Running}
}

func (g *sharedGroup) Stop(context.Context, executor.Resource) executor.Result {
	_ = g.do("stop", func() { g.on = false })
	return executor.Result{Status: executor.Stopped}
}

// ask simulates another node, which has the volume group varied on while it imports it.
func (g *sharedGroup) ask(_ context.Context, node string, q learnGroup) (bool, error) {
	if g.on {
		g.wrong = append(g.wrong, "node "+node+" is asked while the volume group is varied on here")
	}
	if q.Forget {
		return true, g.do("forget "+node, func() { delete(g.knows, node) })
	}
	return g.failing != "lose "+node, errors.Join(g.do("learn "+node, func() { g.knows[node] = true }), g.do("lose "+node, func() {}))
}

// Two nodes never have a new volume group varied on at once. A failure leaves nothing behind, and an import that may
// still be running leaves the volume group unused.
func TestNewVolumeGroupIsActiveOnOneNodeAtATime(t *testing.T) {
	for _, c := range []struct{ failing, want string }{
		{"", ""}, {"create", "create failed"}, {"learn n2", "learn n2 failed"}, {"learn n3", "learn n3 failed"}, {"start", "start failed"},
		{"lose n3", "node n3 may have volume group newvg varied on"},
	} {
		t.Run(fmt.Sprint("failing=", c.failing), func(t *testing.T) {
			s := &sharedGroup{knows: map[string]bool{}, failing: c.failing}
			g := newGroup{executor: s, sharer: s, resource: (&learnGroup{VolumeGroup: "newvg"}).resource(), disks: []string{"00f6f42a8bd9ee03"}, others: []string{"n2", "n3"}, ask: s.ask}
			err := g.make(t.Context())
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, wanted %q", err, c.want)
			}
			unknown := strings.HasPrefix(c.failing, "lose")
			switch {
			case c.failing == "" && (!s.on || len(s.knows) != 2):
				t.Errorf("it is not there: %+v", s)
			case unknown && (s.on || slices.Contains(s.log, "destroy")):
				t.Errorf("it is used although another node may have it: %v", s.log)
			case c.failing != "" && !unknown && (s.on || s.made || len(s.knows) > 0):
				t.Errorf("something is left: %+v", s)
			}
			for _, w := range s.wrong {
				t.Error(w)
			}
		})
	}
}
