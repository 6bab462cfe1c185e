package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

const describeLimit = 10 * time.Second

// A description is what a node says of its own standby.
type description struct {
	pgserver.Reception
	// Down means that no standby runs there. The other fields are empty then.
	Down        bool                  `json:"down,omitempty"`
	System      string                `json:"system"`
	Lineage     string                `json:"lineage,omitempty"`
	Profile     *pgserver.Profile     `json:"profile,omitempty"` // a few seconds old
	ClientSetup *pgserver.ClientSetup `json:"welcome,omitempty"` // likewise
	// Lacks says why its files keep it from becoming current.
	Lacks string `json:"lacks,omitempty"`
}

// Describe asks this node's standby for its positions.
func (x *Applications) Describe(ctx context.Context, r executor.Resource, behind bool) (_ json.RawMessage, err error) {
	ctx, a := x.enter(ctx, r)
	defer pgserver.CatchPanic(ctx, func(e error) { err = e })
	if err := a.failure(); err != nil {
		return nil, err
	}
	a.standbyRisks.set(ofHolder, behindRisk(behind)...)
	sight, err := a.sight(ctx)
	if err != nil {
		return nil, err
	}
	if sight.Role != pgserver.Standby || !sight.Ready {
		return json.Marshal(description{Down: true})
	}
	s := a.server()
	now, err := s.Reception(ctx)
	if err != nil {
		return nil, err
	}
	a.guardLastWAL(ctx, s, now)
	a.announceFollowed(a.view(), now)
	d := description{Reception: now, System: a.dir.SystemID(), Lineage: s.Lineage(), Profile: a.profile.Load(), Lacks: a.lacks(sight),
		ClientSetup: a.clientSetup.Load()}
	if d.Profile == nil { // it has just started, or is suspended
		if profile, err := s.Profile(ctx); err == nil {
			d.Profile = &profile
		}
	}
	return json.Marshal(d)
}

// guardLastWAL saves the standby's last WAL file while the primary is away outside the cluster's control. It is done on
// the holder's call, because nothing else runs on the standby's node while the group is suspended.
func (a app) guardLastWAL(ctx context.Context, s pgserver.Server, now pgserver.Reception) {
	err := s.DropSavedWAL(ctx, now)
	if v := a.view(); now.Receiver == 0 && (v.Online && v.Copies.IsCurrent(v.Self) || v.HandsOff) {
		err = s.SaveLastWAL(ctx, now)
	}
	if err != nil && ctx.Err() == nil {
		a.log.Warn("cannot save the standby's last WAL file", "application", a.r.Name, "cause", err.Error())
	}
}

func (a app) descriptionOf(ctx context.Context, node string) (d description, err error) {
	ctx, cancel := context.WithTimeout(ctx, describeLimit)
	defer cancel()
	var behind bool
	a.watch.with(func(l *standbyTracker) { behind = slices.Contains(l.behind, node) })
	text, err := a.o.Cluster.Description(ctx, a.r.Group, node, behind)
	if err == nil {
		err = json.Unmarshal(text, &d)
	}
	return d, err
}

// contradiction says why a sender that was seen before the description is not that of the node's standby, or returns "".
func (d description) contradiction(primary pgserver.Layout, sender pgserver.Sender) string {
	stranger := fmt.Sprintf("a connection from %s uses its name, but its own standby ", addresses([]pgserver.Sender{sender}))
	switch {
	case d.Down, d.Receiver == 0:
		return stranger + "is not connected"
	case !strings.EqualFold(d.Name, sender.Name):
		return stranger + "uses another"
	case d.System != primary.Dir().SystemID() || primary.Lineage() != "" && d.Lineage != primary.Lineage():
		return "its copy does not descend from the primary's"
	case max(d.Received, d.Replayed) < sender.Flushed:
		return stranger + "has received less"
	}
	return ""
}

// Peer calls a copy current if both the primary and the copy's own node report that it has replayed a mark, and, in
// synchronous mode, the primary has waited for it since.
func (x *Applications) Peer(ctx context.Context, r executor.Resource, node string) replica.Progress {
	ctx, a := x.enter(ctx, r)
	err := unlessPanics(ctx, func() error { return a.prove(ctx, node) })
	if err = cmp.Or(a.failure(), err); err != nil {
		p := replica.Progress{Sentence: err.Error()}
		a.watch.with(func(l *standbyTracker) { p.Idle = l.known() && len(l.seen.SendersOf(node)) == 0 })
		return p
	}
	return replica.Progress{Current: true}
}

func (a app) prove(ctx context.Context, node string) error {
	s := a.server()
	seen, b, err := a.intactConn(ctx, s, node)
	if err == nil && b == nil {
		if err = a.bind(ctx, s, node, seen.SendersOf(node)[0]); err == nil {
			seen, b, err = a.intactConn(ctx, s, node)
		}
	}
	if err != nil || b == nil {
		return cmp.Or(err, errChanged)
	}
	// A standby on another timeline reports positions too, but is sent nothing and replays nothing.
	sender := seen.SendersOf(node)[0]
	if reached := min(sender.Sent, sender.Flushed, sender.Replayed); reached < b.mark || a.exceedsMaxLag(seen, sender) {
		return errors.New(toGo(seen.Flushed, reached))
	}
	switch d, err := a.descriptionOf(ctx, node); {
	case err != nil:
		return fmt.Errorf("its node does not say what it has: %w", err)
	case d.contradiction(s.Layout, sender) != "":
		return errors.New(d.contradiction(s.Layout, sender))
	case d.Lacks != "":
		return errors.New(d.Lacks)
	case d.Replayed < b.mark:
		return errors.New(toGo(seen.Flushed, d.Replayed))
	}
	if a.ownMethod() {
		if err := a.callMethod(ctx, "caught-up", node); err != nil {
			return err
		}
	}
	for range 2 { // otherwise all would seem well until the next surveys
		a.survey(ctx, s)
	}
	a.watch.with(func(*standbyTracker) { b.proven = true })
	if _, still, err := a.intactConn(ctx, s, node); err != nil || still != b {
		return cmp.Or(err, errChanged)
	}
	_, _ = unlessHung(ctx, func() (struct{}, error) { return struct{}{}, s.SyncTail() }) // without it, a crash only has this copy kept
	return nil
}

var errChanged = errors.New("its state has just changed")

// intactConn asks the primary, and fails if anything speaks against the node. The standbyConn is nil if it has none yet.
func (a app) intactConn(ctx context.Context, s pgserver.Server, node string) (seen pgserver.Replication, b *standbyConn, err error) {
	if err := a.observe(ctx, s); err != nil {
		return seen, nil, err
	}
	a.watch.with(func(l *standbyTracker) {
		why := l.objection(node, 0)
		if seen, b = l.seen, l.conns[node]; b != nil {
			why = cmp.Or(b.broken, why)
		}
		if why != "" {
			err = errors.New(why)
		}
	})
	return seen, b, err
}

// bind finds the position that a standby must reach over one connection.
//
// pg_stat_replication calls a standby synchronous as soon as its sender has read the setting. But commits wait only once
// the checkpointer has read it too, which a busy one puts off. It has when it completes a new checkpoint.
func (a app) bind(ctx context.Context, s pgserver.Server, node string, sender pgserver.Sender) (err error) {
	b := &standbyConn{sender: sender, mark: ^pgserver.LSN(0)}
	a.watch.with(func(l *standbyTracker) { // from now on, an override breaks it
		if l.known() {
			l.conns[node] = b
		}
	})
	if a.synchronous() {
		err = s.Checkpoint(ctx)
	}
	if err == nil {
		err = a.observe(ctx, s)
	}
	a.watch.with(func(l *standbyTracker) {
		if b.mark = l.seen.Flushed; err != nil && l.conns[node] == b {
			delete(l.conns, node)
		}
	})
	return err
}
