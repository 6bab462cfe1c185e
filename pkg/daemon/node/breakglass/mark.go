package breakglass

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// What a break-glass start (command.go) and the daemon know of each other. Three things lie in the state directory:
//
//   - daemon.lock is held by whichever of them runs, so that they never run at once;
//   - break-glass/GROUP.json, the mark, is there from before the first step of a break-glass start until everything of the group was
//     seen stopped. While one of this boot is there the daemon does not start: what runs under it has no lease, no deadman stands
//     behind it, and a daemon that took part would help to elect a leader that knows nothing of it (pkg/daemon/node/breakglass/doc.go);
//   - last-known.json is the definition as this node last applied it, with what the other nodes had armed.

// ErrHeld means that groups were started here by hand, outside the cluster, and have not been released.
var ErrHeld = errors.New("a break-glass start holds groups on this node")

// ErrMachineHeld means that the daemon or a break-glass command is already running on this node.
var ErrMachineHeld = errors.New("the daemon or a break-glass command of this node is running")

// HoldPatience is how long to wait for the machine's lock, because a killed process may not have exited yet.
const HoldPatience = time.Second

// HoldMachine takes the lock that the daemon and a break-glass command share, or fails with ErrMachineHeld. The kernel
// releases the lock at the latest when the process exits.
func HoldMachine(node *config.Node) (release func(), err error) {
	if err := os.MkdirAll(node.StateDir, 0o755); err != nil {
		return nil, fmt.Errorf("cannot create directory %s: %w", node.StateDir, err)
	}
	path := filepath.Join(node.StateDir, "daemon.lock")
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil && locksReadOnly { // a daemon must start on a read-only disk too, to hand over its groups
		if old, rerr := os.Open(path); rerr == nil {
			f, err = old, nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot write to the state directory %s: open the lock of this node's daemon: %w", node.StateDir, err)
	}
	for begun := time.Now(); ; {
		err := lockFile(f)
		if err == nil {
			return func() { f.Close() }, nil
		}
		if time.Since(begun) >= HoldPatience {
			f.Close()
			return nil, fmt.Errorf("%w (%s is locked: %w)", ErrMachineHeld, path, err)
		}
		<-time.After(50 * time.Millisecond)
	}
}

func glassDir(stateDir string) string { return filepath.Join(stateDir, "break-glass") }

// States of a mark.
const (
	Starting = "starting"
	Running  = "running"
	Stopping = "stopping"
	Failed   = "failed" // a step failed, and not all of it could be undone
)

// A Mark is the durable record of one group that is held here by a break-glass start.
type Mark struct {
	Format     int       `json:"format"`
	Group      string    `json:"group"`
	Node       string    `json:"node"`
	BootID     string    `json:"boot_id"`
	State      string    `json:"state"`
	Begun      time.Time `json:"begun"` // wall time, for display
	By         string    `json:"by"`
	Declared   []string  `json:"declared_dead"`
	Source     string    `json:"source"`     // where the definition came from
	Generation uint64    `json:"generation"` // the group's newest that this node knew of; 0 if none
	Begin      []string  `json:"begun_steps"`
	// Definition is the definition used to start the group, and later to release it.
	Definition *cluster.Definition `json:"definition"`
}

const (
	glassFormat = 1
	maxGlass    = 16 << 20
)

func glassFile(stateDir, group string) string {
	return filepath.Join(glassDir(stateDir), group+".json")
}

func (k *Mark) save(stateDir string) error {
	b, err := json.MarshalIndent(k, "", "  ")
	if err != nil {
		return err
	}
	dir := glassDir(stateDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("store the record of the break-glass start: %w", err)
	}
	if err := errors.Join(durable.Write(glassFile(stateDir, k.Group), b, 0o600), durable.SyncDir(stateDir)); err != nil {
		return fmt.Errorf("store the record of the break-glass start: %w", err)
	}
	return nil
}

func (k *Mark) remove(stateDir string) error {
	if err := os.Remove(glassFile(stateDir, k.Group)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the record of the break-glass start: %w", err)
	}
	return durable.SyncDir(glassDir(stateDir))
}

// Marks reads all marks. An unreadable mark is an error, because it is unknown what it holds.
func Marks(stateDir string) ([]*Mark, error) {
	entries, err := os.ReadDir(glassDir(stateDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the records of break-glass starts: %w", err)
	}
	var out []*Mark
	for _, e := range entries {
		group, ok := strings.CutSuffix(e.Name(), ".json")
		if !ok || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		path := filepath.Join(glassDir(stateDir), e.Name())
		k := &Mark{}
		if err := readJSON(path, k); err != nil || k.Format != glassFormat || k.Group != group || k.Definition == nil {
			return nil, fmt.Errorf("%w: the record %s cannot be read (%v), so this node does not know what runs. Check by hand that "+
				"nothing of group %s runs here, then remove the file", ErrHeld, path, err, group)
		}
		out = append(out, k)
	}
	return out, nil
}

func readJSON(path string, v any) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxGlass+1))
	if err != nil {
		return err
	}
	if len(b) > maxGlass {
		return fmt.Errorf("%s is larger than %d bytes", path, maxGlass)
	}
	return json.Unmarshal(b, v)
}

// MayStart is called before the daemon does anything: a mark from this boot prevents it from starting. Marks from an
// earlier boot are obsolete, because their resources ended with that boot, and the daemon probes every resource at boot
// anyway.
func MayStart(stateDir, bootID string, log *slog.Logger) error {
	marks, err := Marks(stateDir)
	if err != nil {
		return err
	}
	var held []string
	for _, k := range marks {
		if k.BootID == bootID {
			held = append(held, k.Group)
			continue
		}
		if err := k.remove(stateDir); err != nil {
			return err
		}
		log.Warn("a break-glass start of an earlier boot is over", "group", k.Group, "state", k.State, "begun", k.Begun, "by", k.By)
	}
	if len(held) == 0 {
		return nil
	}
	slices.Sort(held)
	return fmt.Errorf("%w: %s. No lease covers what runs there, so the daemon does not start; release first: "+
		"clmgr stop resource_group %s --break-glass", ErrHeld, strings.Join(held, ", "), held[0])
}

// A lastKnown is the part of this node's last applied state that a break-glass start needs. It contains only committed
// data, which cannot be identified from the node's copy of the log alone.
type lastKnown struct {
	Format      int                     `json:"format"`
	Node        string                  `json:"node"`
	Written     time.Time               `json:"written"` // wall time, for display
	Index       uint64                  `json:"index"`
	Version     uint64                  `json:"definition_version"`
	Definition  *cluster.Definition     `json:"definition"`
	Generations map[string]uint64       `json:"generations"`
	Armed       map[string]*lease.Armed `json:"armed"`
}

func lastKnownFile(stateDir string) string { return filepath.Join(stateDir, "last-known.json") }

func loadLastKnown(stateDir string) (*lastKnown, error) {
	k := &lastKnown{}
	path := lastKnownFile(stateDir)
	if err := readJSON(path, k); err != nil {
		return nil, fmt.Errorf("read the definition that this node knew last: %w", err)
	}
	if k.Format != glassFormat || k.Definition == nil {
		return nil, fmt.Errorf("%s has format %d, but this version reads format %d", path, k.Format, glassFormat)
	}
	return k, nil
}

// A Keeper maintains last-known.json. Use it only from the loop goroutine.
type Keeper struct {
	*member.Member
	stateDir string
	logEnd   LogEnd

	index  uint64 // of the state checked last
	key    string // identifies the file's content
	stored uint64 // the index that this process has written last
	saving bool
	next   lease.Instant
}

// LogEnd returns the last entry in this node's copy of the log. It reads the disk.
type LogEnd func() (index, term uint64, err error)

// NewKeeper returns a Keeper that has not seen any state yet.
func NewKeeper(own *member.Member, stateDir string, logEnd LogEnd) *Keeper {
	return &Keeper{Member: own, stateDir: stateDir, logEnd: logEnd}
}

// Pass rewrites the file when its content has changed, in another goroutine and at most once a second. Call it only
// from the loop goroutine.
func (k *Keeper) Pass(view *state.State, now lease.Instant) {
	if view.Definition == nil || k.saving || now < k.next || view.Index == k.index {
		return
	}
	k.index, k.next = view.Index, now.Add(time.Second)
	known := &lastKnown{Format: glassFormat, Node: k.Name(), Index: view.Index, Version: view.DefinitionVersion, Definition: view.Definition,
		Generations: map[string]uint64{}, Armed: map[string]*lease.Armed{}}
	for name, g := range view.Groups {
		known.Generations[name] = g.Generation
	}
	key := fmt.Sprint(view.ClusterID, view.DefinitionVersion, view.Generation)
	for _, name := range view.NodeNames() {
		if n := view.Node(name); n != nil && n.Armed != nil { // a node of the definition may never have joined
			known.Armed[name] = n.Armed
			key += fmt.Sprintf(" %s %+v", name, *n.Armed)
		}
	}
	if key == k.key {
		return
	}
	k.saving = true
	ownIsOlder := k.stored != 0 && k.stored <= known.Index // which spares reading a large file again
	k.Go(func(context.Context) {
		if !ownIsOlder && k.storedIsNewer(known.Index) {
			k.OnLoop(func() { k.saving = false })
			return
		}
		known.Written = k.Wall()
		b, err := json.Marshal(known)
		if err == nil {
			err = durable.Write(lastKnownFile(k.stateDir), b, 0o600)
		}
		k.OnLoop(func() { k.kept(key, known.Index, err) })
	})
}

// storedIsNewer reports whether the file has a later state of this log than the one at index. After a boot a daemon
// replays the log from its last snapshot, and without a leader it gets no further. Those old states must not
// replace the one that the previous daemon stored. A file that is ahead of the whole log is left over from another
// cluster.
func (k *Keeper) storedIsNewer(index uint64) bool {
	stored, err := loadLastKnown(k.stateDir)
	if err != nil || stored.Index <= index {
		return false
	}
	end, _, err := k.logEnd()
	return err != nil || stored.Index <= end
}

func (k *Keeper) kept(key string, index uint64, err error) {
	k.saving = false
	if err != nil {
		k.index, k.next = 0, k.Now().Add(10*time.Second)
		k.Log().Warn("cannot store the definition for a break-glass start", "error", err)
		return
	}
	k.key, k.stored = key, index
}
