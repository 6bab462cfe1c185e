package promotable

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
)

// Attributes that Holdfast keeps beside the agent's.
const (
	lineageAttribute = "holdfast-lineage" // see postgres.Layout.Lineage
	demotedAttribute = "holdfast-demoted" // the node's primary was shut down in order
)

// tellLimit bounds the wait for the other standbys, which a promotion can do without.
const tellLimit = 3 * time.Second

// Start promotes this node's standby, and starts it first if it is down.
func (x *Applications) Start(ctx context.Context, r executor.Resource) executor.Result {
	a := x.app(r)
	began := time.Now()
	release, err := a.take(ctx)
	if err != nil {
		return a.unknown(err)
	}
	defer release()
	switch res := x.Probe(ctx, r); res.Status {
	case executor.Running, executor.Unknown:
		return res
	case executor.Degraded:
		if err := a.halt(ctx); err != nil {
			return a.unknown(err)
		}
	}
	if err := a.promote(ctx); err != nil {
		err = fmt.Errorf("promote application %s (%s): %w", r.Name, r.App.Agent, err)
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	return a.result(executor.Running, "was promoted in %s", time.Since(began).Round(time.Millisecond))
}

func (a app) promote(ctx context.Context) error {
	a.watch.reset()
	if s, err := a.look(ctx); err != nil {
		return err
	} else if s.Role == postgres.Down {
		if err := a.startStandby(ctx, 0); err != nil {
			return err
		}
	}
	v := a.view()
	if err := a.sameCopy(v); err != nil {
		return err
	}
	if err := errors.Join(a.announceDatabase(v), a.announceLineage(ctx, v)); err != nil {
		return err
	}
	a.recordCheckpoint(ctx, v) // that of a chosen copy may be lower than the last
	others := slices.DeleteFunc(slices.Clone(v.Alive), func(n string) bool {
		return n == v.Self || v.Copies == nil || v.Copies.Standbys[n].State != copies.Running
	})
	lists, err := a.prePromote(ctx, v, others)
	if err != nil {
		return err
	}
	if err := a.records.Save(a.r, executor.AppRecord{State: executor.AppStarting}); err != nil {
		return err
	}
	if err := a.act(ctx, "promote"); err != nil {
		return errors.Join(err, a.halt(ctx))
	}
	if s, err := a.look(ctx); err != nil || s.Role != postgres.Primary {
		return errors.Join(errors.New("the agent's promote ended with 0, but the server is not a primary"), err, a.halt(ctx))
	}
	if err := a.records.Save(a.r, executor.AppRecord{State: executor.AppStarted}); err != nil {
		return err
	}
	if a.isPgsql() { // it has scored all standbys, and its post-promote only deletes attributes that nothing here sets
		return nil
	}
	a.tell(ctx, others, replica.Notice{Done: true, Lists: lists})
	if err := a.notify(ctx, "post", "promote", lists); err != nil {
		a.log.Warn("the notification after a promotion failed", "application", a.r.Name, "cause", err.Error())
	}
	return errors.Join(a.o.Cluster.SetAttribute(a.r.Group, v.Self, demotedAttribute, nil), a.monitor(ctx))
}

// announceLineage tells the standbys from which choice of an operator the primary's copy descends.
func (a app) announceLineage(ctx context.Context, v replica.View) error {
	s := a.server()
	if v.Copies != nil && v.Copies.Chosen == v.Self && v.Copies.Primary != "" && v.Copies.Primary != v.Self {
		if err := errors.Join(s.Prepare(), s.SetLineage(ctx, rand.Text())); err != nil {
			return err
		}
	}
	return a.o.Cluster.SetAttribute(a.r.Group, v.Self, lineageAttribute, &copies.Value{Text: s.Lineage()})
}

// prePromote notifies the standbys and then the local agent, and returns the lists of the promotion.
func (a app) prePromote(ctx context.Context, v replica.View, others []string) (map[string][]string, error) {
	self := []string{v.Self}
	lists := map[string][]string{"promote": self, "slave": self, "active": self}
	if v.Copies != nil {
		last := v.Copies.Primary
		_, demoted := a.o.Cluster.Attribute(a.r.Group, last, demotedAttribute)
		switch {
		case last == v.Self, v.Copies.Chosen == v.Self: // pgsqlms then holds no election
			lists["master"] = self
		case demoted && v.Copies.IsCurrent(last) && slices.Contains(v.Alive, last):
			// pgsqlms refuses if the old primary's last record has not arrived, and that node can still take the group back.
			lists["master"], lists["demote"] = []string{last}, []string{last}
		}
	}
	// A copy that is not current must not win the election of pgsqlms, because it could not be promoted.
	voters := slices.DeleteFunc(slices.Clone(others), func(n string) bool { return !v.Copies.IsCurrent(n) })
	if a.isPgsql() { // it acts only on standbys, and only with three nodes
		if len(v.Nodes) > 2 {
			a.tell(ctx, voters, replica.Notice{Lists: lists})
		}
		return lists, nil
	}
	for _, n := range a.tell(ctx, voters, replica.Notice{Lists: lists}) {
		if _, ok := a.o.Cluster.Attribute(a.r.Group, n, "lsn_location-"+a.r.Name); ok { // promote would wait for it for ever
			lists["active"] = append(slices.Clone(lists["active"]), n)
		}
	}
	lists["slave"] = lists["active"]
	return lists, a.notify(ctx, "pre", "promote", lists)
}

func (a app) tell(ctx context.Context, nodes []string, n replica.Notice) []string {
	if len(nodes) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, tellLimit)
	defer cancel()
	return a.o.Cluster.Tell(ctx, a.r.Group, nodes, n)
}

// Hear passes a notification of another node's promotion to this standby's agent.
func (x *Applications) Hear(ctx context.Context, r executor.Resource, n replica.Notice) error {
	a := x.app(r)
	ctx, cancel := context.WithTimeout(ctx, tellLimit)
	defer cancel()
	release, err := a.take(ctx)
	if err != nil {
		return err
	}
	defer release()
	if s, err := a.look(ctx); err != nil || s.Role != postgres.Standby {
		return errors.Join(fmt.Errorf("application %s is not running as a standby", r.Name), err)
	}
	phase := "pre"
	if n.Done {
		phase = "post"
	}
	return a.notify(ctx, phase, "promote", n.Lists)
}

// Stop demotes a primary, and leaves a standby alone. If the agent fails, it ends the server's processes.
func (x *Applications) Stop(ctx context.Context, r executor.Resource) executor.Result {
	a := x.app(r)
	began := time.Now()
	rec, err := x.records.Load(r)
	if res := x.Probe(ctx, r); res.Status == executor.Stopped && rec.State == "" && err == nil {
		return res // without the turn, which a long copy may have
	}
	defer a.watch.interrupt()()
	release, err := a.take(ctx)
	if err != nil {
		return a.unknown(err)
	}
	defer release()
	if x.Probe(ctx, r).Status == executor.Running {
		a.demote(ctx)
	}
	if s, err := a.look(ctx); err != nil || s.Role != postgres.Standby || x.Probe(ctx, r).Status != executor.Stopped {
		err = a.halt(ctx)
		if err != nil {
			return a.unknown(err)
		}
	}
	if err := x.records.Save(r, executor.AppRecord{}); err != nil {
		return a.unknown(err)
	}
	res := x.Probe(context.WithoutCancel(ctx), r)
	if res.Status != executor.Stopped {
		res.Err = fmt.Errorf("after its demotion, %s", res.Detail)
		return res
	}
	return a.result(executor.Stopped, "was demoted in %s", time.Since(began).Round(time.Millisecond))
}

func (a app) demote(ctx context.Context) {
	if err := a.act(ctx, "demote"); err != nil {
		a.log.Warn("the agent cannot demote the primary, so its processes are ended", "application", a.r.Name, "cause", err.Error())
	} else if !a.isPgsql() { // without it, the next promotion only lacks a check
		_ = a.o.Cluster.SetAttribute(a.r.Group, a.view().Self, demotedAttribute, &copies.Value{Text: "yes", Reboot: true})
	}
}

// halt leaves no process of the server, and no way for it to come up writable. The caller has the turn.
func (a app) halt(ctx context.Context) error {
	err := errors.Join(a.dir.Halt(ctx), a.o.Runner.EndScope(context.WithoutCancel(ctx), executor.ScopeOf(a.r), 0, 0))
	if err != nil {
		return err
	}
	if err := a.dir.Secure(); err != nil { // a failed disk must not hold the group here; the standby's start tries again
		a.log.Warn("the stopped server cannot be marked as a standby", "application", a.r.Name, "cause", err.Error())
	}
	return a.records.Save(a.r, executor.AppRecord{})
}

// Rest stops the standby, and returns nil once none of its processes is left.
func (x *Applications) Rest(ctx context.Context, r executor.Resource) error {
	a := x.app(r)
	release, err := a.take(ctx)
	if err != nil {
		return err
	}
	defer release()
	return a.stopStandby(ctx)
}

// stopStandby is Rest for a caller that has the turn.
func (a app) stopStandby(ctx context.Context) error {
	switch s, err := a.look(ctx); {
	case err != nil:
		return err
	case s.Role == postgres.Primary:
		return fmt.Errorf("application %s is running as the primary", a.r.Name)
	case s.Role == postgres.Standby:
		if err := a.act(ctx, "stop"); err != nil {
			a.log.Warn("the agent cannot stop the standby, so its processes are ended", "application", a.r.Name, "cause", err.Error())
		}
	}
	a.announceCheckpoint(ctx, a.view()) // the shutdown has made one
	return a.halt(ctx)
}
