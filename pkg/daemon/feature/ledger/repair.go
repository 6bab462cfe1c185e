package ledger

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// intactSuffix turns FetchCall into a call that only a node whose own file was readable answers. Otherwise two nodes
	// with damaged files would repair each other with empty copies.
	intactSuffix = "-intact"
	repairPause  = 2 * time.Second
)

// setAside keeps a damaged file for inspection, and warns until another node has supplied the records.
func (l *Ledger) setAside(damage error) {
	m, kept := l.member, l.cfg.Path+".damaged"
	l.damaged.Store(true)
	m.Log().Error("a ledger cannot be read; this node asks the others for it", "file", l.cfg.Path, "error", damage)
	if err := os.Rename(l.cfg.Path, kept); err != nil {
		m.Log().Warn("cannot set a damaged ledger aside", "file", l.cfg.Path, "error", err)
		kept = l.cfg.Path
	}
	source := "ledger/" + filepath.Base(l.cfg.Path)
	m.Concerns.Raise(source, concern.Only(problem.RecordsDamaged.About(m.Name()).With("records", l.cfg.What).With("file", kept)))
	m.Go(func(ctx context.Context) {
		for sleep.For(ctx, repairPause) == nil {
			if m.Leader() != "" && l.repair(ctx) {
				l.damaged.Store(false)
				m.Concerns.Raise(source, nil)
				m.Log().Info("a damaged ledger was replaced by the copy of another node", "file", l.cfg.Path)
				return
			}
		}
	})
}

// repair reports whether this node has taken in and saved the copy of a node whose file was intact.
func (l *Ledger) repair(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	copies, _ := member.AskAll[[]byte](ctx, l.member, Peers(l.member), l.cfg.FetchCall+intactSuffix, nil)
	repaired := false
	for node, raw := range copies {
		if term := l.member.Term(); term != nil {
			// A leader takes in copies only through Gather, at a moment that its feature chooses.
			repaired = repaired || l.gatheredFrom(term.Number, node)
		} else if l.copy.Merge(raw) == nil {
			repaired = true
		}
	}
	return repaired && l.Save() == nil
}

func (l *Ledger) serveIntact(context.Context, string, []byte) ([]byte, error) {
	if l.damaged.Load() {
		return nil, errors.New("this node's copy is damaged too")
	}
	return l.copy.Encode()
}
