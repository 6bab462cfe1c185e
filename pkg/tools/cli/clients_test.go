package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// PowerHA's clients start a cluster only if its state is not STABLE.
func TestUnmanagedClusterIsNotCalledStable(t *testing.T) {
	for _, c := range []struct{ dialect, node2, want string }{
		{"holdfast", api.NodeUnmanaged, "UNMANAGED"},
		{"holdfast", api.NodeOffline, "UNMANAGED"},
		{"holdfast", api.NodeNormal, "STABLE"},
		{"powerha", api.NodeNormal, "UNMANAGED"},
	} {
		l := newLab(t)
		l.succeeds(t, "modify cluster DIALECT="+c.dialect)
		l.backend.Change(func(st *api.Status) {
			st.Nodes[0].State, st.Nodes[1].State, st.Nodes[2].State = api.NodeUnmanaged, c.node2, api.NodeOffline
		})
		if got := l.succeeds(t, "-a STATE query cluster"); got != `STATE="`+c.want+"\"\n" {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAutomaticCollectionGetsThisNodeAsItsSource(t *testing.T) {
	l := newLab(t)
	if got := l.succeeds(t, "add file_collection a files=/etc/a sync_with_cluster=yes sync_when_changed=yes"); !strings.Contains(got, "gets SOURCE=node1") {
		t.Errorf("it does not tell: %s", got)
	}
	for _, line := range []string{"add file_collection b FILES=/etc/b SYNC_WITH_CLUSTER=no", "add file_collection c FILES=/etc/c SOURCE=node2",
		"modify file_collection c SYNC_WHEN_CHANGED=yes", "add file_collection d FILES=/etc/d", "modify file_collection d SYNC_WHEN_CHANGED=yes"} {
		l.succeeds(t, line)
	}
	for i, want := range []string{"node1", "", "node2", "node1"} {
		if c := l.def().FileCollections[i]; c.Source != want {
			t.Errorf("%s has the source %q, want %q", c.Name, c.Source, want)
		}
	}
	l.refuses(t, "add file_collection e FILES=/etc/e NODES=node2 SYNC_WITH_CLUSTER=yes", "no source")
	l.refuses(t, "modify file_collection a SOURCE=", "no source")
}

func TestRGInfoHasTheSiteInItsNinthField(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) {
		st.Sites = []api.Site{{Name: "north", Nodes: []string{"node1"}}, {Name: "south", Nodes: []string{"node2"}}}
		st.Nodes[0].Site, st.Nodes[1].Site = "north", "south"
	})
	want := "rg1:ONLINE:node1:non-concurrent:OHN:FNPN:NFB:ignore:north:: : ::::\nrg1:OFFLINE:node2:non-concurrent:OHN:FNPN:NFB:ignore:south:: : ::::\n"
	if got := l.call(t.Context(), session.Env{Name: "clRGinfo"}, "-s", "rg1"); got.out != want {
		t.Errorf("%+v", got)
	}
}
