package pgserver

import (
	"context"
	_ "embed" // the script
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

//go:embed files.sh
var filesScript []byte

// usualSockets matches the directories below /run that no other program uses.
var usualSockets = regexp.MustCompile(`^(/var)?/run/(postgres|pgsql)[\w.-]*/?$`)

// edit runs a function of files.sh.
func (s Server) edit(ctx context.Context, args ...string) error { return s.editWith(ctx, nil, args...) }

func (s Server) editWith(ctx context.Context, env []string, args ...string) error {
	c := s.shell(filesScript, env, args)
	c.Unrecorded = slices.Contains([]string{"archive", "save_wal", "drop_wal", "note_own"}, args[0]) // they must not block the actions beside them
	_, err := s.run(ctx, c)
	return err
}

// Prepare creates the directories and files that a server that is down and its repair need.
func (s Server) Prepare(ctx context.Context) error {
	given := map[string]fs.FileMode{s.Data: fs.ModeDir | 0o700, s.Work(): fs.ModeDir | 0o700, s.Tmp: fs.ModeDir | 0o700,
		s.Defined["logfile"]: 0o600, s.Defined["socketdir"]: fs.ModeDir | 0o755, s.Defined["pghost"]: fs.ModeDir | 0o755}
	wanted := []string{"prepare", s.Log}
	for _, dir := range append(s.socketDirectories(), s.Host, s.Settings["stats_temp_directory"]) {
		if usualSockets.MatchString(dir) {
			given[dir] = fs.ModeDir | 0o755
		}
		if filepath.IsAbs(dir) {
			wanted = append(wanted, dir)
		}
	}
	for path, mode := range given {
		if err := s.give(path, mode); err != nil {
			return err
		}
	}
	if err := s.edit(ctx, wanted...); err != nil {
		return fmt.Errorf("%w; create it for the user %s, or name a socket's directory in the application's parameters", err, s.User)
	}
	return nil
}

// give creates a path for the database's user, in a directory that only root can change. Elsewhere that user must do it.
// The path must not come from the server's files.
func (l Layout) give(path string, mode fs.FileMode) error {
	if !filepath.IsAbs(path) || exists(path) {
		return nil
	}
	parent, unsafe := executor.CheckDirectory(filepath.Dir(filepath.Clean(path)))
	u, err := l.account()
	if unsafe != nil || err != nil {
		return err
	}
	if path = filepath.Join(parent, filepath.Base(path)); mode.IsDir() {
		err = os.Mkdir(path, 0o700)
	} else {
		var f *os.File
		f, err = os.OpenFile(path, os.O_CREATE|os.O_EXCL, 0o600)
		f.Close()
	}
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(path, mode.Perm()), os.Lchown(path, u.ID, u.Group))
}

// Secure makes a server that is down come up as a standby that waits for nobody, whoever starts it.
func (s Server) Secure(ctx context.Context) error {
	d := s.Dir()
	if !exists(d.file("PG_VERSION")) {
		return nil
	}
	if pids := d.Processes(); len(pids) > 0 {
		return fmt.Errorf("the processes %v still use %s", pids, d)
	}
	if err := s.closeTail(); err != nil {
		return err
	}
	if _, set := d.FileNames(); set && s.Synchronous {
		return s.edit(ctx, "secure", namesSetting)
	}
	if exists(d.file("postmaster.pid")) || !exists(d.file("standby.signal")) {
		return s.edit(ctx, "secure")
	}
	return nil
}

// ForgetLaterTimelines removes the histories of timelines of which the copy has no WAL. A standby fetches them even from
// a primary that it cannot follow. Its next start would fail, or leave its own WAL where they begin.
func (s Server) ForgetLaterTimelines(ctx context.Context) error {
	wal, err := s.Dir().WAL()
	if err != nil || s.Dir().fresh() {
		return err
	}
	for timeline := wal.Timeline() + 1; exists(s.Dir().historyFile(timeline)); timeline++ {
		if err := s.edit(ctx, "remove", s.Dir().historyFile(timeline)); err != nil {
			return err
		}
	}
	return nil
}
