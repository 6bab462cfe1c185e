package voter

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// A Proc is this node's voter process. Tests run one in-process.
type Proc interface {
	// Reports returns a channel of the process's reports, which is closed when the process exits.
	Reports() <-chan Report
	HandOver(node string)
	// Hurry signals that the voter's host seems to be dead, so that a process waiting for its turn claims sooner.
	Hurry()
	// Stop makes the voter give up its claim, and waits at most limit for it to exit.
	Stop(limit time.Duration)
}

type voterChild struct {
	cmd     *exec.Cmd
	orders  io.WriteCloser
	reports chan Report
	done    chan struct{}
}

// StartChild runs this program as `clstrmgrd voter`.
func StartChild(file string) func(context.Context, Options) (Proc, error) {
	return func(_ context.Context, o Options) (Proc, error) {
		self, err := host.Program()
		if err != nil {
			return nil, err
		}
		params, err := json.Marshal(o.Params)
		if err != nil {
			return nil, err
		}
		// Not bound to the context, because stopping it must let it give up its claim.
		cmd := exec.Command(self, "voter", "--config", file, "--device", o.Device, "--uuid", o.UUID, "--timings", string(params))
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // it outlives the agent
		orders, out, err := host.StartHelper(context.Background(), cmd)
		if err != nil {
			return nil, err
		}
		p := &voterChild{cmd: cmd, orders: orders, reports: make(chan Report, 1), done: make(chan struct{})}
		go func() {
			defer close(p.done)
			defer close(p.reports)
			lines := bufio.NewScanner(out)
			for lines.Scan() {
				var r Report
				if json.Unmarshal(lines.Bytes(), &r) == nil {
					p.reports <- r
				}
			}
			if err := cmd.Wait(); err != nil {
				o.Logger.Warn("the repository voter's process has ended; starting it again", "error", err)
			}
		}()
		return p, nil
	}
}

func (p *voterChild) Reports() <-chan Report { return p.reports }

func (p *voterChild) HandOver(node string) { fmt.Fprintln(p.orders, "handover "+node) }

func (p *voterChild) Hurry() { fmt.Fprintln(p.orders, "hurry") }

func (p *voterChild) Stop(limit time.Duration) {
	_ = p.cmd.Process.Signal(os.Interrupt) // fails only if it has already exited
	select {
	case <-p.done:
	case <-time.After(limit):
		_ = p.cmd.Process.Kill()
		select {
		case <-p.done:
		case <-time.After(limit):
			// It is stuck in the kernel on an unresponsive disk. It holds the local lock until its access ends, and
			// makes no more promises.
		}
	}
}
