package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// The cluster's epoch, as this node's links use it (package peer). It is stored in a file because the links open before
// the log does. It changes in only two ways: a node forces its configuration (force.go), or joins a cluster that has
// done so.
//
// A member that learns of a newer epoch from a peer with another member's certificate is no longer in the cluster: it
// was declared dead, or left behind. If it may hold anything it resets, like a node that hears that it is dead. Having
// first recorded this durably, it then sets its identity and its log aside, and belongs to no cluster until it joins
// again.

// ErrOutdated means that this node belongs to a past epoch of the cluster.
var ErrOutdated = errors.New("the cluster's configuration was forced without this node")

// epochRecord is the content of the epoch file.
type epochRecord struct {
	Epoch uint64 `json:"epoch"`
	// Next is an epoch that is being started. It has started if the log holds the command with that id.
	Next   uint64 `json:"next,omitempty"`
	NextID string `json:"next_id,omitempty"`
}

func epochFile(dir string) string { return filepath.Join(dir, "epoch.json") }

func saveEpoch(dir string, r epochRecord) error {
	if err := durable.Save(epochFile(dir), member.RecordFormat, r); err != nil {
		return fmt.Errorf("cannot store the cluster's epoch: %w", err)
	}
	return nil
}

// BeginEpoch sets the epoch of a new member, so that nothing from its previous cluster carries over.
func BeginEpoch(dir string, epoch uint64) error {
	for _, path := range []string{epochFile(dir), outdatedFile(dir), leftOutFile(dir)} {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("forget the epoch of an earlier cluster: %w", err)
		}
	}
	if epoch <= 1 {
		return nil
	}
	return saveEpoch(dir, epochRecord{Epoch: epoch})
}

// reconcileEpoch stops a daemon whose links use an older epoch than its log because the file was lost, since it would talk
// to nodes that were left behind. The next daemon starts with the right epoch.
func (rec *Recovery) reconcileEpoch(view *state.State) {
	if view.Epoch <= rec.epoch || rec.epochTold {
		return
	}
	rec.epochTold = true
	rec.Save("epoch", func() {
		err := saveEpoch(rec.needs.StateDir, epochRecord{Epoch: view.Epoch})
		rec.needs.Daemon.Fail(errors.Join(fmt.Errorf("the log has epoch %d of the cluster, but the file %s has %d. The daemon restarts with the epoch of the log", view.Epoch,
			epochFile(rec.needs.StateDir), rec.epoch), err))
	})
}

// forcedEntries is how far back the log is searched for the command that started an epoch. It was the third entry from
// the end when written, and the file is settled at the next start.
const forcedEntries = 64

// ReadEpoch reads the epoch of the cluster in the node's files.
func ReadEpoch(dir string) (uint64, error) {
	r, err := readEpoch(dir)
	return r.Epoch, err
}

// readEpoch reads the file. A cluster whose configuration was never forced has none.
func readEpoch(dir string) (epochRecord, error) {
	var r epochRecord
	_, err := durable.Load(epochFile(dir), member.RecordFormat, &r)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return epochRecord{Epoch: 1}, nil
	case errors.Is(err, durable.ErrNewer):
		return r, fmt.Errorf("read the epoch of the cluster: %w; install that version again", err)
	case err == nil && r.Epoch == 0:
		err = errors.New("it has no epoch")
	}
	if err != nil {
		return r, fmt.Errorf("cannot read the epoch of the cluster in %s: %w. Without it this node cannot know who still belongs to the cluster: "+
			"remove the state directory and join again", epochFile(dir), err)
	}
	return r, nil
}

// loadEpoch reads the epoch, and resolves one that was being started when the daemon stopped.
func loadEpoch(dir, raftDir string) (uint64, error) {
	r, err := readEpoch(dir)
	if err != nil || r.Next == 0 {
		return r.Epoch, err
	}
	begun, err := consensus.LogEnds(raftDir, forcedEntries, func(data []byte) bool {
		c, err := state.DecodeCommand(data)
		return err == nil && c.NewEpoch != nil && c.ID == r.NextID
	})
	if err != nil {
		return 0, err
	}
	if begun {
		r.Epoch = r.Next
	}
	r.Next, r.NextID = 0, ""
	return r.Epoch, saveEpoch(dir, r)
}

// outdated records that a node has heard of a newer epoch.
type outdated struct {
	Epoch uint64 `json:"epoch"`
	Own   uint64 `json:"own"`
	Node  string `json:"node"` // the node that reported it
	Self  string `json:"self,omitempty"`
}

func (o outdated) Error() string {
	return fmt.Sprintf("%v: node %s belongs to epoch %d of the cluster, this node to epoch %d", ErrOutdated, o.Node, o.Epoch, o.Own)
}

func (o outdated) Unwrap() error { return ErrOutdated }

func outdatedFile(dir string) string { return filepath.Join(dir, "outdated.json") }

// HeardNewerEpoch is called by the links, on the goroutine of a refused connection, when they meet a member of a newer
// epoch.
func (rec *Recovery) HeardNewerEpoch(node string, epoch uint64) {
	rec.newer.Do(func() {
		o := outdated{Epoch: epoch, Own: rec.epoch, Node: node, Self: rec.Name()}
		rec.memory.mu.Lock()
		if rec.memory.lost == nil {
			rec.memory.lost = o // stops all log traffic
		}
		rec.memory.mu.Unlock()
		rec.Log().Error("this node no longer belongs to the cluster; it releases everything and must join again", "why", o.Error())
		if err := durable.Save(outdatedFile(rec.needs.StateDir), member.RecordFormat, o); err != nil { // the node will hear it again at its next start
			rec.Log().Error("cannot store that this node no longer belongs to the cluster", "error", err)
		}
		rec.OnLoop(func() { rec.needs.Daemon.LeftBehind(o) })
	})
}

// SetLogAside moves the log aside if a forced configuration has left this node behind, and reports whether that is the
// case. The log is kept, in case the operator was wrong about the other nodes.
func SetLogAside(dir string, log *slog.Logger) (bool, error) {
	var o outdated
	_, err := durable.Load(outdatedFile(dir), member.RecordFormat, &o)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot read in %s whether this node still belongs to the cluster: %w. If it does, remove the file", outdatedFile(dir), err)
	}
	kept := filepath.Join(dir, fmt.Sprintf("raft.epoch%d", o.Own))
	if err := os.RemoveAll(kept); err != nil {
		return false, fmt.Errorf("remove an older log that was set aside: %w", err)
	}
	if err := os.Rename(filepath.Join(dir, "raft"), kept); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("set the log of this node aside: %w", err)
	}
	if err := durable.Save(leftOutFile(dir), member.RecordFormat, o); err != nil {
		log.Warn("cannot store why this node belongs to no cluster", "error", err)
	}
	log.Error("the cluster's configuration was forced without this node; its log is kept", "log", kept, "own_epoch", o.Own, "epoch", o.Epoch, "node", o.Node)
	return true, nil
}

// leftOutFile outlasts the node's other files, until it is a member again.
func leftOutFile(dir string) string { return filepath.Join(dir, "left-out.json") }

// LeftOut returns this node's name in the cluster that went on without it, and a member of that. Both may be empty.
func LeftOut(dir string) (self, by string) {
	var o outdated
	_, _ = durable.Load(leftOutFile(dir), member.RecordFormat, &o) // without it, the node only gets the general advice
	return o.Self, o.Node
}

// otherEpoch reports whether a call failed because the member is in another epoch.
func otherEpoch(err error) bool { return errors.Is(err, peer.ErrOtherEpoch) }
