package pgserver

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A complaint is the server's answer to a login that has failed. psql shows only its message, which is translated.
type complaint struct {
	state   string // the SQLSTATE
	source  string // the file of PostgreSQL's source that has raised it
	routine string
	message string
	early   bool // it came before the user was accepted, and so before a database was chosen
}

func (c *complaint) Error() string { return executor.Outcome{Output: c.message}.Quoted() }

// SQLSTATEs, and classes of them.
const (
	invalidValue   = "22023"
	shortage       = "53"
	systemError    = "58"
	internalError  = "XX000"
	dataCorrupted  = "XX001"
	indexCorrupted = "XX002"
)

// The parts of PostgreSQL that read its shared memory and its files. They know no users and no rules.
var (
	memorySources  = []string{"dsm.c", "dsm_impl.c", "dsa.c", "pg_sema.c", "posix_sema.c", "sysv_sema.c"}
	storageSources = []string{"md.c", "fd.c", "slru.c", "bufmgr.c", "relmapper.c", "relcache.c", "catcache.c", "relation.c", "nbtpage.c"}
)

// damage reports whether the server has lost something of its own. All other complaints are refusals, also those that
// nobody knows yet.
func (c *complaint) damage() bool {
	switch {
	case strings.HasPrefix(c.state, shortage): // it comes from load, and passes
		return false
	case c.state == dataCorrupted, c.state == indexCorrupted, c.ofLocale():
		return true
	case c.source == "postinit.c", c.source == "miscinit.c": // they open the database, but also turn users away
		return strings.HasPrefix(c.state, systemError) || c.state == invalidValue
	}
	return slices.Contains(memorySources, c.source) || slices.Contains(storageSources, c.source)
}

// ofLocale reports whether the machine lacks the locale of the database. That error has no code of its own, unlike the
// refusals of the same function.
func (c *complaint) ofLocale() bool {
	return c.routine == "CheckMyDatabase" && c.state == internalError
}

var errWantsPassword = errors.New("the server asks for a password")

// knock begins a login at the server's socket, and returns nil if it is let in, or else a complaint if there is one. It
// sends no password and no query. Its options overrule the settings of the role that could fail a login.
func (l Layout) knock(ctx context.Context, database string) error {
	const protocol, limit = 3 << 16, 5 * time.Second
	sight, err := l.Dir().Look()
	if err != nil || !sight.Ready || sight.Socket == "" {
		return errors.Join(err, errors.New("the server has no socket"))
	}
	u, err := l.account()
	if err != nil {
		return err
	}
	conn, err := dialAs(rightsOf(u), filepath.Join(sight.Socket, ".s.PGSQL."+sight.Port), sight.PID)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer context.AfterFunc(ctx, GuardPanic(ctx, func() { conn.Close() }))()
	fields := strings.Join([]string{"user", l.User, "database", database, "application_name", "holdfast", "client_min_messages", "error",
		"session_preload_libraries", "", "local_preload_libraries", "", "", ""}, "\x00")
	head := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(8+len(fields))), protocol) //nolint:gosec // names are short
	if _, err := conn.Write(append(head, fields...)); err != nil {
		return err
	}
	if err = readGreeting(bufio.NewReader(io.LimitReader(conn, maxFileSize))); err == nil {
		_, _ = conn.Write([]byte("X\x00\x00\x00\x04")) // the farewell only keeps a line out of the server's log
	}
	return err
}

// readGreeting reads the server's messages up to the end of a login.
func readGreeting(r io.Reader) error {
	for accepted := false; ; {
		var head struct {
			Kind   byte
			Length uint32 // it counts itself
		}
		if err := binary.Read(r, binary.BigEndian, &head); err != nil {
			return err
		}
		body, err := io.ReadAll(io.LimitReader(r, int64(head.Length)-4))
		if err != nil {
			return err
		}
		switch head.Kind {
		case 'Z':
			return nil
		case 'R':
			if accepted = string(body) == "\x00\x00\x00\x00"; !accepted {
				return errWantsPassword
			}
		case 'E':
			fields := map[byte]string{}
			for field := range strings.SplitSeq(string(body), "\x00") {
				if field != "" {
					fields[field[0]] = strings.ToValidUTF8(field[1:], "?")
				}
			}
			return &complaint{state: fields['C'], source: fields['F'], routine: fields['R'], message: fields['M'], early: !accepted}
		}
	}
}
