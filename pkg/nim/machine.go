package nim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// Kinds of errors. Where nothing else is said, something was tried and has failed.
var (
	// ErrNoNIM says that this machine has no NIM commands.
	ErrNoNIM = errors.New("this machine is neither a NIM master nor a NIM client. Run the command on the NIM master")
	// ErrNotMaster says that only the master can do it.
	ErrNotMaster = errors.New("this machine is a NIM client. Run the command on the NIM master")

	ErrInput    = errors.New("bad input")      // nothing was done
	ErrNotFound = errors.New("no such object") // the same
	ErrInUse    = errors.New("in use")         // the same
)

// A refusal is an error of one of these kinds. Its text says all.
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

// commandDirs are where AIX has its commands.
var commandDirs = []string{"/usr/sbin", "/usr/bin", "/sbin"}

// Options say how commands are run. Runner is required.
type Options struct {
	Runner interface {
		Run(ctx context.Context, c executor.Command) executor.Outcome
	}
	CommandDir string // the only directory in which commands are looked for; empty: where AIX has them
	Root       string // stands before /dev, /etc and /tftpboot; empty: nothing
	// Patience is how long an object that another operation uses is waited for (2 minutes), and Pace how often it is tried again (5 s).
	Patience, Pace time.Duration
	Answer         time.Duration // how long an answer by TFTP is waited for, three times (2 s)
	// Reach is the address of a port of a host; nil: the port itself.
	Reach func(host string, port int) string
	// Tell hears what is waited for. Nil: nobody does.
	Tell func(sentence string)
}

// A Machine is this machine, as NIM sees it. Its methods may be called by any goroutine.
type Machine struct{ o Options }

// New makes a Machine.
func New(o Options) *Machine {
	if o.Patience == 0 {
		o.Patience = 2 * time.Minute
	}
	if o.Pace == 0 {
		o.Pace = 5 * time.Second
	}
	if o.Answer == 0 {
		o.Answer = 2 * time.Second
	}
	if o.Reach == nil {
		o.Reach = func(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
	}
	if o.Tell == nil {
		o.Tell = func(string) {}
	}
	return &Machine{o}
}

// find looks a command up; "": it is not on this machine.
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

// NeedMaster refuses what only a master can do.
func (m *Machine) NeedMaster() error {
	switch {
	case m.IsMaster():
		return nil
	case m.find("nimclient") != "":
		return ErrNotMaster
	}
	return ErrNoNIM
}

// Limits of commands that only look, and of those that work. A SPOT takes an hour on a slow disk.
const (
	lookTimeout = time.Minute
	workTimeout = 6 * time.Hour
)

func (m *Machine) run(ctx context.Context, timeout time.Duration, name string, args ...string) executor.Outcome {
	path := m.find(name)
	if path == "" {
		return executor.Outcome{Exit: -1, Err: fmt.Errorf("the command %s is not on this machine", name)}
	}
	return m.o.Runner.Run(ctx, executor.Command{Scope: executor.Scope{Kind: "nim", Name: name}, Op: "nim", Path: path, Args: args, Trusted: true, Unrecorded: true,
		Timeout: timeout, KillSignal: 15, KillGrace: 10 * time.Second, OutputLimit: 4 << 20,
		Env: []string{"LANG=C", "LC_ALL=C", "PATH=/usr/bin:/etc:/usr/sbin:/usr/ucb:/sbin:/bin"}})
}

// look runs a command that changes nothing, and gives what it prints.
func (m *Machine) look(ctx context.Context, name string, args ...string) (string, error) {
	return m.output(ctx, lookTimeout, name, args)
}

// work runs a command that may take hours, and gives what it prints.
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

// typed is a command as one types it.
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

// Objects are all objects of the master, or those named. On a client, the master is asked through nimclient -l, which takes lsnim's options
// (IBM: nimclient).
func (m *Machine) Objects(ctx context.Context, names ...string) ([]Object, error) {
	command, args := "lsnim", append([]string{"-l"}, names...)
	if !m.IsMaster() {
		if m.find("nimclient") == "" {
			return nil, ErrNoNIM
		}
		command, args = "nimclient", append([]string{"-l", "-l"}, names...)
	}
	// A listing quotes old errors, such as a client's err_info. So with status 0 only one that begins with a message
	// has failed.
	o := m.run(ctx, lookTimeout, command, args...)
	if first, _, _ := strings.Cut(strings.TrimSpace(o.Output), "\n"); o.Err != nil || !objectLine.MatchString(first) {
		if t := troubleOf(typed(command, args), o); t != nil {
			return nil, t
		}
	}
	return Parse(o.Output)
}

// object is one object; nil: there is none of this name.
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

// operate runs nim, and tries again for a while if another operation uses the object.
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

// words are attributes as nim takes them.
func words(attrs []Attr) []string {
	var out []string
	for _, a := range attrs {
		if a.Value != "" {
			out = append(out, "-a", a.Name+"="+a.Value)
		}
	}
	return out
}

// cleanup is the time for taking back what was made when the caller's own time may be over.
func cleanup(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), 10*time.Minute)
}
