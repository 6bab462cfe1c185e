package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A running group gains one resource and loses another, on each node in turn. The node's actions are recorded in the
// log, and no part of the change stays pending.
func TestLiveChangeOnEveryNode(t *testing.T) {
	inBubble(t, options{seed: 981}, func(r *rig) {
		r.ledger.mu.Lock()
		r.ledger.edited = true // the application is restarted for the file system that it loses
		r.ledger.mu.Unlock()
		for _, g := range []string{"g1", "g2", "g3"} { // one of them on the leader
			at := r.holder(g)
			change := func(what string, edit func(*cluster.Definition), done func() bool) {
				t.Helper()
				_, err := r.edit(edit)
				must(t, err)
				r.await(20*time.Second, what+", and the log knows it", func() bool {
					st := r.status()
					x := st.Group(g)
					return done() && x != nil && !slices.ContainsFunc(x.Instances, func(i api.Instance) bool { return len(i.Changes) > 0 })
				})
			}
			change(g+" has another file system", func(d *cluster.Definition) {
				d.FileSystems = append(d.FileSystems, cluster.FileSystem{Name: g + "_new", Device: "/dev/" + g + "new", MountPoint: "/mnt/" + g + "new", Type: "ext4"})
				d.Group(g).FileSystems = append(d.Group(g).FileSystems, g+"_new")
			}, func() bool { return r.ledger.server([]string{g + "_new"}) == at })
			change(g+" has lost its own", func(d *cluster.Definition) { d.Group(g).FileSystems = []string{g + "_new"} },
				func() bool { return r.ledger.server([]string{g + "_fs"}) == "" })
		}
	})
}
