package deploy

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

func TestWitnessUnitStandsAlone(t *testing.T) {
	u := unit(t, "systemd/holdfast-witness@.service")
	for key, value := range map[string]string{"Service.DynamicUser": "yes", "Service.CapabilityBoundingSet": "", "Service.Restart": "always",
		"Unit.StartLimitIntervalSec": "0"} {
		if !slices.Equal(u[key], []string{value}) {
			t.Errorf("%s is %q, want %q", key, u[key], value)
		}
	}
	for _, key := range []string{"Unit.Wants", "Unit.Requires", "Unit.BindsTo", "Unit.PartOf"} {
		if strings.Contains(strings.Join(u[key], " "), "holdfast") {
			t.Errorf("%s is %q", key, u[key])
		}
	}
	if socket := "/run/" + u["Service.RuntimeDirectory"][0] + "/clstrmgrd.sock"; socket != client.WitnessSocket("%i") {
		t.Errorf("clmgr does not look for %s", socket)
	}
	longest := api.WitnessInstance(strings.Repeat("x", 64))
	if user := strings.Replace(u["Service.User"][0], "%i", longest, 1); len(user) > 31 || !strings.Contains(user, longest) {
		t.Errorf("the user is %s", user)
	}
}
