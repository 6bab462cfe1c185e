package nim

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Runner runs the emulated commands in the test's own process, which is much faster than starting programs. It stands
// in for executor.Runner.
type Runner struct{}

// Run emulates the command at a path. A command that hangs returns when the context is done.
func (Runner) Run(ctx context.Context, c executor.Command) executor.Outcome {
	if err := ctx.Err(); err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	var out bytes.Buffer
	status, hang := 126, false
	if err := Change(filepath.Dir(c.Path), func(s *State) { status, hang = s.play(filepath.Base(c.Path), c.Args, &out, &out) }); err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	if hang {
		<-ctx.Done()
		return executor.Outcome{Executed: true, Exit: -1, Err: ctx.Err()}
	}
	o := executor.Outcome{Executed: true, Exit: status, Output: out.String()}
	if status != 0 {
		o.Err = fmt.Errorf("exit status %d", status)
	}
	return o
}
