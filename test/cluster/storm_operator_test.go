package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// This file has what the storm's operator does. A command may be refused, or get no answer.

const commandTimeout = 10 * time.Second

var errNobody = errors.New("no daemon answers")

// desk returns the daemon that the operator asks: one that knows a leader, if there is any.
func (s *storm) desk() (found *daemon.Agent) {
	for _, n := range s.living() {
		a := s.machines[n].agent()
		if st := a.Status(); st.Cluster.Quorum.Have && !st.Cluster.CutOff && !s.facts.has(n, hungDisk, cutOff) {
			return a
		} else if found == nil {
			found = a
		}
	}
	return found
}

// living lists the members whose daemons run.
func (s *storm) living() []string {
	return slices.DeleteFunc(slices.Clone(s.names), func(n string) bool { return s.machines[n].agent() == nil || s.facts.has(n, empty) })
}

// command lets the world go on while the operator waits for an answer.
func (s *storm) command(what string, do func(context.Context, *daemon.Agent) error) error {
	a, done := s.desk(), make(chan error, 1)
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	if a == nil {
		done <- errNobody
	} else {
		go func() { done <- do(ctx, a) }()
	}
	s.passUntil(3*commandTimeout, func() bool { return len(done) > 0 })
	if len(done) == 0 {
		s.t.Fatalf("%s has not returned, long after its time limit", what)
	}
	err := <-done
	s.ledger.say("the operator: %s: %v", what, accepted(err))
	return err
}

func accepted(err error) any {
	if err == nil {
		return "accepted"
	}
	return err
}

// A refusedError is the certain answer that a command has changed nothing.
type refusedError string

func (r refusedError) Error() string { return "refused: " + string(r) }

func outcome(reply api.Reply, err error) error {
	if err == nil && reply.Refused != "" {
		return refusedError(reply.Refused)
	}
	return err
}

// request reports whether the request may have taken effect.
func (s *storm) request(q api.Request) bool {
	q.ID = client.NewID()
	var p *plan
	s.plan = nil
	err := s.command(fmt.Sprint(q.Op, " ", q.Groups, q.Nodes, " ", q.Node, " ", q.Manage), func(ctx context.Context, a *daemon.Agent) error {
		p = planOf(a, q)
		return outcome(ask(ctx, a, api.CallRequest, operator, q))
	})
	_, refused := errors.AsType[refusedError](err)
	if err == nil || refused {
		s.answered(p, refused)
	}
	return !refused && !errors.Is(err, errNobody)
}

func definitionOn(ctx context.Context, a *daemon.Agent) (*cluster.Definition, uint64, error) {
	text, err := ask(ctx, a, api.CallDefinition, operator, api.DefinitionQuery{})
	if err != nil {
		return nil, 0, err
	}
	d, err := config.DecodeCluster("", []byte(text.YAML))
	return d, text.Version, err
}

// change reports whether the cluster has confirmed the change of its definition.
func (s *storm) change(what string, edit func(*cluster.Definition)) bool {
	return s.command(what, func(ctx context.Context, a *daemon.Agent) error {
		d, version, err := definitionOn(ctx, a)
		if err != nil {
			return err
		}
		edit(d)
		text, err := config.EncodeCluster(d)
		if err != nil {
			return err
		}
		return outcome(ask(ctx, a, api.CallSetDefinition, operator, api.DefinitionChange{ID: client.NewID(), YAML: string(text), BaseVersion: version}))
	}) == nil
}

func (s *storm) stopServices(node, manage string) (repair func()) {
	if !s.request(api.Request{Op: api.OpStop, Nodes: []string{node}, Manage: manage}) {
		return nil
	}
	release := s.facts.hold(servicesStopped, node)
	if manage == api.ManageUnmanage {
		s.facts.note(wasUnmanaged, node)
		release = all(release, s.facts.hold(unmanaged, node))
	}
	return func() {
		s.request(api.Request{Op: api.OpStart, Nodes: []string{node}})
		s.afterRepairs = append(s.afterRepairs, release) // the command may have found no majority
	}
}

// manageIntoCut leaves groups that the log manages again, while their node has not heard of that.
func (s *storm) manageIntoCut() (repair func()) {
	holder := s.holder()
	manage := s.stopServices(holder, api.ManageUnmanage)
	if manage == nil {
		return nil
	}
	s.pass(3 * time.Second)
	heal := s.cutOff(holder)
	manage()
	return heal
}

func (s *storm) addAddress() func() {
	s.addresses++
	name, address := fmt.Sprint("more_ip", s.addresses), fmt.Sprint("10.1.0.", 210+s.addresses)
	s.change("add "+name, func(d *cluster.Definition) {
		d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: name, Address: address, Network: "net1"})
		g := d.Group(s.setup.groups()[0])
		g.ServiceIPs = append(g.ServiceIPs, name)
	})
	return nil
}

// raiseTolerance has no repair that takes its cost away, because a member that returns may bring the setting back.
func (s *storm) raiseTolerance() func() {
	s.facts.note(leaseWasRaised, "")
	s.change("raise the tolerance", func(d *cluster.Definition) { d.Settings.Tolerance = raisedTolerance })
	return nil
}

// replace follows the manual for a machine whose disk is lost. A careful operator does that only while the others can
// decide and have all data, and takes new snapshots afterwards.
func (s *storm) replace(node string) (repair func()) {
	if !s.canDo(node) {
		s.ledger.say("the operator leaves %s alone, because the cluster needs it", node)
		return nil
	}
	m := s.machines[node]
	m.crash()
	s.beforeRestore([]string{node})
	must(s.t, os.RemoveAll(filepath.Join(m.dir, "state")))
	must(s.t, os.Mkdir(filepath.Join(m.dir, "state"), 0o700))
	if s.db != nil {
		s.db.do(func() { s.db.servers[node].rows, s.db.servers[node].foreign = nil, false })
	}
	release := s.facts.hold(empty, node)
	s.pass(s.limit())
	joined := func() bool {
		if !s.facts.has(node, empty) || m.agent() == nil || !s.joinAgain(node) {
			return false
		}
		release()
		s.pass(shortLease)
		s.request(api.Request{Op: api.OpStart, Nodes: []string{node}})
		s.pass(shortLease)
		s.backUp()
		return true
	}
	if joined() {
		return nil
	}
	s.backups[node] = s.imageOf(node)
	return func() { s.afterRepairs = append(s.afterRepairs, func() { joined() }) }
}

func (s *storm) joinAgain(node string) bool {
	newcomer := s.machines[node].agent()
	return s.command("let "+node+" join", func(ctx context.Context, a *daemon.Agent) error {
		token, err := ask(ctx, a, api.CallNewToken, operator, api.NewToken{Node: node})
		if err == nil {
			_, err = newcomer.Join(ctx, operator, api.Join{Token: token.Token})
		}
		return err
	}) == nil
}

// resume types what the manual asks for after a repair: it starts stopped nodes, ends quarantines, and lets groups try
// their nodes again.
func (s *storm) resume() {
	a := s.desk()
	if a == nil {
		return
	}
	st := a.Status()
	for _, n := range st.ServingNodes() {
		switch n.State {
		case api.NodeQuarantined:
			s.request(api.Request{Op: api.OpClear, Node: n.Name})
			s.request(api.Request{Op: api.OpStart, Nodes: []string{n.Name}})
		case api.NodeOffline, api.NodeUnmanaged, api.NodeLeaving:
			s.request(api.Request{Op: api.OpStart, Nodes: []string{n.Name}})
		}
	}
	for _, g := range s.setup.groups() {
		shown := st.Group(g) // one that could not be stopped may still serve
		if s.server(g) == "" || shown != nil && slices.ContainsFunc(shown.Instances, func(i api.Instance) bool { return i.State == api.GroupError }) {
			s.request(api.Request{Op: api.OpClear, Groups: []string{g}})
		}
	}
}

// unmanageGroup leaves the node's services running.
func (s *storm) unmanageGroup() (repair func()) {
	first, holder := s.setup.groups()[:1], s.holder()
	if !s.request(api.Request{Op: api.OpUnmanage, Groups: first}) {
		return nil
	}
	s.facts.note(wasUnmanaged, holder)
	release := s.facts.hold(unmanaged, holder)
	manage := func() { s.request(api.Request{Op: api.OpManage, Groups: first}) }
	return func() {
		manage()
		s.afterRepairs = append(s.afterRepairs, manage, release) // the command may have found no majority
	}
}
