package pgserver

import (
	"context"
	_ "embed" // the copy method
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// copyScript is the shipped copy method. It is a script so that all changes to the data are made by the database's user.
//
//go:embed copy.sh
var copyScript []byte

// shell returns the command for a function of one of the scripts.
func (l Layout) shell(script []byte, env, args []string) executor.Command {
	conninfo, secret := l.source()
	env = slices.Concat(env, secret, []string{"data=" + l.Data, "work=" + l.Work(), "bin=" + l.Bin, "agent=" + l.Tmp,
		"primary=" + conninfo + " application_name=holdfast options='-c wal_sender_timeout=60s " + l.withoutTimeouts() + "'"})
	return executor.Command{Op: args[0], Path: "/bin/sh", Args: append([]string{"-s"}, args...), Stdin: script, Env: env}
}

// script runs a function of copy.sh, which replaces no other copy than the one that was examined.
func (s Server) script(ctx context.Context, examined Stamp, args ...string) error {
	_, err := s.run(ctx, s.shell(copyScript, []string{"examined=" + string(examined)}, args))
	return err
}

// NeedsRecovery reports whether a server that is down was a primary that was not shut down.
func (l Layout) NeedsRecovery() bool { return l.Dir().crashedPrimary() }

// Recover completes a crashed primary's own WAL. It discards nothing, and accepts no connections.
func (s Server) Recover(ctx context.Context) error {
	options := s.startOptions() + s.raisingOptions(ctx) // it may have more prepared transactions than are configured
	_, err := s.run(ctx, s.shell(copyScript, []string{"options=" + options}, []string{"recover"}))
	return err
}

// Rejoin overwrites the copy from the primary. It tries pg_rewind if rewind is set, and otherwise, or if that fails,
// takes a base backup. The caller must have the cluster's permission for the copy with that stamp.
func (s Server) Rejoin(ctx context.Context, examined Stamp, rewind bool) error {
	if rewind && !s.HalfCopied() {
		return s.script(ctx, examined, "rewind")
	}
	return s.script(ctx, examined, "backup")
}

func (l Layout) overwritingFile() string { return filepath.Join(l.Work(), "overwriting") }

// HalfCopied reports whether an overwrite of the copy has begun and not ended, and nobody has put another in its place.
// copy.sh describes the marks.
func (l Layout) HalfCopied() bool {
	if !exists(l.overwritingFile()) {
		return false
	}
	text, _ := readFile(l.overwritingFile())
	inode, _, hasControl := strings.Cut(string(l.Dir().Stamp()), ".")
	switch mark := strings.TrimSpace(text); mark {
	case "":
		return true
	case string(noData):
		return inode == mark
	case "filling":
		return !hasControl || l.Dir().fresh()
	default:
		return !hasControl || inode == mark
	}
}

// AbandonOverwrite forgets an unfinished overwrite if somebody has put another copy in its place.
func (s Server) AbandonOverwrite(ctx context.Context) error {
	if !exists(s.overwritingFile()) || s.HalfCopied() {
		return nil
	}
	return s.script(ctx, "", "abandon")
}

// SetAside saves a duplicate of the stopped copy. It fails if that would take more than half of the free space.
func (s Server) SetAside(ctx context.Context) error {
	return s.script(ctx, "", "set_aside", fmt.Sprintf("%d-%X", s.Dir().checkpointTimeline(), uint64(s.Dir().LastCheckpoint())))
}

// HoldsOnlyFiles reports whether one of the Asides has files that lay in an overwritten copy, and is no copy itself.
func HoldsOnlyFiles(aside string) bool { return strings.HasPrefix(filepath.Base(aside), "files-") }

// Asides lists the directories that SetAside and Rejoin have made.
func (l Layout) Asides() (paths []string) {
	dir := filepath.Join(l.Work(), "aside")
	entries, _ := os.ReadDir(dir) // there usually is none
	for _, e := range entries {
		paths = append(paths, filepath.Join(dir, e.Name()))
	}
	return paths
}

// Overwriting calls f, and leaves the copy half copied unless f succeeds.
func (s Server) Overwriting(ctx context.Context, examined Stamp, f func() error) error {
	if err := s.script(ctx, examined, "hand_over"); err != nil {
		return err
	}
	if err := f(); err != nil {
		return err
	}
	return s.script(ctx, examined, "end")
}

// Lineage returns the name of the operator's last choice of a source from which this copy descends, or "".
//
// After such a choice two nodes can have timelines of the same number that begin at the same position. PostgreSQL and
// pg_rewind take them for one, and would mix them. So the chosen copy gets a name, in a file that all new copies inherit.
func (l Layout) Lineage() string {
	text, _ := readFile(l.Dir().file("holdfast_lineage"))
	return strings.TrimSpace(text)
}

// SetLineage names the copy.
func (s Server) SetLineage(ctx context.Context, name string) error {
	return s.edit(ctx, "store", s.Dir().file("holdfast_lineage"), name)
}
