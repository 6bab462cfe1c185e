package fenceagent_test

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The defaults are those in the source text of fence-agents 4.12.1.
func TestPatience(t *testing.T) {
	type params = map[string]string
	for _, c := range []struct {
		what, standard string
		params         params
		timeout, want  time.Duration // in seconds
	}{
		{"most agents", "20", nil, 0, 0},
		{"no such parameter", "", nil, 0, 0},
		{"fence_aws", "60", nil, 0, 120},
		{"fence_azure_arm", "150", nil, 20, 300},
		{"no more than the agent's wait", "60", nil, 60, 120},
		{"enough", "60", nil, 61, 0},
		{"raised, in another spelling", "20", params{"power-timeout": `"240"`}, 0, 480},
		{"lowered", "150", params{"power_timeout": "10"}, 0, 0},
		{"other waits come first", "60", params{"delay": "15", "power_wait": "5"}, 70, 140},
		{"not a number", "60", params{"power_timeout": "soon"}, 0, 0},
		{"the limit", "60", params{"power_timeout": "2000000000", "delay": "2000000000"}, 0, 3600},
		{"at the limit", "60", params{"power_timeout": "9000"}, 3600, 0},
	} {
		m := &fenceagent.Metadata{Parameters: []fenceagent.Parameter{{Name: "power_timeout", Default: c.standard}}}
		d := &cluster.FenceDevice{Params: c.params, Timeout: c.timeout * time.Second}
		if got, _ := m.Patience(d); got != c.want*time.Second || (m.Impatience(d) == "") != (got == 0) {
			t.Errorf("%s: %v, %q; want %d s", c.what, got, m.Impatience(d), c.want)
		}
	}
}
