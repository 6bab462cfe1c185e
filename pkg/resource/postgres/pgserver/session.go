package pgserver

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	// idleLimit ends a session that nobody uses, because it would hold up an administrator's smart shutdown.
	idleLimit = 15 * time.Second
	// loginPause keeps refused logins from filling the server's log.
	loginPause = time.Second
	endMark    = "holdfast-end "
	succeeded  = "00000"
)

// sessionSetup uses SET, which leaves the configured values visible in pg_settings.reset_val. A standby refuses
// every query at the isolation level serializable. Older versions do not know all the timeouts.
const sessionSetup = `set statement_timeout = 0; set search_path = pg_catalog; set client_min_messages = error;
	set log_statement = none; set log_min_duration_statement = -1; set log_duration = off; set jit = off;
	set standard_conforming_strings = on; set default_transaction_isolation = 'read committed'; set extra_float_digits = 1;
	select set_config(name, '0', false) from pg_settings where name ~ '^(transaction|lock|idle_.*session)_timeout$'; select pg_backend_pid()`

// ErrNoLogin means that no session could be opened. The server may serve its clients all the same.
var ErrNoLogin = errors.New("the login has failed")

// TimedOut reports whether a login or a query got no answer in time, rather than a refusal. The words are libpq's own.
func TimedOut(err error) bool {
	return errors.Is(err, executor.ErrTimeout) || err != nil && strings.Contains(err.Error(), "timeout expired")
}

// A Session is a lasting connection to this node's server. It makes frequent queries cheap, and goes on working when
// the server is full or its access rules change. It is a psql of the database's user, so root opens no socket that this
// user has named.
type Session struct {
	turn chan struct{} // guards the rest
	link *link
	idle *time.Timer

	refusal   error
	refusedAt time.Time
	refusedBy int // the postmaster
}

// NewSession returns a session that connects when it is first used.
func NewSession() *Session { return &Session{turn: make(chan struct{}, 1)} }

// Close ends the connection after the running query. The next query opens another.
func (c *Session) Close() {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	if c.link != nil {
		c.link.close()
	}
}

// query returns the output of statements on this node's server. If ctx ends, the session stays usable.
func (s Server) query(ctx context.Context, limit time.Duration, statements string) (string, error) {
	c := s.Session
	select {
	case c.turn <- struct{}{}:
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	return AwaitGuarded(ctx, func() (string, error) {
		ended := false
		defer func() { <-c.turn }()
		defer func() {
			if !ended && c.link != nil { // after a panic, the next query could get this one's answer
				c.link.close()
			}
		}()
		if c.idle != nil {
			c.idle.Stop()
		}
		out, err := c.exchange(ctx, s.Layout, limit, statements)
		c.idle, ended = time.AfterFunc(idleLimit, GuardPanic(ctx, c.Close)), true
		return out, err
	})
}

// closeSoon is Close without the wait.
func (c *Session) closeSoon(ctx context.Context) { go GuardPanic(ctx, c.Close)() }

// queryAside uses a connection of its own, so that it neither holds up the lasting one nor profits from it.
func (s Server) queryAside(ctx context.Context, limit time.Duration, statements string) (string, error) {
	s.Session = NewSession()
	defer s.Session.closeSoon(ctx)
	return s.query(ctx, limit, statements)
}

func (c *Session) exchange(ctx context.Context, l Layout, limit time.Duration, statements string) (string, error) {
	if c.link != nil && !c.link.closed {
		if out, err := c.link.exchange(limit, statements); !c.link.closed || errors.Is(err, executor.ErrTimeout) {
			return out, err
		}
	}
	sight, _ := l.Dir().Look()
	if c.refusal == nil || sight.PID != c.refusedBy || time.Since(c.refusedAt) >= loginPause {
		c.link, c.refusal = l.connect(ctx, sight)
		c.refusedAt, c.refusedBy = time.Now(), sight.PID
	}
	if c.refusal != nil {
		return "", fmt.Errorf("%w: %w", ErrNoLogin, c.refusal)
	}
	return c.link.exchange(limit, statements)
}

// routes lists the ways to the running server, as variables for its client programs. The last one uses the password of
// the standbys, which .pgpass has under the primary's name.
func (l Layout) routes(s Sight) [][]string {
	common := []string{"PGPORT=" + cmp.Or(s.Port, l.Port), "PGUSER=" + l.User, "PGDATABASE=" + cmp.Or(l.database, maintenance), "PGAPPNAME=holdfast"}
	address := l.ownAddress(s)
	local := slices.Concat(common, []string{"PGHOST=" + cmp.Or(l.Defined["pghost"], s.Socket, address)})
	if secret := l.Params["monitor_password"]; secret != "" {
		local = append(local, "PGPASSWORD="+secret)
	}
	out := [][]string{local}
	if database := l.Params["pgdb"]; database != "" && database != maintenance && l.database == "" {
		out = append(out, slices.Concat(local, []string{"PGDATABASE=" + database}))
	}
	if _, secret := l.source(); address != "" {
		out = append(out, slices.Concat(common, secret, []string{"PGHOSTADDR=" + address, "PGHOST=" + connectionValue(l.Primary, "host")}))
	}
	return out
}

// connect returns the error of the first route if none works.
func (l Layout) connect(ctx context.Context, s Sight) (_ *link, first error) {
	for _, route := range l.routes(s) {
		k, err := l.startLink(ctx, route)
		if err != nil {
			return nil, err
		}
		out, err := k.exchange(queryLimit, sessionSetup)
		if pid, _ := strconv.Atoi(lastLine(out)); err == nil && l.Dir().Runs(pid) {
			return k, nil
		}
		k.close()
		first = cmp.Or(first, err, fmt.Errorf("another server than that of %s answers", l.Data))
	}
	return nil, first
}

// A link is one run of psql.
type link struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    io.Closer
	lines  *bufio.Scanner
	closed bool
	guard  func(func()) func()
}

func (l Layout) startLink(ctx context.Context, route []string) (*link, error) {
	c, err := l.asUser(executor.Command{Path: "/bin/sh", Args: []string{"-c", `exec "$0" -XAtqw 2>&1`, l.psqlProgram()}, Env: route})
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(c.Path, c.Args...)
	cmd.Env, cmd.Dir, cmd.SysProcAttr = append(c.Env, "PATH=/usr/bin:/bin"), "/", &syscall.SysProcAttr{Setsid: true}
	in, out, err := host.StartPiped(context.Background(), cmd)
	if err != nil {
		return nil, err
	}
	k := &link{cmd: cmd, in: in, out: out, lines: bufio.NewScanner(out), guard: func(f func()) func() { return GuardPanic(ctx, f) }}
	k.lines.Buffer(nil, maxFileSize)
	return k, nil
}

func (l Layout) psqlProgram() string { return cmp.Or(l.Params["psql"], filepath.Join(l.Bin, "psql")) }

// exchange fails if the last of the statements does.
func (k *link) exchange(limit time.Duration, statements string) (string, error) {
	overdue := time.AfterFunc(limit, k.guard(func() { k.in.Close(); k.out.Close() }))
	defer overdue.Stop()
	fmt.Fprintf(k.in, "%s;\n\\echo %s:SQLSTATE\n", statements, endMark) // if psql has exited, its output says why
	var text strings.Builder
	for text.Len() < maxFileSize && k.lines.Scan() {
		switch state, ends := strings.CutPrefix(k.lines.Text(), endMark); {
		case ends && state == succeeded:
			return strings.TrimSpace(text.String()), nil
		case ends:
			return "", &complaint{state: state, message: firstError(executor.Outcome{Output: text.String()})}
		}
		text.WriteString(k.lines.Text() + "\n")
	}
	if k.close(); !overdue.Stop() {
		return "", fmt.Errorf("the query %w after %s", executor.ErrTimeout, limit)
	}
	return "", errors.New(cmp.Or(firstError(executor.Outcome{Output: text.String()}), "psql has exited"))
}

func (k *link) close() {
	if k.closed {
		return
	}
	k.closed = true
	k.in.Close()
	kill := time.AfterFunc(time.Second, k.guard(func() { _ = k.cmd.Process.Kill() }))
	go k.guard(func() {
		_ = k.cmd.Wait()
		kill.Stop()
	})()
}

// Login returns nil if a new connection works.
func (s Server) Login(ctx context.Context) error {
	_, err := s.queryAside(ctx, queryLimit, "select 1")
	return err
}

// Answers reports whether the server takes requests for connections, even if it then refuses this user.
func (s Server) Answers(ctx context.Context) (bool, error) {
	const rejects, silent = 1, 2
	sight, _ := s.Dir().Look()
	for _, route := range s.routes(sight) {
		o := s.outcome(ctx, executor.Command{Op: "ping", Path: filepath.Join(s.Bin, "pg_isready"), Env: route, Timeout: queryLimit, Unrecorded: true})
		if o.Exit != rejects && o.Exit != silent {
			return o.Err == nil, o.Err
		}
	}
	return false, nil
}

// RunMonitorSQL runs the administrator's own test, if there is one.
func (s Server) RunMonitorSQL(ctx context.Context) error {
	const noConnection = 2
	if s.Params["monitor_sql"] == "" {
		return nil
	}
	sight, _ := s.Dir().Look()
	o := s.outcome(ctx, executor.Command{Op: "query", Path: s.psqlProgram(), Env: s.routes(sight)[0], Timeout: queryLimit, Unrecorded: true,
		Args: []string{"-XAtqw", "-U", cmp.Or(s.Params["monitor_user"], s.User), "-d", cmp.Or(s.Params["pgdb"], "template1"), "-c", s.Params["monitor_sql"]}})
	switch {
	case o.Exit == noConnection:
		return fmt.Errorf("%w: %s", ErrNoLogin, firstError(o))
	case o.Exit > 0:
		return fmt.Errorf("monitor_sql: %s", firstError(o))
	}
	return o.Err
}
