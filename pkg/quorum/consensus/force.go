package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus/boltcheck"
)

// A Forcing is a change to a closed store that is made without the agreement of a majority.
type Forcing struct {
	ID, ClusterID, Dir, MachineID string // as in Config
	// Commands are appended to the log in order, before the new configuration. There must be at least one, to notify
	// the FSM.
	Commands [][]byte
	Config   Config // only Clock and Logger are used
}

// Force makes this server the only one in its log's configuration, without the others' consent. It is for an operator
// who has lost the majority for good. The store must be closed. All entries are kept, including those not known to be
// committed; they are committed when the server next leads.
//
// The commands and the configuration are written atomically, so even after a crash there is never a forced
// configuration that the FSM does not learn about. (That is why raft.RecoverCluster is not used: it writes a snapshot
// and deletes the log without including the caller's data.) The entries belong to a new term, in which the server
// records a vote for itself.
//
// Nothing here stops the servers of the old configuration from carrying on, because their majorities need not overlap
// the new one. The caller's epoch guards against that.
func Force(f Forcing) error {
	if len(f.Commands) == 0 {
		return errors.New("force a configuration: no commands are given")
	}
	cfg := f.Config
	cfg.ID, cfg.ClusterID, cfg.Dir, cfg.MachineID = f.ID, f.ClusterID, f.Dir, f.MachineID
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	g := newGuard(Config{Dir: f.Dir, StoreTimeout: forceTimeout, Exit: func(string) {}}) // failures are returned to the caller
	t := newTerms(f.ID, f.ClusterID, cfg.Clock)
	d, err := openDisk(cfg, g, t)
	if err != nil {
		return fmt.Errorf("force a configuration: %w", err)
	}
	err = d.force(cfg.ID, f.Commands, t.highest()+1)
	if cerr := d.close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("force a configuration in %s: %w", f.Dir, err)
	}
	return nil
}

// force records this server's vote for itself in the term and then appends the term's entries.
func (d *disk) force(id string, commands [][]byte, term uint64) error {
	index, lastTerm, err := d.end()
	if err != nil {
		return err
	}
	if index == 0 {
		return errors.New("the log is empty, because this server has never been a member of the cluster")
	}
	term = max(term, lastTerm+1)
	if err := d.voteForItself(id, term); err != nil {
		return err
	}
	var entries []*raft.Log
	add := func(l raft.Log) {
		index++
		l.Index, l.Term = index, term
		entries = append(entries, &l)
	}
	for _, c := range commands {
		add(command(kindCommand, c))
	}
	add(raft.Log{Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{
		Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)}}})})
	return d.logs.StoreLogs(entries)
}

// voteForItself enters the term, in which the server can then vote for no other.
func (d *disk) voteForItself(id string, term uint64) error {
	if err := d.stable.SetUint64([]byte(keyCurrentTerm), term); err != nil {
		return err
	}
	if err := d.stable.SetUint64([]byte(keyLastVoteTerm), term); err != nil {
		return err
	}
	return d.stable.Set([]byte(keyLastVoteCand), []byte(id))
}

const forceTimeout = 10 * time.Second // per store call; nobody is waiting for this server

// end returns the last entry of the log or of the newest snapshot.
func (d *disk) end() (index, term uint64, err error) {
	if index, err = d.logs.LastIndex(); err != nil {
		return 0, 0, err
	}
	if index > 0 {
		var l raft.Log
		if err := d.logs.GetLog(index, &l); err != nil {
			return 0, 0, err
		}
		term = l.Term
	}
	list, err := d.snapshots.List()
	if err != nil {
		return 0, 0, err
	}
	for _, s := range list {
		if s.Index > index {
			index, term = s.Index, s.Term
		}
	}
	return index, term, nil
}

// LogEnds calls f for each command among the last entries of a closed store, newest first, until f returns true. It
// examines at most limit entries.
func LogEnds(dir string, limit int, f func(data []byte) bool) (found bool, err error) {
	path := filepath.Join(dir, boltName)
	indexes, err := boltcheck.File(path)
	if err != nil {
		return false, damaged(path, err)
	}
	if len(indexes) == 0 {
		return false, nil
	}
	store, err := openBolt(path, false)
	if err != nil {
		return false, err
	}
	defer store.Close()
	for n := len(indexes) - 1; n >= 0 && n >= len(indexes)-limit; n-- {
		if err := checkEntry(store, indexes[n]); err != nil {
			return false, damaged(path, err)
		}
		var l raft.Log
		if err := store.GetLog(indexes[n], &l); err != nil {
			return false, damaged(path, err)
		}
		if l.Type == raft.LogCommand && l.Data[0] == kindCommand && f(l.Data[1:]) {
			return true, nil
		}
	}
	return false, nil
}

// LastEntry returns the end of this server's log. To find the newer of two logs, compare terms and then indexes.
func (n *Node) LastEntry() (index, term uint64, err error) { return n.disk.end() }
