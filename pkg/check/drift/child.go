package drift

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

var (
	// ErrBroken means that the child has ended, hangs, or talks nonsense.
	ErrBroken = errors.New("clworker look does not work")
	// ErrReleased is the cause with which a call is cancelled if a file system that it may have open is about to go.
	ErrReleased = errors.New("the group is being released")
)

// Limits bound how long a child may take.
type Limits struct {
	// Ping is how often a child is asked for a sign of life while a call waits. It may miss missedPings of them.
	Ping time.Duration
	// Call is the longest that one may take, and Release how long it may go on after ErrReleased.
	Call, Release time.Duration
	// Restart is the least time between two starts, and Remember how long a failure is still reported.
	Restart, Remember time.Duration
}

// UsualLimits leave a slow machine enough time.
var UsualLimits = Limits{Ping: 2 * time.Second, Call: 3 * time.Minute, Release: 500 * time.Millisecond, Restart: 5 * time.Second, Remember: 30 * time.Second}

const (
	missedPings = 8
	// A process that waits for a disk outlives its kill, so no more are started beside this many.
	maxUndead = 3
)

// A Child is the process that looks. It is started by the first call, and again after it has failed. It is safe for
// concurrent use.
type Child struct {
	// Command returns the program and its arguments.
	Command func() ([]string, error)
	Limits  Limits

	mu      sync.Mutex
	now     *process
	living  int
	calls   uint64
	failure error
	failed  time.Time
	closed  bool
}

// A process is one run of the child.
type process struct {
	requests chan request
	ended    chan struct{} // closed once err is set
	// These belong to the child's lock.
	pid     int
	err     error
	heard   uint64
	waiting map[uint64]chan reply
}

// Trouble returns why the child has lately failed, or nil.
func (c *Child) Trouble() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.failed) > c.Limits.Remember {
		return nil
	}
	return c.failure
}

// Distrust ends the child because of an answer.
func (c *Child) Distrust(why error) {
	c.mu.Lock()
	p := c.now
	c.mu.Unlock()
	if p != nil {
		c.end(p, why)
	}
}

// Close ends the child for good.
func (c *Child) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.Distrust(context.Canceled)
}

// end kills a process. Only a cause that wraps ErrBroken counts as its failure.
func (c *Child) end(p *process, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.err != nil {
		return
	}
	if p.err, c.now = why, nil; errors.Is(why, ErrBroken) {
		c.failure, c.failed = why, time.Now()
	}
	if close(p.ended); p.pid > 0 {
		_ = syscall.Kill(-p.pid, syscall.SIGKILL) // it may have ended by itself
	}
}

// Look implements Looker.
func (c *Child) Look(ctx context.Context, call string, site Site, question json.RawMessage) (json.RawMessage, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	p, id, replied, err := c.begin()
	if err != nil {
		return nil, err
	}
	pings, tooLong := time.NewTicker(c.Limits.Ping), time.NewTimer(c.Limits.Call)
	defer pings.Stop()
	defer tooLong.Stop()
	var released <-chan time.Time
	var heard uint64
	next, outbox, cancelled := request{id, call, site, question}, p.requests, ctx.Done()
	for missed := 0; ; { // pings are counted, so that a pause of this process is none of the child's
		select {
		case outbox <- next:
			outbox = nil
		case r := <-replied:
			if r.Error != "" {
				return nil, errors.New(phrase.ShortenMiddle(r.Error, 300))
			}
			return r.Answer, nil
		case <-p.ended:
			return nil, p.err
		case <-cancelled:
			if cancelled = nil; outbox == nil || next.Call == "" {
				next, outbox = request{ID: id}, p.requests
			}
			if errors.Is(context.Cause(ctx), ErrReleased) {
				released = time.After(c.Limits.Release)
			}
		case <-released:
			c.end(p, ErrReleased)
		case <-tooLong.C:
			c.end(p, fmt.Errorf("%w: a look has not ended after %v", ErrBroken, c.Limits.Call))
		case <-pings.C:
			c.mu.Lock()
			if missed++; p.heard != heard {
				missed, heard = 0, p.heard
			}
			c.mu.Unlock()
			if missed >= missedPings {
				c.end(p, fmt.Errorf("%w: it does not answer", ErrBroken))
			} else if outbox == nil {
				next, outbox = request{}, p.requests
			}
		}
	}
}

func (c *Child) begin() (p *process, id uint64, replied chan reply, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return nil, 0, nil, context.Canceled
	case c.now != nil:
	case c.failure != nil && time.Since(c.failed) < c.Limits.Restart:
		return nil, 0, nil, c.failure
	case c.living >= maxUndead:
		c.failure, c.failed = fmt.Errorf("%w: %d of its processes hang in the kernel, probably for a disk", ErrBroken, c.living), time.Now()
		return nil, 0, nil, c.failure
	default:
		c.now = &process{requests: make(chan request), ended: make(chan struct{}), waiting: map[uint64]chan reply{}}
		c.living++
		go c.run(c.now)
	}
	c.calls++
	replied = make(chan reply, 1)
	c.now.waiting[c.calls] = replied
	return c.now, c.calls, replied, nil
}

// run starts a process, and returns when it is gone.
func (c *Child) run(p *process) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.living--
	}()
	words, err := c.Command()
	if err != nil {
		c.end(p, fmt.Errorf("%w: %w", ErrBroken, err))
		return
	}
	cmd := exec.Command(words[0], words[1:]...) //nolint:gosec // our own program
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1")
	in, out, err := host.StartPiped(context.Background(), cmd)
	if err != nil {
		c.end(p, fmt.Errorf("%w: %w", ErrBroken, err))
		return
	}
	c.mu.Lock()
	if p.pid = cmd.Process.Pid; p.err != nil {
		_ = cmd.Process.Kill() // it may have ended by itself
	}
	c.mu.Unlock()
	go p.write(in, out)
	c.end(p, fmt.Errorf("%w: %s", ErrBroken, c.read(p, out)))
	_ = cmd.Wait() // it was killed, so its status says nothing
}

func (p *process) write(in io.WriteCloser, out io.Closer) {
	defer out.Close() // what the child has started may keep the pipe open
	for requests := json.NewEncoder(in); ; {
		select {
		case q := <-p.requests:
			_ = requests.Encode(q) // the reader notices the end
		case <-p.ended:
			return
		}
	}
}

// read hands out the replies, and says why there are no more.
func (c *Child) read(p *process, out io.Reader) string {
	output := lines(out)
	for output.Scan() {
		var r reply
		if json.Unmarshal(output.Bytes(), &r) != nil || r.ID == nil {
			return "its output is not an answer"
		}
		c.mu.Lock()
		replied := p.waiting[*r.ID]
		delete(p.waiting, *r.ID)
		p.heard++
		if c.mu.Unlock(); replied != nil {
			replied <- r
		} else if *r.ID != 0 {
			return "it answers what nobody has asked"
		}
	}
	if output.Err() != nil {
		return "its output is not an answer"
	}
	return "it has ended; it may have been killed, or have run out of memory"
}
