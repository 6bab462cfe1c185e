package pgserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A move does not wait for the archiver, and the next primary archives only its own WAL. So a former primary owes the
// archive what it had left.

var archivable = regexp.MustCompile(`^[0-9A-F]{8}[0-9A-Za-z.]*$`)

// UnarchivedDir has an empty file for each WAL file that is owed.
func (l Layout) UnarchivedDir() string { return filepath.Join(l.Work(), "unarchived") }

// Unarchived lists the WAL files that are owed, the oldest first.
func (l Layout) Unarchived() (names []string) {
	entries, _ := os.ReadDir(l.UnarchivedDir())
	for _, e := range entries {
		if archivable.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names
}

// NoteUnarchived records what a stopped former primary owes. With archive_mode = always, the server sees to it itself.
func (s Server) NoteUnarchived(ctx context.Context) error {
	if !s.Dir().WasPrimary() || !slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(s.Settings["archive_mode"])) {
		return nil
	}
	return s.edit(ctx, "owe")
}

// Archive runs archive_command for the files that are owed.
func (s Server) Archive(ctx context.Context) (gap error) {
	for _, name := range s.Unarchived() {
		command := strings.NewReplacer("%%", "%", "%p", "pg_wal/"+name, "%f", name).Replace(s.Settings["archive_command"])
		if !exists(s.Dir().file("pg_wal/" + name)) {
			gap = fmt.Errorf("%s is gone from this node", name)
		} else if command == "" {
			return errors.New("there is no archive_command that the cluster could run")
		} else if err := s.editWith(ctx, []string{"command=" + command}, "archive", name); err != nil {
			return fmt.Errorf("archive_command fails for %s: %w", name, err)
		}
	}
	return gap
}
