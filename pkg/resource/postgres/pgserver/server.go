package pgserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// setpriv changes the user without a PAM session, which would cost time and fill the system's log.
const setpriv = "/usr/bin/setpriv"

const (
	connectTimeout = "PGCONNECT_TIMEOUT=5"
	queryLimit     = 20 * time.Second
	// checkpointLimit is long, because a checkpoint writes all changed pages.
	checkpointLimit = 30 * time.Minute
	// oldestVersion has standby.signal.
	oldestVersion = 12
)

var password = regexp.MustCompile(`\bpassword\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(\S+))`)

// A Server runs PostgreSQL's programs for one application, as the database's user.
type Server struct {
	Layout
	Runner  *executor.Runner
	Scope   executor.Scope
	Session *Session
}

// Dir returns the data directory.
func (l Layout) Dir() Directory { return Directory(l.Data) }

// Check returns what this machine lacks for the server. A missing data directory is no fault: it will be copied.
func (l Layout) Check() error {
	var errs []error
	for _, path := range []string{setpriv, l.pgctl(), l.psqlProgram()} {
		if _, err := os.Stat(path); err != nil {
			errs = append(errs, &executor.MissingError{Path: path, Err: fmt.Errorf("%s is not installed here", path)})
		}
	}
	if _, err := l.account(); err != nil {
		errs = append(errs, err)
	}
	if v, err := strconv.ParseFloat(l.Version(), 64); err == nil && v < oldestVersion {
		errs = append(errs, fmt.Errorf("%s is of PostgreSQL %s, but a promotable application needs %d or later", l.Data, l.Version(), oldestVersion))
	}
	return errors.Join(errs...)
}

func (l Layout) account() (users.Account, error) {
	u, err := users.System.ByName(context.Background(), users.User, l.User)
	if err != nil {
		return u, fmt.Errorf("look up the database's %w; on this node, try: %s", err, users.Command(users.User, l.User))
	}
	if u.ID == 0 {
		return u, fmt.Errorf("PostgreSQL does not run as %s", l.User)
	}
	return u, nil
}

// asUser returns a command that runs c as the database's user.
func (l Layout) asUser(c executor.Command) (executor.Command, error) {
	u, err := l.account()
	if err != nil {
		return c, err
	}
	// With --init-groups, setpriv would ask the directory of users itself, without a time limit.
	ids, _ := users.System.Groups(context.Background(), u) // the local ones remain
	var groups []string
	for _, id := range ids {
		groups = append(groups, strconv.Itoa(id))
	}
	c.Args = slices.Concat([]string{"--reuid", strconv.Itoa(u.ID), "--regid", strconv.Itoa(u.Group), "--groups", strings.Join(groups, ","), "--"},
		l.withLibraries(c.Path), c.Args)
	c.Path, c.Trusted = setpriv, true
	c.Env = slices.Concat(c.Env, []string{"HOME=" + u.Home, "USER=" + u.Name, "LOGNAME=" + u.Name, connectTimeout})
	return c, nil
}

// withLibraries sets pglibs only after the change of user, because that user may own the directory.
func (l Layout) withLibraries(program string) []string {
	if libs := l.Params["pglibs"]; libs != "" {
		return []string{"/usr/bin/env", "LD_LIBRARY_PATH=" + libs, program}
	}
	return []string{program}
}

func (s Server) outcome(ctx context.Context, c executor.Command) executor.Outcome {
	c, err := s.asUser(c)
	if err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	c.Scope = s.Scope
	return s.Runner.Run(ctx, c)
}

// run runs c.Path as the database's user, and returns its output.
func (s Server) run(ctx context.Context, c executor.Command) (string, error) {
	o := s.outcome(ctx, c)
	if o.Err != nil && o.Exit > 0 && o.LastLine() != "" {
		return "", errors.New(firstError(o))
	}
	return strings.TrimSpace(o.Output), o.Err
}

// firstError quotes the line that names the cause. PostgreSQL's programs follow it with hints.
func firstError(o executor.Outcome) string {
	for _, line := range slices.Backward(strings.Split(o.Output, "\n")) {
		if severe.MatchString(line) {
			return executor.Outcome{Output: line}.Quoted()
		}
	}
	return o.Quoted()
}

var severe = regexp.MustCompile(`\b(error|ERROR|FATAL|PANIC):`)

// source returns the connection string for the primary, and the variable for a password that was part of it.
func (l Layout) source() (conninfo string, env []string) {
	if m := password.FindStringSubmatch(l.Primary); m != nil {
		env = []string{"PGPASSWORD=" + unescape.Replace(m[1]) + m[2]}
	}
	return password.ReplaceAllString(l.Primary, "") + " dbname=postgres", env
}

// askPrimary asks the primary, over a replication connection or an ordinary one.
func (s Server) askPrimary(ctx context.Context, replication bool, statement string) (string, error) {
	return s.run(ctx, s.primaryQuery(replication, "-c", statement))
}

// primaryQuery returns a psql that connects to the primary.
func (l Layout) primaryQuery(replication bool, args ...string) executor.Command {
	conninfo, env := l.source()
	conninfo += " replication=" + strconv.FormatBool(replication) + " application_name=holdfast options='-c client_min_messages=error " +
		l.withoutTimeouts() + "'"
	return executor.Command{Op: "query", Path: l.psqlProgram(), Args: append([]string{"-XAtqw", "-d", conninfo}, args...), Env: env,
		Timeout: queryLimit, Unrecorded: true}
}

// LastError returns the last fatal message in the server's log with its detail, or "".
func (l Layout) LastError() string {
	const tail = 16 << 10
	f, err := safepath.OpenRegular(l.Log)
	if err != nil {
		return ""
	}
	defer f.Close()
	_, _ = f.Seek(-tail, io.SeekEnd) // a shorter file is read from its beginning
	text, _ := io.ReadAll(io.LimitReader(f, tail))
	next := ""
	for _, line := range slices.Backward(strings.Split(string(text), "\n")) {
		if m := fatal.FindStringSubmatch(line); m != nil && !strings.HasPrefix(m[1], "the database system is") {
			if _, detail, ok := strings.Cut(next, "DETAIL:"); ok {
				m[1] += ": " + strings.TrimSpace(detail)
			}
			return executor.Outcome{Output: m[1]}.LastLine()
		}
		next = line
	}
	return ""
}

var fatal = regexp.MustCompile(`(?:FATAL|PANIC): +(.*)`)
