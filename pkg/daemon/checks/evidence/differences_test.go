package evidence

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

const mainFile = "/etc/shop/main"

func TestStartAcceptsNothing(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.write(mainFile, "port 80\nid 1")
		r.after(within, "n2 config_differs")
		r.runOn("n1")
		r.after(within, "n2 config_differs")
		r.runOn("n2")
		r.after(10*time.Minute, "n1 config_differs")
		r.runOn("n1")
		r.after(10*time.Minute, "n2 config_differs")
		n2.write(mainFile, "port 80\nid 1")
		r.after(within)
	})
}

// The node with the newer file has crashed, so nobody compares.
func TestNewHolderWarnsWithoutTheOldOne(t *testing.T) {
	var down atomic.Bool
	inRig(t, func(r *rig) {
		r.cluster.Intercept = func(_, _, _ string, _ []byte, deliver func() ([]byte, error)) ([]byte, error) {
			if down.Load() {
				return nil, peer.ErrUnreachable
			}
			return deliver()
		}
	}, func(r *rig, n1, n2 *machine) {
		n1.write(mainFile, "port 80\nid 1")
		r.after(within, "n2 config_differs")
		down.Store(true)
		r.runOn("n2")
		for range 120 {
			r.after(time.Second, "n2 config_differs")
		}
		if got := n2.accept(); !slices.Equal(got, []string{mainFile}) {
			t.Errorf("accepted %q", got)
		}
		r.after(10 * time.Second)
	})
}

func TestAcceptanceHoldsForOneDifferenceOnBothNodes(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.write(mainFile, "port 80\nid 1")
		n1.write("/etc/shop/site", "port 8080")
		r.after(within, "n2 config_differs")
		n1.accept(mainFile)
		r.after(within, "n2 config_differs")
		if got := n1.accept(); !slices.Equal(got, []string{"/etc/shop/site"}) {
			t.Errorf("accepted %q", got)
		}
		for _, node := range []string{"n2", "n1"} {
			r.runOn(node)
			r.quietFor(time.Minute)
		}
		if kept := n2.stored(); len(kept.accepted("shop", "n1")) != 2 || kept.Upgraded {
			t.Errorf("the next daemon finds %+v", kept.record)
		}
		n1.write(mainFile, "port 80\nid 1\nmore")
		r.after(within, "n2 config_differs")
	})
}

func TestOldDifferenceIsOnlyNotReviewed(t *testing.T) {
	inRig(t, func(r *rig) { r.nodes["n2"].write(mainFile, "port 80\nid 2"); r.first = []string{"n2 not_reviewed"} }, func(r *rig, n1, n2 *machine) {
		n1.write(mainFile, "port 81")
		n2.write(mainFile, "port 81\nid 2")
		r.after(10*time.Minute, "n2 not_reviewed")
		n1.write(mainFile, "port 82")
		r.after(within, "n2 config_differs")
	})
}

func TestMissingFileWarnsFromTheBeginning(t *testing.T) {
	inRig(t, func(r *rig) {
		if r.first = []string{"n2 config_differs"}; os.Remove(r.nodes["n2"].root+mainFile) != nil {
			t.Fatal("the file stays")
		}
	}, func(*rig, *machine, *machine) {})
}

func TestOnlyAdministratorsSeeContents(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.write(mainFile, "password = Xk9fT2")
		r.after(within, "n2 config_differs")
		for role, want := range map[api.Role]string{api.RoleAdmin: "&{password = *** port 80}", api.RoleOperate: "<nil>", api.RoleView: "<nil>"} {
			got, err := n1.Differences(r.t.Context(), api.Caller{Role: role}, api.DifferencesQuery{Group: "shop"})
			if err != nil || len(got.Nodes) != 2 || len(got.Nodes[1].Differences) != 1 || fmt.Sprint(got.Nodes[1].Differences[0].Texts) != want {
				t.Fatalf("%s: %+v, %v", role, got, err)
			}
			if got.Nodes[0].LastStart.IsZero() || !got.Nodes[1].LastStart.IsZero() {
				t.Errorf("it has started only on n1: %+v", got.Nodes)
			}
		}
		n2.write("/etc/shadow", "secret")
		if texts, _ := n2.serveTexts(r.t.Context(), "n1", textsRequest{Group: "shop", Paths: []string{"/etc/shadow"}, Private: true}); texts["/etc/shadow"].Content != "" {
			t.Error("a member can read any file")
		}
	})
}

func TestBrokenChildIsReportedAndEndsNoWarning(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.write(mainFile, "port 80\nid 1")
		r.after(within, "n2 config_differs")
		r.change(func() { n1.broken, n2.broken = drift.ErrBroken, drift.ErrBroken })
		r.after(5*time.Minute, "n1 evidence_old", "n2 evidence_old", "n2 config_differs")
		r.change(func() { n1.broken, n2.broken = nil, nil })
		r.after(within, "n2 config_differs")
	})
}
