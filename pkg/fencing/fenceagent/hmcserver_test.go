package fenceagent_test

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/test/fake/hmc"
)

// A server that is switched off runs nothing. The state of a server that the console cannot reach is unknown.
func TestPartitionOnFailedServer(t *testing.T) {
	t.Parallel()
	agent := agents(t)["fence_hmc in sh"]
	for state, proven := range map[string]bool{hmc.PowerOff: true, hmc.NoConnection: false, "Power Off In Progress": false, "Error": false} {
		c, f, d, _ := console(t, agent)
		c.SetServer(state)
		if power, err := f.Check(t.Context(), d, "node1"); (err == nil && power == fenceagent.Off) != proven {
			t.Errorf("status with a server in the state %s: %s, %v", state, power, err)
		}
		if proof, err := f.Off(t.Context(), d, "node1", nil); (err == nil) != proven {
			t.Errorf("off with a server in the state %s: %q, %v", state, proof, err)
		}
	}
}

// The status of a silent node is polled repeatedly.
func TestPartitionStatusTakesOneCommand(t *testing.T) {
	t.Parallel()
	c, f, d, _ := console(t, agents(t)["fence_hmc in sh"])
	for state, want := range map[string]fenceagent.Power{hmc.Running: fenceagent.On, hmc.ShuttingDown: fenceagent.On, hmc.NotActivated: fenceagent.Off} {
		c.Set("lpar1", state)
		before := len(c.Commands())
		if got, err := f.Check(t.Context(), d, "node1"); got != want || err != nil || len(c.Commands()) != before+1 {
			t.Errorf("%s: %s, %v, by %q", state, got, err, c.Commands()[before:])
		}
	}
}
