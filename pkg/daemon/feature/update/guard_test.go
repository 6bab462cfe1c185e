package update

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// refusal asks the leader to start cluster services.
func (r *rig) refusal(leader string, nodes ...string) string {
	r.t.Helper()
	if len(nodes) == 0 {
		nodes = r.names
	}
	done, refusal := r.nodes[leader].AdmitStart(r.t.Context(), nodes)
	if refusal == "" {
		done()
	}
	return refusal
}

func (r *rig) concerns(node string) (codes string) {
	synctest.Wait()
	for _, c := range r.Member(node).Concerns.All(r.Member(node).View()) {
		codes += c.Code
	}
	return codes
}

func TestStartIsRefusedWhileProgramRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.exit = 7
		r.begin("n1", "/patch")
		for i := 0; i < 100 && r.programs() == ""; i++ {
			time.Sleep(time.Second)
		}
		for _, leader := range []string{"n1", "n3"} {
			r.Lead(leader)
			if why := r.refusal(leader, "n2"); !strings.Contains(why, "is running there") {
				t.Errorf("the node, under %s: %q", leader, why)
			}
			if why := r.refusal(leader); !strings.Contains(why, "clmgr start node n1,n3") {
				t.Errorf("all nodes, under %s: %q", leader, why)
			}
			if why := r.refusal(leader, "n1"); why != "" {
				t.Errorf("another node, under %s: %q", leader, why)
			}
		}
		r.until("failed")
		if why := r.refusal("n3", "n2"); why != "" {
			t.Errorf("after the program's end: %q", why)
		}
	})
}

func TestFailedUpdateIsConcernUntilDismissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		r.exit = 7
		r.begin("n1", "/patch")
		r.until("failed")
		for _, leader := range []string{"n1", "n2"} {
			r.Lead(leader)
			if got := r.concerns(leader); got != "update_failed" {
				t.Errorf("under %s: %q", leader, got)
			}
		}
		if _, err := r.nodes["n2"].Stop(t.Context(), api.Caller{}, api.Request{}); err != nil {
			t.Fatal(err)
		}
		for _, leader := range []string{"n2", "n1"} {
			r.Lead(leader)
			if got := r.concerns(leader); got != "" {
				t.Errorf("given up, under %s: %q", leader, got)
			}
		}
	})
}

func TestHangingProgramIsConcern(t *testing.T) {
	began := time.Unix(1e9, 0)
	r := rules.New("run", "/patch", "root", time.Minute, []string{"n1", "n2"}, began)
	r.Parts[1].Step = rules.Running
	if list := concernsOf(r, began.Add(30*time.Minute)); len(list) != 1 || !list[0].Informs() ||
		!strings.HasSuffix(list[0].What, "on n2") {
		t.Errorf("after half an hour: %+v", list)
	}
	if list := concernsOf(r, began.Add(2*time.Hour)); len(list) != 1 || !strings.Contains(list[0].Why, "on node n2") {
		t.Errorf("after two hours: %+v", list)
	}
}

// An update moves every group.
func TestUpdateHeedsTheTableOfAuthority(t *testing.T) {
	for name, c := range map[string]struct {
		open                   *problem.Kind
		strict, force, refused bool
	}{
		"advice":            {open: problem.DataOutside},
		"advice, if strict": {open: problem.DataOutside, strict: true, refused: true},
		"a loss":            {open: problem.WALMissing, refused: true},
		"a loss, by force":  {open: problem.WALMissing, force: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := membertest.Definition("n1", "n2", "n3")
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}}}
			d.Defaults()
			r := newRigOf(t, d)
			time.Sleep(10 * time.Second)
			r.Member("n1").Concerns.Raise("evidence", concern.Only(c.open.About("db").In("db").On("n1").With("subject", "/srv/fast")))
			reply, err := r.nodes["n1"].Begin(t.Context(), api.Caller{User: "root"},
				api.Request{ID: "update", Force: c.force, Strict: c.strict, Update: &api.NewUpdate{Command: "/patch"}})
			if said := reply.Refused + strings.Join(reply.Warnings, " "); err != nil || reply.Refused != "" != c.refused || !c.force && !strings.Contains(said, "/srv/fast") {
				t.Errorf("%s: %+v %v", name, reply, err)
			}
		})
	}
}
