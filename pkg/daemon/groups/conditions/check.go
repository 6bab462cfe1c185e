package conditions

import (
	"context"
	"errors"
	"strconv"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// A Checker checks a condition once, with the means of the monitors and the probe targets.
type Checker struct {
	Node      string
	Runner    Runner
	Processes Processes
	Pinger    Pinger
	Asker     Asker

	findsLeftovers bool
}

// A Runner runs scripts. *executor.Runner implements it.
type Runner interface {
	Run(context.Context, executor.Command) executor.Outcome
}

// Processes finds processes. *monitor.Census implements it.
type Processes interface {
	Find(monitor.Search) (monitor.Presence, error)
}

// A Pinger returns nil if one of the addresses answers in time. *interfaces.NICs implements it.
type Pinger interface {
	Ping(ctx context.Context, addresses []string, wait time.Duration) error
}

// An Asker asks a port or a URL. portcheck.Checker implements it.
type Asker interface {
	Ask(context.Context, portcheck.Question) portcheck.Result
}

// The exit statuses of a shell that cannot run a command.
const notExecutable, notFound = 126, 127

// detachedGrace is the time that keepalived gives a script between SIGTERM and SIGKILL.
const detachedGrace = 2 * time.Second

// A result is the outcome of one check.
type result struct {
	why string // the cause of the failure; empty if the check passed
	// kind is the same for failures whose causes differ only in a script's output.
	kind    string
	unknown bool // the check could not be made, and why says why
	stuck   bool // the script could not be killed
	broken  bool // the script, or a command in it, could not be run
	// leftovers means that the script left processes running, which were ended.
	leftovers bool
	// answered means that a port or URL did not fail by silence, and closed that nothing listened.
	answered, closed bool
	busy             bool // the server sent data to its clients meanwhile
	// awaitEnd, if set, returns nil when the check may no longer pass. Until then it need not be repeated.
	awaitEnd func(context.Context) error
}

func (r result) passed() bool { return r.why == "" }

func failure(why string) result {
	why = redact.ForLog(why)
	return result{why: why, kind: why}
}

// check checks a condition once. at is for a port or URL; since and thorough are as in monitor.Search.
func (ch Checker) check(ctx context.Context, c *cluster.Condition, at endpoint.Place, since time.Time,
	thorough bool) result {
	switch {
	case c.Endpoint().Given():
		return ch.ask(ctx, c, at)
	case len(c.Processes) > 0:
		p, err := ch.Processes.Find(monitor.Search{Names: c.Processes, Owner: c.Owner, Since: since, Thorough: thorough})
		if err != nil {
			return result{why: err.Error(), unknown: true}
		}
		return result{why: p.Missing, kind: p.Missing, awaitEnd: p.AwaitEnd}
	case c.Script != "":
		return ch.runScript(ctx, c)
	case len(c.Ping) > 0:
		if err := ch.Pinger.Ping(ctx, c.Ping, c.Every()); err != nil {
			return failure(err.Error())
		}
	}
	return result{}
}

func (ch Checker) ask(ctx context.Context, c *cluster.Condition, at endpoint.Place) result {
	ctx, cancel := iostall.WithTimeout(ctx, c.Every())
	defer cancel()
	got := ch.Asker.Ask(ctx, portcheck.Question{Endpoint: c.Endpoint(), Place: at, EveryNode: true, Follow: !c.Required})
	if got.State == portcheck.Well {
		return result{}
	}
	r := failure(got.Sentence)
	r.unknown, r.closed = got.State == portcheck.Unknown, got.State == portcheck.Closed
	r.answered, r.busy = r.closed || got.State == portcheck.Wrong, got.Busy
	return r
}

// placeOf returns where a node finds the condition's port or URL. Other conditions have no place.
func placeOf(d *cluster.Definition, c *cluster.Condition, node string) endpoint.Place {
	if d == nil || !c.Endpoint().Given() {
		return endpoint.Place{}
	}
	return d.PlaceOfCondition(c.Name, node)
}

func (ch Checker) runScript(ctx context.Context, c *cluster.Condition) result {
	command := executor.Command{Scope: executor.Scope{Kind: "condition", Name: c.Name}, Op: "monitor", Path: c.Script,
		Args: c.Args, Timeout: c.Limit(), Unrecorded: true, FindLeftovers: ch.findsLeftovers, Redact: cluster.SecretsOfCommand(c.Script, c.Args),
		Env: []string{"HOLDFAST_NODE=" + ch.Node, "HOLDFAST_CONDITION=" + c.Name}}
	if c.Detached {
		command.Detached, command.KillSignal, command.KillGrace = true, int(syscall.SIGTERM), detachedGrace
	}
	o := ch.Runner.Run(ctx, command)
	if o.Err == nil {
		return result{leftovers: o.Leftovers}
	}
	r := failure(o.Err.Error())
	if o.Exit > 0 {
		r.kind = strconv.Itoa(o.Exit)
	}
	r.stuck = errors.Is(o.Err, executor.ErrStuck)
	r.broken = errors.Is(o.Err, executor.ErrUnsafe) || o.Exit == notExecutable || o.Exit == notFound
	return r
}
