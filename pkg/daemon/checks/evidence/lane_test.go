package evidence

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

const others = 10 * fullRound

func addOtherGroups(r *rig) {
	for i := range others {
		name := fmt.Sprint("other", i)
		r.definition.ApplicationControllers = append(r.definition.ApplicationControllers, cluster.ApplicationController{Name: name, StartScript: "/opt/start"})
		r.definition.ResourceGroups = append(r.definition.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: []string{"n1", "n2"}, Applications: []string{name}})
	}
	r.nodes["n1"].write("/etc/shop2/main", "port 80")
	r.nodes["n1"].ports = nil
	r.show()
}

func TestChangeAmongManyGroupsHasOnlyItsOwnLookedAt(t *testing.T) {
	inRig(t, addOtherGroups, func(r *rig, n1, n2 *machine) {
		looks := func(during time.Duration) (count int) {
			r.change(func() { n2.looks = 0 })
			time.Sleep(during)
			synctest.Wait()
			r.change(func() { count = n2.looks })
			return count
		}
		looks(10 * time.Minute)
		usual := 0
		for range 35 {
			count := looks(time.Second)
			if usual += count; count >= others {
				t.Errorf("%d looks in one second, although the groups take turns", count)
			}
		}
		r.definition.ApplicationControllers[0].Config = []string{"/etc/shop2"}
		r.version++
		r.show()
		n1.Changed()
		n2.Changed()
		if count := looks(35 * time.Second); usual == 0 || count-usual >= others/2 {
			t.Errorf("a change of one group among %d has caused %d looks, and %d are usual", others, count, usual)
		}
		r.after(0, "n2 config_differs")
	})
}

func TestFirstLooksAtManyGroupsAreNotPutOff(t *testing.T) {
	inRig(t, addOtherGroups, func(r *rig, _, n2 *machine) {
		r.runOn("n2")
		time.Sleep(changedFor)
		synctest.Wait()
		n2.Evidence.holder.mu.Lock()
		defer n2.Evidence.holder.mu.Unlock()
		if len(n2.Evidence.holder.groups) < others {
			t.Fatalf("it holds %d groups", len(n2.Evidence.holder.groups))
		}
		for name, h := range n2.Evidence.holder.groups {
			if h.uses == nil || h.stored.looked.IsZero() {
				t.Fatalf("%s was not looked at within %v", name, changedFor)
			}
		}
	})
}

func TestEachOfManyGroupsGetsItsTurn(t *testing.T) {
	inRig(t, addOtherGroups, func(r *rig, _, n2 *machine) {
		time.Sleep(10 * time.Minute)
		n2.Evidence.mu.Lock()
		defer n2.Evidence.mu.Unlock()
		compared := 0
		for k, f := range n2.facts {
			if k.kind == api.FactStandby && time.Since(f.seen) <= stretch(compareEvery, others+2*fullRound) {
				compared++
			}
		}
		if compared <= others {
			t.Errorf("only %d of %d groups were compared lately", compared, others+1)
		}
	})
}
