package cli

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// An example of each command that takes --plan and --stage, and of each that takes only --plan.
var (
	restrainedEdits = map[string]string{
		"add":                "add service_ip svc2 ADDRESS=10.1.1.11 NETWORK=net1",
		"add resource_group": "add resource_group web ADDRESS=10.1.1.12",
		"add repository":     "add repository /shared/repo",
		"add file_system":    "add file_system fs2 DEVICE=/dev/vg/two MOUNT_POINT=/two",
		"modify":             "modify resource_group rg1 APPLICATIONS-=app1",
		"set":                "set resource_group rg1 CHECK=haproxy",
		"set failover":       "set failover -g rg1 -m offline",
		"set fallback":       "set fallback -g rg1 -m higher",
		"set startup":        "set startup -g rg1 -m available",
		"delete":             "delete resource_group rg2",
		"delete file_system": "delete file_system fs1 -f",
		"apply":              "apply -f -",

		"add interface":              "add interface 10.1.1.21 NETWORK=net1 NODE=node1 INTERFACE=eth1",
		"add volume_group":           "add volume_group vg2",
		"add application_controller": "add application_controller app2 STARTSCRIPT=/ha/start STOPSCRIPT=/ha/stop",
		"modify resource_group":      "modify resource_group rg1 PRIORITY=7",
		"modify volume_group":        "modify volume_group vg1 CRITICAL=yes",
		"modify file_system":         "modify file_system fs1 OPTIONS=noatime",
		"delete interface":           "delete interface 10.1.2.1",
		"delete resource_group":      "delete resource_group rg2",
		"delete volume_group":        "delete volume_group vg1",
		"delete application_monitor": "delete application_monitor mon1",
	}
	restrainedOperations = map[string]string{
		"add node":               "add node node4 ADDRESS=net1:10.1.1.4/24",
		"manage snapshot":        "manage snapshot restore before",
		"online cluster":         "online cluster",
		"online node":            "online node node1",
		"online resource_group":  "online resource_group rg2",
		"offline cluster":        "offline cluster",
		"offline node":           "offline node node1 MANAGE=move",
		"offline resource_group": "offline resource_group rg1",
		"move resource_group":    "move resource_group rg1 NODE=node2",
		"restart resource_group": "restart resource_group rg1",
		"suspend resource_group": "suspend resource_group rg1",
		"resume resource_group":  "resume resource_group rg1",
		"clear resource_group":   "clear resource_group rg1",
	}
	// plannedDecisions show what data they would give up. Their own tests try that.
	plannedDecisions = []string{"confirm data_loss", "discard copy", "format mirrored_disk", "sync node"}
)

func planningLab(t *testing.T, refusal string) *lab {
	l := newLab(t)
	l.succeeds(t, "add volume_group vg1")
	l.succeeds(t, "add network net2 PREFIX=24")
	l.succeeds(t, "add interface 10.1.2.1 NETWORK=net2 NODE=node1")
	l.backend.OnDiff = func(api.DefinitionText) (api.Diff, error) {
		return api.Diff{Changes: []api.Change{{Op: "delete", Class: "service_ip", Name: "svc1"}}, Disruptive: []string{"stop rg1 on node1"}}, nil
	}
	l.backend.Own = []api.Answer{api.CallPreview.Of(func(context.Context, api.PreviewRequest) (api.Preview, error) {
		return api.Preview{Refused: refusal, Steps: []api.PreviewStep{{Op: "release", Group: "rg1", Node: "node1"}}}, nil
	})}
	return l
}

// runRestrained runs a command, and fails if it has sent a request or changed the active definition.
func (l *lab) runRestrained(args ...string) outcome {
	l.t.Helper()
	_, before := l.backend.YAML()
	got := l.call(l.t.Context(), session.Env{Stdin: strings.NewReader(strings.Replace(twoGroups, "NFB", "FBHPN", 1))}, args...)
	if _, after := l.backend.YAML(); after != before || len(l.backend.Requests()) > 0 {
		l.t.Errorf("%q has acted: version %d -> %d, requests %v", args, before, after, l.backend.Requests())
	}
	return got
}

func TestNoCommandIgnoresPlanOrStage(t *testing.T) {
	saved := grammar.Actions
	defer func() { grammar.Actions = saved }()
	reading := strings.Fields("query describe explain view diff export compare check verify simulate completion import")
	l := newLab(t)
	for _, a := range saved {
		try := func(o grammar.Operation, class string, only func(*grammar.Operation) grammar.Action) {
			ran := false
			o.Names = grammar.NamesAll
			o.Run = func(context.Context, *session.Session, *grammar.Target) error { ran = true; return nil }
			grammar.Actions = []grammar.Action{only(&o)}
			name := strings.TrimSpace(a.Name + " " + o.Class)
			both := slices.Contains(reading, a.Name) || restrainedEdits[name] != ""
			for option, want := range map[string]bool{
				"--plan":  both || restrainedOperations[name] != "" || slices.Contains(plannedDecisions, name),
				"--stage": both || name == "sync cluster" || name == "undo",
				"--yes":   true,
				"-v":      true,
			} {
				ran = false
				got := l.run(strings.Fields(option + " " + a.Name + " " + class)...)
				if ran != want || !ran && (got.status != exit.Incorrect || !strings.Contains(got.errors, option)) {
					t.Errorf("%s %s: ran %v, want %v: %d %q", option, name, ran, want, got.status, got.errors)
				}
			}
		}
		for _, o := range a.Operations {
			try(o, o.Class, func(o *grammar.Operation) grammar.Action {
				return grammar.Action{Name: a.Name, Operations: []grammar.Operation{*o}}
			})
		}
		if a.AnyClass != nil {
			try(*a.AnyClass, "network", func(o *grammar.Operation) grammar.Action { return grammar.Action{Name: a.Name, AnyClass: o} })
		}
		if a.Bare != nil && a.Name != "check" { // check has its own way from Main
			try(*a.Bare, "", func(o *grammar.Operation) grammar.Action { return grammar.Action{Name: a.Name, Bare: o} })
		}
	}
}

func TestPlanShowsAndChangesNothing(t *testing.T) {
	l := planningLab(t, "")
	if got := l.run("add", "snapshot", "before"); got.status != 0 {
		t.Fatal(got)
	}
	for _, lines := range []map[string]string{restrainedEdits, restrainedOperations} {
		for _, line := range lines {
			for _, args := range [][]string{strings.Fields(line + " --plan"), {"--plan", "-M", line}} {
				if got := l.runRestrained(args...); got.status != 0 || !strings.HasPrefix(got.out, "Plan:\n") || !strings.Contains(got.out, "stop rg1 on node1") {
					t.Errorf("%q: %+v", args, got)
				}
			}
			if got := l.runRestrained(strings.Fields(line + " --plan -o json")...); got.status != 0 || !json.Valid([]byte(got.out)) {
				t.Errorf("%s as JSON: %+v", line, got)
			}
		}
	}
	if got := l.run("undo"); !strings.Contains(got.out, "nothing is staged") {
		t.Errorf("a plan was staged: %+v", got)
	}
}

func TestStageLeavesActiveDefinitionAlone(t *testing.T) {
	for _, line := range restrainedEdits {
		if got := planningLab(t, "").runRestrained(strings.Fields(line + " --stage")...); got.status != 0 || !strings.Contains(got.out, "staged") {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

func TestWordsThatActRefusePlanAndStage(t *testing.T) {
	l := planningLab(t, "")
	for _, line := range []string{
		"add file_system fs2 VOLUME_GROUP=vg SIZE=1G MOUNT_POINT=/two", "delete file_system fs1 destroy=yes -f", "verify cluster FIX=yes",
		"online cluster -o home",
	} {
		for _, option := range []string{"--plan", "--stage"} {
			if got := l.runRestrained(strings.Fields(line + " " + option)...); got.status != exit.Incorrect || !strings.Contains(got.errors, option) {
				t.Errorf("%s %s: %+v", line, option, got)
			}
		}
	}
	glass := session.Env{Glass: func(context.Context, session.Env, []string) (int, string) {
		t.Error("--break-glass has acted")
		return 0, ""
	}}
	if got := l.call(t.Context(), glass, "online", "resource_group", "rg1", "--break-glass", "--plan"); got.status != exit.Incorrect {
		t.Errorf("--break-glass: %+v", got)
	}
	l.runRestrained("-h", "-M", "offline resource_group rg1")
}

func TestPlanOfRefusedOperationFails(t *testing.T) {
	got := planningLab(t, "rg2 depends on it").runRestrained("offline", "resource_group", "rg1", "--plan")
	if got.status != exit.Failed || !strings.Contains(got.errors, "would be refused: rg2 depends on it") {
		t.Errorf("%+v", got)
	}
}

func TestOperationMayFollowSyncInStagedBatch(t *testing.T) {
	const change, move = "modify resource_group rg1 PRIORITY=7\n", "move resource_group rg1 NODE=node2"
	if got := newLab(t).runRestrained("--stage", "-M", change+move); got.status != exit.Incorrect {
		t.Errorf("without a sync: %+v", got)
	}
	l := newLab(t)
	l.accept(movedTo2)
	if got := l.run("--stage", "--no-wait", "-M", change+"sync cluster\n"+move); got.status != 0 || len(l.backend.Requests()) != 1 {
		t.Errorf("after a sync: %+v", got)
	}
}
