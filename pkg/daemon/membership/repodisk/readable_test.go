package repodisk

import (
	"fmt"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

func TestVoterOfPreviousDaemonIsNoFaultOfTheDevice(t *testing.T) {
	locked := fmt.Errorf("take the lock of the volume: %w", repository.ErrLocked).Error()
	hung := repository.ErrHung.Error()
	for _, c := range []struct {
		name, ended, code string
		report            *voter.Report
		trouble           *string
		want              bool
	}{
		{name: "no report yet", want: true},
		{name: "locked out", ended: locked, code: problem.VolumeLocked.Code, want: true},
		{name: "locked out in other words", ended: "blorp", code: problem.CodeOf(repository.ErrLocked), want: true},
		{name: "waits for the claim", ended: locked, code: problem.VolumeLocked.Code, report: &voter.Report{State: voter.Waiting}, want: true},
		{name: "locked out by a process that hangs on the device", ended: locked, code: problem.VolumeLocked.Code, trouble: &hung},
		{name: "ended by the device", ended: hung},
		{name: "cannot read the host", report: &voter.Report{State: voter.Waiting, Text: hung}},
	} {
		vo, run := leading(t, state.New()), &voterRun{}
		run.report.Store(c.report)
		vo.repo.runs, vo.repo.ends = map[string]*voterRun{"id": run}, map[string]voter.Report{"id": {Text: c.ended, Cause: c.code}}
		vo.disk.trouble.Store(c.trouble)
		if got := vo.Readable("id"); got != c.want {
			t.Errorf("%s: readable is %t", c.name, got)
		}
	}
}
