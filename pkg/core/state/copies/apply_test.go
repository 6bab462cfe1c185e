package copies_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

func TestOnlyCurrentCopyIsAcquired(t *testing.T) {
	l := fresh(t)
	l.refused(l.acquire("a"), "not current")
	l = serving(t)
	l.told("copy_current b")
	l.want("current a b, kept c, partial")
	l.crash("a")
	l.refused(l.acquire("c"), "not current")
	l.ok(l.from("b", copies.Command{Standby: &copies.Report{State: copies.Running, Partial: true}}))
	l.refused(l.acquire("b"), "not current")
	l.ok(l.standby("b", copies.Running))
	l.ok(l.acquire("b"))
}

func TestDelayedCurrentCannotFollowStale(t *testing.T) {
	l := alone(t)
	l.told("copy_stale b")
	left, late := l.set().Left["b"], l.current("a", "b")
	l.ok(l.stale("a", "b"))
	l.told()
	l.refused(late, "version")
	if left.Cause != copies.Behind || left.Sentence != "it is gone" || left.At.IsZero() || l.set().Left["b"] != left {
		t.Errorf("b left with %+v, and now has %+v", left, l.set().Left["b"])
	}
	l.ok(l.current("a", "b"))
	if l.set().Left != nil {
		t.Errorf("b is current, and has %+v", l.set().Left)
	}
	l.ok(l.current("a", "b"))
	l.told()
}

func TestDoubtedHolderCannotBarItsSuccessor(t *testing.T) {
	for name, doubt := range map[string]state.Command{
		"silent": {NodeLost: &state.NodeLost{Node: "a", Incarnation: 1}},
		"fenced": {Fence: &state.Fence{Node: "a", Incarnation: 1, Device: "ipmi"}},
		"reset":  {ResetNode: &state.ResetNode{Node: "a", Incarnation: 1, Reason: "stuck"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := serving(t)
			l.ok(l.standby("c", copies.Running))
			l.ok(doubt)
			l.refused(l.stale("a", "b"), "silent, or about to be")
			l.refused(l.current("a", "c"), "silent, or about to be")
			l.refused(l.overwrite("c", true), "not ONLINE")
		})
	}
	l := serving(t)
	l.ok(state.Command{Fence: &state.Fence{Node: "a", Incarnation: 1, Device: "ipmi", Failed: "no answer"}})
	l.ok(l.stale("a", "b"))
}

func TestOnlyHolderJudgesCopies(t *testing.T) {
	l := serving(t)
	l.ok(l.standby("c", copies.Running))
	stale, current := l.stale("a", "b"), l.current("a", "c")
	other := l.stale("b", "a")
	other.Copy.From.Generation = stale.Copy.From.Generation
	l.refused(other, "does not hold")
	l.stop("a")
	l.refused(stale, "does not hold")
	l.start("a")
	l.refused(stale, "does not hold")
	current.Copy.Current.Version = l.set().Version
	l.refused(current, "does not hold")

	stale = l.stale("a", "b")
	l.ok(state.Command{NodeBoot: &state.NodeBoot{Node: "a", BootID: "unsure", Replaces: 1}})
	l.refused(stale, "incarnation")
	l.refused(l.stale("a", "b"), "does not hold")
	l.refused(l.overwrite("c", true), "not ONLINE")
	l.ok(l.standby("a", copies.Failed))
}

func TestStaleCountsWhileHolderStartsAndStops(t *testing.T) {
	l := serving(t)
	l.ok(l.release("a"))
	l.refused(l.current("a", "b"), "not ONLINE")
	l.ok(l.stale("a", "c"))
	l.ok(l.report("a", state.OutcomeReleased))
	l.ok(l.acquire("b"))
	l.ok(l.standby("a", copies.Running))
	l.ok(l.stale("b", "a"))
	l.refused(l.current("b", "a"), "not ONLINE")
	l.refused(l.overwrite("a", false), "not ONLINE")
	// It may have confirmed writes before its start failed.
	l.ok(l.report("b", state.OutcomeAcquireFailed))
	l.refused(l.acquire("a"), "not current")
}

func TestFailedPromotionLeavesOtherCopyCurrent(t *testing.T) {
	l := serving(t)
	l.stop("a")
	ended := l.now
	l.ok(l.acquire("b"))
	l.ok(l.report("b", state.OutcomeAcquireFailed))
	if s := l.set(); s.Primary != "a" || !s.Until.Equal(ended) {
		t.Errorf("the last primary was %s until %v", s.Primary, s.Until)
	}
	l.ok(l.acquire("a"))
	l.ok(l.report("a", state.OutcomeAcquireFailed))
	if s := l.set(); !s.Until.Equal(ended) {
		t.Errorf("a failed start has moved the end to %v", s.Until)
	}
	l.start("a")
	if s := l.set(); !s.Until.IsZero() || s.Chosen != "" {
		t.Errorf("%+v", s)
	}
}

func TestLastCurrentCopyStays(t *testing.T) {
	l := alone(t)
	l.refused(l.stale("a", "a"), "only current copy")
	l = serving(t)
	l.ok(l.stale("a", "a")) // its disk has failed
	l.refused(l.stale("a", "b"), "only current copy")
	l.refused(l.overwrite("c", true), "with a current copy")
	l.refused(l.overwrite("a", true), "on another node")
	l.ok(state.Command{UnmanageGroup: &state.UnmanageGroup{Group: "db"}})
	l.want("current b, kept c, partial")
	l.ok(state.Command{ManageGroup: &state.ManageGroup{Group: "db"}})
	l.ok(l.report("a", state.OutcomeOnline))
	l.ok(l.current("a", "a"))
}

func TestOverwriteNeedsPermission(t *testing.T) {
	l := serving(t)
	l.refused(l.overwrite("b", true), "it is current")
	l.refused(l.overwrite("c", false), "clmgr discard copy db NODE=c")
	l.ok(state.Command{SuspendGroup: &state.SuspendGroup{Group: "db"}})
	l.refused(l.overwrite("c", true), "suspended")
	l.ok(state.Command{ResumeGroup: &state.ResumeGroup{Group: "db"}})
	l.ok(l.overwrite("c", true))
	l.told("copy_overwrite c")
	l.want("current a b, kept, partial c")
	l.ok(l.overwrite("c", false))
	l.told()
	l.crash("a")
	l.refused(l.source("c", false), "half copied")
	l.ok(l.standby("c", copies.Failed))
	l.ok(l.source("b", false))
	l.want("current b, kept a, partial c")
}

func TestCopyThatIsOverwrittenDoesNotBecomeCurrent(t *testing.T) {
	l := alone(t)
	seenBefore, oldReport := l.current("a", "b"), l.standby("b", copies.Running)
	l.ok(l.overwrite("b", false))
	l.refused(l.current("a", "b"), "its standby does not run")
	l.refused(oldReport, "overtaken")
	l.ok(l.standby("b", copies.Running))
	l.want("current a, kept c, partial")
	l.refused(seenBefore, "version")
	l.ok(l.current("a", "b"))
}

func TestMirrorIsPartialUntilCurrentOrSeenWhole(t *testing.T) {
	l := fresh(t, mirrored)
	says := func(node string, r copies.Report) {
		r.State = copies.Running
		l.ok(l.from(node, copies.Command{Standby: &r}))
	}
	l.ok(l.online("a"))
	l.refused(l.source("a", false), "clmgr format mirrored_disk shop FROM=a")
	says("a", copies.Report{Partial: true})
	l.ok(l.source("a", true))
	says("a", copies.Report{Partial: true})
	l.want("current a, kept, partial")
	l.start("a")
	l.refused(l.source("a", true), "holds the group")
	l.ok(l.overwrite("b", false))
	says("b", copies.Report{Whole: true})
	l.want("current a, kept, partial b")
	l.ok(l.current("a", "b"))
	l.want("current a b, kept, partial")
	says("b", copies.Report{Partial: true})
	says("b", copies.Report{})
	l.want("current a b, kept, partial")

	l.ok(l.stale("a", "b"))
	l.ok(l.overwrite("b", false))
	l.crash("a")
	says("b", copies.Report{})
	l.refused(l.source("b", false), "half copied")
	says("b", copies.Report{Whole: true})
	l.ok(l.source("b", false))
	l.ok(l.source("b", true))
	if s := l.set(); s.Left != nil || s.Primary != "" || s.Kept != nil {
		t.Errorf("formatted disks have a past: %+v", s)
	}
}

func TestFirstSourceIsNamedByOnlineAndCanBeCorrected(t *testing.T) {
	l := fresh(t)
	l.ok(state.Command{MoveGroup: &state.MoveGroup{Group: "db", Node: "b"}})
	l.refused(l.online("d"), "not in the list")
	l.want("current, kept, partial")
	l.ok(l.online("b"))
	l.told("copy_source b")
	l.ok(l.online("b"))
	l.told()
	l.ok(l.online("a"))
	l.want("current a, kept b c, partial")
	l.ok(l.acquire("a"))
	l.ok(l.report("a", state.OutcomeAcquireFailed))
	l.ok(l.online("b"))
	l.want("current a, kept b c, partial")
}

func TestPrimaryFoundRunningIsFirstSource(t *testing.T) {
	found := func(l *log) state.Command {
		l.ok(state.Command{NodeServices: &state.NodeServices{Stop: state.StopOffline}})
		c := l.acquire("b")
		c.Acquire.Found = true
		return c
	}
	l := fresh(t)
	l.ok(found(l))
	l.want("current b, kept a c, partial")
	l = fresh(t, mirrored)
	l.refused(found(l), "not current")
	l = fresh(t)
	l.ok(l.source("a", false))
	l.ok(l.source("a", false))
	l.refused(found(l), "not current")
}

func TestOldPrimaryIsKeptAfterConfirmedLoss(t *testing.T) {
	l := alone(t)
	l.refused(l.source("b", false), "node a holds the group")
	l.refused(l.source("a", false), "node a holds the group")
	l.crash("a")
	l.ok(l.source("b", false))
	l.told("copy_source b", "copy_stale a")
	if g := l.s.Groups["db"]; g.Phase != state.PhaseRequest || g.Copies.Chosen != "b" || g.Copies.Left["b"].Cause != "" {
		t.Errorf("%s, %+v", g.Phase, g.Copies)
	}
	l.boot("a")
	l.refused(l.acquire("a"), "not current")
	l.start("b")
	l.refused(l.overwrite("a", false), "clmgr discard copy db NODE=a")
	l.ok(l.discard("a"))
	l.told("copy_discard a")
	l.ok(l.discard("a"))
	l.told()
	l.ok(l.overwrite("a", false))
}

func TestConfirmationCoversOnlyWhatWasShown(t *testing.T) {
	l := alone(t)
	l.crash("a")
	confirmed := l.source("b", false)
	l.boot("a")
	l.start("a")
	l.crash("a")
	l.refused(confirmed, "changed in the meantime")
}

func TestForcedConfigurationTrustsNoCopy(t *testing.T) {
	l := serving(t)
	l.ok(state.Command{NewEpoch: &state.NewEpoch{Epoch: 2, Dead: []string{"a", "c"}}})
	l.told("copy_stale a", "copy_stale b")
	l.refused(l.source("b", false), "may still hold it")
	l.ok(l.report("b", state.OutcomeReleased))
	l.refused(l.acquire("b"), "not current")
	l.ok(l.online("b"))
	l.refused(l.acquire("b"), "not current")
	l.ok(l.source("b", false))
	l.start("b")
}

func TestHolderThatOutlivesForcedConfigurationCanBeNamed(t *testing.T) {
	l := serving(t)
	l.ok(state.Command{NewEpoch: &state.NewEpoch{Epoch: 2, Dead: []string{"c"}}})
	l.refused(l.source("a", false), "may still hold it")
	l.ok(l.report("b", state.OutcomeReleased))
	l.ok(l.standby("b", copies.Running))
	l.ok(l.stale("a", "b"))
	l.refused(l.current("a", "b"), "holder's own copy")
	l.refused(l.overwrite("b", false), "with a current copy")
	l.refused(l.source("b", false), "holds the group")
	l.refused(l.source("a", true), "holds the group")
	l.ok(l.source("a", false))
	l.ok(l.current("a", "b"))
	if l.set().Chosen != "" {
		t.Error("the primary waits for its first start")
	}
}

func TestReplacedNodeIsNotCurrent(t *testing.T) {
	for name, c := range map[string]state.Command{
		"wiped":   {SetMember: &state.SetMember{Node: "b", RaftID: "b-2"}},
		"rebuilt": {Rebuild: &state.RebuildNode{Node: "b", Key: strings.Repeat("0", 64)}},
	} {
		t.Run(name, func(t *testing.T) {
			l := serving(t)
			late := l.current("a", "b")
			l.crash("b")
			l.ok(c)
			l.want("current a, kept c, partial")
			l.boot("b")
			l.ok(l.standby("b", copies.Running))
			l.refused(late, "version")

			l = fresh(t)
			l.crash("b")
			l.ok(c)
			l.ok(l.online("a"))
			l.want("current a, kept b c, partial")

			l = fresh(t)
			l.ok(l.online("b"))
			l.crash("b")
			l.ok(c)
			l.want("current, kept a c, partial")
			if s := l.set(); s.Chosen != "" || s.Left["b"].Cause != copies.Replaced {
				t.Errorf("%+v", s)
			}
		})
	}
}

func TestUnmanagedPrimaryIsAlone(t *testing.T) {
	for name, c := range map[string]state.Command{
		"the group":    {UnmanageGroup: &state.UnmanageGroup{Group: "db"}},
		"the services": {NodeServices: &state.NodeServices{Nodes: []string{"a"}, Stop: state.StopUnmanage}},
	} {
		t.Run(name, func(t *testing.T) {
			l := serving(t)
			l.ok(c)
			l.want("current a, kept c, partial")
			late := l.current("a", "b")
			l.refused(late, "not ONLINE")
			l.ok(state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
			l.ok(state.Command{ManageGroup: &state.ManageGroup{Group: "db"}})
			l.ok(l.report("a", state.OutcomeOnline))
			l.refused(late, "version")
			l.ok(c)
			l.crash("a")
			if !l.set().Until.Equal(l.now) {
				t.Errorf("it was primary until %v", l.set().Until)
			}
		})
	}
}

func TestStopOfServicesWaitsForStandby(t *testing.T) {
	l := serving(t)
	l.ok(l.standby("c", copies.Running))
	l.ok(state.Command{NodeServices: &state.NodeServices{Stop: state.StopOffline}})
	l.stop("a")
	ends := func(node string, c state.Command) {
		t.Helper()
		before := l.s.Nodes[node].Services
		if l.ok(c); before != state.ServicesStopping || l.s.Nodes[node].Services != state.ServicesOff {
			t.Errorf("the services of %s were %s, and are %s", node, before, l.s.Nodes[node].Services)
		}
	}
	ends("a", l.standby("a", copies.Stopped))
	ends("b", l.standby("b", copies.Failed))
	ends("c", l.define(listing("a", "b")))
}

func TestReportsEndWithIncarnationOrPromotion(t *testing.T) {
	l := serving(t)
	l.refused(l.standby("a", copies.Running), "has no standby")
	l.refused(l.standby("b", "asleep"), "no state")
	l.ok(l.standby("c", copies.Failed))
	l.told("standby_failed c")
	since := l.now
	l.ok(l.from("c", copies.Command{Standby: &copies.Report{State: copies.Failed, Sentence: strings.Repeat("x", 9000)}}))
	l.told()
	if s := l.set(); len(s.Standbys["c"].Sentence) > 512 || !s.Reported["c"].At.Equal(since) {
		t.Errorf("%d bytes since %v", len(s.Standbys["c"].Sentence), s.Reported["c"].At)
	}
	l.boot("c")
	l.crash("a")
	late := l.standby("b", copies.Running)
	l.ok(l.acquire("b"))
	if s := l.set(); s.Standbys != nil {
		t.Errorf("reports: %+v", s.Standbys)
	}
	l.ok(l.report("b", state.OutcomeAcquireFailed))
	l.refused(late, "overtaken")
	late.Copy.From.Applied = 0
	l.ok(late)
}

func TestAttributesAreBoundedAndOrdered(t *testing.T) {
	l := serving(t)
	late := l.attribute("a", "b", "status", &copies.Value{Text: "old"})
	l.ok(l.attribute("a", "b", "status", &copies.Value{Text: "new"}))
	l.refused(late, "overtaken")
	l.refused(l.attribute("d", "b", "status", nil), "not in the list")
	l.refused(l.attribute("b", "b", "", nil), "name")
	for i := 1; i < copies.MaxAttributes; i++ {
		l.ok(l.attribute("b", "b", fmt.Sprint(i), &copies.Value{Reboot: true}))
	}
	l.refused(l.attribute("b", "b", "more", &copies.Value{}), "already")
	l.ok(l.attribute("b", "b", "1", &copies.Value{Text: "again", Reboot: true}))
	l.crash("b")
	if got := l.set().Attributes["b"]; len(got) != 1 || got["status"].Text != "new" {
		t.Errorf("after the boot: %v", got)
	}
	l.ok(l.attribute("a", "b", "status", nil))
	if l.set().Attributes != nil {
		t.Errorf("left: %v", l.set().Attributes)
	}
	name, text := strings.Repeat("n", copies.MaxName), strings.Repeat("t", copies.MaxValue)
	if copies.CheckAttribute(name, &copies.Value{Text: text}) != nil || copies.CheckAttribute(name+"n", nil) == nil ||
		copies.CheckAttribute("n", &copies.Value{Text: text + "t"}) == nil {
		t.Error("the limits of name and value are not kept")
	}
}

func TestMalformedCommandIsRefused(t *testing.T) {
	l := serving(t)
	l.refused(l.from("a", copies.Command{}), "exactly one form")
	l.refused(l.from("a", copies.Command{Stale: &copies.Stale{Node: "b"}, Discard: &copies.Discard{Node: "c"}}), "exactly one form")
	l.refused(l.stale("a", "d"), "not in the list")
	l.refused(state.Command{Copy: &copies.Command{Group: "db", Stale: &copies.Stale{Node: "b"}}}, "no node")
	l.group = "web"
	l.refused(l.discard("a"), "no replicated resource")
	l.group = "none"
	l.refused(l.discard("a"), "no group")
}

func TestNodeKeepsItsOwnCopyUntilItIsDiscarded(t *testing.T) {
	l := serving(t)
	keep := func() state.Command { return l.from("b", copies.Command{Keep: &copies.Keep{Sentence: "it has more"}}) }
	l.refused(keep(), "it is current")
	l.ok(l.stale("a", "b"))
	l.ok(keep())
	l.want("current a, kept b c, partial")
	l.refused(l.overwrite("b", false), "clmgr discard copy")
	l.ok(state.Command{Copy: &copies.Command{Group: keep().Copy.Group, Discard: &copies.Discard{Node: "b"}}})
	l.ok(l.overwrite("b", false))
}
