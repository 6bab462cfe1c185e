package cluster

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// run types command lines on n1, and fails unless each succeeds.
func (r *rig) run(lines ...string) (output string) {
	r.t.Helper()
	for _, line := range lines {
		result := r.typeLine(line)
		if output = result.out; result.status != 0 {
			r.fatal("%s: exit status %d: %s", line, result.status, result.errors)
		}
	}
	return output
}

func (r *rig) typeLine(line string) typed {
	words, err := cluster.SplitCommand(strings.TrimPrefix(line, "clmgr "))
	must(r.t, err)
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	return r.clmgr(ctx, r.machines["n1"].agent(), words...)
}

// followAdvice types what n1 advises for a problem until that ends, and returns the commands.
func (r *rig) followAdvice(code string) (commands []string) {
	r.t.Helper()
	r.await(3*time.Minute, "n1 advises a command for "+code, func() bool { p := r.problem("n1", code); return p != nil && acts(p.Command) })
	for p := r.problem("n1", code); p != nil; p = r.problem("n1", code) {
		if commands = append(commands, p.Command); len(commands) > mostCommands || !acts(p.Command) {
			r.fatal("%s stays after %q: %+v", code, commands, p)
		}
		r.run(strings.ReplaceAll(p.Command, "SITE=NAME", "SITE=north"))
		time.Sleep(10 * time.Second)
	}
	return commands
}

func typing(lines ...string) func(*rig) { return func(r *rig) { r.run(lines...) } }

func (r *rig) addRooms() {
	r.run("add site north NODES=n1", "add site south NODES=n2", "add site office NODES=n3")
}

// provocations cause one problem each, in a cluster in which g1 runs on n1, and g2 on n2.
var provocations = []struct {
	kind     *problem.Kind
	more     string // for the definition
	provoke  func(*rig)
	commands string // what the screen then advises, without clmgr
}{
	{kind: problem.ClusterStopped, provoke: typing("offline cluster"), commands: "online cluster"},
	{kind: problem.NodeStopped, provoke: typing("offline node n3"), commands: "online node n3"},
	{kind: problem.GroupSuspended, provoke: typing("suspend resource_group g1"), commands: "resume resource_group g1"},
	{kind: problem.GroupUnmanaged, provoke: typing("unmanage resource_group g1"), commands: "manage resource_group g1"},
	{kind: problem.GroupUnmanaged, provoke: typing("offline node n2 MANAGE=unmanage"), commands: "online node n2"},
	{kind: problem.GroupOffline, provoke: typing("offline resource_group g1", "suspend resource_group g1"),
		commands: "resume resource_group g1; online resource_group g1"},
	{kind: problem.GroupOffline, more: "dependencies: [{parent: g2, child: g1}]", provoke: typing("offline resource_group g1,g2", "suspend resource_group g2"),
		commands: "resume resource_group g2; online resource_group g2; online resource_group g1"},
	{kind: problem.GroupsTogether, more: "dependencies: [{apart_if_possible: [g1, g2]}]",
		provoke: typing("move resource_group g1 NODE=n1", "move resource_group g2 NODE=n1"), commands: "unset priority g1,g2"},
	{kind: problem.NoFailover, commands: "modify application_monitor watch FAILUREACTION=fallover",
		provoke: typing("add application_monitor watch TYPE=Custom MONITORMETHOD=/bin/true FAILUREACTION=notify APPLICATIONS=g1_app")},
	{kind: problem.WorkOverdue, provoke: typing("offline resource_group g1 UNTIL=+1s"), commands: "online resource_group g1"},
	{kind: problem.OrderBlocked, provoke: typing("move resource_group g1 NODE=n3 AT=+1h", "modify resource_group g1 NODES-=n3"), commands: "delete order 1"},
	{kind: problem.OrderDropped, commands: "delete order 1", provoke: func(r *rig) {
		r.run("move resource_group g1 NODE=n3 AT=+1m", "modify resource_group g1 NODES-=n3")
		time.Sleep(2 * time.Minute)
	}},
	{kind: problem.NodeMigrating, provoke: typing("start migration n2"), commands: "stop migration n2"},
	{kind: problem.TurnTaken, provoke: typing("start turn n2"), commands: "stop turn n2"},
	{kind: problem.NodeStopped, provoke: typing("start turn n3", "offline node n3"), commands: "stop turn n3; online node n3"},
	{kind: problem.DisksUnsupported, provoke: typing("-f modify cluster LOST_SERVER=take_disks"), commands: "modify cluster LOST_SERVER=wait"},
	{kind: problem.SiteUnset, provoke: typing("add site north NODES=n1", "add site south NODES=n2"), commands: "modify node n3 SITE=NAME"},
	{kind: problem.SiteAwaited, commands: "online resource_group g2 SITE=north", provoke: func(r *rig) {
		r.addRooms()
		r.run("modify resource_group g2 SITE_POLICY_FAILURE_ACTION=notify")
		r.machines["n2"].crash()
	}},
	{kind: problem.SiteCommandFailed, commands: "clear resource_group g2", provoke: func(r *rig) {
		r.addRooms()
		r.run("-f add event site_change POSTCOMMAND=/no/such/program", "move resource_group g2 NODE=n1")
	}},
	{kind: problem.GroupError, commands: "clear resource_group g1", provoke: func(r *rig) {
		defer r.snag(&snag{node: "n1", op: opStop, resource: "g1_app", err: errExit1}, 0)()
		r.typeLine("move resource_group g1 NODE=n2")
		if p := r.awaitProblem("n1", problem.GroupError.Code); !p.Interrupts || !strings.Contains(p.Advice, "interrupts g1") {
			r.fatal("g1 may still serve, but its stop is not announced: %+v", p)
		}
	}},
	{kind: problem.ChangeFailed, commands: "clear resource_group g1", provoke: func(r *rig) {
		defer r.snag(&snag{node: "n1", op: opStart, resource: "g1_fs", err: errExit1}, 0)()
		r.typeLine("-f modify file_system g1_fs DEVICE=/dev/other")
		r.awaitProblem("n1", problem.ChangeFailed.Code)
	}},
	{kind: problem.GroupUnknown, commands: "confirm node_down n2", provoke: func(r *rig) {
		r.run("-f modify cluster DEADMAN_MODE=event")
		time.Sleep(10 * time.Second)
		r.machines["n2"].crash()
	}},
	{kind: problem.GroupNotRunning, commands: "online node n2", provoke: func(r *rig) {
		r.run("offline node n2 MANAGE=unmanage")
		r.machines["n2"].crash()
		time.Sleep(bootTime)
		r.machines["n2"].boot()
		time.Sleep(leeway)
	}},
	{kind: problem.NodeQuarantined, commands: "clear node n2", provoke: func(r *rig) {
		for range 3 {
			r.run("-f move resource_group g2 NODE=n2")
			release := r.snag(&snag{node: "n2", op: opStop, resource: "g2_app", err: errExit1}, 0)
			r.lan.Isolate("n2")
			r.ends("n2", time.Minute)
			release()
			r.lan.Heal("n2")
			time.Sleep(leeway)
			r.machines["n2"].boot()
			time.Sleep(leeway)
		}
	}},
	{kind: problem.ApplicationFailed, commands: "restart resource_group g1", provoke: func(r *rig) {
		r.run("add application_monitor m TYPE=agent APPLICATIONS=g1_app RESTARTCOUNT=0 FAILUREACTION=notify")
		time.Sleep(time.Minute)
		r.world.Executor(executor.KindOCF, "n1").Stop(r.t.Context(), executor.Resource{Kind: executor.KindOCF, Name: "g1_app", Group: "g1"})
		r.ledger.vanished("n1", "g1_app")
	}},
	{kind: problem.NotMonitored, provoke: typing("manage application_controller suspend g1_app"), commands: "manage application_controller resume g1_app"},
}

func inClusterOfAgents(t *testing.T, more string, test func(*rig)) {
	t.Helper()
	o := options{groups: []string{"g1 n1 n2 n3", "g2 n2 n1 n3"}, more: more, agents: true, unwatched: true}
	inBubbleWith(t, o, (&setup{nodes: 3}).define, func(r *rig) {
		r.ledger.edited = true
		r.run("move resource_group g2 NODE=n2 CHILDREN=restart", "unset priority g2")
		test(r)
	})
}

func TestAdvisedCommandsEndTheirProblems(t *testing.T) {
	for _, p := range provocations {
		t.Run(p.kind.Code, func(t *testing.T) {
			inClusterOfAgents(t, p.more, func(r *rig) {
				p.provoke(r)
				if got := strings.ReplaceAll(strings.Join(r.followAdvice(p.kind.Code), "; "), "clmgr ", ""); got != p.commands {
					t.Errorf("the advice was %q, want %q", got, p.commands)
				}
			})
		})
	}
}

func TestAdvisedReplacementEndsQuorumRisk(t *testing.T) {
	inBubble(t, options{nodes: 2, groups: []string{"g1 n1 n2"}}, func(r *rig) {
		r.addBackup(func(s *cluster.Settings) { s.RepositoryLossTime = time.Hour })
		for _, m := range r.machines {
			defer m.disturb(&diskTrouble{what: "silent", path: "/dev/repo", hang: make(chan struct{})})()
		}
		if got := r.followAdvice(problem.QuorumRisk.Code); !slices.Equal(got, []string{"clmgr replace repository"}) {
			t.Errorf("the advice was %q", got)
		}
	})
}

func TestAdvisedStartEndsOneCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &setup{nodes: 2, witness: true, database: true}
		r := newRig(t, c.options(1))
		defer r.close()
		c.form(r)
		r.run("offline node n2")
		if got := r.followAdvice(problem.NoReadyStandby.Code); !slices.Equal(got, []string{"clmgr online node n2"}) {
			t.Errorf("the advice was %q", got)
		}
	})
}

func TestRefusalNamesTheStepBeforeItsOwnAdvice(t *testing.T) {
	inClusterOfAgents(t, "dependencies: [{parent: g2, child: g1}]", func(r *rig) {
		r.run("suspend resource_group g1")
		for _, line := range []string{"offline resource_group g2 --plan", "offline resource_group g2"} {
			if got := r.typeLine(line); got.status == 0 || !strings.Contains(got.errors, "clmgr resume resource_group g1") {
				t.Errorf("%s: %+v", line, got)
			}
		}
	})
}

func TestEventsUseNoInnerWords(t *testing.T) {
	inClusterOfAgents(t, "", func(r *rig) {
		for _, node := range []string{"n3", "n2"} {
			r.machines[node].crash()
			time.Sleep(2 * shortLease)
			r.machines[node].boot()
			time.Sleep(leeway)
		}
		if got := r.run("query events"); !strings.Contains(got, "node n3 is dead") || strings.Contains(got, "incarnation") || strings.Contains(got, "proof") {
			t.Error(got)
		}
		if got := r.run("-o json query events"); !strings.Contains(got, "proof never-armed") {
			t.Errorf("programs have lost the kind of the proof: %s", got)
		}
	})
}

// nightStories are those in which the night operator types the commands of these problems, and ends with all well.
var nightStories = map[string][]*problem.Kind{
	"rooms:1:rooms-in-turn":                       {problem.NoQuorum, problem.NodeDown, problem.SiteDown, problem.WitnessDown},
	"database:2180:others-reverted-off,third-off": {problem.GroupNowhere, problem.DecisionsLost, problem.CopyKept},
}

func TestNightOperatorEndsProblems(t *testing.T) {
	for text, kinds := range nightStories {
		st, err := parseStory(text)
		must(t, err)
		res := play(t, st)
		if res.found != nil || slices.ContainsFunc(kinds, func(k *problem.Kind) bool { return !res.followed[k.Code] }) {
			t.Errorf("%s: the operator has followed %v, and the storm has found %v", text, slices.Sorted(maps.Keys(res.followed)), res.found)
		}
	}
}

// notFollowed has the codes whose command no test takes from the screen, by the reason.
var notFollowed = map[string]string{
	"they need real programs, files or ports, which fake time has not": `assistant_warns clients_refused commits_unflushed condition_leaves_processes
		data_outside file_system_full not_reloaded notification_failing port_blocked port_closed port_shut program_gone script_syntax
		service_certificate service_silent service_unreachable standby_differs start_in_doubt start_loses_data start_stays unsynced`,
	"they need a database or an export, which this rig has not": "asynchronous copies_in_one_site export_open nfs_locks_stay",
	"they need days to pass":                                    "access_expired access_expiring account_ends",
	"they need a backup store and its worker":                   "backup_after_failed backup_failed backup_overdue image_damaged image_missing",
	"they need hardware that the rig has not":                   "disks_taken interface_lossy lease_too_short path_drops_large routing_differs vg_not_mounted",
	"their command is only a part of the repair":                "disk_silent link_lossy not_configured site_address start_timed_out state_damaged",
}

func TestEachAdvisedCommandIsFollowedOrListed(t *testing.T) {
	followed := map[string]bool{problem.QuorumRisk.Code: true, problem.NoReadyStandby.Code: true} // they have tests of their own
	listed := strings.Fields(strings.Join(slices.Collect(maps.Values(notFollowed)), " "))
	for _, p := range provocations {
		followed[p.kind.Code] = true
	}
	for _, k := range slices.Concat(slices.Collect(maps.Values(nightStories))...) {
		followed[k.Code] = true
	}
	advises := map[string]bool{}
	for _, k := range problem.Catalogue() {
		if k.Severity != "" && (strings.HasPrefix(k.Command, "clmgr ") && acts(k.Command) || k.Command == "{waiver}") {
			if advises[k.Code] = true; !followed[k.Code] && !slices.Contains(listed, k.Code) {
				t.Errorf("%s advises %s. Add it to provocations, or to notFollowed", k.Code, k.Command)
			}
		}
	}
	for _, code := range listed {
		if followed[code] || !advises[code] {
			t.Errorf("take %s out of notFollowed", code)
		}
	}
	t.Logf("%d codes are followed, and %d are not: %v", len(followed), len(listed), notFollowed)
}
