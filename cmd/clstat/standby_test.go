package main

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestStandbyIsShownUnderItsNode(t *testing.T) {
	st := c1()
	st.Nodes[1].State, st.Groups[0].Instances[1].Secondary = api.NodeNormal, api.GroupAcquiring
	st.Groups[0].Copies = &api.Copies{Nodes: []api.Copy{{Node: "node2", State: api.CopyStale, Standby: api.StandbyRunning, Detail: "12 % to go"}}}
	if got := text(view{status: &st, now: noon}); !strings.Contains(got, "Acquiring (Secondary): its copy is catching up (12 % to go)") {
		t.Error(got)
	}
}
