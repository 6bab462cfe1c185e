package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// This file puts the repository disk, the nodes' state directories, or both back to earlier copies.

func (r *rig) copyDisk() (restore func()) {
	image := r.disk.Bytes(0, r.disk.Size())
	return func() { r.disk.Set(0, image) }
}

// decide commits something that earlier copies lack, and lets the nodes save their marks.
func (r *rig) decide() {
	r.t.Helper()
	r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
	r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
	time.Sleep(5 * time.Second)
}

// problemText returns all that a node says about a problem, or "" if it does not have it.
func (r *rig) problemText(node, code string) (text string) {
	if a := r.machines[node].agent(); a != nil {
		for _, p := range a.Status().Problems {
			if p.Code == code {
				text += fmt.Sprintf("%+v\n", p)
			}
		}
	}
	return text
}

func (r *rig) awaitRestoredVolume(words string) {
	r.t.Helper()
	for _, n := range r.names {
		if r.machines[n].isOn() {
			r.await(time.Minute, n+" says: "+words, func() bool { return strings.Contains(r.problemText(n, "volume_restored"), words) })
		}
	}
}

// awaitRenewals waits until the volume votes alone after that many renewals, and no node finds fault with it.
func (r *rig) awaitRenewals(count int) {
	r.t.Helper()
	r.await(2*time.Minute, "the volume is in service", func() bool { return r.told("repository_renewed") == count && r.uses("repo")() })
	time.Sleep(20 * time.Second)
	for _, n := range r.names {
		if text := r.problemText(n, "volume_restored") + r.problemText(n, "quorum_risk") + r.problemText(n, "volume_unreached"); text != "" {
			r.fatal("%s still says: %s", n, text)
		}
	}
	if got := r.told("repository_renewed"); got != count {
		r.fatal("%d renewals, want %d", got, count)
	}
}

// moveVoter gives the volume a new claim.
func (r *rig) moveVoter() {
	r.t.Helper()
	r.machines[r.host()].crash()
	time.Sleep(15 * time.Second)
	r.recover(time.Minute)
	r.await(30*time.Second, "all vote", r.allVote)
}

// Within one claim the ballots are unchanged, and only the missing records show the restore.
func TestRestoredVolumeUnderRunningNodes(t *testing.T) {
	for name, between := range map[string]func(*rig){"of this claim": (*rig).decide, "of an earlier claim": (*rig).moveVoter} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options{nodes: 2}, func(r *rig) {
				restore := r.copyDisk()
				between(r)
				r.watch.forget()
				restore()
				r.awaitRestoredVolume("by itself")
				r.awaitRenewals(1)
				r.nothingMoved()
				r.eachSurvivesTheOther()
			})
		})
	}
}

// The same copy comes back again and again, as on a disk that loses writes. From the second time on it has a former id.
func TestRestoredVolumeIsNotRenewedForEver(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		restore := r.copyDisk()
		r.decide()
		r.watch.forget()
		for i := range 3 {
			restore()
			r.awaitRenewals(i + 1)
		}
		formats := r.formats.Load()
		restore()
		r.awaitRestoredVolume("losing writes")
		time.Sleep(time.Minute)
		if r.formats.Load() != formats || r.allVote() {
			r.fatal("the volume was put back into service a fourth time")
		}
		r.nothingMoved()
	})
}

func TestRestoredVolumeWaitsForPermission(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		forbid := func(no bool) {
			_, err := r.edit(func(d *cluster.Definition) { d.Settings.NoRepositoryReplacement = no })
			must(t, err)
		}
		restore, formats := r.copyDisk(), r.formats.Load()
		forbid(true)
		r.decide()
		restore()
		time.Sleep(time.Minute)
		r.awaitRestoredVolume("REPOSITORY_AUTO_REPLACE is false")
		if r.formats.Load() != formats {
			r.fatal("the volume was formatted")
		}
		forbid(false)
		r.awaitRenewals(1)
	})
}

// After the restore was noticed, the device gets other content. That is not overwritten.
func TestRestoredVolumeIsCheckedBeforeItIsFormatted(t *testing.T) {
	for name, c := range map[string]struct {
		change func(r *rig)
		words  string
	}{
		"a file system begins on it": {func(r *rig) { r.disk.Set(0, bytes.Repeat([]byte{7}, repository.BlockSize)) }, "something else has written"},
		"it is the spare":            {func(r *rig) { r.disk.Set(0, r.spare.Bytes(0, r.spare.Size())) }, "it is another volume"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options{nodes: 2}, func(r *rig) {
				r.addBackup(func(s *cluster.Settings) { s.RepositoryLossTime = 2 * time.Minute })
				restore := r.copyDisk()
				r.moveVoter()
				restore()
				r.awaitRestoredVolume("by itself")
				c.change(r)
				ends := func() []byte {
					return append(r.disk.Bytes(0, repository.BlockSize), r.disk.Bytes(r.disk.Size()-repository.BlockSize, repository.BlockSize)...)
				}
				before := ends()
				r.awaitRestoredVolume(c.words)
				if !bytes.Equal(before, ends()) || r.told("repository_renewed") != 0 {
					r.fatal("the device was formatted")
				}
			})
		})
	}
}

// The voter of a lone node knows all its promises, so the groups run on. The renewal waits for the other node.
func TestRestoredVolumeWhileOneNodeIsOff(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		r.machines["n2"].crash()
		r.await(30*time.Second, "n1 serves everything", r.settledBut("n2"))
		restore := r.copyDisk()
		r.decide()
		r.watch.forget()
		restore()
		r.awaitRestoredVolume("node n2 must be up")
		r.nothingMoved()
		r.recover(time.Minute)
		r.awaitRenewals(1)
		r.eachSurvivesTheOther()
	})
}

// A node whose marks contradict the volume does not start alone with it.
func TestRestoredVolumeGivesNoMajority(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		restore, formats := r.copyDisk(), r.formats.Load()
		r.decide()
		r.machines["n1"].crash()
		r.machines["n2"].crash()
		restore()
		r.machines["n1"].boot()
		time.Sleep(time.Minute)
		if r.holder("g1") != "" || r.leader() != "" || r.formats.Load() != formats {
			r.fatal("n1 went on alone: g1 on %q, leader %q", r.holder("g1"), r.leader())
		}
		r.recover(time.Minute)
		r.awaitRenewals(1)
		r.eachSurvivesTheOther()
	})
}

// Any members are put back while both nodes are off, or only the nodes that are put back.
func TestRestoredNodesAndVolume(t *testing.T) {
	for _, c := range []struct {
		name      string
		off, back []string
		disk      bool
		renewals  int
	}{
		{name: "a node", off: []string{"n1"}, back: []string{"n1"}},
		{name: "a node while both are off", off: []string{"n1", "n2"}, back: []string{"n2"}},
		{name: "a node and the disk", off: []string{"n1"}, back: []string{"n1"}, disk: true, renewals: 1},
		{name: "a node and the disk while both are off", off: []string{"n1", "n2"}, back: []string{"n1"}, disk: true, renewals: 1},
		{name: "all", off: []string{"n1", "n2"}, back: []string{"n1", "n2"}, disk: true},
		{name: "both nodes", off: []string{"n1", "n2"}, back: []string{"n1", "n2"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, options{nodes: 2}, func(r *rig) {
				var restores []func()
				for _, n := range c.back {
					restores = append(restores, r.image(n).revert)
				}
				if c.disk {
					restores = append(restores, r.copyDisk())
				}
				r.moveVoter()
				r.decide()
				for _, n := range c.off {
					r.machines[n].crash()
				}
				time.Sleep(bootTime) // a dead daemon of the rig still saves its marks
				for _, restore := range restores {
					restore()
				}
				r.recover(2 * time.Minute)
				r.awaitRenewals(c.renewals)
				r.eachSurvivesTheOther()
			})
		})
	}
}

// Both nodes go on from their copies before they reach the disk, which knows a decision that they lack.
func TestVolumeReportsWhatRestoredNodesHaveLost(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		restores := []func(){r.image("n1").revert, r.image("n2").revert}
		_, err := r.edit(func(d *cluster.Definition) { d.Settings.RepositoryLossTime = 77 * time.Second })
		must(t, err)
		r.decide()
		r.machines["n1"].crash()
		r.machines["n2"].crash()
		time.Sleep(bootTime)
		for _, restore := range restores {
			restore()
		}
		r.lost.Store("/dev/repo", true)
		r.recover(2 * time.Minute)
		r.watch.forget()
		r.lost.Delete("/dev/repo")
		for _, n := range r.names {
			r.await(time.Minute, n+" names what was lost", func() bool { return strings.Contains(r.problemText(n, "decisions_lost"), "compare snapshot lost-") })
		}
		r.awaitRenewals(0)
		r.nothingMoved()
		for _, n := range r.names {
			if _, err := os.Stat(filepath.Join(r.machines[n].dir, "state", "lost-repository.json")); err == nil {
				t.Errorf("%s would report the loss again", n)
			}
		}
		r.eachSurvivesTheOther()
	})
}

// Somebody takes the disk for other data. The nodes must not go on writing their heartbeats into it.
func TestErasedVolumeIsLeftAlone(t *testing.T) {
	for name, filling := range map[string]byte{"zeros": 0, "other data": 0x5a} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options{nodes: 2}, func(r *rig) {
				holder, restore := r.holder("g1"), r.copyDisk()
				other := bytes.Repeat([]byte{filling}, int(r.disk.Size()))
				r.disk.Set(0, other)
				time.Sleep(20 * time.Second)
				r.disk.Set(0, other)
				time.Sleep(time.Minute)
				if !bytes.Equal(r.disk.Bytes(0, r.disk.Size()), other) {
					r.fatal("the nodes still write to the disk")
				}
				if r.holder("g1") != holder || r.problemText("n1", problem.QuorumRisk.Code) == "" {
					r.fatal("g1 was on %s and is on %q, or the lost vote is not shown", holder, r.holder("g1"))
				}
				restore()
				r.recover(time.Minute)
			})
		})
	}
}
