package cli

import (
	"context"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// One command creates the address, the application, its monitor and the group in one change, and prints their names.
func TestShortFormCreatesAService(t *testing.T) {
	l := newLab(t)
	_, before := l.backend.YAML()
	got := l.run("add", "resource_group", "shop_rg", "ADDRESS=10.1.1.100", "START=/opt/shop/start now", "STOP=/opt/shop/stop")
	if got.status != 0 {
		t.Fatalf("%d %q", got.status, got.errors)
	}
	if _, after := l.backend.YAML(); after != before+1 {
		t.Errorf("%d changes, not one", after-before)
	}
	for _, want := range []string{"shop_ip: 10.1.1.100 on network net1", "shop_app: /opt/shop/start now, /opt/shop/stop", "shop_mon", "node1, node2, node3", "never fallback"} {
		if !strings.Contains(got.out, want) {
			t.Errorf("%q is not said: %s", want, got.out)
		}
	}
	if !strings.Contains(got.errors, "WARNING: START: /opt/shop/start does not exist on this node") {
		t.Errorf("%q", got.errors)
	}
	d := l.def()
	g, m := d.Group("shop_rg"), d.ApplicationMonitor("shop_mon")
	if g == nil || m == nil || g.Fallback != cluster.NeverFallback || len(g.Nodes) != 3 || !m.WatchesStart() || m.FailureAction != "fallover" ||
		strings.Join(g.ServiceIPs, ",") != "shop_ip" || strings.Join(d.ApplicationController("shop_app").Monitors, ",") != "shop_mon" {
		t.Errorf("%+v %+v", g, m)
	}

	if got := l.run("add", "rg", "web", "ADDRESS=10.1.1.101/28", "START=/ha/s", "STOP=/ha/t", "MONITOR=nginx", "NODES=node2,node1", "FALLBACK=FBHPN"); got.status != 0 {
		t.Fatalf("%d %q", got.status, got.errors)
	}
	d = l.def()
	if g, m := d.Group("web"), d.ApplicationMonitor("web_mon"); g.Nodes[0] != "node2" || g.Fallback != "FBHPN" || m.Processes[0] != "nginx" || d.ServiceIP("web_ip").Prefix != 28 {
		t.Errorf("%+v %+v", g, m)
	}
}

// A start script that only calls a service manager leaves no process that its monitor could watch.
func TestStartScriptThatCallsAServiceManagerWarns(t *testing.T) {
	l := newLab(t)
	for text, manager := range map[string]string{
		"#!/bin/sh\nset -e\nsystemctl start nginx\n":             "systemctl",
		"#!/bin/sh\nexec /usr/bin/docker run -d shop\n":          "docker",
		"#!/bin/sh\n# not by systemctl start\n/opt/shop/bin &\n": "",
	} {
		script := l.file("start", text)
		if got := define.HandsOver([]string{script}); got != manager {
			t.Errorf("%q: %q", text, got)
		}
	}
	if got := define.HandsOver([]string{"/usr/bin/systemctl", "start", "nginx"}); got != "systemctl" {
		t.Errorf("%q", got)
	}
	script := l.file("start", "#!/bin/sh\nsystemctl start nginx\n")
	if got := l.run("add", "rg", "web", "ADDRESS=10.1.1.101", "START="+script, "STOP="+script); !strings.Contains(got.errors, "starts the application through "+
		"systemctl") {
		t.Errorf("%d %q", got.status, got.errors)
	}
}

// Missing or wrong input is reported in the terms of the command line, and nothing is created.
func TestIncompleteShortFormIsRefused(t *testing.T) {
	l := newLab(t)
	_, before := l.backend.YAML()
	for line, want := range map[string]struct {
		status int
		text   string
	}{
		"ADDRESS=10.1.1.100 START=/ha/s":                         {exit.Missing, "STOP is missing"},
		"START=/ha/s":                                            {exit.Missing, "STOP is missing"},
		"MONITOR=nginx NODES=node1":                              {exit.Missing, "MONITOR needs an application"},
		"ADDRESS=10.1.1.300 START=/ha/s STOP=/ha/t":              {exit.Incorrect, "ADDRESS=10.1.1.300: "},
		"ADDRESS=10.9.9.9 START=/ha/s STOP=/ha/t":                {exit.NotFound, "10.9.9.9 does not belong to a subnet of the cluster's networks (net1 10.1.1.0/24)"},
		"ADDRESS=10.1.1.100 START=start STOP=/ha/t":              {exit.Incorrect, "START=start: use an absolute path"},
		"ADDRESS=10.1.1.100 START=/ha/s STOP=/ha/t COLOUR=red":   {exit.NotFound, "COLOUR"},
		"ADDRESS=10.1.1.100 START=/ha/s STOP=/ha/t NODES=node9":  {exit.NotFound, "resource_group x: NODES=node9: no node \"node9\""},
		"ADDRESS=10.1.1.10 START=/ha/s STOP=/ha/t NODES=node1":   {exit.NotFound, "service_ip x_ip: ADDRESS=10.1.1.10: "},
		"ADDRESS=10.1.1.100 ADDRESS=1.1.1.1 START=/a STOP=/ha/t": {exit.Incorrect, "ADDRESS is given twice"},
	} {
		got := l.run(append([]string{"add", "resource_group", "x"}, strings.Fields(line)...)...)
		if got.status != want.status || !strings.Contains(got.errors, want.text) {
			t.Errorf("%s: %d %q, want %d with %q", line, got.status, got.errors, want.status, want.text)
		}
	}
	if _, after := l.backend.YAML(); after != before {
		t.Error("something was made")
	}
}

// A change that stops something prompts on a terminal. In a script it proceeds, and prints its plan on standard error.
func TestDisruptiveChangesPrompt(t *testing.T) {
	l := newLab(t)
	l.backend.OnDiff = func(api.DefinitionText) (api.Diff, error) {
		return api.Diff{Changes: []api.Change{{Op: "modify", Class: "resource_group", Name: "rg1", Attr: "PRIORITY", From: "0", To: "7"}},
			Disruptive: []string{"group rg1 stops on node node1 and starts on node node2: node2 is its home node"}}, nil
	}
	priority := func() int { return l.def().Group("rg1").Priority }
	ask := func(answer string, args ...string) outcome {
		return l.call(t.Context(), session.Env{Name: "clmgr", Terminal: true, Stdin: strings.NewReader(answer)}, args...)
	}
	modify := []string{"modify", "resource_group", "rg1", "PRIORITY=7"}
	if got := ask("no\n", modify...); got.status != exit.Failed || !strings.Contains(got.errors, "!! group rg1 stops on node node1") || priority() != 0 {
		t.Errorf("%d %q, priority %d", got.status, got.errors, priority())
	}
	if got := ask("yes\n", modify...); got.status != 0 || priority() != 7 {
		t.Errorf("%d %q, priority %d", got.status, got.errors, priority())
	}
	if got := ask("", "--yes", "modify", "resource_group", "rg1", "PRIORITY=8"); got.status != 0 || priority() != 8 {
		t.Errorf("%d %q, priority %d", got.status, got.errors, priority())
	}
	if got := l.run("modify", "resource_group", "rg1", "PRIORITY=9"); got.status != exit.Failed || priority() != 8 || !strings.Contains(got.errors, "add --yes") {
		t.Errorf("a script: %d %q, priority %d", got.status, got.errors, priority())
	}
	l.run("--yes", "modify", "cluster", "DIALECT=powerha") // whose clients cannot say that
	if got := l.run("modify", "resource_group", "rg1", "PRIORITY=9"); got.status != 0 || priority() != 9 || !strings.Contains(got.errors, "Plan:\n") ||
		strings.Contains(got.out, "Plan") {
		t.Errorf("%d %q %q, priority %d", got.status, got.out, got.errors, priority())
	}
	if got := ask("no\n", "set", "fallback", "-g", "rg1", "-m", "higher"); got.status != exit.Failed {
		t.Errorf("set: %d %q", got.status, got.errors)
	}
	if got := ask("no\n", "delete", "resource_group", "rg2"); got.status != exit.Failed || l.def().Group("rg2") == nil {
		t.Errorf("delete: %d %q", got.status, got.errors)
	}
}

func TestShortFormTakesAgentsDisksAndExports(t *testing.T) {
	l := newLab(t)
	for _, line := range []string{
		"db ADDRESS=10.1.1.100,10.1.1.101 DEVICE=/dev/dbvg/db VOLUME_GROUP=dbvg MOUNT_POINT=/srv/db/ AGENT=ocf:heartbeat:pgsql PARAMS=pgport:1 MONITOR=/ha/check",
		"files ADDRESS=10.1.1.102 DEVICE=/dev/files MOUNTPOINT=/srv/nfs EXPORT=/srv/nfs/files CLIENTS=10.1.1.0/24 NFS_STATE=/srv/nfs/state",
		"web AGENT=systemd:nginx STARTUP=OAAN",
	} {
		if got := l.run(append([]string{"add", "rg"}, strings.Fields(line)...)...); got.status != 0 {
			t.Fatalf("%s: %d %q", line, got.status, got.errors)
		}
	}
	d := l.def()
	db, app := d.Group("db"), d.ApplicationController("db_app")
	if db.Startup != "OFAN" || db.Fallback != "NFB" || strings.Join(db.ServiceIPs, ",") != "db_ip,db_ip2" || d.VolumeGroup("dbvg") == nil ||
		d.FileSystem("db_fs").MountPoint != "/srv/db" || app.Params["pgport"] != "1" || len(app.Monitors) != 2 {
		t.Errorf("%+v %+v", db, app)
	}
	files := d.Group("files")
	if d.NFSExport("files_nfs").Options != "rw" || strings.Join(files.After["files_ip"], ",") != "files_nfs_state" {
		t.Errorf("%+v", files)
	}
}

func TestShortFormWaitsUntilTheNodesAreReady(t *testing.T) {
	stop := func(node string, unsafe bool) api.PreflightStep {
		return api.PreflightStep{Node: node, Problem: "it runs", Command: "systemctl stop nginx", Blocks: true, Unsafe: unsafe}
	}
	for name, c := range map[string]struct {
		found api.Preflight
		force bool
		added bool
		says  string
	}{
		"not ready": {found: api.Preflight{Steps: []api.PreflightStep{stop("node1", false), stop("node2", false)}},
			says: "On node1 and node2:\n  # it runs\n  systemctl stop nginx\n"},
		"by force": {found: api.Preflight{Steps: []api.PreflightStep{stop("node1", false)}}, force: true, added: true, says: "left to do"},
		"only a doubt": {found: api.Preflight{Steps: []api.PreflightStep{{Node: "node1", Problem: "odd"}, {Node: "node2", Problem: "odd"}}},
			added: true, says: "WARNING: node1 and node2: odd\n"},
		"a disk in use":  {found: api.Preflight{Steps: []api.PreflightStep{stop("node1", true)}}, force: true, says: "-f does not apply"},
		"a node is down": {found: api.Preflight{Unchecked: map[string]string{"node3": "it is down"}}, added: true, says: "node3 was not checked"},
	} {
		l := newLab(t)
		l.backend.Own = []api.Answer{api.CallPreflight.Of(func(context.Context, api.PreflightRequest) (api.Preflight, error) { return c.found, nil })}
		args := []string{"add", "rg", "web", "AGENT=systemd:nginx"}
		if c.force {
			args = append(args, "-f")
		}
		got := l.run(args...)
		if (got.status == 0) != c.added || (l.def().Group("web") != nil) != c.added || !strings.Contains(got.errors, c.says) {
			t.Errorf("%s: %d %q", name, got.status, got.errors)
		}
	}
}

func TestLongFormPrintsPowerHAsDefaults(t *testing.T) {
	l := newLab(t)
	l.succeeds(t, "modify cluster DIALECT=powerha")
	got := l.run("add", "rg", "web", "NODES=node2,node1", "FALLOVER=FNPN")
	if got.out != "resource_group web is defined and active on all nodes\n" || strings.Contains(got.errors, "FALLOVER") ||
		!strings.Contains(got.errors, "waits for its home node node2") || !strings.Contains(got.errors, "FALLBACK=FBHPN") {
		t.Errorf("%d %q %q", got.status, got.out, got.errors)
	}
}

func TestDeletedGroupCanBeAddedAgain(t *testing.T) {
	l := newLab(t)
	add := func(name string) outcome {
		return l.run("add", "rg", name, "ADDRESS=10.1.1.100", "DEVICE=/dev/sdx", "MOUNT_POINT=/srv/x", "START=/ha/s", "STOP=/ha/t")
	}
	// runAdvice runs the commands that an output lists.
	runAdvice := func(text string, want int) {
		t.Helper()
		commands := strings.Split(strings.ReplaceAll(text, ";", ""), " clmgr ")[1:]
		if len(commands) != want {
			t.Fatalf("want %d commands: %s", want, text)
		}
		for _, command := range commands {
			if got := l.run(strings.Fields(command)...); got.status != 0 {
				t.Fatalf("%s: %q", command, got.errors)
			}
		}
	}
	add("my")
	if got := add("other"); !strings.Contains(got.errors, "already belongs to service_ip my_ip") || strings.Contains(got.errors, "s[") {
		t.Errorf("the error does not name the object: %q", got.errors)
	}
	l.run("delete", "rg", "my")
	if got := add("my"); got.status != 0 || !strings.Contains(got.out, "my_ip, my_fs, my_app, my_mon, which no group used") {
		t.Fatalf("%d %q %q", got.status, got.out, got.errors)
	}
	if got := l.run("add", "rg", "my_rg", "ADDRESS=10.1.1.101"); got.status == 0 || l.def().ServiceIP("my_ip").Address != "10.1.1.100" {
		t.Errorf("the address of another group was replaced: %q", got.errors)
	}
	l.run("delete", "rg", "my")
	runAdvice(add("other").errors, 2)
	if got := add("other"); got.status != 0 {
		t.Fatalf("%d %q", got.status, got.errors)
	}
	runAdvice(l.run("delete", "rg", "other").errors, 4)
}

// Ansible applies a file, and the menus type the commands.
func TestServiceIsTheSameHoweverItIsEntered(t *testing.T) {
	short, long, file := newLab(t), newLab(t), newLab(t)
	short.succeeds(t, "add resource_group shop NODES=node1,node2 ADDRESS=10.1.1.100 AGENT=systemd:shop PORT=8080")
	long.succeeds(t, "add service_ip shop_ip ADDRESS=10.1.1.100 NETWORK=net1")
	long.succeeds(t, "add application_controller shop_app AGENT=systemd:shop")
	long.succeeds(t, "add application_monitor shop_port TYPE=Port PORT=8080 APPLICATIONS=shop_app")
	long.succeeds(t, "add resource_group shop NODES=node1,node2 SERVICE_LABEL=shop_ip APPLICATIONS=shop_app")
	file.succeeds(t, "apply -f "+file.file("c.yaml", strings.NewReplacer(
		"file_systems:\n", "  - {name: shop_ip, address: 10.1.1.100, network: net1}\nfile_systems:\n",
		"application_monitors:\n", "  - {name: shop_app, agent: \"systemd:shop\", monitors: [shop_port]}\napplication_monitors:\n",
		"resource_groups:\n", "  - {name: shop_port, type: port, port: 8080}\nresource_groups:\n",
	).Replace(twoGroups)+"  - {name: shop, nodes: [node1, node2], service_ips: [shop_ip], applications: [shop_app]}\n"))
	want, _ := short.backend.YAML()
	service := func(l *lab) []any { // the file also gives the older groups the new defaults
		d := l.def()
		return []any{d.Group("shop"), d.ServiceIP("shop_ip"), d.ApplicationController("shop_app"), d.ApplicationMonitor("shop_port")}
	}
	for name, l := range map[string]*lab{"the long commands": long, "a file": file} {
		if !reflect.DeepEqual(service(l), service(short)) {
			got, _ := l.backend.YAML()
			t.Errorf("by %s:\n%s\nby the short command:\n%s", name, got, want)
		}
	}
	if d := short.def(); d.Group("shop").Startup != "OFAN" || d.Group("shop").Fallback != "NFB" || d.ApplicationMonitor("shop_port").FailureAction != "fallover" {
		t.Error(want)
	}
}
