package repodisk

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// A reachRig is node a of two. Its fields say what works in the seconds that pass.
type reachRig struct {
	reachWatch
	t                       *testing.T
	view                    *state.State
	run                     *voterRun
	reads, writes, seesPeer bool
}

func withReach(t *testing.T, f func(r *reachRig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c, view := membertest.New(t, "a", "b"), state.New()
		view.Definition = membertest.Definition("a", "b")
		view.Definition.Repositories = []cluster.Repository{{Name: "repo", Device: "/dev/repo", UUID: "u1"}}
		view.Nodes = map[string]*state.Node{"a": {Name: "a", Incarnation: 1}, "b": {Name: "b", Incarnation: 1}}
		c.Show(view)
		vo := New(c.Member("a"), Needs{Node: &config.Node{StateDir: t.TempDir()}})
		r := &reachRig{Volume: vo, t: t, view: view, run: &voterRun{}, reads: true, writes: true, seesPeer: true}
		r.run.report.Store(&voter.Report{State: voter.Waiting, Host: "b"})
		vo.repo.runs["u1"] = r.run
		vo.disk.contact.opened("u1")
		f(r)
	})
}

// want lets time pass, and compares the concerns at the end.
func (r *reachRig) want(seconds int, want string) {
	r.t.Helper()
	var got []string
	for range seconds {
		time.Sleep(Rest)
		if r.reads {
			r.disk.contact.didRead(r.Now())
		}
		if r.writes {
			r.disk.contact.didWrite(r.Now())
		}
		if r.seesPeer {
			r.sawBeat("b", repository.Beat{Boot: "boot"}, r.Now())
		}
		got = nil
		for _, c := range r.look(r.view, r.view.Definition.Repository()) {
			got = append(got, c.Code+" "+c.Object+" "+c.Why)
		}
	}
	if text := strings.Join(got, "; "); len(got) > 1 || !strings.HasPrefix(text, want) || want == "" && text != "" {
		r.t.Errorf("after %d s: %q, want %q", seconds, text, want)
	}
}

func TestNodeThatNeverReachedTheVolumeIsNotFine(t *testing.T) {
	withReach(t, func(r *reachRig) {
		r.reads, r.writes, r.seesPeer = false, false, false
		r.disk.trouble.Store(new("no such file"))
		r.want(1, "vote_awaited a")
		r.want(reachPatience, "volume_unreached a no such file")
		r.disk.trouble.Store(new("no such file, again"))
		if got := r.look(r.view, r.view.Definition.Repository()); got[0].Why != "no such file" {
			r.t.Errorf("the words have changed: %+v", got)
		}
		r.reads, r.writes, r.seesPeer = true, true, true
		r.want(1, "")
	})
}

func TestVolumeThatIsLostLater(t *testing.T) {
	for name, spoil := range map[string]func(*reachRig){
		"read-only":       func(r *reachRig) { r.writes = false },
		"unreadable":      func(r *reachRig) { r.reads, r.seesPeer = false, false },
		"no voter":        func(r *reachRig) { delete(r.repo.runs, "u1") },
		"voter is unable": func(r *reachRig) { r.run.report.Store(&voter.Report{Text: "I/O error"}) },
		"replaced":        func(r *reachRig) { r.view.Definition.Repositories[0].UUID = "u2" },
	} {
		t.Run(name, func(t *testing.T) {
			withReach(t, func(r *reachRig) {
				r.want(30, "")
				spoil(r)
				r.want(20, "volume_unreached a")
			})
		})
	}
}

// The other node may have an older daemon, or write to a copy of the disk. Either way it reports nothing.
func TestOtherNodeMustBeSeenOnTheVolume(t *testing.T) {
	withReach(t, func(r *reachRig) {
		r.seesPeer = false
		r.want(1, "vote_awaited b")
		r.want(reachPatience, "volume_unreached b a does not see")
		own := concern.Concern{Code: "volume_unreached", Object: "b"}
		r.view.Concerns = concern.Board{{Concern: own, Node: "b", Source: reachSource}}
		r.want(1, "")
		r.view.Concerns, r.view.Nodes["b"].Lost = nil, &state.Loss{}
		r.want(30, "")
	})
}

func TestShortStallOrOwnPauseIsNoAlarm(t *testing.T) {
	withReach(t, func(r *reachRig) {
		r.want(5, "")
		r.reads, r.writes, r.seesPeer = false, false, false
		r.want(4, "")
		time.Sleep(time.Hour)
		r.want(1, "vote_awaited a")
		if read, wrote, ok := r.LastAccess(); !ok || read != time.Hour+5*Rest || wrote != read {
			r.t.Errorf("last access: %v, %v, %v", read, wrote, ok)
		}
	})
}
