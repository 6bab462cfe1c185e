package sandbox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Nobody is the user and the group without any right.
const Nobody = 65534

const maxOutput = 64 << 10

// ErrNone means that this system gives no private view.
var ErrNone = errors.New("this system has no private view in which writes go nowhere")

// A Program is what Run runs. It may be run more than once.
type Program struct {
	// Command begins with an absolute path.
	Command, Environment []string
	Input                []byte
	UID, GID             uint32
	Groups               []uint32
	// OrNobody lets root's program run as Nobody where there is no view. Otherwise it does not run there.
	OrNobody bool
	// Privileged leaves root its capabilities and its character devices. Without them it cannot even list volumes.
	Privileged bool
}

// A Result is how a program has ended by itself. It has the beginning of each output.
type Result struct {
	Status         int
	Output, Errors string
	// Exposed says why it has run without a view, or is nil. Demoted means that it has run as Nobody for that reason.
	Exposed error
	Demoted bool
	// Hindered means that it has complained of a write that has failed only because of the view.
	Hindered bool
}

// Run runs a program, and ends it with all that it has started.
func Run(ctx context.Context, p Program) (Result, error) {
	r, why := RunInView(ctx, p)
	if !errors.Is(why, ErrNone) {
		return r, why
	}
	demoted := p.UID == 0 && HasOtherUsers()
	if demoted && !p.OrNobody {
		return Result{}, fmt.Errorf("it is not run as root, because %w", why)
	} else if demoted {
		p.UID, p.GID, p.Groups = Nobody, Nobody, nil
	}
	r, err := exposed(ctx, p)
	r.Exposed, r.Demoted = why, demoted
	return r, err
}

// HasOtherUsers is false in a user namespace that has only root, who has no rights outside it.
var HasOtherUsers = sync.OnceValue(func() bool {
	text, _ := os.ReadFile("/proc/self/uid_map") // a system without the file has no such namespaces
	f := strings.Fields(string(text))
	return len(f) != 3 || f[2] != "1"
})

// attributes give the program its user, and a process group of its own.
func (p *Program) attributes() *syscall.SysProcAttr {
	a := &syscall.SysProcAttr{Setpgid: true}
	if int(p.UID) != os.Geteuid() {
		a.Credential = &syscall.Credential{Uid: p.UID, Gid: p.GID, Groups: p.Groups}
	}
	return a
}

func exposed(ctx context.Context, p Program) (Result, error) {
	var out, errs bounded
	cmd := exec.CommandContext(ctx, p.Command[0], p.Command[1:]...) //nolint:gosec // the caller has checked it
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(p.Input), &out, &errs
	cmd.Dir, cmd.Env, cmd.SysProcAttr, cmd.WaitDelay = "/", append([]string{}, p.Environment...), p.attributes(), time.Second
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := cmd.Run()
	if errors.Is(err, exec.ErrWaitDelay) { // what it has left behind still has its output open
		_, err = cmd.Cancel(), nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); err == nil || ok && exit.Exited() {
		return Result{Status: cmd.ProcessState.ExitCode(), Output: out.text.String(), Errors: errs.text.String()}, nil
	}
	return Result{}, cmp.Or(context.Cause(ctx), err)
}

// bounded keeps the beginning of an output.
type bounded struct{ text bytes.Buffer }

func (b *bounded) Write(p []byte) (int, error) {
	b.text.Write(p[:min(len(p), maxOutput-b.text.Len())])
	return len(p), nil
}
