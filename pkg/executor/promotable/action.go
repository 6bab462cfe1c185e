package promotable

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/ocf"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/standin"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
)

// exitPromoted is the answer of an agent's monitor for a primary.
const exitPromoted = 8

// An action is one call of the agent. It answers the agent's calls of Pacemaker's commands.
type action struct {
	app
	name string
	// phase, operation and lists are for a notification: "pre", "promote", and nodes by their part in it.
	phase, operation string
	lists            map[string][]string
	stretch          int // doubles the timeout so many times

	mu      sync.Mutex
	dones   []func() // of the calls of Cluster.Stale
	waiting bool     // for the cluster's log
	pauses  pauses
}

// command returns the command for an action, without what only promotable agents get.
func (a app) command(ctx context.Context, params map[string]string, name string) (executor.Command, error) {
	r, with := a.r, *a.r.App
	with.Params, r.App = params, &with
	c, err := a.agents.Command(ctx, r, name)
	if own := map[string]time.Duration{"promote": with.StartTimeout, "demote": with.StopTimeout}[name]; own > 0 {
		c.Timeout = own
	}
	return c, err
}

// act runs a plain action. The caller has the turn.
func (a app) act(ctx context.Context, name string) error {
	_, err := (&action{app: a, name: name}).run(ctx)
	return err
}

// notify sends the local agent a notification. The caller has the turn.
func (a app) notify(ctx context.Context, phase, operation string, lists map[string][]string) error {
	_, err := (&action{app: a, name: "notify", phase: phase, operation: operation, lists: lists}).run(ctx)
	return err
}

// run returns the agent's exit status, and an error unless that is 0. The caller has the turn.
func (c *action) run(ctx context.Context) (exit int, err error) {
	dir, err := c.standins()
	if err != nil {
		return -1, err
	}
	s := c.server()
	if c.name == "start" || !c.isPgsql() && (c.name == "demote" || c.operation == "stop") {
		s.RaiseLimits(ctx)
	}
	cmd, err := c.command(ctx, s.Params, c.name)
	if err != nil {
		return -1, err
	}
	cmd.Timeout <<= c.stretch
	cmd.Env = append(cmd.Env, c.environment(cmd.Timeout)...)
	if c.name == "monitor" {
		cmd.Expected = exitPromoted
	}
	if !c.isPgsql() { // it passes its own on to the server, which looks there for .pgpass
		cmd.Env = append(cmd.Env, "HOME="+s.Home())
	}
	cmd.Keep = c.name == "start" || !c.isPgsql() && (c.name == "promote" || c.name == "demote" || c.operation == "stop")
	var o executor.Outcome
	err = standin.During(ctx, dir, c, func(ctx context.Context, env []string) {
		cmd.Env = append(cmd.Env, env...)
		o = c.o.Runner.Run(ctx, cmd)
	})
	c.finish(o)
	if err != nil {
		return -1, fmt.Errorf("the agent's %s was killed: %w", c.name, err)
	}
	if _, reason, ok := strings.Cut(o.Output[max(0, strings.LastIndex(o.Output, "ocf-exit-reason:")):], "ocf-exit-reason:"); ok {
		o.Output, _, _ = strings.Cut(reason, "\n")
	}
	return o.Exit, ocf.Explain(c.name, o)
}

// finish ends the action's calls of Stale, once none of its processes can act on their answer any more.
func (c *action) finish(o executor.Outcome) {
	if len(c.dones) == 0 {
		return
	}
	done := func() {
		for _, done := range c.dones {
			done()
		}
	}
	if !errors.Is(o.Err, executor.ErrStuck) {
		done()
		return
	}
	go func() {
		for len(c.o.Runner.Unfinished(executor.ScopeOf(c.r))) > 0 {
			time.Sleep(time.Second)
		}
		done()
	}()
}

func (c *action) environment(limit time.Duration) []string {
	meta := []string{"promotable=true", "master_max=1", "promoted_max=1", "notify=true", "clone_max=" + strconv.Itoa(len(c.view().Nodes)),
		"timeout=" + strconv.FormatInt(limit.Milliseconds(), 10)}
	if c.phase != "" {
		meta = append(meta, "notify_type="+c.phase, "notify_operation="+c.operation)
	}
	// An empty list is one space, as in Pacemaker. For "slave", that makes pgsql's demote remove its lock file.
	for _, list := range []string{"active", "master", "slave", "promote", "demote", "start", "stop"} {
		nodes := c.lists[list]
		meta = append(meta, "notify_"+list+"_uname="+cmp.Or(strings.Join(nodes, " "), " "),
			"notify_"+list+"_resource="+cmp.Or(strings.Join(slices.Repeat([]string{c.r.Name}, len(nodes)), " "), " "))
	}
	env := []string{"OCF_RESKEY_crm_feature_set=" + standin.FeatureSet}
	for _, m := range meta {
		env = append(env, "OCF_RESKEY_CRM_meta_"+m)
	}
	return env
}

func (c *action) Facts() standin.Facts {
	v := c.view()
	return standin.Facts{Resource: c.r.Name, Self: v.Self, Nodes: v.Nodes, Promoted: v.Holder}
}

// Score answers 1 for a node that the agent has not judged yet. pgsql writes a score only if it can read a different one.
func (c *action) Score(node string) (string, bool) {
	return cmp.Or(c.watch.score(node), "1"), true
}

// SetScore returns from a negative score for another node only once the log knows that its copy is stale. pgsql lets
// the primary write without that node next.
func (c *action) SetScore(ctx context.Context, node, score string) error {
	if f := c.Facts(); negative(score) && node != f.Self && slices.Contains(f.Nodes, node) {
		why := "the primary no longer replicates to it"
		if c.name == "promote" {
			why = "it has not followed the new primary yet"
		}
		c.mu.Lock()
		c.waiting = true
		c.mu.Unlock()
		done, err := c.o.Cluster.Stale(ctx, c.r.Group, node, why)
		if err != nil {
			return err
		}
		c.mu.Lock()
		c.dones, c.waiting = append(c.dones, done), false
		c.mu.Unlock()
	}
	c.watch.setScore(node, score)
	return nil
}

func negative(score string) bool { return strings.HasPrefix(score, "-") }

func (c *action) Attribute(node, name string) (string, bool) {
	return c.o.Cluster.Attribute(c.r.Group, node, name)
}

func (c *action) SetAttribute(node, name, value string, reboot bool) error {
	return c.o.Cluster.SetAttribute(c.r.Group, node, name, &copies.Value{Text: value, Reboot: reboot})
}

func (c *action) DeleteAttribute(node, name string) error {
	return c.o.Cluster.SetAttribute(c.r.Group, node, name, nil)
}

func (c *action) Ban() { c.banned.Store(true) }

// pauses is the history of an action's calls of sleep.
type pauses struct {
	cut        int  // how many were cut short
	afterShort bool // the last was a fraction of a second
	down       int  // how many in a row ended without a server
}

// Pause ends a pause of pgsql as soon as the server is in the state that the action polls for. The agent counts its
// pauses to measure time, so only a few are cut short.
func (c *action) Pause(ctx context.Context, d time.Duration) error {
	const poll, mostCut = 25 * time.Millisecond, 3
	c.mu.Lock()
	p := c.pauses
	c.mu.Unlock()
	var s postgres.Sight
	for left := d; left > 0; left -= poll {
		if err := sleep.For(ctx, poll); err != nil {
			return err
		}
		s, _ = c.dir.Look()
		// A short pause is followed by a long one if a call of crm_attribute is not quite done.
		if d >= time.Second && p.cut < mostCut && (c.reached(s) || p.afterShort && d-left >= 2*poll) {
			p.cut++
			break
		}
	}
	p.afterShort = d < time.Second
	if p.down++; s.Role != postgres.Down || p.afterShort {
		p.down = 0
	}
	c.mu.Lock()
	c.pauses = p
	c.mu.Unlock()
	if c.name == "start" && p.down >= 3 { // pgsql would wait for its whole timeout
		return errServerExited
	}
	return nil
}

var errServerExited = errors.New("the server has exited")

func (c *action) reached(s postgres.Sight) bool {
	switch c.name {
	case "start":
		return s.Ready
	case "promote":
		return s.Role == postgres.Primary
	case "demote", "stop":
		return s.Role == postgres.Down
	}
	return true // the monitor waits for a reload, and runs again when that has taken effect
}
