package evidence

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const (
	rpcDescribe = "evidence-describe"

	holderEvery = 5 * time.Second
	// A group that has just started is left alone, so that a takeover is no slower. The record of its start ends then too.
	leftAlone = 4 * time.Second
	// Processes are read again after this time, and at once when they have opened a port.
	inspectEvery = 2 * time.Minute
	// A description serves all standbys that ask within this time.
	describedFor = 2 * time.Second
)

// holder is what this node knows of the groups that it runs.
type holder struct {
	mu     sync.Mutex
	groups map[string]*holding

	// Only the holder's goroutine uses these.
	explained map[uint32]bool // the listeners that were there when the processes were last read
	ofInit    []uint32
	commands  commandLines

	services      map[int]executor.Service // by process
	servicesAsked time.Time
	serviceFaults bool

	// turn is held while a group is described, and guards site.
	turn  chan struct{}
	site  drift.Site
	sited time.Time
}

// A holding is one run of a group.
type holding struct {
	group      string
	generation uint64
	since      time.Time

	// Only the holder's goroutine uses these.
	defined   *cluster.Definition // at the last inspection
	inspected time.Time
	unsure    bool // an executor has not said what the group consists of
	restarted bool // an application has ended, and the group has not listened since
	ports     map[uint16]*port

	// These are replaced under the holder's lock.
	uses      *drift.Group // nil until it is known
	unlearned []string
	listening []Port
	servers   []server
	shared    []server
	stored    stored
	latest    *drift.Description
	latestAt  time.Time
	doubted   bool     // a look before a stop has found a loss since the assistants were last asked
	askedBy   []string // the standbys that have compared themselves with this run

	// Only the goroutine that looks at the storage uses these.
	memory    drift.Memory
	consulted map[string]*consulted // by application
	answerers map[string]int        // the oldest process of each when it was last consulted
	recovers  bool

	// These belong to the turn.
	description *drift.Description
	version     uint64
	described   time.Time
	gone        []string
	at          int64 // of the description, by the clock of the files
}

func (e *Evidence) holderRound(ctx context.Context, view *state.State, due scope) (pause time.Duration, waits bool) {
	held := e.holdings(view)
	e.keepOnly(api.FactAnswers, func(group string) bool { return held[group] != nil || e.stillDown(view, group) })
	e.noteEnded(held)
	if pause = holderEvery; len(held) == 0 {
		return pause, false
	}
	listeners, err := e.listeners()
	opened := slices.ContainsFunc(listeners, func(l listener) bool { return !e.holder.explained[l.Inode] })
	s := e.sight(ctx, view.Definition)
	if opened && e.needs.Processes != nil {
		e.holder.explained, e.holder.ofInit = map[uint32]bool{}, see(s, drift.SocketsOfInit, struct{}{})
		for _, l := range listeners {
			e.holder.explained[l.Inode] = s.err == nil
		}
		for name, h := range held {
			if !due.has(name) { // the port may be its own
				h.inspected = time.Time{}
			}
		}
	}
	e.askServices(ctx, held)
	for name, h := range held {
		if !due.has(name) && h.uses != nil {
			continue
		}
		if rest := leftAlone - time.Since(h.since); rest > 0 {
			pause, waits = min(pause, rest), true
			continue
		}
		g := view.Definition.Group(name)
		if opened || h.redefined(view.Definition) || time.Since(h.inspected) > inspectEvery || e.restarted(h) || h.starting() {
			s.inspect(view, g, h)
		}
		switch k := (key{api.FactAnswers, name}); {
		case s.failed(k): // what is known of its processes may be old, and would show its ports as closed
			h.inspected = time.Time{}
		case err != nil:
			e.fail(k, err.Error(), e.needs.Ports.Listeners == nil)
		default:
			s.watchPorts(view.Definition, g, h, listeners)
		}
	}
	return pause, waits
}

// stillDown reports whether a group did not answer at the last look, and the cluster has been restarting or stopping
// it here since. That work is no sign that it answers again. The caller holds the lock.
func (e *Evidence) stillDown(view *state.State, group string) bool {
	i, f := view.Instance(group, e.Name()), e.facts[key{api.FactAnswers, group}]
	if f == nil || !i.Held || i.State != state.Online && i.State != state.Releasing || view.Group(group).Suspended {
		return false
	}
	return slices.ContainsFunc(f.findings, func(x finding) bool { return x.alarms() && x.lasted && x.kind.Severity == problem.Error })
}

// noteEnded corrects the cause in the facts that stillDown has kept, once the processes that hung are gone.
func (e *Evidence) noteEnded(held map[string]*holding) {
	lives := func(pid int) bool {
		alive, _ := e.needs.Processes.State(pid)
		return alive
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for k, old := range e.facts {
		if k.kind != api.FactAnswers || held[k.group] != nil {
			continue
		}
		f := *old
		f.findings = slices.Clone(f.findings)
		for i := range f.findings {
			if x := &f.findings[i]; len(x.hung) > 0 && !slices.ContainsFunc(x.hung, lives) {
				x.fault, x.hung = "did not answer, and its processes have ended since", nil
			}
		}
		e.facts[k] = &f
	}
}

// holdings brings the list of this node's groups up to date.
func (e *Evidence) holdings(view *state.State) map[string]*holding {
	e.holder.mu.Lock()
	defer e.holder.mu.Unlock()
	held := map[string]*holding{}
	for name := range view.Groups {
		if view.Definition.Group(name) == nil || !atRest(view, name, e.Name()) {
			continue
		}
		generation := view.Instance(name, e.Name()).Generation
		if e.needs.Released != nil && e.needs.Released(name, generation) {
			continue
		}
		if held[name] = e.holder.groups[name]; held[name] == nil || held[name].generation != generation {
			held[name] = &holding{group: name, generation: generation, since: time.Now(), consulted: map[string]*consulted{}, answerers: map[string]int{}}
		}
	}
	e.holder.groups = held
	return held
}

// forgetEnded drops the answers of servers that have been started anew since. That also ends the rest after a refused
// login, which the new server may accept.
func (h *holding) forgetEnded(uses *drift.Group) {
	for i := range uses.Applications {
		if a := &uses.Applications[i]; a.Running.Oldest != 0 && h.answerers[a.Name] != a.Running.Oldest {
			h.answerers[a.Name] = a.Running.Oldest
			if c := h.consulted[a.Name]; c != nil {
				c.service, c.shyUntil = answerOf{}, time.Time{}
			}
		}
	}
}

// redefined reports whether the group consists of other things than at the last inspection.
func (h *holding) redefined(d *cluster.Definition) bool {
	if d.Touches(h.defined, h.group) {
		return true
	}
	h.defined = d // the old one may be large
	return false
}

// starting reports whether the start of an application was still being watched at the last look.
func (h *holding) starting() bool {
	return h.uses != nil && slices.ContainsFunc(h.uses.Applications, func(a drift.Application) bool { return a.Starting })
}

// restarted reports whether the oldest process of an application has ended.
func (e *Evidence) restarted(h *holding) bool {
	return h.uses != nil && slices.ContainsFunc(h.uses.Applications, func(a drift.Application) bool {
		if a.Running.Oldest == 0 {
			return false
		}
		alive, _ := e.needs.Processes.State(a.Running.Oldest)
		return !alive
	})
}

// inspect finds out what the group's applications consist of, and what their processes use.
func (s *sight) inspect(view *state.State, g *cluster.ResourceGroup, h *holding) {
	uses, unlearned := h.uses, h.unlearned
	h.restarted = h.restarted || s.restarted(h)
	if uses == nil || h.redefined(view.Definition) || h.restarted || h.unsure || h.starting() {
		uses, unlearned, h.unsure = s.consistsOf(s.ctx, view.Definition, g)
	}
	uses = &drift.Group{Applications: slices.Clone(uses.Applications), Devices: uses.Devices, Storage: uses.Storage}
	uses.Applications = append(uses.Applications, s.namedByCommands(view.Definition, g, uses.Applications)...)
	var began time.Time
	for i := range uses.Applications {
		a := &uses.Applications[i]
		if a.Processes != nil && s.needs.Processes != nil {
			a.Running = see(s, drift.Inspect, a.Processes())
		} else {
			a.Commands, a.Running.Users = s.commandsOf(s.ctx, a)
		}
		a.Launched = s.launchedBy(a)
		for _, at := range []time.Time{a.Started, a.Running.Began} {
			if !a.Everywhere && !at.IsZero() && at.Before(cmp.Or(began, h.since)) {
				began = at
			}
		}
	}
	began = cmp.Or(began, h.since.Add(-holderEvery)) // too late a time would count a later change as tried
	if s.err != nil {
		return
	}
	s.acceptance.started(g.Name, lastRun{h.generation, began})
	servers, shared := s.serversOf(uses)
	h.defined, h.inspected = view.Definition, time.Now()
	s.holder.mu.Lock()
	defer s.holder.mu.Unlock()
	h.uses, h.unlearned, h.servers, h.shared = uses, unlearned, servers, shared
}

// consistsOf asks the definition and the executors. unsure means that one has not answered.
func (e *Evidence) consistsOf(ctx context.Context, d *cluster.Definition, g *cluster.ResourceGroup) (uses *drift.Group, unlearned []string, unsure bool) {
	uses = &drift.Group{Devices: map[string]string{}}
	list, _ := resources.Of(d, g, e.Name())                   // it runs, so it resolves
	ownDisks := len(g.VolumeGroups)+len(g.MirroredDisks) == 0 // others exist only on the holder, and must not be kept open
	for _, r := range list {
		uses.Storage = uses.Storage || r.App == nil && r.IP == nil
		switch {
		case r.FileSystem != nil && ownDisks:
			uses.Devices[r.FileSystem.Device] = r.FileSystem.MountPoint
		case r.Disk != nil && ownDisks:
			uses.Devices[r.Disk.Device] = ""
		case r.App != nil:
			a, err := e.application(ctx, d, r)
			switch uses.Applications = append(uses.Applications, a); {
			case err != nil:
				unlearned, unsure = append(unlearned, "what "+r.Name+" uses: "+err.Error()), true
			case r.App.Promotable:
				unlearned = append(unlearned, "the files of "+r.Name+", which also runs on its standbys")
			case len(a.Declared) > 0:
			case a.Started.IsZero():
				unlearned = append(unlearned, "the files that "+r.Name+" reads while it starts, because no start was watched. "+
					phrase.If(e.needs.Processes != nil, "The next one will be. ")+nameInConfig(r.Name))
			case a.Partly:
				unlearned = append(unlearned, "all files that "+r.Name+" reads, because the record of its start may be incomplete. "+nameInConfig(r.Name))
			}
		}
	}
	for _, name := range g.Conditions {
		if c := d.Condition(name); c != nil && len(c.Processes) > 0 {
			uses.Applications = append(uses.Applications, e.standing(c.Processes))
		}
	}
	if !ownDisks {
		unlearned = append(unlearned, "the sizes of the disks of volume groups and mirrors")
	}
	if e.needs.Processes == nil && len(uses.Applications) > 0 {
		unlearned = append(unlearned, "libraries, groups of users and ports, which this system does not show")
	}
	return uses, unlearned, unsure
}

func nameInConfig(app string) string {
	return "To name its configuration: clmgr modify application_controller " + app + " CONFIG=PATH"
}

func (e *Evidence) application(ctx context.Context, d *cluster.Definition, r executor.Resource) (a drift.Application, err error) {
	if x, ok := e.needs.Executors[r.Kind].(executor.Describer); ok {
		a.Makeup, err = x.Describe(ctx, r)
		a.Unit = true
	} else {
		a.Makeup = e.needs.Runner.Describe(executor.ScopeOf(r))
	}
	if a.Name, a.Declared = r.Name, r.App.Config; r.App.Promotable {
		a.Everywhere, a.OwnFiles = true, true
		return a, err
	}
	a.Scripts, a.Start = scriptsOf(d, r.App), r.App.StartScript
	a.Hints = slices.Concat(r.App.StartArgs, slices.Sorted(maps.Values(r.App.Params)))
	return a, err
}

// A question asks for the description of a group, unless it has this version.
type question struct {
	Group   string `json:"group"`
	Version uint64 `json:"version,omitempty"`
	// Fresh means that the standby has found a new difference, so that no older answer of systemd will do.
	Fresh bool `json:"fresh,omitempty"`
	// Now means that somebody waits for the result, so that no description of the last seconds will do.
	Now bool `json:"now,omitempty"`
	// Loaded is what the standby's processes have loaded, although the holder's have not.
	Loaded []drift.Load `json:"loaded,omitempty"`
	// Pair is what the standby knows of the files that differ.
	Pair drift.Pair `json:"pair,omitzero"`
}

// An answer has no version while the holder has not looked yet.
type answer struct {
	Version     uint64             `json:"version,omitempty"`
	Description *drift.Description `json:"description,omitempty"`
	Ports       []Port             `json:"ports,omitempty"`
	Outlets     []outlet           `json:"outlets,omitempty"`
	// Servers stand in for the ports on a system that does not show them.
	Servers []server `json:"servers,omitempty"`
	// Gone are the programs that the group's processes were started with, and that the holder no longer has.
	Gone []string `json:"gone,omitempty"`
	// Accepted are the differences from the node that asks that were accepted here.
	Accepted []string `json:"accepted,omitempty"`
	// Proofs say which scripts of its monitors have passed here.
	Proofs map[string]monitor.Proof `json:"proofs,omitempty"`
	// Likenesses describe the processes of its applications with scripts.
	Likenesses map[string][]executor.Likeness `json:"likenesses,omitempty"`
	// At is when the holder has looked, and Asked when it got the question, by the clock of its files.
	At    int64      `json:"at,omitempty"`
	Asked int64      `json:"asked,omitempty"`
	Pair  drift.Pair `json:"pair,omitzero"`
	// Reports have the settings by which the applications choose their data, and Users whom each of them runs as.
	Reports []drift.Report    `json:"reports,omitempty"`
	Users   map[string]string `json:"users,omitempty"`
}

// serveDescribe looks at the files when it is asked, so that a change on both nodes is never taken for a difference.
func (e *Evidence) serveDescribe(ctx context.Context, from string, q question) (answer, error) {
	asked := drift.FileTime()
	e.holder.mu.Lock()
	h := e.holder.groups[q.Group]
	if h == nil || h.uses == nil {
		e.holder.mu.Unlock()
		return answer{}, nil
	}
	a := answer{Asked: asked, Ports: h.listening, Servers: h.servers, Users: map[string]string{}}
	for i := range h.uses.Applications {
		app := &h.uses.Applications[i]
		a.Users[app.Name] = userOf(app, h.latest)
		for _, r := range h.stored.reports[app.Name] {
			if r.Advice, r.Uses = nil, nil; r.Program != "" && r.Unknown == "" && h.uses.Storage {
				a.Reports = append(a.Reports, r)
			}
		}
	}
	e.holder.mu.Unlock()
	e.acceptance.keepPair(q.Group, from, q.Pair)

	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	select {
	case e.holder.turn <- struct{}{}:
		defer func() { <-e.holder.turn }()
	case <-ctx.Done():
		return answer{}, fmt.Errorf("its look at its files does not end: %w", ctx.Err())
	}
	view := e.View()
	if !atRest(view, q.Group, e.Name()) { // its file systems may be about to go
		return answer{}, nil
	}
	a.Outlets = e.outlets(ctx, view.Definition, q.Group)
	s := e.sight(ctx, view.Definition)
	if time.Since(e.holder.sited) > describedFor/2 { // the groups of one round share their look
		e.holder.site, e.holder.sited = s.site(), time.Now()
	}
	s.site = func() drift.Site { return e.holder.site }
	if time.Since(h.described) > describedFor || q.Now {
		if q.Now {
			e.holder.site.Round++
		}
		now := s.describe(view.Definition, h, q.Fresh)
		if s.err != nil {
			return answer{}, s.err
		}
		if h.description == nil || !now.Description.Equal(h.description) {
			h.description, h.version = &now.Description, rand.Uint64()|1 //nolint:gosec // it only has to differ from an earlier daemon's
		}
		h.described, h.gone, h.at = time.Now(), now.Gone, now.At
		e.keepLatest(h, h.description)
	}
	s.compareLoads(q.Group, q.Loaded)
	a.Proofs, a.Gone, a.At = e.proofsOf(view.Definition, q.Group), h.gone, h.at
	a.Likenesses = e.likenessesOf(view.Definition, q.Group)
	a.Pair, _ = e.acceptance.pair(q.Group, from)
	if a.Version, a.Accepted = h.version, e.acceptance.accepted(q.Group, from); q.Version != h.version {
		a.Description = h.description
	}
	e.holder.mu.Lock()
	defer e.holder.mu.Unlock()
	if q.Version != 0 && !slices.Contains(h.askedBy, from) {
		h.askedBy = append(slices.Clone(h.askedBy), from)
	}
	return a, nil
}

// describe looks at what a group uses now.
func (s *sight) describe(d *cluster.Definition, h *holding, fresh bool) drift.Described {
	s.holder.mu.Lock()
	group, unlearned, stored, ports := *h.uses, h.unlearned, h.stored, h.listening
	s.holder.mu.Unlock()
	group.Applications, group.Outside, group.Named, group.Pending = slices.Clone(group.Applications), stored.outside, stored.named, s.acceptance.drifted(h.group)
	for i := range group.Applications {
		a := &group.Applications[i]
		for _, r := range stored.reports[a.Name] {
			a.Uses = slices.Concat(a.Uses, r.Uses)
		}
		if len(a.Standing) > 0 {
			a.PIDs = a.Processes()
		}
	}
	for _, p := range ports {
		group.Ports = append(group.Ports, p.At.Port())
		group.Bound = group.Bound || p.Own && slices.ContainsFunc(d.Networks, func(n cluster.Network) bool { return addressOf(d, s.Name(), n.Name) == p.At.Addr() })
	}
	variables, err := s.usedVariables(&group, fresh)
	now := see(s, drift.Describe, drift.ToDescribe{Group: group, Variables: variables})
	if now.Description.Unchecked = append(now.Description.Unchecked, unlearned...); err != nil {
		now.Description.Unchecked = append(now.Description.Unchecked, "the variables of systemd on "+s.Name()+": "+err.Error())
	}
	return now
}
