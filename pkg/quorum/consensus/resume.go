package consensus

import (
	"encoding/json"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Raft applies nothing beyond its last snapshot until it hears a leader. A daemon that is restarted behind a firewall
// would then not know the groups that it runs, and could only be reset. So each process leaves a bookmark, and the next
// one of the same boot applies the log up to it by itself. Raft's own RestoreCommittedLogs is of no use: in 1.8.0 it
// skips the changes of the configuration among those entries.
//
// Why this is safe. A bookmark names an entry that was applied, hence committed, and a log with that index and term has
// the same entries before it. A bookmark may lag or be lost, so it does not prove how far its writer came. The log does:
// raft applies only what it has stored. See Node.Resumed.

// A bookmark is the position of the newest command that a process has applied.
type bookmark struct {
	Owner bookmarkOwner `json:"owner"`
	Index uint64        `json:"index"`
	Term  uint64        `json:"term"`
}

type bookmarkOwner struct {
	Cluster string `json:"cluster"`
	Server  string `json:"server"`
	Boot    string `json:"boot"`
}

const (
	bookmarkPause = 50 * time.Millisecond // between two writes
	// maxResumed limits the entries that delay a start, during which the lease is not renewed.
	maxResumed = 8192
)

// loadBookmark returns the bookmark of this server and boot. Its index is 0 if there is none.
func loadBookmark(cfg Config) bookmark {
	owner := bookmarkOwner{Cluster: cfg.ClusterID, Server: cfg.ID, Boot: cfg.BootID}
	var b bookmark
	data, err := os.ReadFile(cfg.Bookmark)
	if err != nil || json.Unmarshal(data, &b) != nil || b.Owner != owner {
		return bookmark{Owner: owner}
	}
	return b
}

// save does not flush, because the bookmark ends with the boot.
func (b bookmark) save(path string) error {
	data, err := json.Marshal(b)
	if err != nil {
		return err
	}
	return durable.Replace(path, data)
}

// commandsUpTo returns the commands between the newest snapshot and the bookmark, and whether the log has none for the
// FSM after them. It returns none if the bookmark does not fit the log.
func (d *disk) commandsUpTo(b bookmark) (commands []*raft.Log, all bool) {
	if b.Index == 0 {
		return nil, false
	}
	last, err := d.logs.LastIndex()
	if err != nil || b.Index > max(last, d.snapshotAtOpen) || last > d.snapshotAtOpen+maxResumed {
		return nil, false
	}
	for i := d.snapshotAtOpen + 1; i <= last; i++ {
		l := new(raft.Log)
		switch err := d.logs.GetLog(i, l); {
		case err != nil, i == b.Index && l.Term != b.Term:
			return nil, false
		case l.Type != raft.LogCommand:
		case i <= b.Index:
			commands = append(commands, l)
		case l.Data[0] != kindOpening:
			return commands, false
		}
	}
	return commands, true
}

// keepBookmark moves the bookmark forward until raft has stopped. It never moves back, so a store that was replaced by
// an older copy does not pass for complete.
func (n *Node) keepBookmark(b bookmark) {
	for open := true; open; {
		_, open = <-n.fsm.advanced
		if index, term := n.fsm.position(); index > b.Index {
			b.Index, b.Term = index, term
			if err := b.save(n.cfg.Bookmark); err != nil {
				n.log.Debug("cannot note how far the log is applied", "error", err)
			}
		}
		_ = sleep.For(n.ctx, bookmarkPause) // at the end there is no reason to wait
	}
}

// Resumed reports whether Open has applied every command in this server's log. The state is then at least as new as any
// that an earlier process has seen here, although no leader may have been heard.
func (n *Node) Resumed() bool { return n.resumed }

// Booted reports whether no earlier process has applied this server's log since the machine's boot.
func (n *Node) Booted() bool { return n.booted }
