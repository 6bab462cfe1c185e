package repodisk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A volume that has shown an older state is never trusted again under its id. A node that has seen that asks the leader
// to renew it: all nodes check the device and leave it, they confirm the leader's term without it, and the leader
// formats it and puts the new id into the definition. The rest is the same as for any replacement (followRepository in
// package voters). pkg/daemon/membership/repodisk/doc.go has the argument.

const (
	rpcRenew = "renew-volume"
	rpcLeave = "leave-volume"

	eventRenewed = "repository_renewed"
	renewSource  = "renewal"

	renewAgain = 5 * time.Second // between two requests of a node
	// renewLimit is the time from the first question to the first write. The nodes stay away for twice as long.
	renewLimit = 10 * time.Second
	// olderLasts is how long a finding counts once it is due. A lasting fault is found again sooner (voterPauseMax).
	olderLasts = 30 * time.Second
	// A volume that goes back more often than mostRenewals in renewalSpan is taken to lose writes.
	mostRenewals = 3
	renewalSpan  = 24 * time.Hour
)

// A finding says that a volume has shown an older state than this node has seen on it.
type finding struct {
	uuid, why   string
	first, last time.Time
}

// renewal is this node's state for renewals. It is safe for concurrent use.
type renewal struct {
	mu    sync.Mutex
	found finding
	left  string // the volume that this node stays away from
	until time.Time
}

func (r *renewal) note(uuid, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.found.uuid != uuid {
		r.found = finding{uuid: uuid, why: why, first: time.Now()}
	}
	r.found.last = time.Now()
}

// finding returns what was found about the volume, unless that was longer ago than keep.
func (r *renewal) finding(uuid string, keep time.Duration) (f finding, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.found.last) > keep {
		r.found = finding{}
	}
	return r.found, r.found.uuid == uuid
}

func (r *renewal) leave(uuid string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.left, r.until = uuid, time.Now().Add(2*renewLimit)
}

// hasLeft reports whether nothing on this node may open the volume for writing.
func (r *renewal) hasLeft(uuid string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.left == uuid && time.Now().Before(r.until)
}

var errLeft = errors.New("the repository volume is about to be formatted anew")

// A renewRequest asks the leader to renew the volume in use. The answer says what prevents that, or is "".
type renewRequest struct {
	UUID string        `json:"uuid"`
	Why  string        `json:"why"`
	For  time.Duration `json:"for"` // since it was first found
}

// A leaveRequest asks a node to check the device of the volume in use and, if Leave is set, to stop using it.
type leaveRequest struct {
	Term  uint64 `json:"term"`
	UUID  string `json:"uuid"`
	Leave bool   `json:"leave,omitempty"`
}

type leaveAnswer struct {
	Found      string `json:"found"` // the id on the device
	MemberCert []byte `json:"card"`
}

// renewAfter is how long a volume is left alone after the finding, so that a restore can finish. It ends before a spare
// would replace the volume.
func renewAfter(d *cluster.Definition) time.Duration { return d.Settings.RepositoryPatience() / 4 }

// watchOlder reports a volume in use that has gone back, and keeps asking for its renewal, until ctx is done.
func (vo *Volume) watchOlder(ctx context.Context) {
	var asked time.Time
	obstacle := ""
	for sleep.For(ctx, sleep.UntilTick(Rest)) == nil {
		d := vo.View().Definition
		f, ok := vo.foundOlder(d)
		if !ok {
			obstacle = ""
			vo.Concerns.Raise(renewSource, nil)
			continue
		}
		c := problem.VolumeRestored.About(d.Repository().Name).Because(f.why)
		if why := cmp.Or(forbidden(d), obstacle); why != "" {
			c = c.OfKind(problem.VolumeRestoredStays).With("obstacle", why)
		}
		vo.Concerns.Raise(renewSource, []concern.Concern{concern.Of(c.With("device", d.Repository().Device))})
		if time.Since(f.first) < renewAfter(d) || time.Since(asked) < renewAgain {
			continue
		}
		obstacle = vo.askRenewal(ctx, renewRequest{UUID: f.uuid, Why: f.why, For: time.Since(f.first)})
		asked = time.Now()
	}
}

func (vo *Volume) foundOlder(d *cluster.Definition) (f finding, ok bool) {
	if d == nil || d.Repository() == nil {
		return f, false
	}
	uuid := d.Repository().UUID
	if rep := vo.repo.reportOf(uuid); rep != nil && rep.Older != "" {
		vo.renewal.note(uuid, rep.Older)
	}
	return vo.renewal.finding(uuid, renewAfter(d)+olderLasts)
}

func (vo *Volume) askRenewal(ctx context.Context, q renewRequest) (obstacle string) {
	ctx, cancel := context.WithTimeout(ctx, 3*renewLimit)
	defer cancel()
	leader, obstacle, err := member.AskLeader[string](ctx, vo.Member, rpcRenew, q)
	switch {
	case errors.Is(err, member.ErrNoLeader):
		return "the nodes have no majority without it"
	case err != nil:
		return unanswered(leader, err)
	}
	return obstacle
}

func unanswered(node string, err error) string {
	return "node " + node + ": " + phrase.OneLine(member.PlainCause(err))
}

func forbidden(d *cluster.Definition) string {
	if d.Settings.NoRepositoryReplacement {
		return "REPOSITORY_AUTO_REPLACE is false"
	}
	return ""
}

// renewalObstacle returns what the log has against a renewal of a volume that went back at that time, or "".
func renewalObstacle(view *state.State, servers []consensus.Server, found time.Time) string {
	renewals, lead := 0, 0
	for _, e := range view.Events(0) {
		if e.Name == eventRenewed && found.Sub(e.At) < renewalSpan {
			renewals++
		}
	}
	for _, id := range member.VotersOf(servers) {
		if member.IsRepository(id) {
			lead--
		} else {
			lead++
		}
	}
	switch {
	case renewals >= mostRenewals:
		return fmt.Sprintf("it was formatted anew %d times within a day, so the disk may be losing writes", renewals)
	case lead <= 0:
		return "the nodes have no majority without it"
	}
	return forbidden(view.Definition)
}

// serveRenew renews the volume in use, on the leader.
func (vo *Volume) serveRenew(_ context.Context, from string, q renewRequest) (obstacle string, err error) {
	select {
	case vo.formatting <- struct{}{}:
		defer func() { <-vo.formatting }()
	default:
		return "", nil // probably for the other node's request
	}
	led, view := vo.Term(), vo.View()
	if led == nil {
		return "", consensus.ErrNotLeader
	}
	if view.Definition == nil || view.Definition.Repository() == nil || view.Definition.Repository().UUID != q.UUID {
		return "", nil
	}
	if why := renewalObstacle(view, vo.Servers(), vo.Wall().Add(-q.For)); why != "" {
		return why, nil
	}
	if err := vo.renew(led, view, fmt.Sprintf("node %s found: %s", from, q.Why)); err != nil {
		return phrase.OneLine(err.Error()), nil
	}
	return "", nil
}

func (vo *Volume) renew(led *member.Term, view *state.State, why string) error {
	ctx, cancel := context.WithTimeout(led.Context, renewLimit)
	defer cancel()
	d := view.Definition.Clone()
	repo := d.Repository()
	// A voter that still runs may be keeping a lone node's groups alive, so nobody leaves before all have answered.
	if _, _, err := vo.askToLeave(ctx, d, leaveRequest{Term: led.Number, UUID: repo.UUID}); err != nil {
		return err
	}
	members, found, err := vo.askToLeave(ctx, d, leaveRequest{Term: led.Number, UUID: repo.UUID, Leave: true})
	if err != nil {
		return err
	}
	o, err := vo.formatOptions(view, repo.Device, members)
	if err != nil {
		return err
	}
	o.Renew = &repository.Renewal{Found: found}
	if o.Renew.InUse, err = repository.ParseUUID(repo.UUID); err != nil {
		return err
	}
	if err := errors.Join(led.Confirm(ctx), ctx.Err()); err != nil { // no voter runs now, so the nodes alone confirm
		return fmt.Errorf("the nodes did not confirm their leader in time: %w", err)
	}
	uuid, err := vo.needs.Format(o)
	if err != nil {
		return err
	}
	repo.UUID = uuid.String()
	res, err := vo.Commit(led.Context, &state.Command{By: "the cluster",
		SetDefinition: &state.SetDefinition{Base: view.DefinitionVersion, Definition: d, Keep: true}})
	if err == nil && res.Refused != "" {
		err = errors.New(res.Refused)
	}
	if err != nil {
		return fmt.Errorf("it is formatted, but its new id is not in the definition yet: %w", err)
	}
	note := state.Note{Event: eventRenewed, Sentence: fmt.Sprintf("the repository volume %s (%s) is formatted anew as %s, and gets the log from the nodes; %s",
		repo.Name, repo.Device, repo.UUID, why)}
	vo.Log().Warn(note.Sentence, "event", note.Event)
	vo.Note(note)
	return nil
}

// askToLeave asks every node, because one that is away may have the device open. All must find the same volume.
func (vo *Volume) askToLeave(ctx context.Context, d *cluster.Definition, q leaveRequest) (members []repository.Member, found repository.UUID, err error) {
	id := ""
	for _, name := range d.ServingNodes() {
		if n := vo.View().Node(name); !n.Alive() {
			return nil, found, fmt.Errorf("node %s must be up for that", name)
		}
		a, err := member.Ask[leaveAnswer](ctx, vo.Member, name, rpcLeave, q)
		if err != nil {
			return nil, found, errors.New(unanswered(name, err))
		}
		if id = cmp.Or(id, a.Found); a.Found != id {
			return nil, found, fmt.Errorf("%s is not the same disk on %s and %s", d.Repository().Device, members[0].Name, name)
		}
		members = append(members, repository.Member{Name: name, MemberCert: a.MemberCert})
	}
	found, err = repository.ParseUUID(id)
	return members, found, err
}

// serveLeave checks the device of its own definition, never a path from the request.
func (vo *Volume) serveLeave(ctx context.Context, from string, q leaveRequest) (a leaveAnswer, err error) {
	if _, term := vo.needs.Log.Leader(); q.Term < term {
		return a, fmt.Errorf("node %s led in term %d, but the current term is %d", from, q.Term, term)
	}
	used := vo.Used()
	if used == nil || used.UUID != q.UUID {
		return a, fmt.Errorf("it does not use the volume %s", q.UUID)
	}
	found, err := vo.ownVolume(ctx, *used)
	if err == nil && q.Leave {
		err = vo.leave(ctx, used.UUID)
	}
	return leaveAnswer{Found: found, MemberCert: vo.needs.Identity.MemberCert()}, err
}

// ownVolume returns the id on a device, if the device has a header that a member has signed, with a key for this node,
// and is a state of that volume.
func (vo *Volume) ownVolume(ctx context.Context, v cluster.Repository) (string, error) {
	if !vo.checking.CompareAndSwap(false, true) {
		return "", errors.New(v.Device + " does not answer")
	}
	found, done := "", make(chan error, 1)
	go func() { // opening a file on an unreachable server can hang for ever
		vol, err := vo.needs.Open(repository.Options{Path: v.Device, Cluster: vo.needs.Identity.ClusterUUID, Node: vo.Name(), Authority: vo.needs.Identity,
			Role: repository.RoleReader, Lab: vo.needs.Node.Deadman.Backend == config.BackendLab})
		if err == nil {
			if found, err = vol.UUID().String(), vol.Is(v.UUID); errors.Is(err, repository.ErrFailed) {
				err = nil
			}
			err = errors.Join(err, vol.Close())
		}
		vo.checking.Store(false)
		done <- err
	}()
	select {
	case err := <-done:
		return found, err
	case <-ctx.Done():
		return "", errors.New(v.Device + " does not answer")
	}
}

// leave ends this node's use of a volume, and waits until none of its processes can write there any more.
func (vo *Volume) leave(ctx context.Context, uuid string) error {
	id, err := repository.ParseUUID(uuid)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, renewLimit)
	defer cancel()
	vo.renewal.leave(uuid)
	vo.volumeMayHaveChanged()
	for sleep.For(ctx, reconcileInterval) == nil {
		if vo.repo.running()[uuid] == nil && repository.Idle(filepath.Join(vo.needs.Node.StateDir, "repository"), id) == nil {
			return nil
		}
	}
	return errors.New("one of its processes still has the volume open")
}
