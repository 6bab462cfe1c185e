package mib

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestStandbyHasSecondaryStates(t *testing.T) {
	for secondary, want := range map[string]string{api.GroupOnline: "256", api.GroupAcquiring: "1024", api.GroupError: "16384"} {
		st := example()
		st.Groups[0].Instances[1].Secondary = secondary
		if got := show(Build(st)); !strings.Contains(got, ".11.3.1.3.1.2 "+want+"\n") {
			t.Errorf("%s:\n%s", secondary, got)
		}
		st.Cluster.AgeSeconds = nil
		if got := show(Build(st)); !strings.Contains(got, ".11.3.1.3.1.2 8\n") {
			t.Errorf("%s without a leader:\n%s", secondary, got)
		}
	}
}
