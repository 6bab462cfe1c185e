package evidence

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const (
	altered     = "/data/main/postgresql.auto.conf"
	asyncCommit = "commits_unflushed/synchronous_commit: " + altered + ": sets synchronous_commit to off\n"
)

func (m *machine) setting(lines string) {
	m.say(drift.Settings, lines)
	m.write(altered, lines)
}

// The waiver that check offered for one setting hid all later faults of that file.
func TestOfferedWaiverAcceptsOnlyThatSetting(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		n1.setting(asyncCommit)
		r.after(within, "n1 commits_unflushed")
		if own := r.cluster.Member("n1"); !strings.Contains(own.Concerns.All(own.View())[0].Advice, "ALTER SYSTEM RESET") {
			t.Error("the advice does not fit the topic")
		}
		r.waiveOffered("n1", verify.CheckOwnStorage)
		r.after(within)
		n1.setting(asyncCommit + "commits_unflushed/fsync: " + altered + ": sets fsync to off")
		r.after(within, "n1 commits_unflushed")
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckOwnStorage, Object: altered}}
		r.show()
		r.after(within)
	})
}

// Release 4f6b9466 made the mark of the code and the sentence.
func TestWaiverOfEarlierReleaseHolds(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		n1.setting(asyncCommit)
		r.after(within, "n1 commits_unflushed")
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckOwnStorage, Object: altered + "@f23e4382"}}
		r.show()
		r.after(within)
	})
}

func TestStartingDatabaseIsShown(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		n1.say(drift.Service, "database_recovers: /data/main: has a server that is still starting up")
		r.after(within, "n1 database_recovers critical")
		n1.say(drift.Service, "")
		r.after(within)
	})
}

func TestAssistantsOfTheDefinition(t *testing.T) {
	inRig(t, func(r *rig) {
		a := &r.definition.ApplicationControllers[0]
		a.Assistant, a.StandbyAssistant = "/opt/check_shop", "/opt/check_standby"
		r.show()
	}, func(r *rig, n1, n2 *machine) {
		n1.say("", "WARNING: the archive is 91% full | used=91")
		r.after(within, "n1 assistant_warns")
		n1.say("", "clients_refused: the listener: blocks all")
		r.after(within, "n1 clients_refused")
		n1.say("", "node_down: n2: an assistant cannot claim that")
		r.after(within, "n1 assistant_warns")
		n1.say("", "")
		n2.say("", "start_loses_data: the home: is not installed") // a standby has no data to lose
		r.after(within, "n2 standby_differs")
		n2.say("", "")
		r.after(within)
	})
}

func TestAssistantWithoutAViewStillWarnsAndIsNotedOnce(t *testing.T) {
	var f fact
	for range 2 {
		f.addReport(&drift.Report{Assistant: "check", Exposed: "why", Advice: []drift.Advice{{Text: "full"}}}, "app", problem.AssistantWarns)
	}
	if len(f.findings) != 1 || strings.Join(f.unchecked, "|") != "for the assistant check, why" {
		t.Error(f.findings, f.unchecked)
	}
}

func TestScriptThatOthersCanChangeIsNotRunBehindAShell(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, _ *machine) {
		if n1.write("/check", "true"); os.Chmod(n1.root+"/check", 0o666) != nil {
			t.Fatal("the mode stays")
		}
		a := &r.definition.ApplicationControllers[0]
		a.Assistant, a.AssistantArgs = "/bin/sh", []string{n1.root + "/check"}
		r.show()
		r.after(within, "n1 assistant_warns")
	})
}

// "Not checked" stayed for an hour, although the server had been mended and started anew.
func TestNewServerEndsTheRestAfterARefusedLogin(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, _ *machine) {
		rests := func() bool { return strings.Contains(fmt.Sprint(n1.Facts()), "refuses its clients") }
		n1.say(drift.Service, "unknown: it cannot log in")
		r.after(2 * within)
		n1.say(drift.Service, "")
		if r.after(2 * within); !rests() {
			t.Fatal("it has tried the same server again")
		}
		n1.change(func() { n1.running.Oldest = pid + 100 })
		if r.after(inspectEvery + within); rests() {
			t.Error(n1.Facts())
		}
	})
}
