package postgres

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// archiveLimit is for one round. A longer one would delay the repair of the copy.
	archiveLimit = 30 * time.Second
	archivePause = 3 * time.Second
)

// keepArchiving archives what this node has left as the primary, until ctx ends.
func (f *follower) keepArchiving(ctx context.Context) {
	for pause := archivePause; sleep.For(ctx, pause) == nil; {
		owed, _ := unlessHung(ctx, func() ([]string, error) { return f.files().Unarchived(), nil })
		if len(owed) == 0 {
			f.standbyRisks.set(ofArchive)
			pause = archivePause
		} else if s, _ := f.sight(ctx); s.Role == pgserver.Standby && !f.archive(ctx, f.server()) {
			pause = min(2*pause, archiveLimit)
		}
	}
}

// archive makes one round, and reports whether nothing is left.
func (f *follower) archive(ctx context.Context, s pgserver.Server) bool {
	f.archiving.Lock()
	defer f.archiving.Unlock()
	round, cancel := context.WithTimeout(ctx, archiveLimit)
	defer cancel()
	slow := time.AfterFunc(archivePause, pgserver.GuardPanic(ctx, func() {
		f.standbyRisks.set(ofArchive, owedRisk(s.Layout, "archive_command is slow, or hangs"))
	}))
	defer slow.Stop()
	err := s.Archive(round)
	if err != nil && round.Err() == nil {
		f.standbyRisks.set(ofArchive, owedRisk(s.Layout, err.Error()))
	}
	return err == nil
}
