package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestAnswersAboutALostSite(t *testing.T) {
	for name, c := range map[string]struct {
		change func(d *cluster.Definition, v *Votes)
		want   api.Certainty
		words  string
	}{
		"sound": {func(*cluster.Definition, *Votes) {}, api.Yes, "db starts on b1"},
		"a child waits with its parent": {func(d *cluster.Definition, _ *Votes) {
			d.ResourceGroups[0].SiteFailure = cluster.SiteFailureNotify
			d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: "app", Nodes: []string{"b1"}})
			d.Dependencies = []cluster.Dependency{{Parent: "db", Child: "app"}}
		}, api.OnCommand, "db would wait"},
		"a child that has no other node": {func(d *cluster.Definition, _ *Votes) {
			d.ResourceGroups[0].SiteFailure = cluster.SiteFailureNotify
			d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: "app", Nodes: []string{"a1"}})
			d.Dependencies = []cluster.Dependency{{Parent: "db", Child: "app"}}
		}, api.No, "app would run nowhere"},
		"no way to the witness": {func(_ *cluster.Definition, v *Votes) { v.Cuts = [][2]string{{"w", "b1"}} }, api.No, "connection to w"},
		"no address":            {func(d *cluster.Definition, _ *Votes) { d.ServiceIPs[0].Site = "a" }, api.No, "it has no service IP"},
		"another subnet": {func(d *cluster.Definition, _ *Votes) { d.Nodes[1].Addresses["lan"] = "10.2.0.2/24" },
			api.Uncertain, "outside the subnet of b1"},
	} {
		t.Run(name, func(t *testing.T) {
			at := func(address string) map[string]string { return map[string]string{"lan": address} }
			d := &cluster.Definition{Name: "rooms", Sites: []cluster.Site{{Name: "a"}, {Name: "b"}, {Name: "c"}}, Networks: []cluster.Network{{Name: "lan"}},
				Nodes: []cluster.Node{{Name: "a1", Site: "a", Addresses: at("10.1.0.1/24")}, {Name: "b1", Site: "b", Addresses: at("10.1.0.2/24")},
					{Name: "w", Site: "c", Witness: true, Addresses: at("10.3.0.3/24")}},
				ServiceIPs:     []cluster.ServiceIP{{Name: "svc", Address: "10.1.0.100", Network: "lan"}},
				ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"a1", "b1"}, ServiceIPs: []string{"svc"}}}}
			votes := &Votes{Nodes: d.NodeNames()}
			c.change(d, votes)
			d.Defaults()
			w, s := newWorld(d, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)), &StepReport{}
			w.countVotes(votes)
			for _, s.Do = range []string{"online cluster", "crash a"} {
				a, err := (&parser{def: d}).parse(s.Do)
				if err != nil {
					t.Fatal(err)
				}
				w.play(s, a)
			}
			if s.Site.Survived != c.want || !strings.Contains(s.Site.Sentence(), c.words) {
				t.Errorf("%s: %+v", s.Site.Sentence(), s.Site)
			}
		})
	}
}
