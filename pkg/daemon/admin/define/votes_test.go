package define

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// votersOf builds a definition from words: a node, a witness (w), a formatted volume (R) or an unformatted one (r).
// A trailing ! makes a witness of any node.
func votersOf(words string) *cluster.Definition {
	d := &cluster.Definition{}
	for w := range strings.FieldsSeq(words) {
		switch name, witness := strings.CutSuffix(w, "!"); name {
		case "R":
			d.Repositories = append(d.Repositories, cluster.Repository{Name: "R", UUID: "R"})
		case "r":
			d.Repositories = append(d.Repositories, cluster.Repository{Name: "r"})
		default:
			d.Nodes = append(d.Nodes, cluster.Node{Name: name, Witness: witness || name == "w"})
		}
	}
	return d
}

func TestThirdVoteIsReplacedBeforeItGoes(t *testing.T) {
	for _, c := range []struct{ from, to, joined, silent, refusal string }{
		{"a", "a b", "a", "", "need a third vote"},
		{"a", "a w", "a", "", ""},
		{"a w", "a w b", "a w", "", ""},
		{"a b R", "a b w R", "a b R", "", ""},
		{"a b w R", "a b w", "a b R", "", "w has not joined"},
		{"a b w R", "a b w", "a b w R", "w", "w does not"},
		{"a b w R", "a b w", "a b w R", "b", "b does not"},
		{"a b w R", "a b w", "a b w R", "", ""},
		{"a b w", "a b", "a b w", "", "need a third vote"},
		{"a b w r", "a b r", "a b w", "", "format it first"},
		{"a b w R", "a b R", "a b w R", "", ""},
		{"a b R", "a b r", "a b R", "", "cannot be without"},
		{"a b c", "a b c!", "a b c", "", "WITNESS of c cannot be changed"},
		{"a b c!", "a b c", "a b c", "", "clmgr add node c WITNESS=false"},
		{"a b c", "a b c!", "a b", "", ""},
	} {
		var servers []consensus.Server
		for name := range strings.FieldsSeq(c.joined) {
			id := name + "-1"
			if name == "R" {
				id = member.RepositoryPrefix + name
			}
			servers = append(servers, consensus.Server{ID: id, Voter: true})
		}
		answers := func(node string) bool { return !slices.Contains(strings.Fields(c.silent), node) }
		err := keepsVotes(votersOf(c.from), votersOf(c.to), servers, answers)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
