package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/check"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestIdleDaemonBesideWitnessNamesTheWitness(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) {
		*st = api.Status{Instance: st.Instance, Cluster: api.Cluster{State: api.ClusterNotConfigured}}
	})
	shop := client.WitnessSocket("shop")
	for line, status := range map[string]int{"check": check.CheckUnknown, "explain rg1": exit.Dependency} {
		for _, sockets := range [][]string{{shop}, nil, {shop, l.socket}} { // in the last, a witness itself is asked
			got := l.call(t.Context(), session.Env{Name: "clmgr", Witnesses: func() []string { return sockets }}, strings.Fields(line)...)
			want := []string{"does not belong to a cluster yet"}
			if len(sockets) == 1 {
				want = []string{"the witness of shop", "--socket " + shop, "systemctl disable --now holdfast holdfast-deadman"}
			}
			for _, text := range want {
				if said := got.out + got.errors; got.status != status || !strings.Contains(said, text) {
					t.Errorf("%s beside %q: status %d, %q lacks %q", line, sockets, got.status, said, text)
				}
			}
		}
	}
}
