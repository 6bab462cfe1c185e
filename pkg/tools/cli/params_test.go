package cli

import (
	"strings"
	"testing"
)

func TestCommaBetweenAgentParametersIsPointedOut(t *testing.T) {
	const application = "add application_controller db AGENT=ocf:heartbeat:pgsql"
	for _, c := range []struct {
		command, params string
		warns           bool
	}{
		{application, "pgdata:/x,pgctl:/y", true},
		{"add resource_group db AGENT=ocf:heartbeat:pgsql", "user:db pgdata:/x,pgport:5433", true},
		{application, "pgdata:/x pgctl:/y", false},
		{application, "options:rw,noatime", false},
		{application, "peers:a:1,b:2", false},
		{application, "urls:none,http://b/", false},
		{application, "password:a,b:c", false},
		{"add fence_device f AGENT=/usr/sbin/fence_ipmilan NODES=node1", "ip:bmc,username:ha", false},
	} {
		got := newLab(t).run(append(strings.Fields(c.command), "--stage", "PARAMS="+c.params)...)
		if got.status != 0 || strings.Contains(got.errors, "separate them by a blank") != c.warns {
			t.Errorf("%s: %+v", c.params, got)
		}
	}
}
