package evidence

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestChangeAmongManyGroupsHasOnlyItsOwnLookedAt(t *testing.T) {
	const others = 10 * fullRound
	inRig(t, func(r *rig) {
		for i := range others {
			name := fmt.Sprint("other", i)
			r.definition.ApplicationControllers = append(r.definition.ApplicationControllers, cluster.ApplicationController{Name: name, StartScript: "/opt/start"})
			r.definition.ResourceGroups = append(r.definition.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: []string{"n1", "n2"}, Applications: []string{name}})
		}
		r.nodes["n1"].write("/etc/shop2/main", "port 80")
		r.nodes["n1"].ports = nil
		r.show()
	}, func(r *rig, n1, n2 *machine) {
		looks := func(during time.Duration) (count int) {
			r.change(func() { n2.looks = 0 })
			time.Sleep(during)
			synctest.Wait()
			r.change(func() { count = n2.looks })
			return count
		}
		looks(10 * time.Minute)
		for range 200 { // until a round of all groups has just ended
			if looks(time.Second) > others {
				break
			}
		}
		r.definition.ApplicationControllers[0].Config = []string{"/etc/shop2"}
		r.version++
		r.show()
		n1.Changed()
		n2.Changed()
		if count := looks(35 * time.Second); count == 0 || count >= others {
			t.Errorf("a change of one group among %d has caused %d looks", others, count)
		}
		r.after(0, "n2 config_differs")
	})
}
