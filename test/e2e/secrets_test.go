//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Each secret is a plain word that begins with zebra, so that no pattern can find it.
var planted = regexp.MustCompile(`zebra[a-z]+`)

// blabScript prints a secret that ends with its own name, and all that it was given. Then it fails.
const blabScript = `#!/bin/sh
name=$(basename "$0")
[ "$name" != fence ] || input=$(tr '\n' ' ')
case $input in action=metadata*)
	echo '<resource-agent name="fence"><parameters><parameter name="login"/><parameter name="plug"/></parameters>
	<actions><action name="off"/><action name="on"/><action name="status"/><action name="monitor"/></actions></resource-agent>'
	exit
esac
[ "$name" != long ] || printf 'a "long line %0300d ' 0
echo "zeb"ra"$name $* $OCF_RESKEY_fake $input"
exit 1
`

var tellers = []string{"start", "long", "stop", "monitor", "condition", "event", "userevent", "verify", "notify", "backup", "assistant", "standby", "fence"}

const plantedObjects = `
service_ips: [{name: routed, address: 10.77.1.201, network: net1, routed_by: "user:teller", params: {fake: zebrarouted}}]
file_systems: [{name: fs, device: tmpfs, type: tmpfs, mount_point: /run/planted, options: "nosuid,zebramount"}]
nfs_exports: [{name: export, directory: /run/planted, clients: [10.77.1.2], options: "fsid=zebraexport"}]
application_controllers:
  - {name: start, start_script: /run/tell/start, start_args: [admin, zebrastartargs], stop_script: /bin/true}
  - {name: long, start_script: /run/tell/long, stop_script: /bin/true}
  - {name: stop, start_script: /bin/true, stop_script: /run/tell/stop, stop_args: [zebrastopargs], reload_script: /bin/true, reload_args: [zebrareloadargs]}
  - {name: agent, agent: "user:teller", params: {fake: zebraparams}}
  - {name: monitor, start_script: /bin/true, stop_script: /bin/true, monitors: [custom, web]}
  - {name: assisted, start_script: /bin/true, stop_script: /bin/true, assistant: /run/tell/assistant, assistant_args: [zebraassistantargs],
     standby_assistant: /run/tell/standby, standby_assistant_args: [zebrastandbyargs]}
application_monitors:
  - {name: custom, type: custom, monitor_method: /run/tell/monitor, monitor_args: [zebramonitorargs], monitor_interval: 1s, stabilization: 1s, restart_count: 0}
  - {name: web, type: url, url: "http://zebralogin@127.0.0.1:9/zebrapath?q=zebraquery", monitor_interval: 1s, stabilization: 1s, restart_count: 0}
conditions:
  - {name: script, script: /run/tell/condition, args: [zebraconditionargs]}
  - {name: page, url: "http://127.0.0.1:9/zebraconditionurl"}
fence_devices: [{name: switch, agent: /run/tell/fence, nodes: [node3], params: {login: zebrafenceparams}, plugs: {node3: zebraplug}}]
resource_groups:
  - {name: start, nodes: [node1], applications: [start]}
  - {name: long, nodes: [node1], applications: [long]}
  - {name: stop, nodes: [node1], applications: [stop]}
  - {name: agent, nodes: [node1], applications: [agent]}
  - {name: monitor, nodes: [node1], applications: [monitor]}
  - {name: assisted, nodes: [node1, node2], applications: [assisted]}
  - {name: mount, nodes: [node1], file_systems: [fs]}
  - {name: condition, nodes: [node1], conditions: [script, page]}
events: [{name: rg_move_acquire, pre: [/run/tell/event]}]
user_events: [{name: own, condition: /run/tell/userevent, nodes: [node1], interval: 1s}]
methods:
  - {name: check, type: verify, file: /run/tell/verify}
  - {name: program, type: notify, file: /run/tell/notify}
  - {name: hook, type: notify, contacts: ["http://127.0.0.1:9/zebrahook"]}
  - {name: mail, type: notify, contacts: [root@example.com], server: "127.0.0.1:9", from: cluster@example.com, user: zebrauser, secret_file: /run/tell/none}
stores: [{name: store, directory: /run/store}]
backups: [{name: dump, command: /run/tell/backup, nodes: [node1], retry: 0}]
`

// A secret stands in every attribute that is not known to be harmless, and in the output of every kind of program. An
// administrator sees them. No call of the API, no tool and no file gives one to an operator or a viewer.
func TestOnlyAdministratorsSeeSecrets(t *testing.T) {
	t.Parallel()
	needPrograms(t, "curl", "setpriv")
	w := begin(t, setup{noGroup: true, noWatch: true})
	w.nodesAre(api.NodeNormal)
	definition := w.plantEverywhere()
	groups := []string{"start", "long", "stop", "agent", "monitor", "assisted", "mount", "condition"}

	want := append(planted.FindAllString(definition, -1), "zebraclcmd")
	for _, name := range tellers {
		want = append(want, "zebra"+name)
	}
	w.await("an administrator sees every secret", func() string {
		seen := planted.FindAllString(w.allAnswers("admin", groups)+w.must("node1", "cat", "/var/log/holdfast/log/hacmp.out"), -1)
		return strings.Join(slices.DeleteFunc(slices.Clone(want), func(s string) bool { return slices.Contains(seen, s) }), " ")
	})

	search := func(where, text string) {
		t.Helper()
		for _, at := range planted.FindAllStringIndex(text, 10) {
			t.Errorf("%s: %s", where, text[max(0, at[0]-200):at[1]])
		}
	}
	search("an operator's calls", w.allAnswers("operate", groups))
	search("a viewer's calls", w.allAnswers("view", groups))
	const nobody = "setpriv --reuid=65534 --regid=65534 --clear-groups "
	for _, node := range []string{"node1", "node3"} {
		r := w.run(node, "sh", "-c", `for c in export status 'check -vv' 'query events' 'explain start' '-v query application_controller' \
			'-o json -v query fence_device' '-c -v query condition' '-x -v query file_system' 'view snapshot planted' 'view log cluster.log'; do `+
			nobody+`clmgr $c; done; `+nobody+`clRGinfo -v; `+nobody+`clstat -o; `+nobody+`cllsserv`)
		search("the tools on "+node, r.Stdout+r.Stderr)
		w.expect("a viewer learns what has failed", r, r.Code, "/run/tell/start ended with exit status 1: ***"+redact.ForAdministrators)
		search("the files on "+node, w.run(node, "sh", "-c",
			"find /var/log/holdfast /var/lib/holdfast /etc/holdfast /run -type f -print0 | xargs -0 "+nobody+"grep -saH zebra").Stdout)
	}

	// The stars of a viewer's export stand for the stored values, and never become values themselves.
	exported := w.must("node1", "sh", "-c", nobody+"clmgr export")
	before := w.clmgr("node1", "export")
	check(t, os.WriteFile(w.SharedPath("viewer.yaml"), []byte(exported), 0o600))
	w.expect("the same export", w.run("node1", "clmgr", "apply", "-f", "/shared/viewer.yaml"), 0)
	check(t, os.WriteFile(w.SharedPath("viewer.yaml"), []byte(strings.Replace(exported, "name: switch", "name: other", 1)), 0o600))
	w.refused("node1", 4, []string{"*** stands for a stored value", "fence_device other"}, "apply", "-f", "/shared/viewer.yaml")
	if after := w.clmgr("node1", "export"); after != before {
		t.Errorf("the definition was\n%s\nand is\n%s", before, after)
	}
}

// plantEverywhere defines the planted objects, and lets their programs run. It returns the definition.
func (w *world) plantEverywhere() string {
	check(w.t, os.WriteFile(w.SharedPath("tell"), []byte(blabScript), 0o600))
	for _, node := range w.nodes {
		w.must(node, "sh", "-ec", `mkdir -p /run/tell /run/store /etc/holdfast/types/teller; cd /etc/holdfast/types/teller
			for name in `+strings.Join(tellers, " ")+`; do install -m 755 /shared/tell /run/tell/$name; done
			install -m 755 /shared/tell start; printf '#!/bin/sh\n' >stop; printf '#!/bin/sh\nexit 7\n' >monitor; chmod 755 stop monitor
			printf 'name: teller\ndescription: fails\nparameters: [{name: fake}]\n' >type.yaml`)
	}
	w.clmgr("node1", "modify", "cluster", "FREE_COMMANDS=yes")
	text := w.clmgr("node1", "export") + plantedObjects
	d, err := config.DecodeCluster("planted", []byte(text))
	check(w.t, err)
	if missing := unplanted(d); len(missing) > 0 {
		w.t.Fatalf("plant a secret in these attributes, or list them as harmless in pkg/model/cluster/public.go: %s", missing)
	}
	check(w.t, os.WriteFile(w.SharedPath("planted.yaml"), []byte(text), 0o600))
	w.clmgr("node1", "-f", "--no-wait", "apply", "-f", "/shared/planted.yaml")
	w.onlineOn("stop", "node1")
	w.clmgr("node1", "add", "snapshot", "planted")
	w.must("node1", "clcmd", "/bin/true", "zebraclcmd")
	w.run("node1", "clmgr", "-f", "--no-wait", "offline", "resource_group", "stop")
	w.run("node1", "clmgr", "start", "backup", "dump")
	for _, role := range []string{"admin", "operate", "view"} {
		w.clmgr("node1", "add", "client", role, "ROLE="+role, "FILE=/shared/"+role+".pem")
	}
	return text
}

// unplanted lists the attributes that viewers must not see, and that have no secret in the definition.
func unplanted(d *cluster.Definition) (missing []string) {
	var all cluster.Definition
	eachString(reflect.ValueOf(&all).Elem(), "", true, func(string, string) {})
	has := map[string]bool{}
	eachString(reflect.ValueOf(d).Elem(), "", false, func(path, value string) { has[path] = has[path] || planted.MatchString(value) })
	eachString(reflect.ValueOf(all.Public()).Elem(), "", false, func(path, value string) {
		if strings.Contains(value, cluster.Hidden) && !has[path] {
			missing = append(missing, path)
		}
	})
	return missing
}

// eachString calls f for each string in a value. With fill, it first gives each list, map and string a content.
func eachString(v reflect.Value, path string, fill bool, f func(path, value string)) {
	switch v.Kind() {
	case reflect.String:
		if fill {
			v.SetString(path)
		}
		f(path, v.String())
	case reflect.Pointer:
		if fill {
			v.Set(reflect.New(v.Type().Elem()))
		}
		eachString(v.Elem(), path, fill, f)
	case reflect.Slice:
		if fill {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		for i := range v.Len() {
			eachString(v.Index(i), path, fill, f)
		}
	case reflect.Map:
		if fill {
			value := reflect.New(v.Type().Elem()).Elem()
			eachString(value, path, fill, f)
			v.Set(reflect.MakeMap(v.Type()))
			v.SetMapIndex(reflect.ValueOf("key").Convert(v.Type().Key()), value)
		}
		for _, value := range v.Seq2() {
			eachString(value, path, false, f)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				eachString(v.Field(i), path+"."+field.Name, fill, f)
			}
		}
	}
}

// allAnswers makes every call of the API that needs no administrator, as a client with the role. Calls that would change
// something get an empty request, which they refuse.
func (w *world) allAnswers(role string, groups []string) string {
	w.t.Helper()
	values := map[string][]string{"group": groups, "node": {"node1"}, "name": {"planted"}, "staged": {"yes"}, "wait": {"1"}}
	bodies := map[*api.Call][]any{api.CallDiff.Call: {api.DefinitionText{YAML: "name: e2e\nnodes: [node1, node2, node3]\n"}}}
	for _, g := range groups {
		bodies[api.CallPreview.Call] = append(bodies[api.CallPreview.Call], api.PreviewRequest{Op: api.OpMove, Groups: []string{g}})
	}
	var script strings.Builder
	ask := func(method, path, more string) {
		fmt.Fprintf(&script, "curl -sS -m 30 --cert $1 --key $1 --cacert $1 --connect-to holdfast:6191:10.77.1.1:6191 -X %s 'https://holdfast:6191%s' %s\n", method, path, more)
	}
	for _, c := range api.Calls() {
		switch {
		case c.Role == api.RoleAdmin || c.Role == api.RoleNone:
		case c.InURL():
			ask(c.Method, c.Path, "")
			for _, p := range c.Params() {
				for _, value := range values[p.Name] {
					ask(c.Method, c.Path+"?"+url.Values{p.Name: {value}}.Encode(), "")
				}
			}
		default:
			for _, body := range append(bodies[c], struct{}{}) {
				text, err := json.Marshal(body)
				check(w.t, err)
				ask(c.Method, c.Path, "-d '"+string(text)+"'")
			}
		}
	}
	ask("GET", api.PathEvents+"?follow=yes&limit=1000", "-m 1")
	seen := w.run("node1", "sh", "-c", script.String(), "sh", "/shared/"+role+".pem").Stdout
	if !strings.Contains(seen, `"kind":"rg_move_complete"`) || !strings.Contains(seen, "\ndata: ") {
		w.t.Fatalf("the role %s has got no history:\n%s", role, seen)
	}
	return seen
}
