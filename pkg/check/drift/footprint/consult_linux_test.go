package footprint

import (
	"context"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
)

func TestAssistantLearnsOfHiddenOptionsAndServerInAnotherRootIsNotChecked(t *testing.T) {
	n, _ := twoNodes(t)
	n.write("/opt/start", "#!/bin/sh\n# --save\n. /etc/default/shop\nredis-server --port 1 $MORE\n")
	n.write("/etc/default/shop", "MORE='--appendfsync always'\n")
	var mentioned []string
	n.Assistants = func(_ context.Context, j assistant.Job) (a assistant.Answer, _ error) {
		mentioned = j.Order.Mentioned
		return a, nil
	}
	a := drift.Application{Scripts: []string{"/opt/start"}, Running: drift.Running{Runners: []drift.Runner{{PID: 1, Program: "/usr/bin/redis-server"}},
		Apart: []string{"/usr/bin/redis-server", "/usr/sbin/nginx", "/usr/sbin/nginx"}}}
	got := consult(t.Context(), n.Begin(n.site), drift.Consultation{Question: drift.Settings, Application: a})
	if !slices.Equal(mentioned, []string{"appendfsync", "port"}) || len(got) != 2 || got[0].Unknown != "" || got[1].Unknown == "" {
		t.Errorf("%q, %+v", mentioned, got)
	}
}
