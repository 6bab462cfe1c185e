package backup

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestWitnessTakesNoPartInBackups(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2", "w"), membertest.Definition("n1", "n2", "w")
	d.Nodes[2].Witness = true
	c.Found(d)
	if got := subjects(d, &cluster.Backup{}); !slices.Equal(got, []string{"n1", "n2"}) {
		t.Errorf("a backup of all nodes covers %v", got)
	}
	if home := hostHomes(c.Member("n1").View(), &cluster.Backup{Hosts: []string{"a", "b", "c"}}, nil); home["c"] != "n1" {
		t.Errorf("hosts are read by %v", home)
	}
	var asked []string
	c.Intercept = func(_, to, _ string, _ []byte, _ func() ([]byte, error)) ([]byte, error) {
		asked = append(asked, to)
		return []byte("{}"), nil
	}
	b, err := New(c.Member("n1"), Needs{StateDir: t.TempDir(), RunDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	next := d.Clone()
	next.Backups = []cluster.Backup{{Name: "dump", Nodes: []string{"w"}, Command: "/ha/dump"}}
	if err := b.Fits(t.Context(), next, ""); err != nil || len(asked) > 0 {
		t.Errorf("%v were asked for programs: %v", asked, err)
	}
	if _, err := b.Restore(t.Context(), api.Caller{}, api.RestoreImage{Node: "w"}); err == nil || !strings.Contains(err.Error(), "w is a witness") {
		t.Errorf("restore: %v", err)
	}
}
