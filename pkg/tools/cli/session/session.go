package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// An Env is the environment of a command. A field's zero value selects the default.
type Env struct {
	Name     string // as the binary was called: clmgr, clRGinfo, ...
	Stdin    io.Reader
	Stdout   io.Writer
	Stderr   io.Writer
	Getenv   func(string) string
	Location *time.Location // of the times printed
	// Terminal says that Stderr is a terminal: waiting then shows one live line instead of one line for each change.
	Terminal bool
	Width    int // of that terminal, or wherever Stderr is shown; 0 if unknown
	// Columns is the width of the terminal on Stdout. It is 0 for a pipe or a file, where lines stay whole and have no
	// colour.
	Columns int
	Version string
	// LogDir is where `view log` finds the logs and where calls are recorded. If empty, the system's directory is used.
	LogDir string
	// Simulate runs a scenario file or, live, runs steps against the running cluster's definition and state. It writes
	// its report and returns the exit status. It is nil if not built in.
	Simulate func(ctx context.Context, s Simulation) int
	// Drill simulates the death of each node of the running cluster. It is nil if not built in.
	Drill func(ctx context.Context, c *client.Client) ([]simulate.Loss, error)
	// Smit shows full-screen menus and returns the exit status. It is nil if not built in.
	Smit func(ctx context.Context, m Menus) int
	// Confirm tells the user the consequence and asks whether to continue. If it is nil, the answer is read from Stdin,
	// provided there is a Terminal.
	Confirm func(consequence string) bool
	// Witnesses returns the sockets of the witnesses that run on this machine. It may be nil.
	Witnesses func() []string

	Hopeless, Calmness time.Duration // see the constants; tests use shorter times
	Glass              func(ctx context.Context, e Env, args []string) (status int, complaint string)
	Lookup             func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Dial               func(context.Context) (net.Conn, error) // as in client.Where
}

// A Simulation holds the arguments of `clmgr simulate`.
type Simulation struct {
	File   string   // "-" is standard input
	Steps  []string // the steps after the file
	JSON   bool
	Live   []string // with --live: the steps, as "crash node1"; File is empty then
	Client *client.Client
	Stdin  io.Reader
	Stdout io.Writer
	Stderr io.Writer
}

// A Session is one call of a command.
type Session struct {
	*Command
	Env    Env
	Out    io.Writer
	Client *client.Client
	Before *api.Status // the status before a change of the definition
	Live   bool        // this change is never staged
	Staged bool        // this change was staged
	// Subject is what the command is about.
	Subject Subject
	// Amend, if it is set, runs a command's change of the definition, and adds its own before or after it.
	Amend func(d *cluster.Definition, change func(*cluster.Definition) error) error
	// Foreign counts the PowerHA attributes that were accepted without effect.
	Foreign int
	// Began is the time from which the timeout counts.
	Began time.Time
	// At and Until are the times of the command's request; see TakeTimes.
	At, Until time.Time
	// Base, if it is set, is the only Edition of the definition that may be changed.
	Base string
	// Waiting, if it is set, gets the progress in place of the standard error.
	Waiting io.Writer
	// Planned, if it is set, gets what --plan would print for a change of the definition.
	Planned func(api.Diff)

	previewed bool // the preview of the next request has been asked for
	// lastRead spares a command that reads the definition twice the second decoding.
	lastRead *cluster.Definition
	lastText string
}

// Filled returns e with defaults in its empty fields.
func (e Env) Filled() Env {
	if e.Stdin == nil {
		e.Stdin = os.Stdin
	}
	if e.Stdout == nil {
		e.Stdout = os.Stdout
	}
	if e.Stderr == nil {
		e.Stderr = os.Stderr
	}
	if e.Getenv == nil {
		e.Getenv = os.Getenv
	}
	if e.Location == nil {
		e.Location = time.Local
	}
	if e.Lookup == nil {
		e.Lookup = net.DefaultResolver.LookupNetIP
	}
	if e.Glass == nil {
		e.Glass = runGlass
	}
	if e.Hopeless == 0 {
		e.Hopeless = goal.Hopeless
	}
	if e.Calmness == 0 {
		e.Calmness = goal.Calmness
	}
	if e.LogDir == "" {
		e.LogDir = "/var/log/holdfast"
		if runtime.GOOS == "aix" {
			e.LogDir = "/var/hacmp"
		}
	}
	return e
}

// YAML returns an environment whose JSON output is converted to YAML when the returned function is called. Standard
// error is not buffered, because it may carry a prompt.
func (e Env) YAML() (Env, func()) {
	var out bytes.Buffer
	to := e.Stdout
	e.Stdout = &out
	return e, func() { _ = config.WriteYAML(to, out.Bytes()) } // as with other formats, a closed output cannot be reported
}

// ToolName maps the name of the binary, without directory and suffix, to that of a tool.
func ToolName(argv0 string) string {
	return strings.ToLower(strings.TrimSuffix(filepath.Base(argv0), ".exe"))
}

// New creates the session for one call.
func New(env Env, c *Command) *Session {
	where := client.Where{Socket: c.Socket, Connect: c.Connect, Access: c.Access, Getenv: env.Getenv, Dial: env.Dial}
	s := &Session{Command: c, Env: env, Out: env.Stdout, Began: time.Now()}
	where.Tell = func(text string) { s.Warn("%s", text) }
	s.Client = client.Open(where)
	if c.Form == FormText {
		s.Out, s.Env.Stderr = env.Screens()
	}
	return s
}

// Report prints an error, prefixing each line with the marker that scripts look for, and returns its exit status.
func (s *Session) Report(err error) int {
	s.flush()
	if err == nil {
		return exit.OK
	}
	status := exit.StatusOf(err)
	if errors.Is(err, exit.ErrSilent) {
		return status
	}
	if s.Form == FormJSON {
		out := ErrorOutput{Error: s.withoutSecrets(err.Error()), Status: status, Code: exit.CodeOf(err)}
		if e, ok := errors.AsType[*api.Error](err); ok {
			for _, f := range e.Faults {
				f.Message = s.withoutSecrets(f.Message)
				out.Faults = append(out.Faults, f)
			}
		}
		var text bytes.Buffer
		_ = console.WriteJSON(&text, out)
		if s.YAML {
			_ = config.WriteYAML(s.Env.Stderr, text.Bytes())
		} else {
			_, _ = s.Env.Stderr.Write(text.Bytes())
		}
		return status
	}
	for line := range strings.SplitSeq(strings.TrimRight(s.withoutSecrets(err.Error()), "\n"), "\n") {
		fmt.Fprintf(s.Env.Stderr, "ERROR: %s\n", console.Printable(line))
	}
	if u, ok := errors.AsType[*client.UnreachableError](err); ok && s.Env.Terminal && u.NeverSent() && !s.Client.OverNetwork() && !errors.Is(err, fs.ErrPermission) {
		fmt.Fprintln(s.Env.Stderr, DaemonHint(runtime.GOOS, s.Env.LogDir))
	}
	return status
}

// withoutSecrets masks the secrets among the values that a refusal quotes, such as a key that was typed by mistake.
func (s *Session) withoutSecrets(text string) string {
	for _, a := range s.Set {
		if masked := cluster.MaskedValue(a.Value); masked != a.Value {
			text = strings.ReplaceAll(text, a.Value, masked)
		}
	}
	return text
}

// DaemonHint says where to look when the daemon does not run.
func DaemonHint(system, logDir string) string {
	status := "systemctl status holdfast"
	if system == "aix" {
		status = "lssrc -s holdfast"
	}
	return "To find the cause, run: " + status + "; the log is " + filepath.Join(logDir, "log", "clstrmgr.debug")
}

// Warn prints a sentence that does not change the status.
func (s *Session) Warn(format string, args ...any) {
	fmt.Fprintln(s.Env.Stderr, "WARNING: "+console.Printable(fmt.Sprintf(format, args...)))
}

// UserName returns the name of the calling user, for the record of calls.
func UserName() string { return users.Current() }

// Plain disables colours, for text that only explains states and reports no problem.
func (s *Session) Plain() {
	if w, ok := s.Out.(*console.Screen); ok {
		w.Colour = false
	}
}

// Forms describe an operation's input, for a program that prompts for it field by field (pkg/tools/smit). Like the parser,
// help and completion, they are generated from the tables, so no menu can offer an attribute that clmgr lacks.

// Menus is one call of clmgr smit, or of clsmit.
type Menus struct {
	Env  Env      // for the commands that are run; reaches the same daemon as this call
	Path []string // the fast path: the words after smit
	// Settings is the prefix for a command that is run elsewhere and would otherwise ask another daemon: env, followed
	// by NAME=VALUE pairs. env is needed because a shell does not treat quoted pairs as assignments.
	Settings []string
}

// ErrNoCluster is the answer on a node without a cluster.
func ErrNoCluster() error {
	return api.Errorf(api.CodeNotConfigured,
		"this node does not belong to a cluster yet. Create one with clmgr add cluster, or join one with clmgr join cluster")
}

// ErrorOutput is the answer of a failed command in JSON.
type ErrorOutput struct {
	Error  string      `json:"error"`
	Status int         `json:"status"` // the exit status
	Code   api.Code    `json:"code"`
	Faults []api.Fault `json:"faults,omitempty"`
}

// Notice prints information for people that programs do not need.
func (s *Session) Notice(format string, args ...any) {
	fmt.Fprintln(s.Env.Stderr, "NOTICE: "+console.Printable(fmt.Sprintf(format, args...)))
}

// Wrap breaks a text into lines of at most n characters, if the output is a pipe or a file. On a terminal it stays one
// line, which the screen wraps at the terminal's width.
func (s *Session) Wrap(text string, n int) []string { return console.WrapFor(s.Out, text, n) }

// Unfold rejoins the lines of a report that was wrapped for files (reportText) if it is shown on a terminal, which
// wraps them at its own width.
func (s *Session) Unfold(report string) string {
	if _, ok := s.Out.(*console.Screen); !ok {
		return report
	}
	return foldedLine.ReplaceAllString(report, " $1")
}

// foldedLine matches a continuation of a "why: " or "fix: " line that starts with neither.
var foldedLine = regexp.MustCompile(`\n {15}([^\sfw]|f[^i]|fi[^x]|fix[^:]|w[^h]|wh[^y]|why[^:])`)

// Verbatim is for output that is a file or belongs to another program: no line is broken and nothing coloured, not even on a terminal.
func (s *Session) Verbatim() { s.Out = s.Env.Stdout }

// Screens returns the outputs for people, each wrapped in a Screen if it is a terminal.
func (e Env) Screens() (stdout, stderr io.Writer) {
	stdout, stderr = e.Stdout, e.Stderr
	colour := console.Coloured(e.Getenv)
	var out *console.Screen
	if e.Columns > 0 {
		out = console.NewScreen(stdout, e.Columns, colour)
		stdout = out
	}
	if e.Terminal && e.Width > 0 {
		err := console.NewScreen(stderr, e.Width, colour)
		err.Prompts, err.Before = true, out
		stderr = err
	}
	return stdout, stderr
}

// flush writes any final output that lacks a newline.
func (s *Session) flush() {
	if w, ok := s.Out.(*console.Screen); ok {
		_ = w.Flush() // a closed terminal cannot be reported
	}
}

// Quiet returns a session for a step of a command. It has no assignments, and does not print its result.
func (s *Session) Quiet() *Session {
	quiet, c := *s, *s.Command
	c.Form, c.Set, c.NoWait = FormText, nil, false
	quiet.Command, quiet.Out, quiet.Amend = &c, io.Discard, nil
	return &quiet
}
