// Package diskspace monitors free space on the disk with the state directory, and limits application output. A node
// with a full disk still does its essential work, using a reserve (package durable). It warns early. When it needs the
// reserve, it hands over leadership and its groups to nodes that have space. When space is free again it reports that,
// and its groups are placed by their policies as before. None of this frees a group: each moves as if an operator had
// moved it.
package diskspace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Reserve is what a node sets aside, in bytes.
const Reserve = 32 << 20

const (
	lookEvery   = time.Second
	lowLimit    = 64 << 20         // the verification requires as much
	fullLimit   = 4 << 20          // any writer could use up less than this
	patience    = 30 * time.Second // how long space must stay free before it counts
	tryAgain    = 15 * time.Second // between attempts to hand over
	remindAfter = 6 * time.Hour    // old events leave the history, which other nodes rely on
	rpcRoom     = "room"

	concernSource = "state-disk"
)

// Events about a node's state disk.
const (
	eventDiskLow      = "state_disk_low"
	eventDiskFull     = "state_disk_full"
	eventDiskRestored = "state_disk_restored"
)

// A Level classifies the amount of free space.
type Level int

// The levels.
const (
	Enough Level = iota
	Low
	Full
)

// A Room is the result of one check of the disk.
type Room struct {
	Free, size int64 // bytes; Free excludes the space reserved for root
	inodes     int64 // free; -1 if the file system does not count them
	reserved   int64
	used       bool // part of the reserve has been used
}

// Level classifies the result. A disk does not count as low merely because it is small.
func (r Room) Level() Level {
	low := min(lowLimit, r.size/5)
	switch {
	case r.Free < min(fullLimit, r.size/50) || r.inodes >= 0 && r.inodes < 16 || r.used && r.Free < low:
		return Full
	case r.Free < low || r.inodes >= 0 && r.inodes < 256:
		return Low
	}
	return Enough
}

func (r Room) sentence(node, dir string) string {
	what := fmt.Sprintf("%d MiB are free", r.Free>>20)
	if r.inodes >= 0 && r.inodes < 256 {
		what = fmt.Sprintf("%d inodes are free (too many small files)", r.inodes)
	}
	return fmt.Sprintf("the disk with the state directory %s of node %s is %s: %s", dir, node, map[Level]string{Low: "nearly full", Full: "full"}[r.Level()], what)
}

// A watch tracks the level over successive checks.
type watch struct {
	is    Level
	since lease.Instant // since when checks have found more space; 0 if they have not
}

// updateLevel records a check and reports whether the level has changed. Less space counts at once, more space only
// after it has lasted.
func (w *watch) updateLevel(now lease.Instant, found Level) bool {
	switch {
	case found > w.is:
		w.is, w.since = found, 0
		return true
	case found == w.is:
		w.since = 0
	case w.since == 0:
		w.since = now
	case now.Sub(w.since) >= patience:
		w.is, w.since = found, 0
		return true
	}
	return false
}

// Needs lists a Keeper's dependencies on the rest of the daemon.
type Needs struct {
	Dir     string // the state directory
	Reserve int64  // bytes to set aside in it
	Witness bool   // this member holds no groups, and never leads
	Metrics *metrics.Metrics
	// Full, if set, makes the disk count as full whatever its file system says. It is for tests.
	Full func() bool

	Voters   Voters
	Operator Operator
}

// Voters can transfer leadership to another node.
type Voters interface {
	HandOverTo(fit func(node string) bool) bool
}

// Operator has the leader carry out a request.
type Operator interface {
	Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error)
}

// A Keeper monitors free space for the state directory. It is safe for concurrent use.
type Keeper struct {
	*member.Member
	needs Needs

	level   atomic.Int32
	warning atomic.Pointer[string]
	others  atomic.Pointer[others]
}

// New returns a Keeper, which also answers other nodes' queries about free space here.
func New(own *member.Member, needs Needs) *Keeper {
	k := &Keeper{Member: own, needs: needs}
	member.ServeInline(own, rpcRoom, k.serveRoom)
	return k
}

// Look queries a directory's file system, and measures the reserve there.
func Look(dir string) (Room, error) {
	var r reserve
	return r.measureRoom(dir)
}

// A reserve caches its contents, so that an unchanged directory is not read every second.
type reserve struct {
	changed time.Time
	left    int64
}

func (r *reserve) measureRoom(dir string) (Room, error) {
	room, err := roomOf(dir)
	if err != nil {
		return room, err
	}
	changed := durable.ReserveChanged(dir)
	if !changed.Equal(r.changed) || time.Since(changed) < 2*lookEvery { // two changes may have the same time
		r.changed, r.left = changed, durable.Reserved(dir)
	}
	room.reserved = r.left
	return room, nil
}

// Keep monitors the disk until the context is done.
func (k *Keeper) Keep(ctx context.Context) {
	dir := k.needs.Dir
	var w watch
	var kept reserve
	var full scheduler.Spell
	var told, tried lease.Instant
	var note *state.Note // not yet recorded in the history
	had := false         // whether there has ever been a reserve
	for {
		r, err := kept.measureRoom(dir)
		if k.needs.Full != nil && k.needs.Full() {
			r.Free = 0
		}
		if err == nil {
			now := k.Now()
			if r.reserved < k.needs.Reserve && r.Free-(k.needs.Reserve-r.reserved) > min(2*lowLimit, r.size/3) {
				if err := durable.Reserve(dir, k.needs.Reserve); err != nil {
					k.Log().Warn("cannot reserve space on the disk with the state directory", "error", err)
				}
				r.reserved = durable.Reserved(dir)
			}
			had = had || r.reserved > 0
			r.used = had && r.reserved < k.needs.Reserve
			k.needs.Metrics.StateRoom(r.Free)
			fresh := w.updateLevel(now, r.Level())
			outdated := told == 0 && w.is == Enough && k.isReported() // by an earlier daemon
			if fresh || outdated || w.is != Enough && now.Sub(told) >= remindAfter {
				told = now
				note = k.show(w.is, r, dir)
			}
			if note != nil && k.note(ctx, *note) {
				note = nil
			}
			// makeWay finds the refuge. The reserve lasts through the usual tolerance, but a long one could use it up.
			harm := scheduler.StopCase{Holds: r.Level() == Full, Patience: min(scheduler.StopPatience(k.View(), ""), lease.DefaultTolerance), Refuge: true}
			harm.Lasted = full.Observe(harm.Holds, now, harm.Patience)
			if harm.Passes() && (tried == 0 || now.Sub(tried) >= tryAgain) {
				k.makeWay(ctx, harm)
				tried = k.Now()
			}
			if w.is == Enough {
				k.comeBack(ctx)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-sleep.Tick(lookEvery):
		}
	}
}

// show reports the level in the status and the log, and returns the note for the history.
func (k *Keeper) show(is Level, r Room, dir string) *state.Note {
	k.level.Store(int32(is))
	event, text := eventDiskRestored, "there is space again on the disk with the state directory of node "+k.Name()
	low, full := "the node hands over its groups", "it hands over the leadership and its groups to nodes with space, and ends when its reserve is used up. Free some space"
	if k.needs.Witness {
		low, full = "the cluster may lose the vote of this witness", "free some space, because the witness ends and its vote is lost when its reserve is used up"
	}
	switch is {
	case Low:
		event, text = eventDiskLow, r.sentence(k.Name(), dir)+"; free some space, or "+low
	case Full:
		event, text = eventDiskFull, r.sentence(k.Name(), dir)+"; "+full
	}
	if is == Enough {
		k.warning.Store(nil)
	} else {
		k.warning.Store(&text)
	}
	var concerns []concern.Concern
	if is == Full {
		concerns = concern.Only(problem.StateDiskFull.About(k.Name()))
	}
	k.Concerns.Raise(concernSource, concerns)
	k.Log().Warn(text, "event", event)
	k.OnLoop(func() {}) // so that the status shows it at once
	return &state.Note{Event: event, Node: k.Name(), Sentence: text}
}

// note adds the note to the history, and reports whether it succeeded.
func (k *Keeper) note(ctx context.Context, n state.Note) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := k.Report(ctx, &state.Command{Note: &n})
	return err == nil
}

// caller returns the identity under which groups are moved away from a full disk. The log stores it with the group's
// placement, so that a restarted daemon knows which placements it must withdraw.
func caller(node string) api.Caller {
	return api.Caller{User: "the full state disk of " + node, UID: -1, Role: api.RoleOperate}
}

// makeWay hands over leadership and this node's groups to nodes that have space.
func (k *Keeper) makeWay(ctx context.Context, harm scheduler.StopCase) {
	view := k.View()
	if !leader.WaitsOutLease(view, k.Wall()) && k.needs.Voters.HandOverTo(func(node string) bool { return k.hasRoom(ctx, node) }) {
		k.Log().Info("the disk is full; handing over the leadership")
	}
	if view = k.View(); view.Definition == nil {
		return
	}
	has := map[string]bool{}
	for _, name := range view.GroupNames() {
		g := view.Definition.Group(name)
		if g.Concurrent() || view.Shown(name, k.Name()).State != state.Online || ctx.Err() != nil {
			continue
		}
		for _, node := range g.Nodes {
			if node == k.Name() || !view.Node(node).Up() {
				continue
			}
			if _, asked := has[node]; !asked {
				has[node] = k.hasRoom(ctx, node)
			}
			if has[node] && k.moveFromFullDisk(ctx, name, node) {
				// The events of the move itself only know of a placement.
				k.note(ctx, state.Note{Event: eventDiskFull, Node: k.Name(), Group: name,
					Sentence: name + " moves because the state disk of " + k.Name() + " is full" + harm.Evidence(node)})
				break
			}
		}
	}
}

func (k *Keeper) moveFromFullDisk(ctx context.Context, group, node string) bool {
	reply, err := k.needs.Operator.Do(ctx, caller(k.Name()), api.Request{ID: member.NewID(), Op: api.OpMove, Groups: []string{group}, Node: node})
	if err != nil || reply.Refused != "" {
		k.Log().Warn("the disk is full, but a group could not be handed over", "group", group, "node", node, "refused", reply.Refused, "error", err)
		return false
	}
	k.Log().Info("the disk is full; handing over a group", "group", group, "node", node)
	return true
}

// hasRoom asks a node about its disk. One that fails at once is assumed to have space, because a guess must not keep the log from it.
func (k *Keeper) hasRoom(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	answer, err := member.Ask[[]byte](ctx, k.Member, node, rpcRoom, nil)
	return err != nil && ctx.Err() == nil || string(answer) == "enough"
}

func (k *Keeper) serveRoom(context.Context, string, []byte) ([]byte, error) {
	if Level(k.level.Load()) == Enough {
		return []byte("enough"), nil
	}
	return []byte("little"), nil
}

// comeBack withdraws the placements that kept groups away from this node, so that their policies apply again.
func (k *Keeper) comeBack(ctx context.Context) {
	view := k.View()
	if view.Definition == nil {
		return
	}
	who := caller(k.Name())
	for _, name := range view.GroupNames() {
		o := view.Group(name).Override
		if o == nil || !strings.HasPrefix(o.By, who.User) || ctx.Err() != nil {
			continue
		}
		reply, err := k.needs.Operator.Do(ctx, who, api.Request{ID: member.NewID(), Op: api.OpUnsetPriority, Groups: []string{name}})
		if err != nil || reply.Refused != "" {
			k.Log().Info("cannot undo the placement of a group; trying again", "group", name, "refused", reply.Refused, "error", err)
			return
		}
	}
}

// others holds the state of other nodes' disks according to the history.
type others struct {
	last     uint64 // the last event read
	by       map[string]string
	warnings []string
}

// isReported reports whether the history says that this node lacks space.
func (k *Keeper) isReported() bool {
	o := k.others.Load()
	return o != nil && o.by[k.Name()] != ""
}

// Warnings returns status messages about this node's disk and, from the history, about those of other nodes.
func (k *Keeper) Warnings(view *state.State) []string {
	o := k.others.Load()
	if o == nil || o.last > view.LastEvent() {
		o = &others{by: map[string]string{}}
	}
	if o.last != view.LastEvent() {
		next := &others{last: view.LastEvent(), by: map[string]string{}}
		maps.Copy(next.by, o.by)
		for _, e := range view.Events(o.last + 1) {
			switch e.Name {
			case eventDiskLow, eventDiskFull:
				if e.Group == "" { // the others are about one move
					next.by[e.Node] = e.Sentence
				}
			case eventDiskRestored:
				delete(next.by, e.Node)
			}
		}
		for _, node := range slices.Sorted(maps.Keys(next.by)) {
			if node != k.Name() && view.Node(node).Alive() {
				next.warnings = append(next.warnings, next.by[node])
			}
		}
		k.others.Store(next)
		o = next
	}
	if own := k.warning.Load(); own != nil {
		return append([]string{*own}, o.warnings...)
	}
	return o.warnings
}

// Await waits until the state directory is writable. A full or read-only disk may be repaired without anyone attending
// to this node, and the daemon then continues by itself.
func Await(ctx context.Context, dir string, log *slog.Logger) error {
	for told := false; ; {
		err := CheckDir(dir)
		if err == nil || !Passing(err) {
			return err
		}
		if !told {
			told = true
			text := fmt.Sprintf("this node takes no part in the cluster until the daemon can write to its state directory: %v. Free some space, or repair the disk. The daemon "+
				"waits and continues by itself", err)
			log.Error(text)
			fmt.Fprintln(os.Stderr, "clstrmgrd: "+text) // the log may be on the same disk
		}
		if sleep.For(ctx, lookEvery) != nil {
			return nil
		}
	}
}

// Passing reports whether an unwritable directory may become writable again without a restart.
func Passing(err error) bool { return durable.IsFull(err) || errors.Is(err, syscall.EROFS) }

// CheckDir creates a directory and checks that it is writable.
func CheckDir(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("cannot create directory %s: %w", dir, err)
	}
	err := durable.Retry(filepath.Join(dir, "probe"), func() error {
		f, err := os.CreateTemp(dir, ".probe-*")
		if err != nil {
			return err
		}
		_, err = f.Write(make([]byte, 4096))
		return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
	})
	if err != nil {
		return fmt.Errorf("cannot write to directory %s: %w", dir, unwrapPath(err))
	}
	return nil
}

func unwrapPath(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}
