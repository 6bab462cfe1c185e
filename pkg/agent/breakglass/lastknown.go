package breakglass

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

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

// A Keeper maintains last-known.json.
type Keeper struct {
	*member.Member
	stateDir string
	logEnd   LogEnd
	reached  atomic.Bool // this process has applied the log as far as the file

	// Accessed only from the loop goroutine:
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
		if !ownIsOlder && k.storedAfter(known.Index) != nil {
			k.OnLoop(func() { k.saving = false })
			return
		}
		k.reached.Store(true)
		known.Written = k.Wall()
		b, err := json.Marshal(known)
		if err == nil {
			err = durable.Write(lastKnownFile(k.stateDir), b, 0o600)
		}
		k.OnLoop(func() { k.kept(key, known.Index, err) })
	})
}

// Newer returns the stored definition and its version if the view has yet to reach it, and nil otherwise. It may read
// the disk, so the loop must not call it.
func (k *Keeper) Newer(view *state.State) (*cluster.Definition, uint64) {
	if k.reached.Load() {
		return nil, 0
	}
	stored := k.storedAfter(view.Index)
	if stored == nil || stored.Version <= view.DefinitionVersion {
		return nil, 0
	}
	return stored.Definition, stored.Version
}

// storedAfter returns the file's state if it is later in this log than index, and nil otherwise. After a boot a daemon
// replays the log from its last snapshot, and without a leader it gets no further. Those old states must not
// replace the one that the previous daemon stored. A file that is ahead of the whole log is left over from another
// cluster.
func (k *Keeper) storedAfter(index uint64) *lastKnown {
	stored, err := loadLastKnown(k.stateDir)
	if err != nil || stored.Index <= index {
		return nil
	}
	if end, _, err := k.logEnd(); err == nil && stored.Index > end {
		return nil
	}
	return stored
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
