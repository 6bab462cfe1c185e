package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Errors that callers of Runner.Run tell apart with errors.Is.
var (
	// ErrTimeout means that the command exceeded its timeout and was killed with all its descendants.
	ErrTimeout = errors.New("timed out")
	// ErrStuck means that the command, or one of its descendants, could not be killed because it is blocked in the
	// kernel. Its further effects are unknown, and so is the state of its resource.
	ErrStuck = errors.New("cannot be killed")
	// ErrUnsafe means that the program does not meet the safety rules of CheckScript.
	ErrUnsafe = errors.New("unsafe program")
	// ErrNotSupported means that this operating system does not support the operation.
	ErrNotSupported = errors.New("not supported on this system")
)

// Defaults of a command and of a runner.
const (
	DefaultOutputLimit = 64 << 10          // bytes kept of a command's output: one quarter from the start, the rest from the end
	DefaultWarnAfter   = 360 * time.Second // config_too_long: PowerHA's 180 s + 180 s
	DefaultWarnEvery   = 30 * time.Second
	DefaultKillWait    = 2 * time.Second // how long killed processes may take to exit before they count as stuck
	defaultKillGrace   = time.Second
)

// A Scope identifies the processes of one resource: those started on its behalf, and all their descendants.
type Scope struct {
	Group string
	Kind  Kind
	Name  string
}

// ScopeOf returns the scope of a resource.
func ScopeOf(r Resource) Scope { return Scope{Group: r.Group, Kind: r.Kind, Name: r.Name} }

func (s Scope) String() string {
	if s.Group == "" {
		return fmt.Sprintf("%s %s", s.Kind, s.Name)
	}
	return fmt.Sprintf("%s %s of group %s", s.Kind, s.Name, s.Group)
}

// A Command is one program to run. It is started by its argument vector, never through a shell.
type Command struct {
	Scope Scope
	Op    string // start, stop, monitor, fsck, ...: for the record, the log and the marker

	Path string   // absolute
	Args []string // without the program's name
	Env  []string // NAME=value, added to the clean environment of every command
	Dir  string   // working directory; / if empty
	// Stdin is written to the program's standard input; it never appears in a log.
	Stdin []byte
	// OutputLimit caps the output that is kept, in bytes. If it is 0, the runner's limit applies.
	OutputLimit int
	// Redact lists values that are replaced in the output before anybody sees it.
	Redact []string

	// Timeout limits the run. If it is 0, only the context does.
	Timeout time.Duration
	// On timeout, KillSignal is first sent to the whole process group, and the program has KillGrace (default 1 s)
	// before everything is killed. If KillSignal is zero, everything is killed at once.
	KillSignal int
	KillGrace  time.Duration
	// WarnAfter is the delay before config_too_long is raised, and WarnEvery the interval between repeats; 0 selects
	// the runner's value. Warn replaces the runner's hook for this command.
	WarnAfter, WarnEvery time.Duration
	Warn                 func(c Command, elapsed time.Duration)

	// Keep lets processes that the command leaves behind keep running if it exits with 0, as for an application's
	// start. Their output goes to a size-limited file, because a pipe would break when the daemon exits. Without Keep,
	// all leftover processes are killed when the command exits.
	Keep bool
	// Background makes Run return as soon as the program has been executed. It implies Keep.
	Background bool
	// Spare is asked when a program with Keep has reached its Timeout. If it says yes, the program runs on as in the
	// Background, and counts as a success.
	Spare func() bool
	// Ended is called when a program that was executed in the Background has ended.
	Ended func()
	// Detached leaves alone whatever the program starts, however it exits, and also after a restart of the daemon. Only
	// a timeout or the context ends anything, and then only the program's process group. The program gets the PATH of a
	// service, may lack its #! line, and is checked with CheckWrapped in place of CheckWrappedOwners.
	Detached bool
	// FindLeftovers asks for Outcome.Leftovers, which costs a search.
	FindLeftovers bool
	// Trusted skips CheckScript. It is for operating system tools that the daemon chose itself.
	Trusted bool
	// Unrecorded skips the action record. It is for commands that change nothing, such as probes and monitors.
	Unrecorded bool
	// Looks runs the command in a private view in which its writes go nowhere, if this system has one. It excludes Keep,
	// Detached and Dir.
	Looks bool
	// Once refuses to run the command while an earlier run with the same arguments cannot be killed. It is for queries
	// that are repeated, and would pile up behind a disk that does not answer.
	Once bool
	// Expected is an exit status that is logged like 0, because it is a good answer.
	Expected int
	// Private restricts the output to the caller, and keeps it out of the log too.
	Private bool
	// NeverDetaches says that all descendants stay in the program's process group. If it exits by itself and that group
	// is empty, the search among all processes is saved, which is slow on AIX.
	NeverDetaches bool
}

// An Outcome says how a command ended.
type Outcome struct {
	Executed bool   // false if the program was refused and nothing has changed
	Exit     int    // exit status; -1 when there is none
	Signal   string // name of the signal that ended it, if one did
	Output   string // standard output and error; truncation is marked in the text
	Duration time.Duration
	// Leftovers means that the program exited by itself, and that processes which it had left running were killed.
	Leftovers bool
	// Hindered means that a command that Looks has complained of a write which its view could not take.
	Hindered bool
	// Spared means that the program still runs; see Command.Spare.
	Spared bool
	// Err is nil if the command exited with 0. Otherwise it describes the cause, and may wrap ErrTimeout, ErrStuck,
	// ErrUnsafe or the context's error.
	Err error

	censored string // in place of the last line, if a Censor has changed it
}

// pointer matches a line that only refers to further information. mount, systemctl and many others end their errors
// with such a line.
var pointer = regexp.MustCompile(`^\s*(dmesg\(1\) may have more|See "?(systemctl|journalctl|system logs)|Try '.*' for more information)`)

func (o Outcome) wholeLastLine() string {
	lines := strings.Split(strings.TrimSpace(o.Output), "\n")
	for len(lines) > 1 && (pointer.MatchString(lines[len(lines)-1]) || strings.TrimSpace(lines[len(lines)-1]) == "") {
		lines = lines[:len(lines)-1]
	}
	return strings.TrimSpace(lines[len(lines)-1])
}

// LastLine returns the last informative line of the output, shortened. It is the best available guess at the cause.
// A message must put it between quotes, as Quoted does, because that hides it from all but administrators.
func (o Outcome) LastLine() string {
	// The line ends up in a message that is sent by email.
	last := phrase.ShortenMiddle(redact.Line(cmp.Or(o.censored, o.wholeLastLine())), 250) // scrub first: a cut could separate a secret from its keyword
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, last)
}

// Quoted returns LastLine as a part of a message, or "" if there is none.
func (o Outcome) Quoted() string {
	if last := o.LastLine(); last != "" {
		return strconv.Quote(last)
	}
	return ""
}

type generationKey struct{}

// WithGeneration sets the group generation that calls under the context act for. It is stored in the action records.
func WithGeneration(ctx context.Context, generation uint64) context.Context {
	return context.WithValue(ctx, generationKey{}, generation)
}

// Generation returns the value set by WithGeneration, or 0.
func Generation(ctx context.Context) uint64 {
	g, _ := ctx.Value(generationKey{}).(uint64)
	return g
}

type proofKey struct{}

// WithProof tells calls under the context that the group's last holder did not release it, and gives the proof that the
// holder is gone. Its leftovers in storage, such as a mount guard, are then known to be stale.
func WithProof(ctx context.Context, proof string) context.Context {
	return context.WithValue(ctx, proofKey{}, proof)
}

// Proof returns the value set by WithProof, or "" if nothing is known about the last holder.
func Proof(ctx context.Context) string {
	p, _ := ctx.Value(proofKey{}).(string)
	return p
}

// line identifies the command among those that could not be killed.
func (c *Command) line() string { return fmt.Sprintf("%q %q", c.Path, c.Args) }

// subject names the command in messages. A wrapper such as env would only mislead.
func (c *Command) subject() string {
	if c.Trusted {
		return c.Path
	}
	return shellscript.Subject(slices.Concat([]string{c.Path}, c.Args))
}
