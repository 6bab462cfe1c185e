package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

const (
	callLimit = 2 * time.Second // for one round of calls
	readLimit = 3 * time.Second // for the leader's copy, when a user asks
	// gatherTries is how often a best-effort leader asks a silent node.
	gatherTries = 10
)

// A Copy is a feature's records on this node. Its methods do their own locking, so the feature must not hold that lock
// when it calls the ledger.
type Copy interface {
	Encode() ([]byte, error)
	// Merge takes in the copy of another node, or this node's file. An error tells the sender that it was refused.
	Merge(raw []byte) error
}

// A Loader is a Copy that reads its own file by other rules than the copy of another node.
type Loader interface {
	Load(raw []byte) error
}

// Delivery says whether all copies must arrive.
type Delivery int

const (
	// BestEffort skips members that do not answer. They catch up with the next publication.
	BestEffort Delivery = iota
	// Everyone makes Publish and Gather fail unless every living member answers.
	Everyone
)

// Config describes one ledger.
type Config struct {
	What      string // for messages: "the list of backups"
	Path      string
	ShareCall string // brings the leader's copy to a member
	FetchCall string // asks a member for its copy
	Delivery  Delivery
}

// A Ledger saves, shares and gathers one Copy. Its methods may be called concurrently.
type Ledger struct {
	member *member.Member
	cfg    Config
	copy   Copy
	saving chan struct{} // held from Encode until the write ends, so that an older copy never replaces a newer one

	damaged atomic.Bool // the file could not be read, and no good copy has arrived since

	mu       sync.Mutex
	progress gathering
}

// gathering is how far the leader of a term has got with the copies of the others.
type gathering struct {
	term   uint64
	silent []string // nodes that have not sent theirs
	heard  []string // nodes that have
	tries  int
}

// Open merges this node's file into c and begins to answer other nodes. A damaged file is replaced by the copy
// of another node, and shown as a concern until then.
func Open(m *member.Member, cfg Config, c Copy) *Ledger {
	l := &Ledger{member: m, cfg: cfg, copy: c, saving: make(chan struct{}, 1)}
	raw, err := os.ReadFile(cfg.Path)
	if loader, ok := c.(Loader); ok && err == nil {
		err = loader.Load(raw)
	} else if err == nil {
		err = c.Merge(raw)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.setAside(err)
	}
	member.Serve(m, cfg.ShareCall, func(_ context.Context, _ string, raw []byte) (struct{}, error) {
		if err := c.Merge(raw); err != nil {
			return struct{}{}, err
		}
		return struct{}{}, l.Save()
	})
	member.Serve(m, cfg.FetchCall, func(context.Context, string, []byte) ([]byte, error) { return c.Encode() })
	member.Serve(m, cfg.FetchCall+intactSuffix, l.serveIntact)
	return l
}

// Save writes this node's copy to its file.
func (l *Ledger) Save() error {
	_, err := l.save()
	return err
}

// save returns the encoded copy even if the write fails.
func (l *Ledger) save() ([]byte, error) {
	l.saving <- struct{}{}
	defer func() { <-l.saving }()
	raw, err := l.copy.Encode()
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", l.cfg.What, err)
	}
	if err := l.member.Stopped(); err != nil { // a panic may have left the records half changed
		return nil, err
	}
	if err := durable.Write(l.cfg.Path, raw, 0o600); err != nil {
		return raw, fmt.Errorf("save %s: %w", l.cfg.What, err)
	}
	return raw, nil
}

// Publish saves the copy and sends it to the living members. With Everyone, nil means that all of them have it on disk.
// With BestEffort the others get it even if this node cannot save it, and only that failure is returned.
func (l *Ledger) Publish(ctx context.Context) error {
	raw, err := l.save()
	if raw == nil || err != nil && l.cfg.Delivery == Everyone {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	_, silent := member.AskAll[struct{}](ctx, l.member, Peers(l.member), l.cfg.ShareCall, raw)
	for _, node := range slices.Sorted(maps.Keys(silent)) {
		if l.cfg.Delivery == Everyone {
			return fmt.Errorf("node %s did not accept %s: %s", node, l.cfg.What, silent[node])
		}
		l.member.Log().Debug("a node did not accept a ledger", "node", node, "file", l.cfg.Path, "error", silent[node])
	}
	return errors.Join(err, l.member.Stopped())
}

// Gather merges the copies of the living members once per term, and reports whether the leader may act. With Everyone
// that takes a round in which all answer. With BestEffort it always may, and later calls ask the silent nodes again.
func (l *Ledger) Gather(ctx context.Context, term uint64) bool {
	nodes, due := l.pending(term)
	if !due {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	copies, silent := member.AskAll[[]byte](ctx, l.member, nodes, l.cfg.FetchCall, nil)
	for node, raw := range copies {
		if err := l.copy.Merge(raw); err != nil {
			l.member.Log().Info("not using the ledger of another node", "node", node, "file", l.cfg.Path, "reason", err)
		}
	}
	if len(silent) > 0 && l.cfg.Delivery == Everyone {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.progress.term != term {
		l.progress = gathering{term: term}
	}
	l.progress.silent = slices.Collect(maps.Keys(silent))
	l.progress.heard = slices.AppendSeq(l.progress.heard, maps.Keys(copies))
	l.progress.tries++
	return true
}

// gatheredFrom reports whether Gather has merged a node's copy in this term.
func (l *Ledger) gatheredFrom(term uint64, node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.progress.term == term && slices.Contains(l.progress.heard, node)
}

// pending returns the nodes that Gather must ask, and whether a round is due.
func (l *Ledger) pending(term uint64) (nodes []string, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.progress.term != term {
		return Peers(l.member), true
	}
	return l.progress.silent, len(l.progress.silent) > 0 && l.progress.tries < gatherTries
}

// A Reading is a ledger as it is shown to a user.
type Reading struct {
	Raw      []byte
	Node     string // whose copy it is
	OfLeader bool
}

// Read returns the leader's copy, or this node's if no leader answers.
func (l *Ledger) Read(ctx context.Context) (Reading, error) {
	m := l.member
	leads := m.Term() != nil
	if leader := m.Leader(); !leads && leader != "" && leader != m.Name() {
		ctx, cancel := context.WithTimeout(ctx, readLimit)
		defer cancel()
		if raw, err := member.Ask[[]byte](ctx, m, leader, l.cfg.FetchCall, nil); err == nil {
			return Reading{Raw: raw, Node: leader, OfLeader: true}, nil
		}
	}
	raw, err := l.copy.Encode()
	return Reading{Raw: raw, Node: m.Name(), OfLeader: leads}, err
}

// CatchUp merges and saves the leader's copy. Without an answer, this node's stays as it is.
func (l *Ledger) CatchUp(ctx context.Context) {
	r, err := l.Read(ctx)
	if err != nil || r.Node == l.member.Name() {
		return
	}
	if err = l.copy.Merge(r.Raw); err == nil {
		err = l.Save()
	}
	if err != nil {
		l.member.Log().Info("could not catch up with the leader's ledger", "node", r.Node, "file", l.cfg.Path, "reason", err)
	}
}

// Peers returns the other living members.
func Peers(m *member.Member) []string {
	view := m.View()
	return slices.DeleteFunc(view.NodeNames(), func(node string) bool {
		return node == m.Name() || !view.Node(node).Alive()
	})
}
