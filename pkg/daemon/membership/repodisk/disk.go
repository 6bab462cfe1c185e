package repodisk

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// The agent's side of the repository volume: the heartbeat and mail of this node and of the others. One goroutine,
// separate from the loop, does all of it. Each access is bounded by T_io, and one that hangs delays only the next.
// Nothing read here frees anything: a heartbeat is a hint for the detector, and mail is another transport for messages
// that have their own rules (mail.go).

const (
	// diskPoll is the polling interval of the volume while a node is cut off. Two polls and a round must fit into A, so
	// the interval is shorter if A is short.
	diskPoll = 100 * time.Millisecond
	// Rest is the interval of polls and heartbeats while no node is cut off. They then serve poison and the status.
	Rest = time.Second
	// diskRetry is the pause before a volume that could not be opened, or has failed, is opened again.
	diskRetry = 2 * time.Second
	// diskEndLimit is how long the daemon's shutdown waits for the volume to be closed.
	diskEndLimit = 2 * time.Second
	// diskOpenLimit is the time after which a hanging open is reported. The wait continues, because another attempt
	// would hang too.
	diskOpenLimit = 5 * time.Second
)

// An outbox holds the letters for this node's mail blocks: the newest of each subject, for each recipient. It survives
// reopening the volume, and is safe for concurrent use.
type outbox struct {
	mu   sync.Mutex
	mail map[string]*outgoing
	wake chan struct{}
}

type outgoing struct {
	letters map[string]repository.Letter // by subject
	version uint64
	written uint64 // the version on the volume
}

func newOutbox() *outbox { return &outbox{mail: map[string]*outgoing{}, wake: make(chan struct{}, 1)} }

// put stores a letter as the newest on its subject.
func (o *outbox) put(to, subject string, l repository.Letter) {
	o.mu.Lock()
	g := o.mail[to]
	if g == nil {
		g = &outgoing{letters: map[string]repository.Letter{}}
		o.mail[to] = g
	}
	g.letters[subject] = l
	g.version++
	o.mu.Unlock()
	syncs.Wake(o.wake)
}

// drop removes a letter from the next write. It does not cause a write, because stale mail is recognised by its
// content.
func (o *outbox) drop(to, subject string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if g := o.mail[to]; g != nil {
		delete(g.letters, subject)
	}
}

type envelope struct {
	to      string
	version uint64
	letters []repository.Letter
}

// due lists the mail that is newer than the copy on the volume. Letters that do not fit wait; subjects are sent in
// order of name.
func (o *outbox) due() []envelope {
	o.mu.Lock()
	defer o.mu.Unlock()
	var out []envelope
	for _, to := range slices.Sorted(maps.Keys(o.mail)) {
		g := o.mail[to]
		if g.version == g.written {
			continue
		}
		e, room := envelope{to: to, version: g.version}, repository.MaxMail
		for _, subject := range slices.Sorted(maps.Keys(g.letters)) {
			l := g.letters[subject]
			if need := len(l.Body) + 3; need <= room && len(e.letters) < 255 {
				e.letters, room = append(e.letters, l), room-need
			}
		}
		out = append(out, e)
	}
	return out
}

func (o *outbox) wrote(e envelope) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mail[e.to].written = e.version
}

// diskHooks are a disk's callbacks into its agent. They are called from the disk goroutine and must not block.
type diskHooks struct {
	// beat returns this node's heartbeat. ok is false if none must be written, because a daemon whose loop is stuck is
	// not alive.
	beat func() (b repository.Beat, ok bool)
	// wrote, if set, is called after each attempt to write the heartbeat.
	wrote func(b repository.Beat, err error)
	// pace returns the heartbeat interval, the fast polling interval, and whether fast polling is wanted for heartbeats
	// and for mail.
	pace func(repository.Timings) diskPace
	// seen reports a heartbeat that was written after the time at.
	seen func(node string, b repository.Beat, at lease.Instant)
	// compared reports that a node's heartbeat was compared with the previous one, by a read that began at that time.
	// It follows seen.
	compared func(node string, begun lease.Instant)
	// letter delivers a letter from mail that was not read before.
	letter func(from string, l repository.Letter)
	// glass reports which groups a node holds through a break-glass start, at every read and for every node that can be
	// read.
	glass func(node string, groups []string)
	// read is called after each read of the heartbeats.
	read func()
}

type diskPace struct {
	beat, poll time.Duration
	watch      bool // a node may be cut off: read heartbeats at every poll
	post       bool // mail is expected: read it at every poll
}

// A disk is an open volume with the state of its goroutine.
type disk struct {
	vol   *repository.Volume
	name  string
	clock lease.Clock
	out   *outbox
	hooks diskHooks

	beatAt, readAt          lease.Instant // when the last of each started; 0 if none
	mailSeen                map[string]uint64
	places                  map[string]int // by member name; a member with a new place writes new sequences
	cannotWrite, cannotRead error          // result of the latest attempt at each; most polls do not write
}

func newDisk(vol *repository.Volume, name string, clock lease.Clock, out *outbox, hooks diskHooks) *disk {
	return &disk{vol: vol, name: name, clock: clock, out: out, hooks: hooks, mailSeen: map[string]uint64{}, places: map[string]int{}}
}

// doDueIO does the work that is due: it writes mail and the heartbeat, and reads heartbeats and mail. It tries each
// even if another fails. It waits at most T_io per access.
func (d *disk) doDueIO() error {
	p := d.hooks.pace(d.vol.Timings())
	if tried, err := d.write(p); tried {
		d.cannotWrite = err
	}
	if tried, err := d.read(p); tried {
		d.cannotRead = err
	}
	if d.cannotWrite == nil && d.cannotRead == nil { // a device that hangs must not cost another wait
		if err := d.vol.CheckHeader(); err != nil {
			return err
		}
	}
	return errors.Join(d.cannotWrite, d.cannotRead, d.vol.SaveMarksSoon())
}

func (d *disk) write(p diskPace) (tried bool, failed error) {
	for _, e := range d.out.due() {
		tried = true
		if err := d.vol.WriteMail(e.to, e.letters...); err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		d.out.wrote(e)
	}
	now := d.clock.Now()
	if d.beatAt != 0 && now.Sub(d.beatAt) < p.beat {
		return tried, failed
	}
	b, ok := d.hooks.beat()
	if !ok {
		return tried, failed
	}
	d.beatAt = now
	err := d.vol.WriteBeat(b)
	if d.hooks.wrote != nil {
		d.hooks.wrote(b, err)
	}
	return true, errors.Join(failed, err)
}

func (d *disk) read(p diskPace) (tried bool, err error) {
	post := p.post
	now := d.clock.Now()
	if p.watch || d.readAt == 0 || now.Sub(d.readAt) >= Rest {
		// All that is known of a changed heartbeat is that it was written after the previous poll started. Dating it
		// later would keep alive a node that has died since.
		before := d.readAt
		tried = true
		beats, err := d.vol.ReadBeats()
		if err != nil {
			return true, err
		}
		d.readAt = now
		for _, m := range d.vol.Members() {
			if was, known := d.places[m.Name]; known && was != m.Index {
				delete(d.mailSeen, m.Name) // it was rebuilt
			}
			d.places[m.Name] = m.Index
		}
		own := d.index()
		for _, s := range beats {
			if s.Node == d.name || s.Err != nil {
				continue
			}
			d.hooks.glass(s.Node, s.Beat.BreakGlass)
			post = post || own >= 0 && own < len(s.Beat.Mail) && s.Beat.Mail[own] > d.mailSeen[s.Node]
			if before == 0 {
				continue
			}
			if s.Advanced {
				d.hooks.seen(s.Node, s.Beat, before)
			}
			d.hooks.compared(s.Node, now)
		}
	}
	if tried {
		d.hooks.read()
	}
	if !post {
		return tried, nil
	}
	mail, err := d.vol.ReadMail()
	if err != nil {
		return true, err
	}
	for _, m := range mail {
		if m.Seq <= d.mailSeen[m.From] || m.From == d.name {
			continue
		}
		d.mailSeen[m.From] = m.Seq
		for _, l := range m.Letters {
			d.hooks.letter(m.From, l)
		}
	}
	return true, nil
}

// index returns this node's place on the volume, or -1 if it has none.
func (d *disk) index() int {
	for _, m := range d.vol.Members() {
		if m.Name == d.name {
			return m.Index
		}
	}
	return -1
}

// diskState is the volume state that the agent's goroutines share.
type diskState struct {
	changed chan struct{} // the volume in use may have changed
	began   lease.Instant // when this daemon started

	out   *outbox
	facts atomic.Pointer[diskFacts] // written by the loop
	// lastNet is when a grant last came over the networks; an Instant.
	lastNet atomic.Int64
	// lastAsked is when the newest grant was requested, whichever way it came; an Instant.
	lastAsked atomic.Int64
	named     atomic.Int64           // what NamedLease returns
	trouble   atomic.Pointer[string] // why the volume is unusable; nil if it is usable or there is none
	contact   contact

	mu         sync.Mutex
	beats      map[string]diskBeat
	asks       map[string]lease.Instant // nodes whose newest heartbeat asks for the voter, with its earliest possible time
	asked      *askedByMail
	waiting    map[string]chan mailAnswer // reports that wait for an answer, by subject
	answers    map[string][]mailAnswer    // to the reports of each node
	quickUntil lease.Instant              // disk goroutine only, like the fields below
	// poisoned holds the incarnations that were told to reset. Accessed only from the disk goroutine.
	poisoned map[lease.Subject]bool

	glass     map[string][]string // groups that other nodes hold through break-glass starts, by node; guarded by mu
	firstRead chan struct{}       // closed after the first read of the volume's heartbeats
	readOnce  sync.Once
}

// diskFacts is the loop's description of this node, for its heartbeat.
type diskFacts struct {
	incarnation uint64
	held        []repository.Held
	networks    []repository.Network
	wantsVoter  bool
	other       string // the other node, if two nodes and the repository vote
	lease       time.Duration
	// unaware means that the daemon has no definition, and so cannot tell what runs here. Its heartbeat is not a sign
	// of life of any incarnation, and only asks for the voter.
	unaware bool
}

// A diskBeat is the newest heartbeat of another node.
type diskBeat struct {
	beat repository.Beat
	at   lease.Instant // it was written after this time
}

func (s *diskState) init(now lease.Instant) {
	s.out, s.beats, s.waiting = newOutbox(), map[string]diskBeat{}, map[string]chan mailAnswer{}
	s.changed, s.began, s.asks = make(chan struct{}, 1), now, map[string]lease.Instant{}
	s.glass, s.firstRead = map[string][]string{}, make(chan struct{})
	s.answers, s.poisoned = map[string][]mailAnswer{}, map[lease.Subject]bool{}
	s.lastNet.Store(int64(now))
}

// beatOf returns a node's newest heartbeat; ok is false if none was seen.
func (s *diskState) beatOf(node string) (b diskBeat, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, ok = s.beats[node]
	return b, ok
}

// keepDisk keeps the volume in use open and polls it, until ctx is done.
func (vo *Volume) keepDisk(ctx context.Context) {
	told := ""
	trouble := func(err error) {
		text := strings.ReplaceAll(err.Error(), "\n", "; ")
		vo.disk.trouble.Store(&text)
		vo.Spares.noteAccess(errors.Is(err, repository.ErrHung))
		if text != told {
			told = text
			vo.Log().Warn("heartbeats and messages of this node do not arrive on the repository volume", "error", err)
		}
	}
	for ctx.Err() == nil {
		pause := reconcileInterval
		want := vo.Used()
		if want == nil {
			vo.disk.trouble.Store(nil)
			select { // no wake-ups in a cluster without a volume
			case <-ctx.Done():
			case <-vo.disk.changed:
			}
			continue
		}
		failed := func(err error) {
			if errors.Is(err, repository.ErrFailed) {
				vo.renewal.note(want.UUID, err.Error())
			}
			trouble(err)
			pause = diskRetry
		}
		if vo.renewal.hasLeft(want.UUID) {
			trouble(errLeft)
		} else if vol, err := vo.openDisk(ctx, want.Device, want.UUID); err != nil {
			failed(err)
		} else {
			vo.Log().Info("the repository volume is open for heartbeats and messages", "device", want.Device, "volume", want.UUID)
			vo.disk.contact.opened(want.UUID)
			d := newDisk(vol, vo.Name(), vo.needs.Clock, vo.disk.out, vo.diskHooks(ctx))
			if err := vo.useDisk(ctx, d, want.UUID, func(err error) {
				if err != nil {
					trouble(err)
					return
				}
				told = ""
				vo.Spares.noteAccess(false)
				vo.disk.trouble.Store(nil)
			}); err != nil {
				failed(err)
			}
			vo.disk.named.Store(0)
			vo.closeDisk(vol)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// useDisk polls the volume until it is no longer in use, it fails, or ctx is done.
func (vo *Volume) useDisk(ctx context.Context, d *disk, uuid string, note func(error)) error {
	for {
		vo.cut.follow()
		err := d.doDueIO()
		if errors.Is(err, repository.ErrFailed) || errors.Is(err, repository.ErrErased) {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		note(err)
		select {
		case <-ctx.Done():
			return nil
		case <-vo.disk.out.wake:
		case <-time.After(d.hooks.pace(d.vol.Timings()).poll):
		}
		if want := vo.Used(); want == nil || want.UUID != uuid || vo.renewal.hasLeft(uuid) {
			return nil
		}
	}
}

// openDisk opens the volume. Opening a file on an unreachable server can hang for ever, so it runs in another
// goroutine; a volume that opens too late is closed again.
func (vo *Volume) openDisk(ctx context.Context, device, uuid string) (*repository.Volume, error) {
	type opened struct {
		vol *repository.Volume
		err error
	}
	done := make(chan opened, 1)
	go func() {
		vol, err := vo.needs.Open(repository.Options{Path: device, Cluster: vo.needs.Identity.ClusterUUID, Node: vo.Name(), Authority: vo.needs.Identity,
			Dir: filepath.Join(vo.needs.Node.StateDir, "repository"), Role: repository.RoleAgent, Lab: vo.needs.Node.Deadman.Backend == config.BackendLab})
		if err == nil {
			if err = vol.Is(uuid); err != nil {
				vol.Close()
			}
		}
		if err == nil && vol.Public() != "" {
			vo.Log().Warn(vol.Public())
		}
		done <- opened{vol, err}
	}()
	slow := time.After(diskOpenLimit)
	for {
		select {
		case o := <-done:
			return o.vol, o.err
		case <-slow:
			text := "opening " + device + " hangs"
			vo.Spares.noteAccess(true)
			vo.disk.trouble.Store(&text)
			vo.Log().Warn("heartbeats and messages of this node do not arrive on the repository volume", "error", text)
		case <-ctx.Done():
			go func() {
				if o := <-done; o.err == nil {
					o.vol.Close()
				}
			}()
			return nil, context.Cause(ctx)
		}
	}
}

func (vo *Volume) closeDisk(vol *repository.Volume) {
	done := make(chan error, 1)
	go func() { done <- vol.Close() }()
	select {
	case err := <-done:
		if err != nil {
			vo.Log().Debug("close the repository volume", "error", err)
		}
	case <-time.After(diskEndLimit):
		vo.Log().Warn("cannot close the repository volume, because an access to it hangs")
	}
}

func (vo *Volume) diskHooks(ctx context.Context) diskHooks {
	return diskHooks{beat: vo.ownBeat, pace: vo.diskPace, seen: vo.sawBeat,
		wrote: func(b repository.Beat, err error) {
			if err == nil {
				vo.disk.contact.didWrite(vo.Now())
			}
			if vo.disk.name(b.Lease, err) {
				vo.OnLoop(func() {})
			}
		},
		compared: func(node string, begun lease.Instant) {
			vo.Detector(func(d *detector.Detector) { d.DiskRead(node, begun, vo.Now()) })
		},
		letter: func(from string, l repository.Letter) { vo.gotLetter(ctx, from, l) },
		glass:  vo.SawGlass,
		read: func() {
			vo.disk.contact.didRead(vo.Now())
			vo.WasRead()
		}}
}

// ownBeat returns this node's heartbeat. There is none while the loop makes no progress, because a hanging daemon must
// be declared lost.
func (vo *Volume) ownBeat() (repository.Beat, bool) {
	f := vo.disk.facts.Load()
	if f == nil || !vo.needs.Loop.Alive() || vo.closing.Load() {
		return repository.Beat{}, false
	}
	if f.unaware {
		return repository.Beat{WantsHost: true}, f.wantsVoter
	}
	b := repository.Beat{Incarnation: f.incarnation, Boot: vo.BootKey(), Held: f.held, Networks: vo.cut.networks(f),
		WantsHost: f.wantsVoter, Lease: f.lease, Apart: vo.cut.apart.Load()}
	if led := vo.Term(); led != nil {
		b.Leads = led.Number
	}
	return b, true
}

// name records which lease the volume shows after a write, and reports whether that has changed. A failed write may
// still arrive, so the shorter lease counts in that case.
func (s *diskState) name(written time.Duration, err error) bool {
	was := time.Duration(s.named.Load())
	if err != nil {
		written = min(written, was)
	}
	s.named.Store(int64(written))
	return written != was
}

// NamedLease returns the lease that this node's heartbeat on the volume in use is known to show: Own.Lease once it has
// been written, and 0 before that. A change wakes the loop. It is safe for concurrent use.
func (vo *Volume) NamedLease() time.Duration { return time.Duration(vo.disk.named.Load()) }

// diskPace decides how closely the volume is watched. A node is polled closely once it has been quiet for a third of
// Silence, so that its heartbeat is known when the detector asks; a healthy cluster is never that quiet. A node that
// has long shown no sign of life anywhere is polled as rarely as the others.
//
// While all nodes are heard, this node writes its heartbeat as rarely as it polls. A node that is cut off notices
// before the others may declare it lost, and switches to fast heartbeats. It keeps them up for as long as `silence`,
// because the leader may change meanwhile.
func (vo *Volume) diskPace(t repository.Timings) diskPace {
	out, now := vo.attention(t), vo.Now()
	if out.watch = out.watch || vo.cut.live; out.watch {
		vo.disk.quickUntil = now.Add(vo.Params().Silence)
	}
	if now >= vo.disk.quickUntil {
		out.beat = max(out.beat, Rest)
	}
	return out
}

func (vo *Volume) attention(t repository.Timings) diskPace {
	p := vo.Params()
	out := diskPace{beat: min(t.Beat, p.Silence/3), poll: min(diskPoll, p.MaxAge/5)}
	now, limit := vo.Now(), p.Silence/3
	if vo.cutOff() {
		out.watch, out.post = true, vo.mailLeader() != ""
		return out
	}
	led := vo.Term()
	if led == nil {
		ago, ok := vo.LastContact()
		out.watch = !ok || ago > limit || vo.Leader() == ""
		return out
	}
	view := vo.View()
	for _, name := range view.NodeNames() {
		n := view.Node(name)
		if name == vo.Name() || n == nil || n.Incarnation == 0 || n.Dead != nil || view.Definition.IsWitness(name) {
			continue
		}
		var silent time.Duration
		ok := false
		vo.Detector(func(d *detector.Detector) { silent, ok = d.Silent(name, now) })
		if !ok { // never heard: count from when this node became the leader
			silent = 0
			if t := vo.Term(); t != nil {
				silent = now.Sub(t.Began)
			}
		}
		b, seen := vo.disk.beatOf(name)
		there := seen && now.Sub(b.at) < 3*Rest
		out.watch = out.watch || silent > limit && (there || silent < 10*p.Silence)
		out.post = out.post || there && n.Lost != nil
	}
	return out
}

// sawBeat records another node's heartbeat. It counts only for the boot and life that it names: the heartbeat of a
// rebooted machine says nothing about the previous incarnation.
func (vo *Volume) sawBeat(node string, b repository.Beat, at lease.Instant) {
	vo.disk.mu.Lock()
	if b.Boot != "" {
		vo.disk.beats[node] = diskBeat{b, at}
	}
	delete(vo.disk.asks, node)
	if b.WantsHost {
		vo.disk.asks[node] = at
	}
	vo.disk.mu.Unlock()
	n := vo.View().Node(node)
	if n == nil || n.Incarnation == 0 || b.Boot != member.BootKey(n.BootID, n.Life) {
		return
	}
	vo.Detector(func(d *detector.Detector) { d.DiskChanged(node, at, vo.Now()) })
	vo.poison(node, n, b)
}

// Publish passes this node's state to the disk goroutine. Call it only from the loop goroutine.
func (vo *Volume) Publish(view *state.State) {
	if view.Definition == nil {
		if vo.Used() != nil {
			vo.disk.facts.Store(&diskFacts{unaware: true, wantsVoter: vo.wantsVoter(0)})
		}
		return
	}
	if view.Definition.Repository() == nil && vo.disk.facts.Load() == nil {
		return
	}
	own := vo.needs.Holder.Own()
	f := &diskFacts{incarnation: vo.Shared.Incarnation, held: own.Held, lease: own.Lease, wantsVoter: vo.wantsVoter(vo.Shared.Incarnation)}
	f.other = otherVoter(vo.Servers(), vo.Name())
	for _, w := range view.Definition.Networks {
		_, down := own.Down[w.Name]
		f.networks = append(f.networks, repository.Network{Name: w.Name, Up: !down})
	}
	vo.disk.facts.Store(f)
}

// Sees reports whether this node sees a silent node on the repository volume. Its view may lag by the interval between
// two polls.
func (vo *Volume) Sees(n *state.Node) bool {
	b, ok := vo.disk.beatOf(n.Name)
	return ok && b.beat.Boot == member.BootKey(n.BootID, n.Life) && vo.Now().Sub(b.at) < vo.Params().Silence+2*Rest
}
