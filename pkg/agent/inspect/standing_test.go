package inspect

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestVerificationErrorPersistsUntilRepaired(t *testing.T) {
	report := &api.VerifyReport{Findings: []api.Finding{
		{Check: "V0406", Severity: api.SeverityError, Node: "n2", Object: "file_system data", Saw: "/etc/fstab mounts it at boot"},
		{Check: "V0604", Severity: api.SeverityError, Waived: "known"},
		{Check: "V0403", Severity: api.SeverityWarning},
		{Check: "V0201", Severity: api.SeverityError, Node: "n3"},
	}}
	var s standing
	now := time.Now()
	if got := s.take(report, now); len(got) > 0 || s.due(now, now.Add(time.Second)) || !s.due(now, now.Add(recheckSoon)) {
		t.Errorf("one look has raised %v, or the next one is not due in time", got)
	}
	if got := s.take(report, now); len(got) != 1 || got[0].Sentence() != "the verification fails: V0406 on n2: file_system data: /etc/fstab mounts it at boot" {
		t.Errorf("the second look has raised %+v", got)
	}
	if later := now.Add(time.Hour); s.due(later, later.Add(recheckSoon)) || !s.due(later, later.Add(recheckLater)) {
		t.Error("an old error is not checked at the slower pace")
	}
	if got := s.take(&api.VerifyReport{}, now); len(got) > 0 || s.due(now, now.Add(time.Hour)) {
		t.Errorf("after the repair %v stands, or the looks go on", got)
	}
}
