package repodisk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// The repository volume's header lists the members that may use it, with their certificates, to which the volume's keys
// are sealed. The leader keeps the list in step with the log: a node that joins gets a place, a removed node loses it,
// and a rebuilt node (the same name with a new server id and a new certificate) gets a new place in exchange for its
// old one. Until then such a node cannot host the repository voter.
//
// The leader compares at the start of its term, when the members change, and once a minute, and writes only if there is
// a difference. An unavailable volume is retried. The leader's own node writes if it has a place on the volume;
// otherwise another node that has one does, because a rebuilt leader cannot read the volume yet.
//
// A deposed leader may do all this late, but can do no lasting harm. The volume orders changes by the leader's term
// (package repository), each node refuses an order from an older term than its own, and anything that a deposed leader
// wrote before a newer one did is found when the newer one compares. Safety does not depend on the list: a node that is
// missing from it cannot claim, and the place of the newest claim is never taken from its owner.

const (
	keepEvery = time.Minute     // between two comparisons when nothing has changed
	keepRetry = 5 * time.Second // after a failed comparison
	keepLimit = 15 * time.Second
)

// Members keeps the volumes' lists of members in step with the log.
type Members struct {
	*member.Member
	needs   *Needs
	renewal *renewal
	keeping sync.Map // by volume id: a change of its list is in progress
}

// volumeKeeping is the leader loop's state for a volume's list of members, during one term.
type volumeKeeping struct {
	busy bool
	done string        // the list in force at the last comparison
	next lease.Instant // when to compare again although nothing has changed
	told string        // the error that was logged last
}

// A memberOrder asks a node to set the volume's list of members.
type memberOrder struct {
	Term    uint64         `json:"term"`
	Device  string         `json:"device"`
	UUID    string         `json:"uuid"`
	Members []volumeMember `json:"members"`
	Conceal bool           `json:"conceal,omitempty"`
}

// A volumeMember is one node that belongs on the list. Without a member certificate, its existing entry, if any, is
// left unchanged.
type volumeMember struct {
	Name       string `json:"name"`
	MemberCert []byte `json:"card,omitempty"`
}

// An introduction is a node's description of itself: its certificate, and the server id under which it became a member.
type introduction struct {
	RaftID     string `json:"raft_id"`
	MemberCert []byte `json:"card"`
}

// volumeKept is the result of a comparison.
type volumeKept struct {
	led  *Lead
	uuid string
	want string
	err  error
}

// Keep starts the comparisons that are due, for the volume in use and for its spares, which cannot replace it unless
// every node has a place on them. Call it only from the leader's loop goroutine.
func (m *Members) Keep(led *Lead, view *state.State, now lease.Instant) {
	d := view.Definition
	if d == nil || d.Repository() == nil || d.Node(m.Name()) == nil {
		return
	}
	for _, v := range append([]cluster.Repository{*d.Repository()}, d.SpareRepositories()...) {
		m.reconcileMembersOf(led, view, v, now)
	}
}

func (m *Members) reconcileMembersOf(led *Lead, view *state.State, repo cluster.Repository, now lease.Instant) {
	k := led.volumes[repo.UUID]
	if k == nil {
		k = &volumeKeeping{}
		led.volumes[repo.UUID] = k
	}
	if k.busy {
		return
	}
	order := memberOrder{Term: led.Number, Device: repo.Device, UUID: repo.UUID, Conceal: true}
	ids, alive := map[string]string{}, map[string]bool{}
	var text strings.Builder
	fmt.Fprintf(&text, "%s %s", repo.UUID, repo.Device)
	for _, name := range view.Definition.ServingNodes() {
		n := view.Node(name)
		if n == nil || n.RaftID == "" {
			continue // it has not joined, so any former certificate is invalid
		}
		if view.CAExcludes(name) { // its certificate is worthless once the CA that signed it is forgotten
			continue
		}
		order.Members = append(order.Members, volumeMember{Name: name})
		ids[name], alive[name] = n.RaftID, n.Alive()
		fmt.Fprintf(&text, " %s:%s:%v", name, n.RaftID, n.Alive())
	}
	want := text.String()
	if now < k.next && (k.done == want || k.done == "") {
		return
	}
	k.busy = true
	m.Go(func(context.Context) {
		ctx, cancel := context.WithTimeout(led.Context, keepLimit)
		defer cancel()
		err := m.compareMembers(ctx, order, ids, alive)
		m.OnLoop(func() { m.gotVolumeKept(volumeKept{led, repo.UUID, want, err}) })
	})
}

// gotVolumeKept handles the result of a comparison. Call it only from the loop goroutine.
func (m *Members) gotVolumeKept(e volumeKept) {
	k := e.led.volumes[e.uuid]
	k.busy = false
	now := m.Now()
	if e.err == nil {
		k.done, k.next, k.told = e.want, now.Add(keepEvery), ""
		return
	}
	k.done, k.next = "", now.Add(keepRetry)
	if text := e.err.Error(); text != k.told && e.led.Context.Err() == nil {
		k.told = text
		m.Log().Warn("cannot compare the repository volume's list of members with the cluster's; trying again", "volume", e.uuid, "error", e.err)
	}
}

// compareMembers asks the nodes that are up for their certificates, and has the list updated to match.
func (m *Members) compareMembers(ctx context.Context, order memberOrder, ids map[string]string, alive map[string]bool) error {
	var unasked error
	for i := range order.Members {
		v := &order.Members[i]
		if v.Name == m.Name() {
			v.MemberCert = m.needs.Identity.MemberCert()
			continue
		}
		if !alive[v.Name] {
			continue
		}
		in, err := member.Ask[introduction](ctx, m.Member, v.Name, rpcIntroduce, nil)
		if err == nil && in.RaftID != ids[v.Name] { // a former machine of this name may still answer
			err = fmt.Errorf("it answers as server %s, but the log has it as %s", in.RaftID, ids[v.Name])
		}
		if err != nil {
			// Update the others; this node's place stays unchanged until it answers.
			unasked = errors.Join(unasked, fmt.Errorf("ask node %s for its certificate: %w", v.Name, err))
			continue
		}
		v.MemberCert = in.MemberCert
	}
	return errors.Join(m.haveMembersKept(ctx, order, alive), unasked)
}

// haveMembersKept updates the list from this node, or through the first node that can.
func (m *Members) haveMembersKept(ctx context.Context, order memberOrder, alive map[string]bool) error {
	err := m.keepMembers(ctx, order)
	if err == nil {
		return nil
	}
	for _, v := range order.Members {
		if v.Name == m.Name() || !alive[v.Name] {
			continue
		}
		_, there := member.Ask[[]byte](ctx, m.Member, v.Name, rpcKeepMembers, order)
		if there == nil {
			return nil
		}
		err = errors.Join(err, fmt.Errorf("node %s: %w", v.Name, there))
	}
	return err
}

func (m *Members) serveIntroduce(context.Context, string, []byte) (introduction, error) {
	return introduction{RaftID: m.needs.Identity.RaftID, MemberCert: m.needs.Identity.MemberCert()}, nil
}

// serveKeepMembers updates the list for a leader that has no place on the volume, or cannot reach it.
func (m *Members) serveKeepMembers(ctx context.Context, from string, order memberOrder) ([]byte, error) {
	if _, term := m.needs.Log.Leader(); order.Term < term {
		return nil, fmt.Errorf("node %s led in term %d, but the current term is %d", from, order.Term, term)
	}
	return nil, m.keepMembers(ctx, order)
}

// keepMembers updates the volume's list from this node. Only one update per volume runs at a time, so a hanging access
// keeps later ones from starting.
func (m *Members) keepMembers(ctx context.Context, order memberOrder) error {
	if _, busy := m.keeping.LoadOrStore(order.UUID, true); busy {
		return errors.New("an earlier change of the list of members is still running")
	}
	done := make(chan error, 1)
	go func() { // opening a file on an unreachable server can hang for ever
		defer m.keeping.Delete(order.UUID)
		done <- m.keepMembersNow(order)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (m *Members) keepMembersNow(order memberOrder) error {
	if m.renewal.hasLeft(order.UUID) {
		return errLeft
	}
	vol, err := m.needs.Open(repository.Options{Path: order.Device, Cluster: m.needs.Identity.ClusterUUID, Node: m.Name(), Authority: m.needs.Identity,
		Dir: filepath.Join(m.needs.Node.StateDir, "repository"), Role: repository.RoleKeeper, Lab: m.needs.Node.Deadman.Backend == config.BackendLab})
	if err != nil {
		return err
	}
	defer vol.Close()
	if got := vol.UUID().String(); got != order.UUID {
		return fmt.Errorf("the volume %s has the id %s, but %s is in use", order.Device, got, order.UUID)
	}
	change, what := membersChange(vol.Members(), order.Members)
	if change.Conceal = order.Conceal && !vol.Conceals(); change.Conceal {
		what = strings.TrimPrefix(what+", what is written from now on is encrypted", ", ")
	}
	if what == "" {
		return nil
	}
	change.Term = order.Term
	if err := vol.Change(change); err != nil {
		return err
	}
	m.Log().Info("the repository volume's list of members was changed", "volume", order.UUID, "change", what)
	return nil
}

// membersChange returns the change that produces the wanted list. The description, what, is empty if there is nothing
// to do.
func membersChange(now []repository.Member, want []volumeMember) (c repository.Change, what string) {
	var words []string
	memberCerts := map[string][]byte{}
	for _, w := range want {
		memberCerts[w.Name] = w.MemberCert
	}
	there := map[string]bool{}
	for _, h := range now {
		memberCert, wanted := memberCerts[h.Name]
		there[h.Name] = true
		switch {
		case !wanted:
			c.Remove = append(c.Remove, h.Name)
			words = append(words, h.Name+" is no member any more")
		case memberCert != nil && !bytes.Equal(memberCert, h.MemberCert):
			c.Remove = append(c.Remove, h.Name)
			c.Add = append(c.Add, repository.Member{Name: h.Name, MemberCert: memberCert})
			words = append(words, h.Name+" has a new certificate")
		}
	}
	for _, w := range want {
		if !there[w.Name] && w.MemberCert != nil {
			c.Add = append(c.Add, repository.Member{Name: w.Name, MemberCert: w.MemberCert})
			words = append(words, w.Name+" is a new member")
		}
	}
	return c, strings.Join(words, ", ")
}

// LeftOff reports whether excluded members have lost their places on the volume in use. Their signatures there cannot
// be verified once the old CA is forgotten, and the list of members is signed by the node that wrote it.
func (l *Lead) LeftOff(view *state.State) bool {
	d, without := view.Definition, view.NextCA().Without
	if len(without) == 0 || d.Repository() == nil {
		return true
	}
	kept := l.Kept(d.Repository().UUID)
	if kept == "" {
		return false
	}
	for node := range without {
		if strings.Contains(kept, " "+node+":") {
			return false
		}
	}
	return true
}
