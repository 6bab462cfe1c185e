package volume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/detector"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/repository"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// The agent's own side of the repository volume: this node's heartbeat and mail, and those of the others. One goroutine
// does all of it, beside the loop; an access is bounded by T_io, and one that hangs delays nothing but the next.
// Nothing that is read here frees anything: a heartbeat is a hint for the detector, and mail is another way for
// messages that have rules of their own (mail.go).

const (
	// diskPoll is the interval of looks at the volume while somebody is cut off. Two of them and a round must fit into
	// A, so it is shorter where A is short.
	diskPoll = 100 * time.Millisecond
	// Rest is the interval of looks, and of heartbeats, while nobody is: for poison, and for the status.
	Rest = time.Second
	// diskRetry is the pause before a volume that could not be opened, or has failed, is opened again.
	diskRetry = 2 * time.Second
	// diskEndLimit is how long the end of the daemon waits for the volume to be closed.
	diskEndLimit = 2 * time.Second
	// diskOpenLimit is when an opening that hangs is told of. It is waited for: another one would hang as well.
	diskOpenLimit = 5 * time.Second
)

// An outbox holds what is to lie in the mail blocks of this node: the newest of each subject, for each recipient. It
// outlives the volume's being opened anew. Any goroutine.
type outbox struct {
	mu   sync.Mutex
	mail map[string]*outgoing
	wake chan struct{}
}

type outgoing struct {
	letters map[string]repository.Letter // by subject
	version uint64
	written uint64 // version that lies on the volume
}

func newOutbox() *outbox { return &outbox{mail: map[string]*outgoing{}, wake: make(chan struct{}, 1)} }

// put makes a letter the newest about its subject.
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
	wake(o.wake)
}

// wake signals on a channel with room for one signal.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// drop takes a letter out of what is written next. It is no reason to write: mail that is old is told by what it says.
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

// due lists the mail that is newer than what lies on the volume. What has no room waits: the first subjects by name go
// first.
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

// diskHooks are what a disk needs of its agent. They are called by the disk's goroutine and must not wait.
type diskHooks struct {
	// beat is what to say of this node. ok is false when nothing must be said: a daemon whose loop stands is not alive.
	beat func() (b repository.Beat, ok bool)
	// wrote, if set, is called after each attempt to write the heartbeat.
	wrote func(b repository.Beat, err error)
	// pace is the interval of the heartbeats, that of close looks, and whether such are wanted: at the heartbeats, and
	// at the mail.
	pace func(repository.Timings) diskPace
	// seen tells of a heartbeat that came after the moment at.
	seen func(node string, b repository.Beat, at lease.Instant)
	// letter brings a letter of mail that was not read before.
	letter func(from string, l repository.Letter)
	// glass tells which groups a node holds by a break-glass start, at every read and for every node that can be read.
	glass func(node string, groups []string)
	// read is called after each read of the heartbeats.
	read func()
}

type diskPace struct {
	beat, poll time.Duration
	watch      bool // somebody may be cut off: heartbeats are read at each look
	post       bool // mail is expected: it is read at each look
}

// A disk is an open volume with what its goroutine remembers.
type disk struct {
	vol   *repository.Volume
	name  string
	clock lease.Clock
	out   *outbox
	hooks diskHooks

	beatAt, readAt          lease.Instant // when the last of each began; 0: none
	mailSeen                map[string]uint64
	places                  map[string]int // of the members, by name: whoever has another one now writes other sequences
	cannotWrite, cannotRead error          // what became of the newest attempt at each: most looks do not write
}

func newDisk(vol *repository.Volume, name string, clock lease.Clock, out *outbox, hooks diskHooks) *disk {
	return &disk{vol: vol, name: name, clock: clock, out: out, hooks: hooks, mailSeen: map[string]uint64{}, places: map[string]int{}}
}

// look does what is due: mail and heartbeat are written, heartbeats and mail are read. One failure does not keep the
// rest from being tried. It waits at most T_io per access.
func (d *disk) look() error {
	p := d.hooks.pace(d.vol.Timings())
	if tried, err := d.write(p); tried {
		d.cannotWrite = err
	}
	if tried, err := d.read(p); tried {
		d.cannotRead = err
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
		// A heartbeat that is another than at the last look was written after that look began, and that is all that is
		// known: taken for newer it would keep a node alive that has died since.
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
			if s.Advanced && before != 0 {
				d.hooks.seen(s.Node, s.Beat, before)
			}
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

// index is this node's place on the volume, -1 if it has none.
func (d *disk) index() int {
	for _, m := range d.vol.Members() {
		if m.Name == d.name {
			return m.Index
		}
	}
	return -1
}

// diskState is what the agent's goroutines share about the volume.
type diskState struct {
	changed chan struct{} // which volume is in use may have changed
	began   lease.Instant // when this daemon started

	out   *outbox
	facts atomic.Pointer[diskFacts] // by the loop
	// lastNet is when a grant last came over the networks; an Instant.
	lastNet atomic.Int64
	named   atomic.Int64           // what NamedLease returns
	trouble atomic.Pointer[string] // why the volume cannot be used now; nil: it can, or there is none

	mu         sync.Mutex
	beats      map[string]diskBeat
	asks       map[string]lease.Instant // the nodes whose newest heartbeat asks for the voter, and after when it was written
	asked      *askedByMail
	waiting    map[string]chan mailAnswer // reports that wait for an answer, by subject
	answers    map[string][]mailAnswer    // to the reports of each node
	quickUntil lease.Instant              // of the disk's goroutine alone, as what follows
	// poisoned are the incarnations that were told to reset; of the disk's goroutine alone.
	poisoned map[lease.Subject]bool

	glass     map[string][]string // groups that other nodes hold by break-glass starts, by node; under mu
	firstRead chan struct{}       // closed when the volume's heartbeats were read once
	readOnce  sync.Once
}

// diskFacts is what the loop says of this node for its heartbeat.
type diskFacts struct {
	incarnation uint64
	held        []repository.Held
	networks    []repository.Network
	wantsVoter  bool
	other       string // the other node, if two nodes and the repository vote
	lease       time.Duration
	// unaware: the daemon has no definition, and so cannot say what runs here. Its heartbeat is no sign of life of an
	// incarnation, and only asks for the voter.
	unaware bool
}

// A diskBeat is the newest heartbeat of another node.
type diskBeat struct {
	beat repository.Beat
	at   lease.Instant // it was written after that
}

func (s *diskState) init(now lease.Instant) {
	s.out, s.beats, s.waiting = newOutbox(), map[string]diskBeat{}, map[string]chan mailAnswer{}
	s.changed, s.began, s.asks = make(chan struct{}, 1), now, map[string]lease.Instant{}
	s.glass, s.firstRead = map[string][]string{}, make(chan struct{})
	s.answers, s.poisoned = map[string][]mailAnswer{}, map[lease.Subject]bool{}
	s.lastNet.Store(int64(now))
}

// beatOf is the newest heartbeat of a node; ok is false if none was seen.
func (s *diskState) beatOf(node string) (b diskBeat, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, ok = s.beats[node]
	return b, ok
}

// keepDisk keeps the volume in use open and looks at it, until ctx ends.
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
			select { // a cluster without a volume is not woken for it
			case <-ctx.Done():
			case <-vo.disk.changed:
			}
			continue
		}
		if vol, err := vo.openDisk(ctx, want.Device, want.UUID); err != nil {
			trouble(err)
			pause = diskRetry
		} else {
			vo.Log().Info("the repository volume is open for heartbeats and messages", "device", want.Device, "volume", want.UUID)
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
				trouble(err)
				pause = diskRetry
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

// useDisk looks at the volume until it is no longer the one in use, has failed, or ctx ends.
func (vo *Volume) useDisk(ctx context.Context, d *disk, uuid string, note func(error)) error {
	for {
		vo.cut.follow()
		err := d.look()
		if errors.Is(err, repository.ErrFailed) {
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
		if want := vo.Used(); want == nil || want.UUID != uuid {
			return nil
		}
	}
}

// openDisk opens the volume. Opening a file on a server that is gone can hang for ever, so it is done apart; what comes
// too late is closed again.
func (vo *Volume) openDisk(ctx context.Context, device, uuid string) (*repository.Volume, error) {
	type opened struct {
		vol *repository.Volume
		err error
	}
	done := make(chan opened, 1)
	go func() {
		vol, err := vo.needs.Open(repository.Options{Path: device, Cluster: vo.needs.Identity.ClusterUUID, Node: vo.Name(), Authority: vo.needs.Identity,
			Dir: filepath.Join(vo.needs.Node.StateDir, "repository"), Role: repository.RoleAgent, Lab: vo.needs.Node.Deadman.Backend == config.BackendLab})
		if err == nil && vol.UUID().String() != uuid {
			err = fmt.Errorf("the volume %s has the id %s, but the definition has %s: it was formatted again, or it is another volume", device, vol.UUID(), uuid)
			vol.Close()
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
			if vo.disk.name(b.Lease, err) {
				vo.OnLoop(func() {})
			}
		},
		letter: func(from string, l repository.Letter) { vo.gotLetter(ctx, from, l) },
		glass:  vo.SawGlass, read: vo.WasRead}
}

// ownBeat is this node's heartbeat. While the loop makes no progress there is none: a daemon that hangs must be found
// lost.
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

// name notes which lease the volume shows after a write, and reports whether that has changed. A write that failed may
// still arrive, so the shorter lease counts then.
func (s *diskState) name(written time.Duration, err error) bool {
	was := time.Duration(s.named.Load())
	if err != nil {
		written = min(written, was)
	}
	s.named.Store(int64(written))
	return written != was
}

// NamedLease is the lease that this node's heartbeat on the volume in use is known to show: Own.Lease, once it has been
// written. It is 0 before that. A change wakes the loop. Any goroutine.
func (vo *Volume) NamedLease() time.Duration { return time.Duration(vo.disk.named.Load()) }

// diskPace says how closely the volume is watched. A node is looked at from a third of Silence on, so that its
// heartbeat is known when the detector asks; a healthy cluster is never that silent. One that has long shown nothing
// anywhere is looked at as rarely as all others.
//
// Its own heartbeats are as rare as the looks while all are heard. A node that is cut off notices so before the others
// may call it lost, and goes over to the quick ones; it keeps to them for as long as `silence`, because who leads may
// change meanwhile.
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
		if name == vo.Name() || n == nil || n.Incarnation == 0 || n.Dead != nil {
			continue
		}
		var silent time.Duration
		ok := false
		vo.Detector(func(d *detector.Detector) { silent, ok = d.Silent(name, now) })
		if !ok { // not heard at all: since this node leads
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

// sawBeat takes another node's heartbeat. It speaks for the boot and life that it names, and for no other: that of a
// machine that has booted again says nothing of the incarnation before.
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
	vo.Detector(func(d *detector.Detector) { d.Observe(node, detector.PathDisk, at) })
	vo.poison(node, n, b)
}

// Publish shows the disk's goroutine what this node is. Of the loop.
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

// Sees reports whether a silent node is seen on the repository volume, as far as this node looks at it: it alone may be
// behind by the pause between two looks.
func (vo *Volume) Sees(n *state.Node) bool {
	b, ok := vo.disk.beatOf(n.Name)
	return ok && b.beat.Boot == member.BootKey(n.BootID, n.Life) && vo.Now().Sub(b.at) < vo.Params().Silence+2*Rest
}
