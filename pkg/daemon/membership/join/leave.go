package join

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// Leaving cannot let two nodes hold a group. The node that leaves runs nothing and deletes its identity with its log,
// so the others see a server that stays silent. It comes back only by joining, under a new id.

// Local reports what this node is doing, whatever the log says. Its method is called on the loop.
type Local interface {
	Activity() Activity
}

// An Activity is what would be left behind if this node left now.
type Activity struct {
	Groups  []string // that may be running here
	Probing bool     // a check of what runs here is under way
	Armed   bool     // the deadman resets this node unless its lease is renewed
}

// Leave takes this node out of its cluster. It refuses while anything runs here, or while the cluster needs this node.
func (m *Membership) Leave(ctx context.Context, _ api.Caller) (api.Reply, error) {
	release, ok := m.Hold()
	if !ok {
		return api.Reply{}, api.Errorf(api.CodeRefused, "this node is already joining or leaving the cluster")
	}
	defer release()
	now, err := m.needs.Daemon.Current()
	if err != nil {
		return api.Reply{}, err
	}
	if err := now.idle(ctx); err != nil {
		return api.Reply{}, err
	}
	if err := now.dispensable(ctx); err != nil {
		return api.Reply{}, err
	}
	if err := now.idle(ctx); err != nil { // asking the others took time
		return api.Reply{}, err
	}
	m.withdraw()
	reply := api.Reply{Sentence: "this node no longer belongs to a cluster"}
	if err := m.forgetSecrets(); err != nil {
		reply.Warnings = []string{"some files may still have passwords, so delete them by hand: " + err.Error()}
	}
	return reply, nil
}

// forgetSecrets removes the passwords that outlast a membership: those in snapshots, and in logs that were set aside.
func (m *Membership) forgetSecrets() error {
	logs, err := filepath.Glob(filepath.Join(m.needs.Node.StateDir, "raft.epoch*"))
	for _, log := range logs {
		err = errors.Join(err, os.RemoveAll(log))
	}
	if forget := m.needs.ForgetSecrets; forget != nil {
		err = errors.Join(err, forget())
	}
	return err
}

// leavePatience is how long a node that wants to leave waits for its deadman, and for each member's answer.
const leavePatience = 3 * time.Second

// idle refuses if a group may run here, or if the deadman is armed: without a cluster it would reset the node.
func (adm *Admission) idle(ctx context.Context) error {
	stop := stopCluster + ", or for this node alone: clmgr offline node " + adm.Name() + " MANAGE=move"
	if adm.Leader() == "" {
		stop += ". Without a quorum, reboot this node instead"
	}
	// The deadman is disarmed a moment after the last group has stopped.
	for deadline := time.Now().Add(leavePatience); ; time.Sleep(100 * time.Millisecond) {
		view := adm.View()
		here, err := adm.activity(ctx)
		if err != nil {
			return err
		}
		// A log that does not know this boot yet tells what an earlier boot held.
		if adm.Incarnation(view) != 0 {
			here.Groups = append(here.Groups, heldBy(view, adm.Name())...)
		}
		switch n := view.Node(adm.Name()); {
		case len(here.Groups) > 0 && n != nil && n.Services == state.ServicesUnmanaged:
			return api.Errorf(api.CodeRefused, "group %s runs here unmanaged: bring it offline first. Run: clmgr online cluster; clmgr offline cluster",
				here.Groups[0])
		case len(here.Groups) > 0:
			return api.Errorf(api.CodeRefused, "group %s may be running here: bring it offline first. Run: %s", here.Groups[0], stop)
		case !here.Armed && !here.Probing:
			return nil
		case time.Now().Before(deadline):
		case here.Armed:
			return api.Errorf(api.CodeRefused, "the watchdog of this node is armed, and would reset it. Stop cluster services first: %s", stop)
		default:
			return api.Errorf(api.CodeUnavailable, "this node is still checking which groups run here; try again")
		}
	}
}

func (adm *Admission) activity(ctx context.Context) (Activity, error) {
	answer := make(chan Activity, 1)
	adm.OnLoop(func() { answer <- adm.needs.Local.Activity() })
	select {
	case a := <-answer:
		return a, nil
	case <-ctx.Done():
		return Activity{}, ctx.Err()
	case <-adm.Context().Done():
		return Activity{}, context.Cause(adm.Context())
	}
}

func heldBy(view *state.State, node string) []string {
	return slices.DeleteFunc(slices.Clone(view.GroupNames()), func(group string) bool {
		i := view.Groups[group].Instances[node]
		return i == nil || !i.Held
	})
}

// dispensable refuses if the cluster may still need this node's vote.
func (adm *Admission) dispensable(ctx context.Context) error {
	view := adm.View()
	others := adm.otherMembers(view)
	if d := view.Definition; len(others) == 0 || d != nil && d.Node(adm.Name()) == nil {
		return nil
	}
	steps := adm.stepsToStop(view)
	if view.Definition != nil && len(steps) == 0 {
		return nil
	}
	accepted, refused := adm.askMembers(ctx, others)
	someDown := slices.ContainsFunc(others, func(name string) bool { return !view.Node(name).Alive() })
	switch {
	case refused && !accepted:
		return nil
	case accepted || someDown && adm.Leader() != "":
		return api.Errorf(api.CodeRefused, "node %[1]s is still in the definition of a cluster that is in use.\n"+
			"To remove only this node, run on another node: clmgr delete node %[1]s\n"+
			"To remove the whole cluster, first run: %[2]s", adm.Name(), cmp.Or(strings.Join(steps, "; "), stopCluster))
	case adm.Incarnation(view) == 0 && adm.Leader() == "":
		return nil // it has reached nobody since it started: the cluster was deleted while it was down
	}
	return api.Errorf(api.CodeUnavailable, "cannot find out whether the cluster still needs node %s, because %s did not answer. Repair the "+
		"network and try again. If the cluster was deleted on the other nodes, reboot this one and try again", adm.Name(), strings.Join(others, ", "))
}

// otherMembers lists the other nodes. The log is not replayed without a leader, but its servers are known even then.
func (adm *Admission) otherMembers(view *state.State) []string {
	var names []string
	if view.Definition != nil {
		for _, n := range view.Definition.Nodes {
			names = append(names, n.Name)
		}
	} else {
		for _, s := range adm.Servers() {
			if !member.IsRepository(s.ID) {
				names = append(names, member.NodeOf(s.ID))
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == adm.Name() })
}

const stopCluster = "clmgr offline cluster"

// stepsToStop returns the commands that are still needed before the whole cluster may be deleted.
func (adm *Admission) stepsToStop(view *state.State) []string {
	var steps, down []string
	running := false
	for _, name := range append(adm.otherMembers(view), adm.Name()) {
		n, holds := view.Node(name), len(heldBy(view, name)) > 0
		switch {
		case n == nil || !holds && (n.Services == "" || n.Services == state.ServicesOff):
		case n.Alive():
			running = true
		case holds:
			steps, running = append(steps, "see that "+name+" is off, and clmgr confirm node_down "+name), true
			fallthrough
		default:
			down = append(down, name)
		}
	}
	if running {
		steps = append(steps, stopCluster)
	}
	// Nodes that are down could not be stopped. With the third vote they might start the groups when they return.
	servers, votes, theirs := adm.Servers(), 0, 0
	for _, s := range servers {
		if member.Votes(servers, s.ID) {
			votes++
			if member.IsRepository(s.ID) || adm.IsWitness(s.ID) || slices.Contains(down, member.NodeOf(s.ID)) {
				theirs++
			}
		}
	}
	if len(down) > 0 && 2*theirs >= votes {
		steps = append(steps, "clmgr -f delete node "+strings.Join(down, ","))
	}
	return steps
}

// methodPing asks a node for a sign of life. Only members get an answer.
const methodPing = "ping"

// askMembers reports whether any of the nodes accepts this one as a member, and whether any refuses it. A removed
// node cannot tell from its own definition: the others close its connections before that change reaches it.
func (adm *Admission) askMembers(ctx context.Context, nodes []string) (accepted, refused bool) {
	ctx, cancel := context.WithTimeout(ctx, leavePatience)
	defer cancel()
	answers := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { _, answers[i] = member.Ask[[]byte](ctx, adm.Member, node, methodPing, nil) })
	}
	wg.Wait()
	return slices.Contains(answers, nil), slices.ContainsFunc(answers, func(err error) bool { return errors.Is(err, peer.ErrRefused) })
}
