package operate

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestConfirmationFreesWhatAnEarlierBootHolds(t *testing.T) {
	for name, since := range map[string]*state.Command{
		"up":     nil,
		"silent": {NodeLost: &state.NodeLost{Node: "n2", Incarnation: 2}},
		"dead":   {Proof: &state.Proof{Node: "n2", Incarnation: 2, Kind: state.ProofNeverArmed}},
	} {
		t.Run(name, func(t *testing.T) {
			c, d := membertest.New(t, "n1", "n2", "n3"), membertest.Definition("n1", "n2", "n3")
			o := New(c.Member("n1"), Needs{Board: fakeBoard{}})
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}}}
			d.Defaults()
			c.Found(d)
			commit := func(command *state.Command) {
				t.Helper()
				if res, err := o.Commit(t.Context(), command); err != nil || res.Refused != "" {
					t.Fatal(res, err)
				}
			}
			commit(&state.Command{NodeServices: &state.NodeServices{Start: state.StartManual}})
			commit(&state.Command{Acquire: &state.Acquire{Group: "db", Node: "n2", Incarnation: 1, Based: o.View().Based("db", "n2")}})
			commit(&state.Command{NodeBoot: &state.NodeBoot{Node: "n2", BootID: "second boot", Replaces: 1}})
			if since != nil {
				commit(since)
			}
			r, err := o.Do(t.Context(), api.Caller{User: "mary"}, api.Request{Op: api.OpConfirmDown, Node: "n2", Confirm: "n2"})
			if err != nil || r.Refused != "" || o.View().Instance("db", "n2").Held {
				t.Errorf("%+v, %v: db is %+v", r, err, o.View().Instance("db", "n2"))
			}
			if alive := o.View().Node("n2").Alive(); alive != (since == nil) {
				t.Errorf("n2 is alive: %v", alive)
			}
		})
	}
}
