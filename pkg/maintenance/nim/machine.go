package nim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Kinds of errors. Unless noted otherwise, an operation was attempted and failed.
var (
	// ErrNoNIM means that this machine has no NIM commands.
	ErrNoNIM = errors.New("this machine is neither a NIM master nor a NIM client. Run the command on the NIM master")
	// ErrNotMaster means that only the master can perform the operation.
	ErrNotMaster = errors.New("this machine is a NIM client. Run the command on the NIM master")

	ErrInput    = errors.New("bad input")      // nothing was done
	ErrNotFound = errors.New("no such object") // nothing was done
	ErrInUse    = errors.New("in use")         // nothing was done
)

// A refusal is an error of one of these kinds. Its text is the complete message.
type refusal struct {
	text string
	kind error
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.kind }

func because(kind error, format string, args ...any) error {
	return &refusal{fmt.Sprintf(format, args...), kind}
}

func bad(format string, args ...any) error { return because(ErrInput, format, args...) }

// commandDirs are the directories that hold AIX's commands.
var commandDirs = []string{"/usr/sbin", "/usr/bin", "/sbin"}

// Options say how commands are run. Runner is required.
type Options struct {
	Runner interface {
		Run(ctx context.Context, c executor.Command) executor.Outcome
	}
	CommandDir string // the only directory searched for commands; AIX's own if empty
	Root       string // optional prefix for /dev, /etc and /tftpboot
	// Patience is how long to wait for an object that another operation is using (2 minutes), and Pace is the retry
	// interval (5 s).
	Patience, Pace time.Duration
	Answer         time.Duration // timeout for each of three TFTP attempts (2 s)
	// Reach returns the address for a port on a host. If nil, the port is used directly.
	Reach func(host string, port int) string
	// Tell is called with a description of what is being waited for. It may be nil.
	Tell func(sentence string)
}

// A Machine is this machine, as NIM sees it. It is safe for concurrent use.
type Machine struct{ o Options }

// New returns a Machine.
func New(o Options) *Machine {
	o.Patience = cmp.Or(o.Patience, 2*time.Minute)
	o.Pace = cmp.Or(o.Pace, 5*time.Second)
	o.Answer = cmp.Or(o.Answer, 2*time.Second)
	if o.Reach == nil {
		o.Reach = func(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
	}
	if o.Tell == nil {
		o.Tell = func(string) {}
	}
	return &Machine{o}
}

// find looks up a command. It returns "" if the command is not on this machine.
func (m *Machine) find(name string) string {
	dirs := commandDirs
	if m.o.CommandDir != "" {
		dirs = []string{m.o.CommandDir}
	}
	for _, d := range dirs {
		path := filepath.Join(d, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return path
		}
	}
	return ""
}

// IsMaster reports whether this machine is a NIM master. Only a master has the command nim (IBM: it is in bos.sysmgt.nim.master, a client
// has nimclient).
func (m *Machine) IsMaster() bool { return m.find("nim") != "" && m.find("lsnim") != "" }

// NeedMaster returns an error unless this machine is a master.
func (m *Machine) NeedMaster() error {
	switch {
	case m.IsMaster():
		return nil
	case m.find("nimclient") != "":
		return ErrNotMaster
	}
	return ErrNoNIM
}

// Timeouts for read-only commands and for commands that make changes. Building a SPOT takes an hour on a slow disk.
const (
	lookTimeout = time.Minute
	workTimeout = 6 * time.Hour
)

func (m *Machine) run(ctx context.Context, timeout time.Duration, name string, args ...string) executor.Outcome {
	path := m.find(name)
	if path == "" {
		return executor.Outcome{Exit: -1, Err: fmt.Errorf("the command %s is not on this machine", name)}
	}
	defer interrupt.Protect()() // the runner stops the command, which may need undoing
	return m.o.Runner.Run(ctx, executor.Command{Scope: executor.Scope{Kind: "nim", Name: name}, Op: "nim", Path: path, Args: args, Trusted: true, Unrecorded: true,
		Timeout: timeout, KillSignal: 15, KillGrace: 10 * time.Second, OutputLimit: 4 << 20,
		Env: []string{"LANG=C", "LC_ALL=C", "PATH=/usr/bin:/etc:/usr/sbin:/usr/ucb:/sbin:/bin"}})
}

// query runs a read-only command and returns its output.
func (m *Machine) query(ctx context.Context, name string, args ...string) (string, error) {
	return m.output(ctx, lookTimeout, name, args)
}

// work runs a command that may take hours, and returns its output.
func (m *Machine) work(ctx context.Context, name string, args ...string) (string, error) {
	return m.output(ctx, workTimeout, name, args)
}

func (m *Machine) output(ctx context.Context, timeout time.Duration, name string, args []string) (string, error) {
	o := m.run(ctx, timeout, name, args...)
	if t := troubleOf(typed(name, args), o); t != nil {
		return o.Output, t
	}
	return o.Output, nil
}

// typed formats a command as a user would type it.
func typed(name string, args []string) string {
	out := name
	for _, a := range args {
		if strings.ContainsAny(a, " \t'\"") {
			a = strconv.Quote(a)
		}
		out += " " + a
	}
	return out
}

// Objects returns the named objects of the master, or all of them. On a client, it queries the master through nimclient
// -l, which takes lsnim's options (IBM: nimclient).
func (m *Machine) Objects(ctx context.Context, names ...string) ([]Object, error) {
	command, args := "lsnim", append([]string{"-l"}, names...)
	if !m.IsMaster() {
		if m.find("nimclient") == "" {
			return nil, ErrNoNIM
		}
		command, args = "nimclient", append([]string{"-l", "-l"}, names...)
	}
	// A listing quotes old errors, such as a client's err_info. So with status 0, a listing has failed only if it
	// starts with an error message.
	o := m.run(ctx, lookTimeout, command, args...)
	if first, _, _ := strings.Cut(strings.TrimSpace(o.Output), "\n"); o.Err != nil || !objectLine.MatchString(first) {
		if t := troubleOf(typed(command, args), o); t != nil {
			return nil, t
		}
	}
	return Parse(o.Output)
}

// object returns the named object, or nil if there is none.
func (m *Machine) object(ctx context.Context, name string) (*Object, error) {
	list, err := m.Objects(ctx, name)
	var t *Trouble
	if errors.As(err, &t) && t.ID == "0042-053" {
		return nil, nil
	}
	if err != nil || len(list) == 0 {
		return nil, err
	}
	return &list[0], nil
}

// operate runs nim, and retries for a while if another operation is using the object.
func (m *Machine) operate(ctx context.Context, args ...string) error {
	return m.patiently(ctx, "nim", args...)
}

func (m *Machine) patiently(ctx context.Context, name string, args ...string) error {
	waiting, stop := context.WithTimeout(ctx, m.o.Patience)
	defer stop()
	for {
		t := troubleOf(typed(name, args), m.run(ctx, workTimeout, name, args...))
		if t == nil {
			return nil
		}
		if !t.busy() {
			return t
		}
		m.o.Tell("waiting for another NIM operation: " + t.Text)
		if sleep.For(waiting, m.o.Pace) != nil {
			return t
		}
	}
}

// words formats attributes as arguments for nim.
func words(attrs []Attr) []string {
	var out []string
	for _, a := range attrs {
		if a.Value != "" {
			out = append(out, "-a", a.Name+"="+a.Value)
		}
	}
	return out
}

// cleanup returns a context for undoing changes, because the caller's context may have expired.
func cleanup(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Minute)
	context.AfterFunc(ctx, interrupt.Protect())
	return ctx, cancel
}
