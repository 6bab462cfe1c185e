package adoption

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

type lookRequest struct {
	Index  uint64   `json:"index"` // of the asking node's state
	Groups []string `json:"groups"`
}

// A survey is what a node has of unclaimed groups.
type survey struct {
	Incarnation uint64             `json:"incarnation"`
	Groups      map[string][]thing `json:"groups,omitempty"` // in the order of their start
	Claims      []Claim            `json:"claims,omitempty"`
	Unreadable  string             `json:"unreadable,omitempty"` // why claims may be missing
	Unguarded   bool               `json:"unguarded,omitempty"`  // it has no deadman
	SBD         bool               `json:"sbd,omitempty"`
}

// A thing is one resource as a node found it.
type thing struct {
	Name   string          `json:"name"` // with its kind
	Stage  int             `json:"stage"`
	Status executor.Status `json:"status"`
	Detail string          `json:"detail,omitempty"`
	App    bool            `json:"app,omitempty"`
	// Sole marks what only the serving node may have: an address, or a mount of a disk. A standby often has an active
	// volume group, or an application that its package has started.
	Sole bool `json:"sole,omitempty"`
}

func (t thing) runs() bool { return t.Status == executor.Running }

// there reports whether the thing is present, healthy or not.
func (t thing) there() bool { return t.runs() || t.Status == executor.Degraded }

// look probes unclaimed groups on this node.
func (a *Adoption) look(ctx context.Context, _ string, q lookRequest) (survey, error) {
	booting, cancel := context.WithTimeout(ctx, bootLimit)
	defer cancel()
	a.Await(booting, q.Index)
	if !a.await(booting, func() bool { return a.Incarnation(a.View()) != 0 && a.View().Index >= q.Index }) {
		return survey{}, errors.New("this node has not caught up with the cluster yet")
	}
	view := a.View()
	s := survey{Incarnation: a.Incarnation(view), Groups: map[string][]thing{}}
	if s.Unguarded = !a.onLoop(ctx, a.needs.Node.Guarded); s.Unguarded {
		s.SBD = SBDRuns(a.needs.Root)
	}
	var err error
	if s.Claims, err = findRivals(a.needs.Root, view.Definition); err != nil {
		s.Unreadable = err.Error()
	}
	var mu sync.Mutex
	var all sync.WaitGroup
	slots := make(chan struct{}, resources.MaxAtOnce)
	for _, group := range q.Groups {
		if !state.Unclaimed(view, group, a.Name()) {
			continue
		}
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			things := a.probe(ctx, view.Definition, group)
			a.await(ctx, func() bool { return a.needs.Node.Forget(group, false) }) // the node's last probe may be days old
			mu.Lock()
			defer mu.Unlock()
			s.Groups[group] = things
		})
	}
	all.Wait()
	return s, nil
}

// probe looks at each resource of a group. An application that scripts run is known only by its monitors, which may
// also see the one of another node. So they are asked only where the group's address or disk is.
func (a *Adoption) probe(ctx context.Context, d *cluster.Definition, group string) []thing {
	t, err := a.needs.Worker.Target(d, group, 0)
	if err != nil {
		return []thing{{Name: "group " + group, Status: executor.Unknown, Detail: err.Error()}}
	}
	var all []executor.Resource
	var things []thing
	for i, stage := range t.Stages() {
		for _, r := range stage {
			all = append(all, r)
			things = append(things, thing{Name: nameOf(r), Stage: i, App: r.App != nil, Sole: sole(r)})
		}
	}
	results := resources.SideBySide(all, func(r executor.Resource) executor.Result { return a.needs.Worker.Step(ctx, r, resources.JobProbe) })
	serves := false
	for i := range things {
		serves = serves || things[i].Sole && results[i].Status == executor.Running
	}
	for i, r := range all {
		res := results[i]
		if serves && r.Kind == executor.KindApplication && res.Status == executor.Stopped {
			if status, detail := a.needs.Worker.Look(executor.WithHandover(ctx), r); status == executor.Running {
				res = executor.Result{Status: status, Detail: detail}
			}
		}
		things[i].Status, things[i].Detail = res.Status, resources.SentenceOf(res)
	}
	return things
}

func nameOf(r executor.Resource) string {
	if r.App != nil {
		return "application " + r.Name
	}
	return strings.ReplaceAll(string(r.Kind), "_", " ") + " " + r.Name
}

func sole(r executor.Resource) bool {
	if f := r.FileSystem; f != nil {
		return verify.SharedType(f.MountPoint, []verify.Mount{{Point: f.MountPoint, Type: f.Type}}) == ""
	}
	return r.IP != nil || r.All != nil
}

// names lists the things for which f is true.
func names(things []thing, f func(thing) bool) string {
	var out []string
	for _, t := range things {
		if f(t) && !slices.Contains(out, t.Name) {
			out = append(out, t.Name)
		}
	}
	return strings.Join(out, ", ")
}
