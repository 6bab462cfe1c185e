package standin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The test's own program stands in for clmgr.
func TestMain(m *testing.M) {
	if Called(os.Args[0]) {
		os.Exit(Main(os.Args, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// recorder is a cluster that notes what it is told.
type recorder struct {
	values map[string]string
	did    string
	refuse error
}

func newRecorder() *recorder {
	return &recorder{values: map[string]string{"Node2 score": "100", "Node2 pg-status": "HS:sync", "Node2 lsn_location-pg": "2#100"}}
}

func (r *recorder) Facts() Facts {
	return Facts{Resource: "pg", Self: "node1", Nodes: []string{"node1", "Node2"}, Promoted: "node1"}
}
func (r *recorder) Score(node string) (string, bool) { return r.Attribute(node, "score") }
func (r *recorder) Attribute(node, name string) (string, bool) {
	v, ok := r.values[node+" "+name]
	return v, ok
}
func (r *recorder) note(words ...any) error {
	r.did = strings.TrimSpace(fmt.Sprintln(words...))
	return r.refuse
}
func (r *recorder) SetScore(_ context.Context, node, score string) error {
	return r.note("score", node, score)
}
func (r *recorder) SetAttribute(node, name, value string, reboot bool) error {
	return r.note("set", node, name, value, reboot)
}
func (r *recorder) DeleteAttribute(node, name string) error        { return r.note("delete", node, name) }
func (r *recorder) Ban()                                           { r.did = "ban" }
func (r *recorder) Pause(_ context.Context, d time.Duration) error { return r.note("pause", d) }

func TestCommandLinesOfTheAgents(t *testing.T) {
	const private = "attrd_updater --private --lifetime reboot "
	for _, c := range []struct {
		line, output, did string
		exit              int
	}{
		// pgsql
		{line: "pacemakerd -$", output: "Pacemaker 2.1.5\n"},
		{line: "crm_node -n", output: "node1\n"},
		{line: "crm_attribute -p -v -INFINITY", did: "score node1 -INFINITY"},
		{line: "crm_master -l reboot -v 1000", did: "score node1 1000"},
		{line: "crm_attribute -l reboot -N node2 -n master-pg -G -q", output: "100\n"},
		{line: "crm_attribute -l reboot -N node2 -n master-pg -v -INFINITY", did: "score Node2 -INFINITY"},
		{line: "crm_attribute -l reboot -N node2 -n pg-status -G -q", output: "HS:sync\n"},
		{line: "crm_attribute -l reboot -N node1 -n pg-master-baseline -G -q", exit: 105},
		{line: "crm_attribute -l reboot -N node1 -n pg-status -v HS:alone", did: "set node1 pg-status HS:alone true"},
		{line: "crm_attribute -l forever -N node2 -n pg-data-status -v STREAMING|SYNC", did: "set Node2 pg-data-status STREAMING|SYNC false"},
		{line: "crm_attribute -l reboot -N node1 -n pg-xlog-loc -D", did: "delete node1 pg-xlog-loc"},
		{line: "attrd_updater -n pg-receiver-status -v normal", did: "set node1 pg-receiver-status normal true"},
		{line: "attrd_updater -n pg-receiver-status -D", did: "delete node1 pg-receiver-status"},
		{line: "crm_resource -B -r pg -N node1 -Q", did: "ban"},
		{line: "sleep .1", did: "pause 100ms"},
		// pgsqlms
		{line: "crm_node --partition", output: "node1 Node2\n"},
		{line: "crm_resource --resource pg --meta --get-parameter notify", output: "true\n"},
		{line: "crm_master --lifetime forever --quiet --get-value --node Node2", output: "100\n"},
		{line: "crm_master --lifetime forever --node Node2 --quiet --update -1000", did: "score Node2 -1000"},
		{line: private + "--name lsn_location-pg --query --node Node2", output: `name="lsn_location-pg" host="Node2" value="2#100"` + "\n"},
		{line: private + "--name nodes-pg --query", output: `name="nodes-pg" host="node1" value=""` + "\n"},
		{line: private + "--name recover_master-pg --update 1", did: "set node1 recover_master-pg 1 true"},
		{line: private + "--name nodes-pg --delete", did: "delete node1 nodes-pg"},
	} {
		r := newRecorder()
		got, err := Answer(t.Context(), r, strings.Fields(c.line))
		if err != nil || got != (Reply{c.output, c.exit}) || r.did != c.did {
			t.Errorf("%s: answered %+v, %v, and did %q", c.line, got, err, r.did)
		}
	}
}

func TestCrmMonMatchesThePatternsOfPgsql(t *testing.T) {
	got, err := Answer(t.Context(), newRecorder(), []string{"crm_mon", "-1", "--output-as=xml"})
	if err != nil || strings.ContainsAny(got.Output, `%\`) { // the agent passes it through printf
		t.Fatal(got, err)
	}
	for _, pattern := range []string{`<node name="node2" .* online="true"`, `<resource id="pg" .* role="(Promoted|Master)"`} {
		if !regexp.MustCompile("(?i)" + pattern).MatchString(got.Output) {
			t.Errorf("%s does not match\n%s", pattern, got.Output)
		}
	}
}

func TestUnknownCallsAreNotAnswered(t *testing.T) {
	for _, line := range []string{"cibadmin -Q", "crm_attribute --type crm_config -n x -G", "crm_attribute -l reboot -n x", "crm_attribute -l reboot -n x -G",
		"crm_attribute -l reboot -n x -v", "crm_attribute -l status -n x -v 1", "crm_master -D -N node2", "crm_master -G -q=1", "crm_mon -1", "crm_node -l",
		"crm_resource -B -r pg -N node2", "crm_resource -r pg -m -g target-role", "pacemakerd", "sleep 1m"} {
		r := newRecorder()
		if got, err := Answer(t.Context(), r, strings.Fields(line)); !errors.Is(err, ErrUnknown) || r.did != "" {
			t.Errorf("%s: answered %+v, %v, and did %q", line, got, err, r.did)
		}
	}
}

// agent runs a shell script in its own session, as the runner does, but never kills it.
func agent(script string, env []string) string {
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.Env, cmd.SysProcAttr = env, &syscall.SysProcAttr{Setsid: true}
	out, _ := cmd.Output()
	return string(out)
}

func installed(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), strings.Repeat("deep", 40))
	self, err := os.Executable()
	if err := errors.Join(err, Install(dir, self)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestCallThatCannotBeAnsweredKillsTheAction(t *testing.T) {
	dir := installed(t)
	const before = `crm_node -n; $HA_SBIN_DIR/crm_attribute -l reboot -n x -G -q; echo $?; `
	for name, c := range map[string]struct {
		call   string
		refuse error
	}{"unknown option": {"crm_attribute --new", nil}, "refused": {"x=`crm_master -N node2 -v -1`", errors.New("no majority")}} {
		r := newRecorder()
		r.refuse = c.refuse
		var out string
		var kept []string
		err := During(t.Context(), dir, r, func(ctx context.Context, env []string) {
			if out, kept = agent(before+c.call+"; echo went on", env), env; ctx.Err() == nil {
				t.Errorf("%s: the action's context has not ended", name)
			}
		})
		if err == nil || out != "node1\n105\n" {
			t.Errorf("%s: %v, with the output %q", name, err, out)
		}
		if out := agent("crm_node -n; echo went on", kept); out != "" {
			t.Errorf("an action that outlives its daemon printed %q", out)
		}
	}
}

func TestBrokenLinkStopsTheActionBeforeItStarts(t *testing.T) {
	dir := t.TempDir()
	if err := Install(dir, "/nowhere/clmgr"); err != nil {
		t.Fatal(err)
	}
	if During(t.Context(), dir, newRecorder(), func(context.Context, []string) { t.Error("the agent ran") }) == nil {
		t.Error("no error")
	}
}
