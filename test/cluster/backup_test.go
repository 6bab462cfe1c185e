package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
)

// This file tests backups of the repository volume. A backup automatically replaces a volume that no node can use any
// more, and does so in no other case.

// addBackup defines and formats a second volume. change may set the cluster's settings.
func (r *rig) addBackup(change func(*cluster.Settings)) {
	r.t.Helper()
	r.spare = repositorytest.NewDisk(repository.MinLabSize)
	_, err := r.edit(func(d *cluster.Definition) {
		d.Repositories = append(d.Repositories, cluster.Repository{Name: "repo2", Device: spareDevice})
		d.Settings.RepositoryLossTime = 10 * time.Second
		if change != nil {
			change(&d.Settings)
		}
	})
	must(r.t, err)
	r.do(api.Request{Op: api.OpFormat, Repository: "repo2"})
	r.await(time.Minute, "the backup is seen by all", func() bool {
		b := r.status().Cluster.Backups
		return len(b) == 1 && b[0].State == api.BackupUsable && b[0].Sentence == "all nodes can use it"
	})
	if s := r.status(); s.Cluster.Repository.Name != "repo" || !r.allVote() {
		r.fatal("a backup is in use that is not needed: %+v", s.Cluster.Repository)
	}
	r.watch.forget()
}

// told counts the events of a kind in the history.
func (r *rig) told(event string) (n int) {
	r.t.Helper()
	h, err := r.anyAgent().Events(0, 1000)
	must(r.t, err)
	for _, e := range h.Events {
		if e.Kind == event {
			n++
		}
	}
	return n
}

// uses reports whether the named volume is in use and is the only one that votes.
func (r *rig) uses(name string) func() bool {
	return func() bool {
		c := r.status().Cluster
		return r.allVote() && c.Repository != nil && c.Repository.Name == name && c.Repository.Voter && len(c.Repository.Leaving) == 0
	}
}

// nothingMoved fails the test if any group had an outage.
func (r *rig) nothingMoved() {
	r.t.Helper()
	for _, g := range []string{"g1", "g2"} {
		if l := r.watch.longest(g); l > 0 {
			r.fatal("group %s was away for %v", g, l)
		}
	}
}

// eachSurvivesTheOther crashes each node in turn, to show that the vote of the volume in use works.
func (r *rig) eachSurvivesTheOther() {
	r.t.Helper()
	for _, v := range []string{"n1", "n2"} {
		other := map[string]string{"n1": "n2", "n2": "n1"}[v]
		r.await(time.Minute, "both reach the volume", func() bool { return r.voterWaits(v)() && r.voterWaits(other)() })
		r.machines[v].crash()
		r.await(20*time.Second, other+" serves everything", r.settledBut(v))
		time.Sleep(bootTime)
		r.machines[v].boot()
		r.recover(time.Minute)
		r.await(30*time.Second, "all vote", r.allVote)
	}
}

// The volume fails on both nodes, in every way that a disk can. The backup replaces it and votes, nothing moves
// meanwhile, and the change is reported once. The old volume's return changes nothing, and the new one's vote then lets
// the cluster survive a crash of either node.
func TestTwoNodesBackupTakesOver(t *testing.T) {
	for i, kind := range diskTroubles() {
		t.Run(kind.what, func(t *testing.T) {
			inBubble(t, options{nodes: 2}, func(r *rig) {
				r.addBackup(nil)
				f := diskTroubles()[i]
				f.path = "/dev/repo"
				healed := false
				heal := func() {
					if healed {
						return
					}
					healed = true
					for _, n := range r.names {
						r.machines[n].trouble.Store(nil)
					}
					if f.hang != nil {
						close(f.hang)
					}
				}
				defer heal()
				old := r.status().Cluster.Repository.UUID
				for _, n := range r.names {
					r.machines[n].trouble.Store(f)
				}
				lost := time.Now()
				r.await(2*time.Minute, "the backup has taken its place", r.uses("repo2"))
				if took := time.Since(lost); took < 10*time.Second {
					t.Errorf("it was replaced after %v already", took)
				} else {
					t.Logf("%s: replaced after %v", f.what, took)
				}
				heal()
				time.Sleep(30 * time.Second)
				r.nothingMoved()
				c := r.status().Cluster
				if c.Repository.Name != "repo2" || len(c.Backups) != 1 || c.Backups[0].State != api.BackupLost || c.Backups[0].UUID != old {
					t.Errorf("after the old one's return: %+v, %+v", c.Repository, c.Backups)
				}
				if n := r.told("repository_replaced"); n != 1 {
					t.Errorf("told %d times", n)
				}
				for _, n := range r.names {
					for _, v := range r.machines[n].agent().Status().Cluster.Backups {
						if v.State != api.BackupLost {
							t.Errorf("%s says of the old volume: %+v", n, v)
						}
					}
				}
				r.eachSurvivesTheOther()
				if r.status().Cluster.Repository.Name != "repo2" {
					t.Error("the old volume is in use again")
				}
				// The operator can make it a backup again by reformatting it, which gives it a new id.
				r.do(api.Request{Op: api.OpFormat, Repository: "repo", Overwrite: true})
				r.await(2*time.Minute, "it is a backup again", func() bool {
					b := r.status().Cluster.Backups
					return len(b) == 1 && b[0].State == api.BackupUsable && b[0].Name == "repo" && b[0].UUID != old
				})
			})
		})
	}
}

// None of these faults makes the backup replace the volume, however long it lasts.
func TestTwoNodesBackupIsNotPromotedWrongly(t *testing.T) {
	gone := func(r *rig, nodes ...string) {
		for _, n := range nodes {
			r.machines[n].trouble.Store(&diskTrouble{what: "gone", path: "/dev/repo", err: errBlind})
		}
	}
	stays := func(r *rig, why string) {
		r.t.Helper()
		said := ""
		for range 180 {
			time.Sleep(time.Second)
			for _, n := range r.names {
				a := r.machines[n].agent()
				if a == nil {
					continue
				}
				c := a.Status().Cluster
				if c.Repository == nil || c.Repository.Name != "repo" {
					r.fatal("%s: %s uses %+v", why, n, c.Repository)
				}
				said += c.Repository.Replacement + "\n"
			}
		}
		if !strings.Contains(said, why) {
			r.fatal("nobody says %q, only: %s", why, strings.Join(tail(strings.Split(said, "\n"), 3), "; "))
		}
	}
	t.Run("one node uses it", func(t *testing.T) {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(nil)
			gone(r, r.host())
			stays(r, "")
			r.nothingMoved()
		})
	})
	t.Run("it is forbidden", func(t *testing.T) {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(func(s *cluster.Settings) { s.NoRepositoryReplacement = true })
			gone(r, r.names...)
			stays(r, "REPOSITORY_AUTO_REPLACE is false")
			r.nothingMoved()
			r.do(api.Request{Op: api.OpReplace}) // an operator can still order it
			r.await(time.Minute, "the backup votes", r.uses("repo2"))
		})
	})
	t.Run("a node does not see the backup", func(t *testing.T) {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(nil)
			r.machines["n1"].trouble.Store(&diskTrouble{what: "gone", err: errBlind}) // both of them
			r.await(3*time.Minute, "the backup's failure is told", func() bool { return r.told("repository_backup_down") == 1 })
			gone(r, "n2")
			stays(r, "node n1 cannot use the backup repository repo2")
			gone(r, "n1")
			r.await(2*time.Minute, "the backup has taken its place", r.uses("repo2"))
			r.nothingMoved()
			if n := r.told("repository_backup_up"); n != 1 {
				t.Errorf("the backup's return was told %d times", n)
			}
		})
	})
	// This is inherent: the remaining node cannot know whether the other is dead, or is still running with the volume
	// that only this node has lost. If it could take the backup's vote while the other kept the old volume's, both
	// would have two of three votes.
	t.Run("one node is dead", func(t *testing.T) {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(nil)
			r.lost.Store("/dev/repo", true)
			r.machines["n2"].crash()
			stays(r, "this node knows of no majority that could decide it")
			if r.leader() != "" || r.holder("g1") != "" || r.holder("g2") != "" {
				t.Errorf("%s leads, g1 is on %q, g2 on %q", r.leader(), r.holder("g1"), r.holder("g2"))
			}
			if reply, err := r.try(api.Request{Op: api.OpReplace, Force: true}); err == nil && reply.Refused == "" {
				t.Errorf("one node alone has replaced the volume: %+v", reply)
			}
			r.machines["n2"].boot()
			r.recover(time.Minute)
			r.await(2*time.Minute, "the backup has taken its place", r.uses("repo2"))
			r.eachSurvivesTheOther()
		})
	})
	t.Run("the nodes are cut apart", func(t *testing.T) {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(nil)
			gone(r, r.names...)
			r.lan.Cut("n1", "n2")
			stays(r, "this node knows of no majority that could decide it")
			r.lan.Heal()
			r.recover(time.Minute)
			r.await(2*time.Minute, "the backup has taken its place", r.uses("repo2"))
		})
	})
	// The other node is isolated: it is reachable only through the volume, and the leader has the volume's vote.
	t.Run("a node is isolated", func(t *testing.T) {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(nil)
			r.lan.Cut("n1", "n2")
			stays(r, "")
			r.lan.Heal()
			r.recover(time.Minute)
			r.await(time.Minute, "all vote", r.allVote)
		})
	})
}

// The old volume is back and the new one is missing when a node starts alone. The node knows of the replacement but has
// missed later entries. It does not act on the vote of the old volume, which knows even less.
func TestTwoNodesReplacedVolumeHasNoVote(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		r.addBackup(nil)
		r.lost.Store("/dev/repo", true)
		r.await(2*time.Minute, "the backup has taken its place", r.uses("repo2"))
		r.await(time.Minute, "both reach it", func() bool { return r.voterWaits("n1")() && r.voterWaits("n2")() })
		r.machines["n1"].crash()
		r.await(20*time.Second, "n2 serves everything", r.settledBut("n1"))
		_, err := r.edit(func(d *cluster.Definition) { d.Settings.FailureWindow = 77 * time.Minute })
		must(t, err)
		r.machines["n2"].crash()
		r.lost.Delete("/dev/repo")
		r.lost.Store(spareDevice, true)
		time.Sleep(bootTime)
		r.machines["n1"].boot()
		for range 60 {
			time.Sleep(time.Second)
			if l := r.leader(); l != "" || r.holder("g1") != "" || r.holder("g2") != "" {
				r.fatal("%q leads, g1 is on %q, g2 on %q", l, r.holder("g1"), r.holder("g2"))
			}
		}
		r.lost.Delete(spareDevice)
		r.await(time.Minute, "n1 leads and has its log", func() bool { // until then it shows its snapshot's definition
			acts := r.holder("g1") != "" || r.holder("g2") != ""
			text, err := ask(context.Background(), r.machines["n1"].agent(), api.CallDefinition, operator, api.DefinitionQuery{})
			current := err == nil && strings.Contains(text.YAML, "1h17m")
			if acts && !current {
				r.fatal("n1 acts on an old definition: %v\n%s", err, text.YAML)
			}
			return current && r.leader() == "n1"
		})
		r.machines["n2"].boot()
		r.recover(time.Minute)
		r.await(time.Minute, "all vote", r.uses("repo2"))
	})
}

// A definition that lists the lost volume first, as an old file does, does not put it back in use. Nor does a staged
// definition.
func TestOldDefinitionDoesNotReactivateLostVolume(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		r.addBackup(nil)
		before, err := ask(context.Background(), r.anyAgent(), api.CallDefinition, operator, api.DefinitionQuery{})
		must(t, err)
		r.lost.Store("/dev/repo", true)
		r.await(2*time.Minute, "the backup has taken its place", r.uses("repo2"))
		r.lost.Delete("/dev/repo")
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		now, err := ask(context.Background(), r.anyAgent(), api.CallDefinition, operator, api.DefinitionQuery{})
		must(t, err)
		reply, err := ask(ctx, r.anyAgent(), api.CallSetDefinition, operator, api.DefinitionChange{ID: client.NewID(), YAML: before.YAML, BaseVersion: now.Version})
		must(t, err)
		if reply.Refused != "" {
			t.Errorf("refused: %s", reply.Refused)
		}
		time.Sleep(time.Minute)
		c := r.status().Cluster
		if c.Repository.Name != "repo2" || len(c.Backups) != 1 || c.Backups[0].State != api.BackupLost || !r.allVote() {
			t.Errorf("%+v, %+v", c.Repository, c.Backups)
		}
		r.nothingMoved()
		// The operator may put it back.
		r.do(api.Request{Op: api.OpReplace, Repository: "repo"})
		r.await(time.Minute, "it is in use again", r.uses("repo"))
		r.eachSurvivesTheOther()
	})
}

// A node dies at any moment around the replacement. While the old volume is lost and the new one does not vote yet, no
// failure is survived, as before. In every case no group has two owners (see the checkers), and the backup votes once
// the node is back.
func TestTwoNodesCrashDuringBackupTakeover(t *testing.T) {
	for i, after := range []time.Duration{0, 30, 80, 150, 300, 600, 1000, 1500, 2200, 3000} {
		inBubble(t, options{nodes: 2}, func(r *rig) {
			r.addBackup(nil)
			r.lost.Store("/dev/repo", true)
			r.await(time.Minute, "it is replaced", func() bool {
				rep := r.status().Cluster.Repository
				return rep != nil && rep.Name == "repo2"
			})
			time.Sleep(after * time.Millisecond)
			victim := r.names[i%2]
			r.machines[victim].crash()
			if i%3 == 0 {
				r.lost.Delete("/dev/repo") // it comes back midway
			}
			time.Sleep(bootTime)
			r.machines[victim].boot()
			r.recover(2 * time.Minute)
			r.await(2*time.Minute, "the backup votes", r.uses("repo2"))
			r.eachSurvivesTheOther()
		})
	}
}
