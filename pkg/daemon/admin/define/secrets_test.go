package define

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

const withSecrets = `name: c
nodes: [{name: a, addresses: {n: 10.1.1.1/24}}, {name: b, addresses: {n: 10.1.1.2/24}}, {name: c, addresses: {n: 10.1.1.3/24}}]
networks: [n]
fence_devices: [{name: f, agent: /usr/sbin/fence_x, nodes: [a], params: {ip: 10.0.0.1, password: MARK1}}]
application_controllers:
  - {name: app, start_script: /s, stop_script: /t, start_args: [-p, /run/x.pid, --password=MARK2], stop_args: [-pMARK3]}
  - {name: db, agent: "ocf:heartbeat:Dummy", params: {fake: "user=rep password=MARK4"}}
file_systems: [{name: fs, device: /dev/x, mount_point: /x, type: cifs, options: "username=a,password=MARK5,vers=3.0"}]
conditions:
  - {name: redis, script: /bin/redis-cli, args: [-p, "6379", -a, MARK6, ping]}
  - {name: web, url: "http://app:MARK7@localhost/"}
methods: [{name: chat, type: notify, contacts: ["https://hooks.slack.com/services/MARK8"]}]
`

func decoded(t *testing.T, text string) *cluster.Definition {
	t.Helper()
	d, err := config.DecodeCluster("test", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestExportWithoutSecretsCanBeEditedAndApplied(t *testing.T) {
	view := &state.State{Definition: decoded(t, withSecrets)}
	masked, _ := view.Definition.Masked()
	exported, err := config.EncodeCluster(masked)
	if err != nil || strings.Contains(string(exported), "MARK") || len(view.Definition.Secrets()) != 8 {
		t.Fatalf("%v: the secrets are %q, and the export is\n%s", err, view.Definition.Secrets(), exported)
	}
	edit := strings.NewReplacer("user=rep", "user=other", "6379", "6380")
	d := decoded(t, edit.Replace(string(exported)))
	if err := keepSecrets(view, d, false); err != nil || !d.Equal(decoded(t, edit.Replace(withSecrets))) {
		t.Errorf("%v: %+v", err, d)
	}
	for _, edit := range [][2]string{{"name: redis", "name: cache"}, {"/bin/redis-cli", "/bin/echo"}, {"name: web", "name: site"}} {
		d := decoded(t, strings.Replace(string(exported), edit[0], edit[1], 1))
		if err := keepSecrets(view, d, false); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "of condition") {
			t.Errorf("with %s, stars would become the password: %v", edit[1], err)
		}
	}
}

func TestViewersExportKeepsTheStoredValues(t *testing.T) {
	stored := strings.NewReplacer("type: cifs, options: \"", "type: cifs, options: \"bind,", "-pMARK3", "MARK3",
		"methods:", "nfs_exports: [{name: share, directory: /x, clients: [a], options: MARK9}]\nmethods:").Replace(withSecrets)
	view := &state.State{Definition: decoded(t, stored)}
	text, err := config.EncodeCluster(view.Definition.Public())
	exported := string(text)
	if err != nil || strings.Contains(exported, "MARK") || !view.Definition.Equal(decoded(t, stored)) {
		t.Fatalf("%v: %s", err, exported)
	}
	d := decoded(t, strings.Replace(exported, "/usr/sbin/fence_x", "/usr/sbin/fence_y", 1))
	if err := keepSecrets(view, d, false); err != nil || !d.Equal(decoded(t, strings.Replace(stored, "fence_x", "fence_y", 1))) {
		t.Errorf("%v: %+v", err, d)
	}
	for _, edit := range [][2]string{{"name: app\n", "name: new\n"}, {"name: db", "name: new"}, {"name: chat", "name: new"}, {"name: share", "name: new"},
		{"fake:", "other:"}, {"localhost/", "elsewhere/"}, {"bind,", "ro,"}} {
		d := decoded(t, strings.Replace(exported, edit[0], edit[1], 1))
		if err := keepSecrets(view, d, false); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("with %q in place of %q, stars would become a value: %v", edit[1], edit[0], err)
		}
	}
	if err := keepSecrets(&state.State{}, decoded(t, exported), false); err == nil {
		t.Error("a new cluster takes the stars")
	}
}

func TestPlanShowsAViewerNoSecret(t *testing.T) {
	_, all := nodes(t)
	view := &state.State{Definition: decoded(t, withSecrets)}
	plan := func(edit ...string) api.Diff {
		d := decoded(t, strings.NewReplacer(edit...).Replace(withSecrets))
		return all["n1"].diffFor(api.Caller{User: "mary", UID: 1001, Role: api.RoleView}, view, d, nil)
	}
	if right, wrong := plan(), plan("MARK", "GUESS"); !right.Same || !strings.Contains(fmt.Sprint(right.Effects), "not compared") || !reflect.DeepEqual(right, wrong) {
		t.Errorf("a viewer can tell right secrets from wrong ones:\n%+v\n%+v", right, wrong)
	}
	changed := plan("/bin/redis-cli", "/bin/echo", "MARK6", `"***"`, "user=rep", "user=x", "/s,", "/start,", "vers=3.0", "vers=2.0")
	if text := fmt.Sprint(changed); len(changed.Changes) != 2 || strings.Contains(text, "MARK") {
		t.Errorf("%s", text)
	}
}
