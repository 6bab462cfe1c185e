package drbd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	// connectLimit is how long a standby may be without a connection to a running primary before it counts as failed.
	connectLimit = 30 * time.Second
	// overwriteLimit bounds the wait for the log, so that the standby's reports go on.
	overwriteLimit = 10 * time.Second
)

// A follower keeps the standby up.
type follower struct {
	mirror
	// version is that of the copies when the disk last failed to attach, and failure is why it did.
	version  uint64
	failure  error
	attaches backoff
	// secret is that of the connection that this follower has opened, and refusal is why the last attempt failed.
	secret   string
	refusal  error
	connects backoff
	// permitted is the holder's generation under which the log has allowed this copy to be overwritten.
	permitted uint64
	// apart is since when the standby has been without a connection to a running primary.
	apart time.Time
	seen  status // at the last look
	// verifying means that this follower has begun a comparison on the present connection.
	verifying bool
	registrar
}

// An invitation has what the standby needs to connect to the holder.
type invitation struct {
	secret string
	ids    numbers
}

// Hear takes the holder's invitation to connect.
func (x *Mirrors) Hear(_ context.Context, r executor.Resource, n replica.Notice) error {
	list := n.Lists[secretList]
	if len(list) != 1 || list[0] == "" {
		return errors.New("the invitation has no secret")
	}
	ids, err := parseNumbers(n.Lists[numbersList])
	if err != nil {
		return err
	}
	m, now := x.mirror(r), invitation{list[0], ids}
	if old := m.invitation.Swap(&now); old == nil || *old != now {
		syncs.Wake(m.heard)
	}
	return nil
}

// Follow keeps the disk attached, and connects it when the holder invites it.
func (x *Mirrors) Follow(ctx context.Context, r executor.Resource, report func(copies.Standby)) {
	f := &follower{mirror: x.mirror(r)}
	defer f.invitation.Store(nil)
	var last copies.Standby
	for ctx.Err() == nil {
		changed := f.cluster.View(f.group).Changed
		var now copies.Standby
		err := f.inTurn(ctx, func() (err error) {
			now, err = f.reconcile(ctx)
			return err
		})
		if err != nil {
			now.State, now.Sentence = copies.Failed, err.Error()
		}
		if now != last && now.State != "" && ctx.Err() == nil {
			last = now
			report(now)
		}
		f.pause(ctx, f.seen, changed, f.heard)
	}
}

// reconcile does what the standby's state asks for, and describes it.
func (f *follower) reconcile(ctx context.Context) (copies.Standby, error) {
	view := f.cluster.View(f.group)
	if view.Self == "" {
		return copies.Standby{}, nil
	}
	if view.Copies == nil || view.Copies.Version == 0 {
		return copies.Standby{State: copies.Stopped, Sentence: "it is not formatted yet: clmgr format mirrored_disk " + f.Name}, nil
	}
	st, err := f.status(ctx)
	if f.seen = st; !st.primary {
		defer func() { f.record(f.mirror, st, view) }()
	}
	switch {
	case err != nil:
		return copies.Standby{}, err
	case st.primary:
		return copies.Standby{}, errors.New("it is primary although this node does not hold its group")
	case needsAttach(st, view, f.Peer):
		if st, err = f.attachInTime(ctx, st, view); err != nil {
			return copies.Standby{}, err
		}
		view = f.cluster.View(f.group) // the disk may be kept now
	}
	if !st.attached() {
		return copies.Standby{}, fmt.Errorf("its disk %s has failed; see dmesg", f.Disk)
	}
	serving := view.Online && view.Holder == f.Peer
	now := copies.Standby{State: copies.Running, Partial: !st.whole(), Whole: st.whole() && !st.copying() && !view.Online}
	if !serving || st.connected() || view.Copies.IsKept(f.Node) {
		f.apart = time.Time{}
	}
	f.verifying = f.verifying && st.mirrored()
	switch {
	case view.Copies.IsKept(f.Node) || view.Copies.IsKept(f.Peer):
		err = f.disconnect(ctx, st)
	case st.connected():
		if st.mirrored() || st.replication == "SyncTarget" {
			f.connects, f.refusal = backoff{}, nil
		}
		if st.mirrored() && st.disk == upToDate {
			f.attaches = backoff{}
		}
		if view.Copies.IsCurrent(f.Node) {
			err = f.verify(ctx, st)
		}
	case view.Copies.IsCurrent(f.Node):
		// DRBD may reconnect by itself to a primary that is still frozen. Otherwise the holder makes this copy stale.
	case serving:
		err = f.accept(ctx, st, view)
	default:
		err = f.disconnect(ctx, st)
	}
	switch {
	case st.copying() && st.disk != upToDate:
		now.State, now.Sentence = copies.Starting, st.toGo()
	case !st.whole():
		now.State, now.Sentence = copies.Starting, "its copy is incomplete, and waits for the primary"
	}
	return now, err
}

// attachInTime attaches the disk, unless the last attempt was too recent.
func (f *follower) attachInTime(ctx context.Context, st status, view replica.View) (status, error) {
	if !f.attaches.due() && (f.failure == nil || view.Copies.Version == f.version) && !st.frozen {
		return st, f.failure
	}
	f.attaches.tried()
	f.version, f.secret = view.Copies.Version, ""
	st, f.failure = f.reattach(ctx, st)
	if errors.Is(f.failure, errNoMetadata) {
		if f.failure = f.adoptBlankDisk(ctx, view); f.failure == nil {
			st, f.failure = f.reattach(ctx, st)
		}
	}
	return st, f.failure
}

// adoptBlankDisk makes a new disk an empty copy. It must be blank, because a device's name can lead to another disk after
// a boot.
func (f *follower) adoptBlankDisk(ctx context.Context, view replica.View) error {
	if err := f.loadModule(ctx); err != nil {
		return err
	}
	found, err := f.inspect(ctx, status{})
	switch {
	case err != nil:
		return err
	case found.Holds != "" && (!view.Online || view.Copies.IsKept(f.Node)): // it may be the best copy
		return fmt.Errorf("%s has %s, but no DRBD metadata at its end. If the disk was enlarged, this keeps its data and erases the other "+
			"copy: clmgr format mirrored_disk %s FROM=%s", f.Disk, found.Holds, f.Name, f.Node)
	case found.Holds != "":
		return fmt.Errorf("%s has %s, but no DRBD metadata. If it is the right disk and may be overwritten: %s", f.Disk, found.Holds, f.wipeCommand())
	case !view.Online:
		return fmt.Errorf("%s is blank. It is filled once the group is online on %s; to start anew: clmgr format mirrored_disk %s", f.Disk, f.Peer, f.Name)
	}
	if err := f.permit(ctx, view, true); err != nil {
		return err
	}
	return f.createMetadata(ctx)
}

func (m mirror) wipeCommand() string {
	return fmt.Sprintf("wipefs -a %s && dd if=/dev/zero of=%[1]s bs=1M count=1 conv=fsync", executor.ShellWord(m.Disk))
}

// permit returns nil once the log allows this copy to be overwritten.
func (f *follower) permit(ctx context.Context, view replica.View, empty bool) error {
	if f.permitted == view.Generation && view.Copies.IsPartial(f.Node) && !view.Copies.IsKept(f.Node) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, overwriteLimit)
	defer cancel()
	if _, err := f.cluster.Overwrite(ctx, f.group, empty); err != nil {
		return fmt.Errorf("the cluster has not allowed this copy to be overwritten: %w", err)
	}
	f.permitted = view.Generation
	return nil
}

// giveUp returns nil once the disk may be overwritten from the primary. DRBD knows nothing of what a foreign one lacks,
// or one with other node numbers than the holder's, so that is made an empty copy.
func (f *follower) giveUp(ctx context.Context, st status, view replica.View) (status, error) {
	if !view.Copies.IsPartial(f.Node) { // somebody may have promoted it by hand
		found, err := readMetadata(f.Disk)
		if err == nil {
			err = f.admit(ctx, found)
		}
		if err != nil {
			return st, err
		}
	}
	if err := f.permit(ctx, f.cluster.View(f.group), false); err != nil {
		return st, err
	}
	ids, err := f.numbersInUse(st)
	fits := ids == f.offered || ids.none() || f.offered.none()
	if r, _ := f.recorded(); err != nil || !r.foreign && fits {
		return st, err
	}
	if err := f.down(ctx, st); err != nil {
		return st, err
	}
	if err := f.createMetadata(ctx); err != nil {
		return status{}, err
	}
	return f.reattach(ctx, status{})
}

// accept connects a stale copy to the primary. It returns an error once that has taken too long.
func (f *follower) accept(ctx context.Context, st status, view replica.View) error {
	if f.apart.IsZero() {
		f.apart = time.Now()
	}
	invited := f.invitation.Load()
	if invited != nil && (invited.secret != f.secret || st.alone()) && f.connects.due() {
		f.connects.tried()
		f.invitation.CompareAndSwap(invited, nil) // the holder repeats it for as long as it is valid
		if f.refusal = f.answer(ctx, st, view, *invited); f.refusal == nil {
			f.secret, f.refusal = invited.secret, f.checkAfterFailures(ctx)
		}
	}
	switch {
	case time.Since(f.apart) < connectLimit:
		return nil
	case f.refusal != nil:
		return f.refusal
	case f.connects.attempts > 2:
		return fmt.Errorf("DRBD keeps ending the connection to %s; dmesg on both nodes says why. Check that %s is the right disk on both. "+
			"If it is too small here or has other data, take this node offline, and replace the disk or erase it: %s", f.Peer, f.Disk, f.wipeCommand())
	}
	own, peer := f.endpoints()
	return fmt.Errorf("there is no connection between %s and %s; check network %s, and that no firewall blocks the port", own, peer, f.Network)
}

// answer gives this copy up, and opens the connection.
func (f *follower) answer(ctx context.Context, st status, view replica.View, invited invitation) error {
	f.offered = invited.ids
	st, err := f.giveUp(ctx, st, view)
	if err != nil {
		return err
	}
	ids, err := f.numbersInUse(st)
	if err != nil {
		return err
	}
	return f.connect(ctx, st, ids, invited.secret, true)
}

// checkAfterFailures looks for a fault in DRBD's configuration, which makes the kernel end each connection.
func (f *follower) checkAfterFailures(ctx context.Context) error {
	if f.connects.attempts <= 2 {
		return nil
	}
	return f.checkConfig(ctx)
}
