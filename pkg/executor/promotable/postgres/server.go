package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// setpriv changes the user without a PAM session, which would cost time and fill the system's log.
const setpriv = "/usr/bin/setpriv"

const (
	queryLimit = 20 * time.Second
	// checkpointLimit is long, because a checkpoint writes all changed pages.
	checkpointLimit = 30 * time.Minute
	// oldestVersion has standby.signal.
	oldestVersion = 12
)

var password = regexp.MustCompile(`\bpassword\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(\S+))`)

// A Server runs PostgreSQL's programs for one application, as the database's user.
type Server struct {
	Layout
	Runner *executor.Runner
	Scope  executor.Scope
}

// Dir returns the data directory.
func (l Layout) Dir() Directory { return Directory(l.Data) }

// Check returns what this machine lacks for the server. A missing data directory is no fault: it will be copied.
func (l Layout) Check() error {
	var errs []error
	for _, path := range []string{setpriv, filepath.Join(l.Bin, "pg_ctl"), filepath.Join(l.Bin, "psql")} {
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

func (l Layout) account() (*user.User, error) {
	u, err := user.Lookup(l.User)
	if err != nil {
		return nil, fmt.Errorf("the database's user %s is not in /etc/passwd", l.User)
	}
	if u.Uid == "0" {
		return nil, fmt.Errorf("PostgreSQL does not run as %s", l.User)
	}
	return u, nil
}

// Home returns the home directory of the database's user.
func (l Layout) Home() string {
	if u, err := l.account(); err == nil {
		return u.HomeDir
	}
	return "/"
}

// Prepare creates the directories that the server and its repair need.
func (l Layout) Prepare() error {
	u, err := l.account()
	if err != nil {
		return err
	}
	uid, _ := strconv.Atoi(u.Uid)
	gid, _ := strconv.Atoi(u.Gid)
	dirs := map[string]fs.FileMode{l.Data: 0o700, l.Work(): 0o700}
	if filepath.IsAbs(l.Host) {
		dirs[l.Host] = 0o755
	}
	for dir, mode := range dirs {
		if err := makeDirectory(dir, mode, uid, gid); err != nil {
			return err
		}
	}
	return nil
}

func makeDirectory(dir string, mode fs.FileMode, uid, gid int) error {
	if exists(dir) {
		return nil
	}
	if err := os.Mkdir(dir, mode); err != nil {
		return err
	}
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return errors.Join(f.Chown(uid, gid), f.Chmod(mode))
}

// run runs c.Path as the database's user, and returns its output.
func (s Server) run(ctx context.Context, c executor.Command) (string, error) {
	u, err := s.account()
	if err != nil {
		return "", err
	}
	c.Args = slices.Concat([]string{"--reuid", u.Uid, "--regid", u.Gid, "--init-groups", "--", c.Path}, c.Args)
	c.Path, c.Scope, c.Trusted = setpriv, s.Scope, true
	c.Env = append(c.Env, "HOME="+u.HomeDir, "USER="+u.Username, "LOGNAME="+u.Username, "PGCONNECT_TIMEOUT=5")
	if libs := s.Params["pglibs"]; libs != "" {
		c.Env = append(c.Env, "LD_LIBRARY_PATH="+libs)
	}
	o := s.Runner.Run(ctx, c)
	if o.Err != nil && o.Exit > 0 && o.LastLine() != "" {
		return "", errors.New(firstError(o))
	}
	return strings.TrimSpace(o.Output), o.Err
}

// firstError returns the line that names the cause. PostgreSQL's programs follow it with hints.
func firstError(o executor.Outcome) string {
	for _, line := range slices.Backward(strings.Split(o.Output, "\n")) {
		if severe.MatchString(line) {
			return executor.Outcome{Output: line}.LastLine()
		}
	}
	return o.LastLine()
}

var severe = regexp.MustCompile(`\b(error|ERROR|FATAL|PANIC):`)

// psql runs statements, and returns their rows with "|" between the columns.
func (s Server) psql(ctx context.Context, limit time.Duration, env []string, conninfo string, statements ...string) (string, error) {
	args := []string{"-XAtqw", "-v", "ON_ERROR_STOP=1", "-d", conninfo + " application_name=holdfast options='-c client_min_messages=error -c statement_timeout=0'"}
	for _, sql := range statements {
		args = append(args, "-c", sql)
	}
	return s.run(ctx, executor.Command{Op: "query", Path: filepath.Join(s.Bin, "psql"), Args: args, Env: env, Timeout: limit, Unrecorded: true})
}

// query asks this node's server.
func (s Server) query(ctx context.Context, limit time.Duration, statements ...string) (string, error) {
	env := []string{"PGHOST=" + s.Host, "PGPORT=" + s.Port, "PGUSER=" + s.User, "PGDATABASE=" + cmp.Or(s.Params["pgdb"], "postgres")}
	if secret := s.Params["monitor_password"]; secret != "" {
		env = append(env, "PGPASSWORD="+secret)
	}
	return s.psql(ctx, limit, env, "", statements...)
}

// source returns the connection string for the primary, and the variable for a password that was part of it.
func (l Layout) source() (conninfo string, env []string) {
	if m := password.FindStringSubmatch(l.Primary); m != nil {
		env = []string{"PGPASSWORD=" + unescape.Replace(m[1]) + m[2]}
	}
	return password.ReplaceAllString(l.Primary, "") + " dbname=postgres", env
}

// askPrimary asks the primary, over a replication connection or an ordinary one.
func (s Server) askPrimary(ctx context.Context, replication bool, statement string) (string, error) {
	conninfo, env := s.source()
	return s.psql(ctx, queryLimit, env, conninfo+" replication="+strconv.FormatBool(replication), statement)
}

// LastError returns the last fatal message in the server's log with its detail, or "".
func (l Layout) LastError() string {
	const tail = 16 << 10
	f, err := os.OpenFile(l.Log, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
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
