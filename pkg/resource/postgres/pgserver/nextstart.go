package pgserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Hindrance is what a running server no longer looks at, but what would fail its next start.
type Hindrance struct{ Why, Command string }

// NextStart returns the first hindrance, or nil. It runs no program. Profile.Fault has the mistakes inside the
// configuration files.
func (l Layout) NextStart() *Hindrance {
	u, err := l.account()
	if err != nil { // the directory of users may only be slow
		return nil
	}
	if info, err := os.Stat(l.Data); err == nil {
		switch word := executor.ShellWord(l.Data); {
		case ownerOf(info) != u.ID:
			return &Hindrance{l.Data + " does not belong to " + l.User, "chown " + l.User + " " + word}
		case info.Mode().Perm()&0o027 != 0:
			return &Hindrance{fmt.Sprintf("%s has the mode %o, and PostgreSQL accepts only 700 or 750", l.Data, info.Mode().Perm()), "chmod 700 " + word}
		}
	}
	if l.minimalWAL() {
		return &Hindrance{Why: noStandbyRuns}
	}
	needed := []string{l.pgctl(), filepath.Join(l.Bin, "postgres"), l.Config, l.Dir().file("PG_VERSION"), l.fileOf("hba_file", "")}
	key := ""
	if slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(l.Settings["ssl"])) {
		key = l.fileOf("ssl_key_file", "server.key")
		needed = append(needed, key, l.fileOf("ssl_cert_file", "server.crt"), l.fileOf("ssl_ca_file", ""))
	}
	for _, path := range needed {
		switch info, err := os.Stat(path); {
		case path == "":
		case errors.Is(err, fs.ErrNotExist):
			return &Hindrance{Why: path + " is missing"}
		case err != nil:
		case ownerOf(info) != u.ID && info.Mode().Perm()&0o044 == 0: // an access list would show in the bits of the group
			return &Hindrance{l.User + " cannot read " + path, "chown " + l.User + " " + executor.ShellWord(path)}
		case path == key && !isPrivate(info, u.ID):
			return &Hindrance{Why: "the key " + path + " must belong to " + l.User + " with the mode 600, or to root with 640"}
		}
	}
	return nil
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

func isPrivate(key fs.FileInfo, user int) bool {
	return ownerOf(key) == user && key.Mode().Perm()&0o077 == 0 || ownerOf(key) == 0 && key.Mode().Perm()&0o037 == 0
}

// fileOf returns the path in a setting, or "".
func (l Layout) fileOf(setting, standard string) string {
	return l.inData(cmp.Or(l.Settings[setting], standard))
}

// inData completes a path as the server does.
func (l Layout) inData(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return l.Dir().file(path)
}

// The words below are libpq's own, which are never translated here, because psql runs in the locale C. It names the
// file of a password only for the code invalid_password.

// A Reach says how an attempt to replicate has ended.
type Reach int

// The ends of an attempt.
const (
	Reached Reach = iota
	WrongPassword
	Unanswered
	Refused // for any other reason
)

// TryReplication connects to the primary's address as a standby would.
func (s Server) TryReplication(ctx context.Context) (Reach, error) {
	o := s.outcome(ctx, s.primaryQuery(true, "-c", "IDENTIFY_SYSTEM"))
	if o.Err == nil {
		return Reached, nil
	}
	err := o.Err
	if o.Exit > 0 {
		err = errors.New(firstError(o))
	}
	switch {
	case strings.Contains(o.Output, "password retrieved from file"), strings.Contains(o.Output, "fe_sendauth: no password supplied"):
		return WrongPassword, err
	case strings.Contains(o.Output, "timeout expired"), errors.Is(o.Err, executor.ErrTimeout):
		return Unanswered, err
	}
	return Refused, err
}

// StandbysNeedPassword reports whether no rule lets another machine replicate without a password. The primary's node
// may meet another rule at its own server than it would as a standby.
func (s Server) StandbysNeedPassword(ctx context.Context) bool {
	out, _ := s.query(ctx, queryLimit, `select not exists (select from pg_hba_file_rules where type <> 'local' and 'replication' = any(database)
		and address not in ('127.0.0.1', '::1', 'localhost') and auth_method not in ('scram-sha-256', 'md5', 'password', 'reject'))`)
	return out == "t"
}

const noStandbyRuns = "wal_level is configured as minimal, with which no standby runs"

func (l Layout) minimalWAL() bool { return strings.EqualFold(l.Settings["wal_level"], "minimal") }
