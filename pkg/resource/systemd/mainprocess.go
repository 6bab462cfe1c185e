package systemd

import (
	"context"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Supervisor = (*Units)(nil)

// MainProcess returns the unit's main process, and whether the unit has failed with no job left to start it again.
func (x *Units) MainProcess(ctx context.Context, r executor.Resource) (pid int, failed bool) {
	name, err := unitOf(r)
	if err != nil {
		return 0, false
	}
	o := x.o.Runner.Run(ctx, x.command(surveyScope, "show", askTimeout, []string{"--property=MainPID,ActiveState,Job", "--", name}))
	if o.Err != nil {
		return 0, false
	}
	values := map[string]string{}
	for line := range strings.Lines(o.Output) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[key] = value
	}
	pid, _ = strconv.Atoi(values["MainPID"]) // only services have one
	job, _ := strconv.Atoi(values["Job"])
	return pid, values["ActiveState"] == "failed" && job == 0
}
