package linux

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// checkIdle fails while an earlier command for the resource may still act. name is the resource's, for the message.
func checkIdle(run *executor.Runner, r executor.Resource, name string) error {
	s := executor.ScopeOf(r)
	if err := run.Blocked(s); err != nil {
		return err
	}
	if at := run.Unfinished(s); len(at) > 0 {
		return fmt.Errorf("%s of %s is still running: %w", at[0].Op, name, executor.ErrStuck)
	}
	return nil
}
