// Package joining is how a machine founds a cluster, joins one and leaves it, and how the members of a cluster admit a
// newcomer.
package joining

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
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// Needs is what a membership needs of the rest of the daemon.
type Needs struct {
	Node   *config.Node
	Logger *slog.Logger
	// Dial replaces TCP, if set.
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	Daemon Daemon
}

// Daemon starts and stops this node's part in a cluster.
type Daemon interface {
	// Definition returns the checked definition with which a node founds a cluster, and its timings.
	Definition(ctx context.Context, node string, c api.CreateCluster) (*cluster.Definition, lease.Params, error)
	// Prepare stores what a member must know before its log is open.
	Prepare(Beginning) error
	// Begin makes this node take part in the cluster of an identity. It may return ErrLeftBehind.
	Begin(ctx context.Context, id *identity.Identity, log Log) error
	// Stop undoes Begin.
	Stop()
	// Current returns this node's part in its cluster, or the error for clients while it has none.
	Current() (*Admission, error)
	// NewToken has the leader make a token.
	NewToken(ctx context.Context, who api.Caller, t api.NewToken) (api.JoinToken, error)
	// SetLogAside moves the log away if a forced configuration has left this node behind, and reports whether it did.
	SetLogAside() (bool, error)
}

// ErrLeftBehind says that the configuration of the cluster was forced without this node.
var ErrLeftBehind = errors.New("the cluster has gone on without this node")

// A Beginning is what a member must know before its log is open.
type Beginning struct {
	Members map[string][]string // node -> addresses; nil: there are no others
	Timings json.RawMessage     // lease.Params; empty: the default profile
	Epoch   uint64
}

// A Log says which log a node has when it begins to take part in a cluster.
type Log int

// The logs.
const (
	OwnLog Log = iota // that of this member, which must be there
	NoLog             // none: the others send it
	NewLog            // none: this node begins it
)

// A Membership is this machine's place in a cluster, or that it has none.
type Membership struct {
	needs Needs
	log   *slog.Logger

	mu       sync.Mutex
	changing bool // a cluster is being created, joined or left
}

// New makes a membership. Start has it take effect.
func New(needs Needs) *Membership { return &Membership{needs: needs, log: needs.Logger} }

// IdentityDir has this node's keys and its name in the cluster.
func (m *Membership) IdentityDir() string { return filepath.Join(m.needs.Node.StateDir, "identity") }

// oldIdentityDir keeps the identity of a node that has lost its log, until the node has joined anew.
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
	case errors.Is(err, consensus.ErrNoIdentity): // removed since we looked
		err = m.setIdentityAside(id)
	}
	return err
}

// storeIsGone reports whether a member has lost its copy of the log. It must not go on under its old name: it may have
// voted and acknowledged what it no longer knows (attack A10).
func (m *Membership) storeIsGone() bool {
	_, err := os.Stat(filepath.Join(m.needs.Node.StateDir, "raft", "identity.json"))
	return errors.Is(err, fs.ErrNotExist)
}

// setOutdatedAside makes a node that was left behind by a forced configuration one that belongs to no cluster.
func (m *Membership) setOutdatedAside(id *identity.Identity) (bool, error) {
	gone, err := m.needs.Daemon.SetLogAside()
	if !gone || err != nil {
		return false, err
	}
	return true, m.setIdentityAside(id)
}

// setIdentityAside makes a node that has lost its copy of the log one that belongs to no cluster, so that it can join
// anew.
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

// begin and end let one change of membership happen at a time, and only on a node that has none.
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

// Hold keeps the membership as it is until release is called. It is not ok while the membership changes.
func (m *Membership) Hold() (release func(), ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.changing {
		return nil, false
	}
	m.changing = true
	return m.end, true
}

// withdraw makes this node one that belongs to no cluster.
func (m *Membership) withdraw() {
	m.needs.Daemon.Stop()
	m.forget()
}

// forget removes all that ties this node to a cluster.
func (m *Membership) forget() {
	for _, name := range []string{"identity", "raft", "members.json", "life.json", "deadman.json", "timings.json", "reset.json", "tombstones", "repository",
		"volume.json", "last-known.json", "epoch.json", "outdated.json", "clients.json", "timeline.json"} {
		if err := os.RemoveAll(filepath.Join(m.needs.Node.StateDir, name)); err != nil {
			m.log.Error("cannot remove a file of the former cluster; remove it by hand", "file", filepath.Join(m.needs.Node.StateDir, name), "error", err)
		}
	}
}
