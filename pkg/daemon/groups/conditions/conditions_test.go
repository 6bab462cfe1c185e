package conditions

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
)

const s = time.Second

var (
	script  = cluster.Condition{Name: "ok", Script: "/check", Interval: s}
	touchy  = cluster.Condition{Name: "ok", Script: "/check", Interval: s, Fall: 1, Rise: 1}
	process = cluster.Condition{Name: "proxy", Processes: []string{"haproxy"}}
)

func TestFallAndRiseCountResultsInARow(t *testing.T) {
	c := script
	c.Fall, c.Rise = 3, 2
	inRig(t, definition(c), func(r *rig) {
		r.start()
		r.expect(0, "ok", "passes")
		r.set("/check", 1)
		r.expect(2*s, "ok", "passes")
		r.set("/check", 0)
		r.wait(s)
		r.set("/check", 1)
		r.expect(2*s, "ok", "passes")
		r.expect(s, "ok", "fails")
		if why := r.logged("ok").Sentence; !strings.Contains(why, "/check ended with exit status 1") {
			t.Errorf("the cause is %q", why)
		}
		r.set("/check", 0)
		r.expect(s, "ok", "fails")
		r.expect(s, "ok", "passes")
		index := r.view().Index
		if r.wait(time.Minute); r.view().Index != index {
			t.Error("the log grows although nothing changes")
		}
	})
}

func TestFirstCheckAfterBootCountsAtOnce(t *testing.T) {
	inRig(t, definition(script), func(r *rig) {
		r.set("/check", 1)
		r.start()
		r.expect(0, "ok", "fails")
	})
}

func TestRestartedDaemonDoesNotTrustOneFailure(t *testing.T) {
	inRig(t, definition(touchy, process), func(r *rig) {
		r.report("ok", true)
		r.report("proxy", true)
		r.set("/check", 1)
		r.set("haproxy", 1)
		r.start()
		r.set("/check", 0)
		r.expect(0, "proxy", "passes")
		r.expect(0, "ok", "passes")
		r.expect(2*s, "proxy", "fails")
		r.expect(0, "ok", "passes")
		r.set("/check", 1)
		r.expect(s, "ok", "fails")
	})
}

func TestRestartedDaemonWaitsForRise(t *testing.T) {
	inRig(t, definition(script), func(r *rig) {
		r.report("ok", false)
		r.start()
		r.expect(0, "ok", "fails")
		r.expect(s, "ok", "passes")
	})
}

func TestEndOfProcessCountsAtOnce(t *testing.T) {
	inRig(t, definition(process), func(r *rig) {
		r.start()
		r.expect(time.Minute+300*time.Millisecond, "proxy", "passes")
		if n := r.count("haproxy"); n != 1 {
			t.Errorf("a running process was searched for %d times", n)
		}
		r.set("haproxy", 1)
		r.expect(0, "proxy", "fails")
		r.set("haproxy", 0)
		r.expect(2*s, "proxy", "fails")
		r.expect(2*s, "proxy", "passes")
	})
}

func TestFallOfTwoForgivesRestartOfProcess(t *testing.T) {
	c := process
	c.Fall = 2
	inRig(t, definition(c), func(r *rig) {
		r.start()
		r.wait(3900 * time.Millisecond)
		r.set("haproxy", 1)
		r.expect(1900*time.Millisecond, "proxy", "passes")
		r.set("haproxy", 0)
		r.expect(5*s, "proxy", "passes")
		r.set("haproxy", 1)
		r.expect(2*s, "proxy", "fails")
	})
}

// The process is there at each regular check, but crashes in between.
func TestCrashingProcessDoesNotRise(t *testing.T) {
	inRig(t, definition(process), func(r *rig) {
		r.set("haproxy", 1)
		r.start()
		for range 20 {
			r.set("haproxy", 0)
			r.expect(1900*time.Millisecond, "proxy", "fails")
			r.set("haproxy", 1)
		}
	})
}

func TestUnreadableProcessTableIsShownButIsNoFailure(t *testing.T) {
	inRig(t, definition(process), func(r *rig) {
		r.report("proxy", true)
		r.blind = errors.New("too many open files")
		r.start()
		r.expect(10*s, "proxy", "passes")
		if list := r.Member("b").Concerns.All(r.view()); len(list) != 1 || list[0].Why != "too many open files" {
			t.Fatalf("the concerns are %v", list)
		}
		r.with(func() { r.blind = nil })
		r.wait(2 * s)
		if list := r.Member("b").Concerns.All(r.view()); len(list) != 0 {
			t.Errorf("the concerns are still %v", list)
		}
	})
}

func TestNodeChecksOnlyItsOwnConditionsAndEachOnce(t *testing.T) {
	d := definition(script)
	d.Conditions = append(d.Conditions, cluster.Condition{Name: "theirs", Script: "/theirs"}, cluster.Condition{Name: "idle", Script: "/idle"})
	d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: "web2", Nodes: []string{"b"}, Conditions: []string{"ok"}},
		cluster.ResourceGroup{Name: "db", Nodes: []string{"a"}, Conditions: []string{"theirs"}})
	inRig(t, d, func(r *rig) {
		r.start()
		r.wait(9 * s)
		if own, others := r.count("/check"), r.count("/theirs")+r.count("/idle"); own != 10 || others != 0 {
			t.Errorf("its own script ran %d times, and the others %d times", own, others)
		}
		r.define(definition())
		if r.wait(9 * s); r.count("/check") != 10 {
			t.Error("a deleted condition is still checked")
		}
	})
	d = definition(script)
	d.Node("b").Witness = true
	if list := Of(d, "b"); len(list) != 0 {
		t.Errorf("a witness checks %v", list)
	}
}

func TestReportIsRepeatedUntilLogShowsIt(t *testing.T) {
	inRig(t, definition(touchy), func(r *rig) {
		r.start()
		r.Lead("")
		r.set("/check", 1)
		r.expect(10*s, "ok", "passes")
		r.Lead("c")
		r.expect(s, "ok", "fails")
		r.report("ok", true) // a proposal that was given up arrives after all
		r.expect(0, "ok", "fails")
	})
}

func TestResultOfEditedConditionDoesNotCount(t *testing.T) {
	inRig(t, definition(touchy), func(r *rig) {
		r.start()
		r.with(func() { r.hung["/check"] = true })
		r.wait(1500 * time.Millisecond)
		edited := touchy
		edited.Script = "/new"
		r.define(definition(edited))
		r.expect(0, "ok", "passes")
		index := r.logged("ok").Index
		if r.expect(10*s, "ok", "passes"); r.logged("ok").Index != index {
			t.Error("the old script's timeout was reported")
		}
	})
}

func TestReportInFlightAcrossEditIsRefused(t *testing.T) {
	inRig(t, definition(touchy), func(r *rig) {
		edited := touchy
		edited.Script = "/new"
		r.hung["/new"] = true
		var once atomic.Bool
		r.Intercept = func(_, _, _ string, _ []byte, call func() ([]byte, error)) ([]byte, error) {
			if !once.Swap(true) {
				r.define(definition(edited))
			}
			return call()
		}
		r.start()
		r.expect(500*time.Millisecond, "ok", "unknown")
		r.expect(s, "ok", "fails")
	})
}

func TestHungScriptDelaysNoOtherCheck(t *testing.T) {
	inRig(t, definition(touchy, cluster.Condition{Name: "slow", Script: "/slow", Interval: time.Minute}), func(r *rig) {
		r.hung["/slow"] = true
		r.start()
		r.set("/check", 1)
		r.expect(s, "ok", "fails")
		r.expect(0, "slow", "unknown")
		r.expect(time.Minute, "slow", "fails")
	})
}

func TestFlappingCheckDoesNotFloodLog(t *testing.T) {
	inRig(t, definition(touchy), func(r *rig) {
		r.start()
		before := r.view().Index
		for range 150 {
			r.set("/check", 1)
			r.expect(s, "ok", "fails")
			r.set("/check", 0)
			r.wait(s)
		}
		if n := r.view().Index - before; n > 2*(credits+10)+1 {
			t.Errorf("five minutes of flapping made %d entries", n)
		}
		r.expect(creditEvery, "ok", "passes")
	})
}

func TestNewCauseIsReportedButNewOutputIsNot(t *testing.T) {
	inRig(t, definition(script), func(r *rig) {
		r.set("/check", 1)
		r.start()
		index := r.view().Index
		if r.wait(time.Minute); r.view().Index != index {
			t.Error("the time in the script's output caused reports")
		}
		r.set("/check", 7)
		if r.wait(s); !strings.Contains(r.logged("ok").Sentence, "status 7") {
			t.Errorf("the cause is still %q", r.logged("ok").Sentence)
		}
	})
}

func TestFailureDuringDiskStallGetsSecondTry(t *testing.T) {
	inRig(t, definition(touchy), func(r *rig) {
		r.start()
		iostall.Watch(iostall.New(iostall.NodeLimit, func() {
			<-time.After(20 * s)
			r.with(func() { r.hung["/check"] = false })
		}))
		defer iostall.Watch(nil)
		r.with(func() { r.hung["/check"] = true })
		index := r.view().Index
		if r.wait(30 * s); r.view().Index != index {
			t.Error("the stall was reported as a failure")
		}
	})
}

func TestPingOutlastsTolerance(t *testing.T) {
	inRig(t, definition(cluster.Condition{Name: "router", Ping: []string{"192.0.2.254"}, Interval: s}), func(r *rig) {
		r.start()
		r.with(func() { r.hung["192.0.2.254"] = true })
		r.expect(s+state.Tolerance(r.view(), "b"), "router", "passes")
		r.expect(3*s, "router", "fails")
	})
}

func TestTryReportsNothingToLog(t *testing.T) {
	inRig(t, definition(), func(r *rig) {
		r.start()
		r.set("haproxy", 1)
		r.hung["/slow"] = true
		index := r.view().Index
		failing, err := Try(context.Background(), r.Member("a"), definition(), "b",
			[]cluster.Condition{script, process, {Name: "slow", Script: "/slow", Interval: time.Hour}})
		if err != nil || len(failing) != 1 || failing["proxy"] != "process haproxy is not running" || r.view().Index != index {
			t.Errorf("the trial found %v, %v", failing, err)
		}
	})
}

func TestRequiredScriptThatCannotRunIsAConcern(t *testing.T) {
	inRig(t, definition(cluster.Condition{Name: "ok", Script: "/bin/ok", Interval: time.Second, Required: true}), func(r *rig) {
		r.start()
		for _, c := range []struct{ exit, concerns int }{{1, 0}, {notFound, 1}, {1, 0}} {
			r.set("/bin/ok", c.exit)
			r.expect(10*time.Second, "ok", "fails")
			if got := r.Member("b").Concerns.All(r.view()); len(got) != c.concerns {
				t.Errorf("exit status %d: %v", c.exit, got)
			}
		}
	})
}

func TestScriptThatAlwaysLeavesProcessesIsAConcern(t *testing.T) {
	inRig(t, definition(cluster.Condition{Name: "ok", Script: "/bin/ok", Interval: time.Second}), func(r *rig) {
		r.start()
		for _, forks := range []bool{false, true, false} {
			r.with(func() { r.forks = forks })
			r.expect(15*time.Second, "ok", "passes")
			if got := r.Member("b").Concerns.All(r.view()); len(got) > 0 != forks {
				t.Errorf("forks is %t, and the concerns are %v", forks, got)
			}
		}
	})
}

func TestTimeoutMayExceedTheInterval(t *testing.T) {
	inRig(t, definition(cluster.Condition{Name: "ok", Script: "/bin/ok", Interval: time.Second, Timeout: time.Minute, Fall: 1}), func(r *rig) {
		r.start()
		r.expect(time.Second/2, "ok", "passes")
		r.with(func() { r.hung["/bin/ok"] = true })
		if r.expect(50*time.Second, "ok", "passes"); r.count("/bin/ok") != 2 {
			t.Errorf("%d checks have begun", r.count("/bin/ok"))
		}
		r.expect(11*time.Second, "ok", "fails")
	})
}

func TestDetachedScriptRunsOnlyWithClusterServices(t *testing.T) {
	inRig(t, definition(cluster.Condition{Name: "ok", Script: "/bin/ok", Interval: time.Second, Detached: true}), func(r *rig) {
		services := func(s state.NodeServices) { s.Nodes = []string{"b"}; r.Commit(&state.Command{NodeServices: &s}) }
		r.start()
		r.expect(5*time.Second, "ok", "unknown")
		services(state.NodeServices{Start: state.StartManual})
		r.expect(time.Second/2, "ok", "passes")
		services(state.NodeServices{Stop: state.StopUnmanage})
		if r.wait(5 * time.Second); r.count("/bin/ok") != 1 {
			t.Errorf("%d checks have begun", r.count("/bin/ok"))
		}
		services(state.NodeServices{Start: state.StartManual})
		if _, known := r.view().ConditionOn(r.view().Definition.Condition("ok"), "b"); known {
			t.Error("a report from before the pause still counts")
		}
		r.expect(time.Second/2, "ok", "passes")
	})
}
