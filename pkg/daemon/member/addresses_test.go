package member_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Until its log has the definition, a node finds the members at their last known addresses.
func TestMembersAreFoundBeforeLogOpens(t *testing.T) {
	voter := member.RepositoryPrefix + "0f0e0d0c-0b0a-0908-0706-050403020100"
	node := &config.Node{StateDir: t.TempDir(), Port: 7, Listen: []string{"192.0.2.1/24"}}
	c := membertest.New(t, "n1", "n2")
	fresh := member.NewAddresses(c.Member("n1"), node, []string{"8", "9"})
	if _, ok := fresh.Of("n2"); ok || len(fresh.Members()) != 0 {
		t.Error("a node that has never taken part knows a member")
	}
	d := membertest.Definition("n1", "n2")
	<-fresh.Follow(d)
	again := member.NewAddresses(c.Member("n1"), node, []string{"8", "9"})
	for who, want := range map[string]string{"n2": "192.0.2.2:7", voter: "192.0.2.1:8 192.0.2.2:8 192.0.2.1:9 192.0.2.2:9"} {
		if got, ok := again.Of(who); !ok || strings.Join(got, " ") != want {
			t.Errorf("%s is looked for at %v", who, got)
		}
	}
	d.Nodes[1].Addresses["net1"] = "192.0.2.99/24"
	d.Repositories = []cluster.Repository{{Name: "r"}}
	c.Found(d)
	for who, want := range map[string]string{"n2": "192.0.2.99:7", voter: "192.0.2.1:8 192.0.2.99:8 192.0.2.1:9 192.0.2.99:9"} {
		if got, ok := again.Of(who); !ok || strings.Join(got, " ") != want {
			t.Errorf("with the definition, %s is looked for at %v", who, got)
		}
	}
	if _, ok := again.Of("n3"); ok {
		t.Error("a stranger has an address")
	}
	if got := again.Listen(); len(got) != 1 || got[0] != "192.0.2.1:7" {
		t.Errorf("listens at %v", got)
	}
	if err := os.WriteFile(filepath.Join(node.StateDir, "members.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if broken := member.NewAddresses(c.Member("n1"), node, nil); len(broken.Members()) != 0 {
		t.Errorf("a damaged list has %v", broken.Members())
	}
}
