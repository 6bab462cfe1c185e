package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// well returns a healthy cluster of three nodes with two groups.
func well() *api.Status {
	zero, long := 0.0, noon.Add(-time.Hour)
	st := &api.Status{Time: noon,
		Cluster: api.Cluster{Name: "c1", State: api.ClusterStable, Leader: "node1", LocalNode: "node1", AgeSeconds: &zero, StaleSeconds: 3, SlowSeconds: 180,
			Quorum: api.Quorum{Have: true, Voters: 3, Needed: 2, Alive: 3, Sentence: "one more failure is survived"}},
		Fences: []api.FenceDevice{{Name: "ipmi", State: api.FenceAnswers}}}
	for _, n := range []string{"node1", "node2", "node3"} {
		st.Nodes = append(st.Nodes, api.Node{Name: n, State: api.NodeNormal, Incarnation: 1, Voter: true, Since: &long,
			Networks: []api.NodeNetwork{{Name: "net1", State: api.Up}}})
	}
	for i, g := range []string{"app_rg", "db_rg"} {
		st.Groups = append(st.Groups, api.Group{Name: g, Wanted: api.GroupOnline, Instances: []api.Instance{{Node: "node1", State: api.GroupOffline},
			{Node: "node2", State: api.GroupOffline}}, Applications: []api.Application{{Name: "app" + g[:3], Node: st.Nodes[i].Name, State: api.AppMonitored}},
			Resources: []api.Resource{{Kind: "service_ip", Name: "svc", Node: st.Nodes[i].Name, State: "running"}}})
		st.Groups[i].Instances[i].State = api.GroupOnline
	}
	return st
}

// A scenario is an event in a healthy cluster, with the expected verdict.
type scenario struct {
	name     string
	happens  func(st *api.Status)
	severity api.Severity
	code     string // of the first problem
	headline string // a part of it
	command  string // of the first problem
}

var updating = api.Problem{Code: "update_running", Severity: api.SeverityInfo, Class: "update", What: "an update runs",
	Advice: "Wait", Command: "clmgr query update"}

var scenarios = []scenario{
	{"healthy", func(*api.Status) {}, api.SeverityOK, "", "All is well: 2 of 2 groups online, 3 of 3 nodes up, one more failure is survived", ""},
	{"no cluster", func(st *api.Status) { *st = api.Status{Cluster: api.Cluster{State: api.ClusterNotConfigured}} }, api.SeverityUnknown, "not_configured",
		"does not belong to a cluster", "clmgr join cluster"},
	{"state not read yet", func(st *api.Status) { st.Nodes = nil }, api.SeverityUnknown, "stale", "has not read the cluster's state", "clmgr check"},
	{"one of all file systems unmounted", func(st *api.Status) {
		st.Groups[0].Resources = []api.Resource{{Kind: "file_systems_of", Name: "vg1", Node: "node1", State: "degraded"}}
	}, api.SeverityWarning, "resource_lost", "file systems of vg1", "clmgr query volume_group vg1"},
	{"no connection to a quorum", func(st *api.Status) {
		age := 20.0
		st.Cluster.AgeSeconds = &age
		st.Cluster.Quorum.Unheard = []string{"node2", "node3"}
	},
		api.SeverityUnknown, "no_quorum", "no connection to a quorum", "clmgr confirm quorum_lost DEAD=node2,node3"},
	{"no quorum, and no link", func(st *api.Status) {
		st.Cluster.AgeSeconds, st.Cluster.Quorum.Unheard, st.Nodes[0].Networks[0].State = new(20.0), []string{"node2", "node3"}, api.Down
	}, api.SeverityUnknown, "no_quorum", "all networks are down on node1", "clmgr confirm quorum_lost DEAD=node2,node3"},
	{"no network under a group", func(st *api.Status) {
		st.Nodes[0].Networks[0].State, st.Groups[0].Resources[0].Network, st.Nodes[1].State = api.Down, "net1", api.NodeIsolated
	}, api.SeverityError, "network_down", "Problem: network net1 is down on node1, so clients there cannot reach app_rg", "clmgr query node node1"},
	{"refused by a quorum", func(st *api.Status) {
		age := 20.0
		st.Cluster.AgeSeconds = &age
		st.Cluster.Quorum.Unheard, st.Cluster.Quorum.RefusedBy = []string{"node2", "node3"}, []string{"node2", "node3"}
	},
		api.SeverityUnknown, "no_quorum", "the cluster does not let node1 in", "clmgr add token node1"},
	{"stale node", func(st *api.Status) { age := 20.0; st.Cluster.AgeSeconds = &age }, api.SeverityUnknown, "stale", "has not heard the cluster's leader for 20 s",
		"clmgr query cluster"},
	{"daemon just started", func(st *api.Status) { st.Cluster.AgeSeconds = nil }, api.SeverityUnknown, "stale", "since its daemon started", "clmgr query cluster"},
	{"leader lost a moment ago", func(st *api.Status) { st.Cluster.Quorum.Have = false }, api.SeverityWarning, "no_leader", "has no leader at this moment", "clmgr query cluster"},
	{"services stopped everywhere", func(st *api.Status) {
		for i := range st.Nodes {
			st.Nodes[i].State = api.NodeOffline
		}
		offline(&st.Groups[0])
		offline(&st.Groups[1])
	}, api.SeverityWarning, "cluster_stopped", "cluster services are stopped on all nodes", "clmgr online cluster"},
	{"one node stopped, the other crashed", func(st *api.Status) {
		st.Nodes[0].State, st.Nodes[1].State, st.Nodes[2].State = api.NodeDead, api.NodeOffline, api.NodeOffline
		offline(&st.Groups[0])
		offline(&st.Groups[1])
	}, api.SeverityError, "cluster_stopped", "no group runs, because node1 is down and cluster services are stopped on node2 and node3", "clmgr online node node2,node3"},
	{"group in error", func(st *api.Status) {
		offline(&st.Groups[0])
		st.Groups[0].Instances[1] = api.Instance{Node: "node2", State: api.GroupError, Reason: "no disk"}
	},
		api.SeverityError, "group_error", "app_rg is in ERROR on node2", "clmgr clear resource_group app_rg"},
	{"silent holder, nothing proves its death", func(st *api.Status) { silent(st) }, api.SeverityError, "group_unknown", "it is not known whether app_rg still runs on node1",
		"clmgr confirm node_down node1"},
	{"silent holder, its lease runs out", func(st *api.Status) { silent(st); st.Groups[0].Forecast = "app_rg starts on node2 in at most 4 s" }, api.SeverityWarning, "group_unknown",
		"app_rg starts on node2 in at most 4 s", "clmgr explain app_rg"},
	{"move in progress", func(st *api.Status) { moves(st, 2*time.Second) }, api.SeverityWarning, "group_moving", "In progress: app_rg is being started on node2; 1 of 2 groups online", "clmgr explain app_rg"},
	{"move that hangs", func(st *api.Status) { moves(st, 4*time.Minute) }, api.SeverityError, "group_slow", "for more than 180 s", "clmgr view log hacmp.out"},
	{"between stop and start", func(st *api.Status) { waits(st, time.Second) }, api.SeverityWarning, "group_moving",
		"In progress: app_rg waits for its start on node2", "clmgr explain app_rg"},
	{"start that never begins", func(st *api.Status) { waits(st, 4*time.Minute) }, api.SeverityError, "group_slow",
		"app_rg waits for its start on node2, for more than 180 s", "clmgr explain app_rg"},
	{"taken offline by the operator", func(st *api.Status) { offline(&st.Groups[0]); st.Groups[0].Wanted = api.GroupOffline }, api.SeverityOK, "group_offline",
		"No problems: 1 of 2 groups online (1 stopped), 3 of 3 nodes up, one more failure is survived; app_rg is offline", "clmgr online resource_group app_rg"},
	{"no node can take it", func(st *api.Status) { offline(&st.Groups[0]); st.Groups[0].Why = "no node has net2" }, api.SeverityError, "group_nowhere", "app_rg runs on no node",
		"clmgr explain app_rg"},
	{"dead application", func(st *api.Status) { st.Groups[0].Applications[0].State = api.AppFailed }, api.SeverityError, "application_failed",
		"the application appapp of app_rg has failed on node1", "clmgr restart resource_group app_rg"},
	{"application that is restarted", func(st *api.Status) { a := &st.Groups[0].Applications[0]; a.State, a.Restarting = api.AppFailed, true }, api.SeverityError,
		"application_restarting", "is being restarted", "clmgr explain app_rg"},
	{"port that has not answered yet", func(st *api.Status) {
		st.Groups[0].Instances[0].Service, st.Pending = api.ServiceStarting, []api.PendingStep{{Op: api.StepServe, Group: "app_rg", Node: "node1"}}
	}, api.SeverityWarning, "service_awaited", "In progress: app_rg was started on node1, but does not serve yet", "clmgr explain app_rg"},
	{"port that has not answered since a takeover", func(st *api.Status) {
		st.Groups[0].Instances[0].Service, st.Pending = api.ServiceStarting, []api.PendingStep{{Op: api.StepServe, Group: "app_rg", Node: "node1"}}
		st.Groups[0].Recovery = &api.Recovery{Why: "node2 is dead"}
	}, api.SeverityError, "service_awaited", "Problem: app_rg was started on node1, but does not serve yet", "clmgr explain app_rg"},
	{"parent that does not serve", func(st *api.Status) {
		st.Groups[1].Instances[1].Service = api.ServiceFailed
		st.Dependencies = []api.Dependency{{Kind: api.DependsOnParent, Groups: []string{"db_rg", "app_rg"}}}
	}, api.SeverityError, "parent_down", "app_rg cannot serve, because its parent db_rg does not", "clmgr explain db_rg"},
	{"parent that an operator restarts", func(st *api.Status) {
		st.Groups[1].Instances[1].Service, st.Pending = api.ServiceRestarting, []api.PendingStep{{Op: "restart", Group: "db_rg", Node: "node2"}}
		st.Dependencies = []api.Dependency{{Kind: api.DependsOnParent, Groups: []string{"db_rg", "app_rg"}}}
	}, api.SeverityWarning, "parent_down", "In progress: app_rg cannot serve, because its parent db_rg does not", "clmgr explain db_rg"},
	{"parent that has not answered since a takeover", func(st *api.Status) {
		st.Groups[1].Instances[1].Service, st.Pending = api.ServiceStarting, []api.PendingStep{{Op: api.StepServe, Group: "db_rg", Node: "node2"}}
		st.Groups[1].Recovery = &api.Recovery{Why: "node1 is dead"}
		st.Dependencies = []api.Dependency{{Kind: api.DependsOnParent, Groups: []string{"db_rg", "app_rg"}}}
	}, api.SeverityError, "service_awaited", "Problem: db_rg was started on node2, but does not serve yet", "clmgr explain db_rg"},
	{"broken monitor", func(st *api.Status) { st.Groups[0].Applications[0].State = api.AppMonFailed }, api.SeverityWarning, "not_monitored", "is not monitored", "clmgr explain app_rg"},
	{"address taken away", func(st *api.Status) { st.Groups[0].Resources[0].State = "stopped" }, api.SeverityWarning, "resource_lost", "service ip svc of app_rg is stopped on node1",
		"clmgr query service_ip svc"},
	{"change that failed", func(st *api.Status) {
		st.Groups[0].Instances[0].Changes = []api.InstanceChange{{Failed: "no device", Sentence: "no device"}}
	}, api.SeverityError,
		"change_failed", "Problem: a change of app_rg failed on node1", "clmgr clear resource_group app_rg"},
	{"change that failed while a resource is lost", func(st *api.Status) {
		st.Groups[0].Resources[0].State = "stopped"
		st.Groups[0].Instances[0].Changes = []api.InstanceChange{{}, {Failed: "no device"}}
	}, api.SeverityError, "change_failed", "a change of app_rg failed", "clmgr clear resource_group app_rg"},
	{"change in progress", func(st *api.Status) { st.Groups[0].Instances[0].Changes = []api.InstanceChange{{Since: &noon}} }, api.SeverityOK,
		"change_waiting", "In progress: app_rg is being changed on node1", "clmgr explain app_rg"},
	{"change that hangs", func(st *api.Status) {
		st.Groups[0].Instances[0].Changes = []api.InstanceChange{{Since: new(noon.Add(-time.Hour))}}
	}, api.SeverityWarning, "group_slow", "is being changed on node1, for more than 180 s", "clmgr explain app_rg"},
	{"planned step that has not begun", func(st *api.Status) { st.Cluster.State = api.ClusterUnstable }, api.SeverityOK, "", "In progress", ""},
	{"takeover", func(st *api.Status) {
		moves(st, time.Second)
		st.Groups[0].Recovery = &api.Recovery{Why: "node1 failed"}
	}, api.SeverityError,
		"group_recovering", "app_rg is being recovered after a failure", "clmgr explain app_rg"},
	{"between two failed starts", func(st *api.Status) { waits(st, time.Second); st.Groups[0].Recovery = &api.Recovery{Again: true} }, api.SeverityError,
		"group_recovering", "app_rg could not be started", "clmgr explain app_rg"},
	{"lease only through the disk", func(st *api.Status) {
		st.Cluster.AgeSeconds, st.Cluster.CutOff, st.Cluster.Quorum.Unheard = new(20.0), true, []string{"node2", "node3"}
	}, api.SeverityUnknown, "cut_off", "no network connects node1", "clmgr check -v"},
	{"standby in maintenance", func(st *api.Status) {
		st.Groups[0].NoTakeover = &api.NoTakeover{Node: "node1", Why: "cluster services of node2 are off", Command: "clmgr online node node2"}
	}, api.SeverityWarning, "no_takeover", "no node could take over app_rg if node1 fails", "clmgr online node node2"},
	{"list of one node", func(st *api.Status) { st.Groups[0].NoTakeover = &api.NoTakeover{Node: "node1", ByDesign: true} }, api.SeverityOK,
		"no_standby", "No problems: ", "clmgr explain app_rg"},
	{"reported failure", func(st *api.Status) {
		st.Concerns = []api.Problem{{Code: "concern", Severity: api.SeverityWarning, Class: "backup", What: "the backup is overdue", Command: "clmgr query backup"}}
	}, api.SeverityWarning, "concern", "the backup is overdue", "clmgr query backup"},
	{"suspended", func(st *api.Status) { st.Groups[0].Suspended = true }, api.SeverityWarning, "group_suspended", "Warning: app_rg is suspended",
		"clmgr resume resource_group app_rg"},
	{"unmanaged group", func(st *api.Status) { st.Groups[0].Instances[0].State = api.GroupUnmanaged }, api.SeverityWarning, "group_unmanaged", "runs unmanaged on node1",
		"clmgr manage resource_group app_rg"},
	{"unmanaged node", func(st *api.Status) {
		st.Groups[0].Instances[0].State = api.GroupUnmanaged
		st.Nodes[0].State = api.NodeUnmanaged
	}, api.SeverityWarning,
		"group_unmanaged", "runs unmanaged on node1", "clmgr online node node1"},
	{"unmanaged node without groups", func(st *api.Status) { st.Nodes[1].State = api.NodeUnmanaged }, api.SeverityOK,
		"node_stopped", "All is well", "clmgr online node node2"},
	{"unmanaged on a node that is off", func(st *api.Status) {
		st.Groups[0].Instances[0].State, st.Groups[0].Instances[0].Observed = api.GroupUnmanaged, api.GroupOffline
		st.Nodes[0].State = api.NodeDead
	}, api.SeverityError, "group_not_running", "Problem: app_rg does not run on node1", "clmgr online resource_group app_rg"},
	{"unmanaged without a daemon", func(st *api.Status) {
		st.Groups[0].Instances[0].State, st.Groups[0].Instances[0].Observed = api.GroupUnmanaged, api.Unknown
		st.Nodes[0].State = api.NodeDead
	}, api.SeverityWarning, "group_not_running", "Warning: it is not known whether app_rg still runs", "clmgr confirm node_down node1"},
	{"suspended and stopped", func(st *api.Status) {
		st.Groups[0].Suspended, st.Groups[0].Instances[0].Observed = true, api.GroupOffline
	}, api.SeverityWarning, "group_not_running", "Warning: app_rg does not run on node1", "clmgr resume resource_group app_rg"},
	{"off has failed", func(st *api.Status) { st.Fences[0].State, st.Fences[0].OffFailed = api.FenceDown, true },
		api.SeverityWarning, "fence_down", "ipmi answers, but could not switch", "clmgr query fence_device ipmi"},
	{"update", func(st *api.Status) { st.Concerns = []api.Problem{updating} }, api.SeverityOK, "update_running",
		"In progress: an update runs", "clmgr query update"},
	{"turn", func(st *api.Status) { st.Cluster.Turn = &api.Turn{Node: "node2", Owner: "job 7", Since: st.Time} }, api.SeverityOK, "turn_taken",
		"In progress: job 7 has had the turn for the maintenance of node2 since", "clmgr stop turn node2"},
	{"not routed", func(st *api.Status) { st.Groups[0].Route = &api.Route{State: api.RouteFailed, Node: "node1"} }, api.SeverityError,
		"route_not_set", "the addresses of app_rg could not be routed to node1", "clmgr query events"},
	{"being routed", func(st *api.Status) {
		st.Pending = []api.PendingStep{{Op: api.StepRoute, Group: "app_rg", Node: "node1"}}
	},
		api.SeverityWarning, "route_awaited", "Warning: app_rg runs on node1, but the platform has not confirmed", "clmgr status"},
	{"warning during an update", func(st *api.Status) { st.Concerns, st.Nodes[2].State = []api.Problem{updating}, api.NodeDead },
		api.SeverityWarning, "node_down", "node3 is down; an update runs", "clmgr query node node3"},
	{"quarantine", func(st *api.Status) { st.Nodes[2].State = api.NodeQuarantined }, api.SeverityWarning, "node_quarantined", "node3 is in quarantine", "clmgr clear node node3"},
	{"a start without a deadman", func(st *api.Status) {
		st.Groups[0].Instances[0].State = api.GroupAcquiring
		st.Concerns = []api.Problem{ProblemOf(problem.DeadmanGone.About("node1").With("command", "systemctl start holdfast-deadman"))}
	}, api.SeverityError, "group_nowhere", "its start on node1 cannot begin", "systemctl start holdfast-deadman"},
	{"node left out", func(st *api.Status) { st.Nodes[2].State, st.Nodes[2].LeftOut = api.NodeDead, true }, api.SeverityWarning, "node_down",
		"node3 was left out", "clmgr add token node3"},
	{"node down", func(st *api.Status) { st.Nodes[2].State, st.Cluster.Quorum.Alive = api.NodeDead, 2 }, api.SeverityWarning, "node_down",
		"Services run, with a warning: node3 is down (and 1 more problem)", "clmgr query node node3"},
	{"node stopped by the operator", func(st *api.Status) { st.Nodes[2].State = api.NodeOffline }, api.SeverityOK, "node_stopped", "All is well", "clmgr online node node3"},
	{"volume unformatted", func(st *api.Status) {
		st.Cluster.Findings = []api.Problem{unformatted}
	}, api.SeverityWarning, "quorum_risk", "if node1 fails, nothing moves", "clmgr format repository repo"},
	{"fence device broken", func(st *api.Status) {
		st.Fences[0].State = api.FenceDown
		st.Cluster.Warnings = []string{st.Fences[0].Warning()}
	}, api.SeverityWarning, "fence_down", "the fence device ipmi does not answer", "clmgr query fence_device ipmi"},
	{"fence device lies", func(st *api.Status) {
		st.Fences[0].State, st.Fences[0].FalseOff = api.FenceDown, true
		st.Cluster.Warnings = []string{st.Fences[0].Warning()}
	}, api.SeverityWarning, "fence_down", "the fence device ipmi has reported a running node as off", "clmgr query fence_device ipmi"},
	{"backup unusable", func(st *api.Status) {
		st.Cluster.Backups = []api.Backup{{Name: "spare", State: api.BackupUnusable}}
		st.Cluster.Warnings = []string{st.Cluster.Backups[0].Warning()}
	}, api.SeverityWarning, "backup_unusable", "the backup repository spare", "clmgr query repository spare"},
	{"network down", func(st *api.Status) { st.Nodes[1].Networks[0].State = api.Down }, api.SeverityWarning, "network_down", "network net1 is down on node2", "clmgr query node node2"},
	{"a warning of the daemon", func(st *api.Status) {
		st.Cluster.Findings = []api.Problem{WarningOf(&st.Cluster, "the deadman cannot be reached")}
	}, api.SeverityWarning, "warning",
		"the deadman cannot be reached", "clmgr verify cluster"},
	{"a remark of the deadman", func(st *api.Status) {
		st.Cluster.Remarks = []string{"no memory is locked"}
		st.Cluster.Findings = []api.Problem{WarningOf(&st.Cluster, "no memory is locked")}
	}, api.SeverityOK, "remark",
		"All is well", "clmgr verify cluster"},
	{"staged changes", func(st *api.Status) { st.Cluster.Unsynced = true }, api.SeverityOK, "unsynced", "All is well", "clmgr sync cluster"},
}

func waits(st *api.Status, since time.Duration) {
	offline(&st.Groups[0])
	st.Groups[0].Queued = &api.PendingStep{Op: "acquire", Group: "app_rg", Node: "node2", Since: new(noon.Add(-since))}
}

func offline(g *api.Group) {
	for i := range g.Instances {
		g.Instances[i].State = api.GroupOffline
	}
	g.Applications, g.Resources = nil, nil
}

func silent(st *api.Status) {
	st.Nodes[0].State = api.NodeSilent
	st.Groups[0].Instances[0].State = api.Unknown
	st.Cluster.Quorum.Alive = 2
}

// After a failed stop, the operator need only repair the cause.
func TestAdviceTellsThatAFailedStopIsRepeated(t *testing.T) {
	for _, stuck := range []bool{true, false} {
		st := well()
		offline(&st.Groups[0])
		st.Groups[0].Instances[1] = api.Instance{Node: "node2", State: api.GroupError, Reason: "it is busy", Stuck: stuck}
		p := Judge(st).Problems[0]
		if strings.Contains(p.Advice, "node2 repeats the stop by itself") != stuck || p.Command != "clmgr clear resource_group app_rg" {
			t.Errorf("stuck %v: %s: %s", stuck, p.Advice, p.Command)
		}
	}
}

func moves(st *api.Status, ago time.Duration) {
	since := noon.Add(-ago)
	offline(&st.Groups[0])
	st.Groups[0].Instances[1].State = api.GroupAcquiring
	st.Pending = []api.PendingStep{{Op: "acquire", Group: "app_rg", Node: "node2", Since: &since}}
}

func TestScenarios(t *testing.T) {
	met := map[int]bool{}
	for _, s := range slices.Concat(scenarios, conditionScenarios, copyScenarios, siteScenarios) {
		t.Run(s.name, func(t *testing.T) {
			st := well()
			s.happens(st)
			j := newJudge(st)
			for i, apply := range rules {
				before := len(j.found)
				apply(j)
				met[i] = met[i] || len(j.found) > before
			}
			v := Judge(st)
			if v.Severity != s.severity || !strings.Contains(v.Headline, s.headline) {
				t.Errorf("%s %q, want %s with %q", v.Severity, v.Headline, s.severity, s.headline)
			}
			if s.code == "" {
				if len(v.Problems) != 0 {
					t.Errorf("nothing is wrong, and it finds %+v", v.Problems)
				}
				return
			}
			if len(v.Problems) == 0 || v.Problems[0].Code != s.code || v.Problems[0].Command != s.command {
				t.Fatalf("want %s first, with %q; got %+v", s.code, s.command, v.Problems)
			}
			for _, p := range v.Problems {
				if p.What == "" || p.Command == "" || p.Class == "" || p.Severity == "" {
					t.Errorf("%+v leaves something out", p)
				}
			}
			if Worst(v.Problems) != v.Severity {
				t.Errorf("the worst of the problems is %s, and the verdict %s", Worst(v.Problems), v.Severity)
			}
		})
	}
	for i := range rules {
		if !met[i] {
			t.Errorf("no scenario shows rule number %d", i)
		}
	}
}

// Of several problems, the one that interrupts service comes first.
func TestServicesComeFirst(t *testing.T) {
	st := well()
	st.Nodes[2].State = api.NodeDead
	st.Groups[1].Applications[0].State = api.AppFailed
	v := Judge(st)
	if v.Severity != api.SeverityError || !strings.HasPrefix(v.Headline, "Problem: the application appdb_ of db_rg has failed on node2 (and 1 more problem)") {
		t.Errorf("%s %q", v.Severity, v.Headline)
	}
	if about := v.About(aNode, "node3"); len(about) != 1 || Worst(about) != api.SeverityWarning {
		t.Errorf("about node3: %+v", about)
	}
	if about := v.About(aGroup, "app_rg"); Worst(about) != api.SeverityOK {
		t.Errorf("about app_rg: %+v", about)
	}
}

func TestLinesAreWrapped(t *testing.T) {
	st := well()
	since := noon.Add(-20 * time.Minute)
	st.Nodes[2].State, st.Nodes[2].Since, st.Nodes[2].Reason = api.NodeDead, &since, "the fence device ipmi says\x1b[2J that it is off, and has said so for some time now"
	v := Judge(st)
	var got []string
	for _, l := range v.Lines(60, time.UTC, noon) {
		got = append(got, l.Text)
	}
	want := `Services run, with a warning: node3 is down
WARNING: node3 is down (since 11:40:00)
  Cause: the fence device ipmi says?[2J that it is off, and
  has said so for some time now
  Start the machine. If it runs, check its networks and its
  own clmgr status, and start its daemon there with
  systemctl start holdfast (AIX: startsrc -s clstrmgrES). If
  it was reinstalled, let it join with clmgr add token
  node3. To see what is known about it:
    clmgr query node node3`
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
	for _, s := range scenarios {
		st := well()
		s.happens(st)
		v := Judge(st)
		for _, l := range v.Lines(80, time.UTC, noon) {
			if len(l.Text) > 80 {
				t.Errorf("%s: longer than the terminal: %q", s.name, l.Text)
			}
		}
	}
}

// The daemon's warning about a missing vote is not repeated after a rule has reported it, and a command is named once.
func TestProblemsAreNotDuplicated(t *testing.T) {
	q := api.Quorum{Have: true, Voters: 3, Alive: 2, Needed: 2}
	st := &api.Status{Nodes: []api.Node{{Name: "a", State: api.NodeNormal}, {Name: "b", State: api.NodeNormal}}, Cluster: api.Cluster{Name: "c", State: api.ClusterStable, Quorum: q, AgeSeconds: new(float64)}}
	st.Cluster.Warnings = []string{q.Warning()}
	if v := Judge(st); len(v.Problems) != 1 {
		t.Errorf("%+v", v.Problems)
	}
	st.Cluster.Findings = []api.Problem{unformatted}
	if v := Judge(st); len(v.Problems) != 1 || Next(&v.Problems[0]) != "Format it: clmgr format repository repo" {
		t.Errorf("%+v", v.Problems)
	}
}

func TestOneMissingStandbyIsOneProblem(t *testing.T) {
	st := well()
	for i := range st.Groups {
		st.Groups[i].NoTakeover = &api.NoTakeover{Node: "node1", Why: "node2 is quarantined"}
	}
	v := Judge(st)
	if len(v.Problems) != 1 || v.Problems[0].What != "no node could take over app_rg and db_rg if node1 fails" {
		t.Errorf("%+v", v.Problems)
	}
	if about := v.About(aGroup, "db_rg"); len(about) != 1 || about[0].Command != "clmgr explain db_rg" {
		t.Errorf("about db_rg: %+v", about)
	}
}

func TestConcernAppliesToGroupAndNode(t *testing.T) {
	st := well()
	st.Concerns = []api.Problem{{Code: "not_ready", Severity: api.SeverityError, Class: "file_system", Object: "data", Group: "db_rg", Node: "node1", What: "no disk"}}
	v := Judge(st)
	for s, want := range map[subject]int{{aGroup, "db_rg"}: 1, {aGroup, ""}: 1, {aNode, "node1"}: 1, {aGroup, "app_rg"}: 0, {aNode, "node2"}: 0} {
		if got := v.About(s.class, s.name); len(got) != want {
			t.Errorf("about %v: %+v", s, got)
		}
	}
	if v.AllIsWell() || v.Severity != api.SeverityError {
		t.Errorf("%s %q", v.Severity, v.Headline)
	}
}

func TestSilentNodeProblemDatesFromSilence(t *testing.T) {
	st := well()
	silent(st)
	st.Nodes[1].State = api.NodeOffline // it still votes, so the advice must not be about it
	st.Nodes[0].Since, st.Groups[0].Instances[0].Since = &noon, new(noon.Add(-time.Hour))
	for _, p := range Judge(st).Problems {
		if p.Code == "group_unknown" && !p.Since.Equal(noon) || p.Code == "quorum_risk" && p.Command != "clmgr query node node1" {
			t.Errorf("%+v", p)
		}
	}
}

// The headline said "Services run" of a hung database, of one without its port, and of one that let nobody in.
func TestServiceThatDoesNotAnswerIsNotSaidToRun(t *testing.T) {
	for _, c := range []struct {
		code, node string
		runs       bool
	}{{"application_restarting", "node1", false}, {"service_awaited", "node1", false}, {"database_unasked", "node1", false},
		{"database_unasked", "node2", true}} {
		st := well()
		st.Concerns = []api.Problem{{Code: "concern", Severity: api.SeverityWarning, What: "the backup is overdue"},
			{Code: c.code, Severity: api.SeverityWarning, Group: "app_rg", Node: c.node, What: "no answer"}}
		want := "Warning: no answer"
		if c.runs {
			want = "Services run, with a warning: the backup"
		}
		if got := Judge(st).Headline; !strings.HasPrefix(got, want) {
			t.Errorf("%s on %s: %s", c.code, c.node, got)
		}
	}
}

var unformatted = api.Problem{Code: "quorum_risk", Severity: api.SeverityWarning, Class: aCluster, Object: "c",
	What: "the volume is not formatted: if node1 fails, nothing moves", Advice: "Format it", Command: "clmgr format repository repo"}
