package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/model/era"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A majority that was restored from snapshots can elect a leader which lacks committed entries. Raft would make a server
// that has them delete them, and go on with a state that mixes two histories. So each message is compared with what is
// known here to be committed. At the first contradiction the server has parted from the log: it takes no more entries
// and casts no vote, until its owner has closed and renewed it.

// stamp notes in each empty entry how far the log is committed, because raft forgets that at every start. Those entries
// follow each command within a second (idle.go).
func (n *Node) stamp(logs []*raft.Log) {
	r := n.raft.Load()
	for _, l := range logs {
		if r != nil && l.Type == raft.LogBarrier && len(l.Extensions) == 0 {
			l.Extensions = binary.BigEndian.AppendUint64(nil, min(r.CommitIndex(), l.Index))
		}
	}
}

// maxUnstamped bounds the search for a stamp in a stored log from before the stamps.
const maxUnstamped = 1024

// stamped returns the newest stamp in the log, or 0.
func (d *disk) stamped() uint64 {
	last, _ := d.logs.LastIndex() // an error leaves 0
	for i := last; i > 0 && i+maxUnstamped > last; i-- {
		var l raft.Log
		if d.logs.GetLog(i, &l) != nil {
			break
		}
		if l.Type == raft.LogBarrier && len(l.Extensions) == 8 {
			return binary.BigEndian.Uint64(l.Extensions)
		}
	}
	return 0
}

// Committed returns the index up to which this server knows its log to be committed, also from before its start.
func (n *Node) Committed() uint64 {
	r := n.raft.Load()
	return max(n.stampAtOpen, min(r.CommitIndex(), r.LastIndex()), r.AppliedIndex(), n.fsm.index.Load())
}

// termAt returns the term of an entry, or 0 if it lies within the newest snapshot. The log may still have entries there,
// but after an installed snapshot they need not be the committed ones.
func (d *disk) termAt(index uint64) uint64 {
	var l raft.Log
	switch list, _ := d.snapshots.List(); { // an error ends the process
	case len(list) > 0 && index == list[0].Index:
		return list[0].Term
	case len(list) > 0 && index < list[0].Index, d.logs.GetLog(index, &l) != nil:
		return 0
	}
	return l.Term
}

// screen takes the messages that need a closer look before raft may see them, and reports whether it took this one.
func (n *Node) screen(rpc raft.RPC) bool {
	var term uint64
	switch req := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		return n.screenPreVote(rpc, req)
	case *raft.RequestVoteRequest:
		return n.screenVote(rpc, req)
	case *raft.AppendEntriesRequest:
		if heartbeat(req) {
			return false
		}
		term = req.Term
	case *raft.InstallSnapshotRequest:
		term = req.Term
	default:
		return false
	}
	if !n.parted.Load() && (term == n.agreed.Load() || term < n.terms.highest()) {
		return false
	}
	n.spawn(func() { // it reads the store; the connection sends nothing more until this message is answered
		if _, stalled := n.Stalled(); !stalled && !n.parted.Load() && n.fits(&rpc, term) {
			n.trans.offer(rpc)
			return
		}
		if rpc.Reader != nil {
			_, _ = io.Copy(io.Discard, rpc.Reader)
		}
		rpc.Respond(nil, errStalled) // the one refusal after which a leader does not back off
	})
	return true
}

// fits reports whether a leader's message agrees with what is committed here. Otherwise the server has parted.
func (n *Node) fits(rpc *raft.RPC, term uint64) bool {
	committed := era.Position{Index: n.Committed()}
	if committed.Term = n.disk.termAt(committed.Index); committed.Term == term || committed.Index == 0 {
		n.agreed.Store(term) // this leader has written that entry, or there is none
		return true
	}
	if committed.Term == 0 { // a snapshot lies beyond it, perhaps for good if raft has begun with an older one
		list, _ := n.disk.snapshots.List()
		if len(list) == 0 || list[0].Index < committed.Index {
			return false
		}
		committed = era.Position{Term: list[0].Term, Index: list[0].Index}
	}
	agrees := func(term, index uint64) bool {
		return !era.Position{Term: term, Index: index}.Contradicts(committed, n.disk.termAt)
	}
	fits := true
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		fits = agrees(req.PrevLogTerm, req.PrevLogEntry)
		for _, l := range req.Entries {
			fits = fits && agrees(l.Term, l.Index)
		}
	case *raft.InstallSnapshotRequest:
		fits = agrees(req.LastLogTerm, req.LastLogIndex) && (era.Of(req.LastLogTerm) == era.Of(committed.Term) || n.continues(rpc))
	}
	if !fits && !n.parted.Swap(true) {
		n.log.Error("the leader's log lacks entries that are committed here; a majority must have been restored from snapshots",
			"committed", committed.Index, "committed_term", committed.Term, "term", term)
		n.cfg.OnParted()
	}
	return fits
}

// continues asks the owner whether a snapshot follows from what is committed here. Only the state itself can tell.
func (n *Node) continues(rpc *raft.RPC) bool {
	b, err := io.ReadAll(io.LimitReader(rpc.Reader, MaxSnapshot+1))
	rpc.Reader = io.MultiReader(bytes.NewReader(b), rpc.Reader)
	return err != nil || len(b) < snapshotHead || n.cfg.Continues(b[snapshotHead:]) // raft refuses a damaged one
}

// Renew replaces the store of a closed server by an empty one, which keeps only its term, and returns where the old one
// is kept. The server then goes on under its id. That is as safe as any restored snapshot, because its next process is
// not admitted.
func (n *Node) Renew() (keptAt string, err error) {
	cfg := n.cfg
	cfg.Dir, cfg.Existing = filepath.Clean(cfg.Dir)+".new", false
	if err = os.RemoveAll(cfg.Dir); err == nil {
		err = n.makeEmptyStore(cfg)
	}
	if err == nil && cfg.Bookmark != "" {
		if err = os.Remove(cfg.Bookmark); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	if err == nil {
		keptAt, err = SetAside(n.cfg.Dir)
	}
	if err == nil {
		err = errors.Join(os.Rename(cfg.Dir, n.cfg.Dir), durable.SyncDir(filepath.Dir(cfg.Dir)))
	}
	if err != nil {
		return "", fmt.Errorf("renew the log in %s: %w", n.cfg.Dir, err)
	}
	return keptAt, nil
}

func (n *Node) makeEmptyStore(cfg Config) error {
	g := newGuard(Config{Dir: cfg.Dir, StoreTimeout: forceTimeout, Exit: func(string) {}}) // failures are returned to the caller
	d, err := openDisk(cfg, g, newTerms(cfg.ID, cfg.ClusterID, cfg.Clock))
	if err != nil {
		return err
	}
	d.identity.set(n.disk.identity.Last, n.disk.identity.Proposed)
	return errors.Join(d.identity.save(), d.voteForItself(cfg.ID, n.terms.highest()), d.close())
}
