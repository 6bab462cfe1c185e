// Package join lets a machine found, join and leave a cluster, and lets the members of a cluster admit a newcomer.
package join

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// Needs lists a Membership's dependencies on the rest of the daemon.
type Needs struct {
	Node   *config.Node
	Logger *slog.Logger
	// Dial replaces TCP, if set.
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	Daemon Daemon
	// SetSnapshotsAside is called when this node has left its cluster. It may be nil.
	SetSnapshotsAside func() error
	// ForgetSecrets is called after that if an administrator has deleted the cluster on this node. It may be nil.
	ForgetSecrets func() error
}

// Daemon starts and stops this node's part in a cluster.
type Daemon interface {
	// Definition returns the checked definition with which a node founds a cluster, and its timings.
	Definition(ctx context.Context, node string, c api.CreateCluster) (*cluster.Definition, lease.Params, error)
	// MayJoin returns why this daemon could not take part once it is admitted, if that is known before.
	MayJoin() error
	// Prepare stores the information that a member needs before its log is open.
	Prepare(Beginning) error
	// Begin makes this node take part in the cluster of an identity. It may return ErrLeftBehind.
	Begin(ctx context.Context, id *identity.Identity, log Log) error
	// Stop undoes Begin.
	Stop()
	// Current returns this node's part in its cluster, or the error for clients while it has none.
	Current() (*Admission, error)
	// NewToken asks the leader to create a token.
	NewToken(ctx context.Context, who api.Caller, t api.NewToken) (api.JoinToken, error)
	// SetLogAside moves the log away if a forced configuration has left this node behind, and reports whether it did.
	SetLogAside() (bool, error)
}

// ErrLeftBehind means that a configuration without this node was forced on the cluster.
var ErrLeftBehind = errors.New("the cluster has gone on without this node")

// A Beginning is the information that a member needs before its log is open.
type Beginning struct {
	Members map[string][]string // node -> addresses; nil if there are no others
	Timings json.RawMessage     // lease.Params; empty for the default profile
	Epoch   uint64
}

// A Log says which log a node has when it starts taking part in a cluster.
type Log int

// The kinds of Log.
const (
	OwnLog Log = iota // this member's own, which must exist
	NoLog             // none: the others send it
	NewLog            // none: this node creates it
)

// A Membership tracks which cluster this machine belongs to, if any.
type Membership struct {
	needs Needs
	log   *slog.Logger

	mu       sync.Mutex
	changing bool // a cluster is being created, joined or left
}

// New returns a Membership. It takes effect with Start.
func New(needs Needs) *Membership { return &Membership{needs: needs, log: needs.Logger} }

// IdentityDir returns the directory with this node's keys and its name in the cluster.
func (m *Membership) IdentityDir() string { return filepath.Join(m.needs.Node.StateDir, "identity") }

// oldIdentityDir returns the directory that keeps the identity of a node that has lost its log, until the node has
// joined again.
func (m *Membership) oldIdentityDir() string { return m.IdentityDir() + ".old" }

// Start takes part in the cluster, if this node belongs to one.
func (m *Membership) Start(ctx context.Context) error {
	id, err := identity.Load(m.IdentityDir())
	if errors.Is(err, identity.ErrNone) {
		m.log.Info("this node does not belong to a cluster yet: create one (clmgr add cluster), or join one (clmgr join cluster)")
		m.joinInvited(ctx)
		return nil
	}
	if err != nil {
		return err
	}
	if id.Node != m.needs.Node.Name && m.needs.Node.Name != "" {
		return fmt.Errorf("the identity in %s belongs to node %s, but the node file names %s. Correct the node file, or remove the identity and join again",
			m.IdentityDir(), id.Node, m.needs.Node.Name)
	}
	if err := m.checkKind(id); err != nil {
		return err
	}
	if gone, err := m.setOutdatedAside(id); gone || err != nil {
		return err
	}
	if m.storeIsGone() {
		return m.setIdentityAside(id)
	}
	err = m.needs.Daemon.Begin(ctx, id, OwnLog)
	switch {
	case errors.Is(err, ErrLeftBehind):
		_, err = m.setOutdatedAside(id)
	case errors.Is(err, consensus.ErrNoIdentity): // removed since the check
		err = m.setIdentityAside(id)
	}
	return err
}

// storeIsGone reports whether a member has lost its copy of the log. It must not continue under its old name, because
// it may have cast votes and acknowledged entries that it no longer remembers (attack A10).
func (m *Membership) storeIsGone() bool {
	_, err := os.Stat(filepath.Join(m.needs.Node.StateDir, "raft", "identity.json"))
	return errors.Is(err, fs.ErrNotExist)
}

// setOutdatedAside detaches a node from its cluster if a forced configuration has left it behind.
func (m *Membership) setOutdatedAside(id *identity.Identity) (bool, error) {
	gone, err := m.needs.Daemon.SetLogAside()
	if !gone || err != nil {
		return false, err
	}
	return true, m.setIdentityAside(id)
}

// setIdentityAside detaches a node that has lost its copy of the log from its cluster, so that it can join again.
func (m *Membership) setIdentityAside(id *identity.Identity) error {
	old := m.oldIdentityDir()
	if err := os.RemoveAll(old); err != nil {
		return fmt.Errorf("remove an older identity: %w", err)
	}
	if err := os.Rename(m.IdentityDir(), old); err != nil {
		return fmt.Errorf("set the identity of this node aside: %w", err)
	}
	m.forget()
	m.log.Error("this node has lost its copy of the cluster's log and cannot take part as the member it was: on another node, "+
		"`clmgr add token "+id.Node+"`, then here, `clmgr join cluster`", "cluster", id.ClusterName, "old_identity", old)
	return nil
}

// begin and end allow one change of membership at a time, and only on a node that belongs to no cluster.
func (m *Membership) begin() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now, _ := m.needs.Daemon.Current(); now != nil {
		return api.Errorf(api.CodeExists, "this node belongs to cluster %s already", now.needs.Identity.ClusterName)
	}
	if m.changing {
		return api.Errorf(api.CodeRefused, "this node is creating or joining a cluster already")
	}
	m.changing = true
	return nil
}

func (m *Membership) end() {
	m.mu.Lock()
	m.changing = false
	m.mu.Unlock()
}

// Hold freezes the membership until release is called. ok is false if the membership is changing.
func (m *Membership) Hold() (release func(), ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.changing {
		return nil, false
	}
	m.changing = true
	return m.end, true
}

// withdraw detaches this node from its cluster.
func (m *Membership) withdraw() {
	m.needs.Daemon.Stop()
	m.forget()
	if setAside := m.needs.SetSnapshotsAside; setAside != nil {
		if err := setAside(); err != nil {
			m.log.Error("cannot set the automatic snapshots of the former cluster aside; remove them by hand", "error", err)
		}
	}
}

// forget removes everything that ties this node to a cluster.
func (m *Membership) forget() {
	for _, name := range []string{"identity", "raft", "members.json", "life.json", "deadman.json", "timings.json", "reset.json", "tombstones", "repository",
		"volume.json", "last-known.json", "epoch.json", "outdated.json", "lost.json", "lost-repository.json", "clients.json",
		"deadman-reset", "events-failed.json", witnessFile} {
		if err := os.RemoveAll(filepath.Join(m.needs.Node.StateDir, name)); err != nil {
			m.log.Error("cannot remove a file of the former cluster; remove it by hand", "file", filepath.Join(m.needs.Node.StateDir, name), "error", err)
		}
	}
}
