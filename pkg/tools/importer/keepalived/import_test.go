package keepalived

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// web returns a file with one instance, which has the given lines.
func web(lines ...string) string {
	return "vrrp_instance web {\ninterface eth0\nvirtual_router_id 7\nvirtual_ipaddress {\n10.1.1.10/24\n}\n" +
		strings.Join(lines, "\n") + "\n}\n"
}

func inputs(texts ...string) []importer.Input {
	var files []importer.Input
	for i, text := range texts {
		in, _ := importer.Decode(fmt.Sprintf("%c.conf", 'a'+i), []byte(text))
		files = append(files, in)
	}
	return files
}

type outcome struct {
	*importer.Result
	def    *cluster.Definition
	report string
}

func imported(t *testing.T, files []importer.Input) outcome {
	t.Helper()
	r, err := Import(files)
	if err != nil {
		t.Fatal(err)
	}
	var report strings.Builder
	r.WriteReport(&report)
	o := outcome{Result: r, report: report.String()}
	if r.File != "" {
		s, err := config.DecodeScenario("file", []byte(r.File))
		if err != nil {
			t.Fatal(err)
		}
		o.def = s.Cluster
	}
	return o
}

func complete(t *testing.T, texts ...string) outcome {
	t.Helper()
	o := imported(t, inputs(texts...))
	if !o.Complete {
		t.Fatal(o.report)
	}
	return o
}

func (o outcome) addresses() string {
	var all []string
	for _, ip := range o.def.ServiceIPs {
		all = append(all, fmt.Sprintf("%s/%d", ip.Address, ip.Prefix))
	}
	return strings.Join(all, " ")
}

func TestFilesOfTwoNodesGiveOrderAndAddresses(t *testing.T) {
	o := complete(t,
		"global_defs { router_id lb1 }\n"+web("priority 90", "unicast_src_ip 10.1.1.1", "unicast_peer { 10.1.1.2 }"),
		"global_defs { router_id lb2 }\n"+strings.NewReplacer("web", "VI_1", "eth0", "ens3").Replace(web("priority 150", "unicast_peer { 10.1.1.1 }")))
	g := o.def.Group("web")
	if !slices.Equal(g.Nodes, []string{"lb2", "lb1"}) || g.Startup != cluster.OnlineOnFirstAvailable || g.Fallback != cluster.FallbackToHigherPriority {
		t.Errorf("%+v", g)
	}
	if len(o.def.Networks) != 1 || o.def.Node("lb2").Addresses["eth0"] != "10.1.1.2" || len(o.Blanks) != 1 || !o.def.IsWitness("witness") {
		t.Error(o.File)
	}
}

func TestFallbackAndOrderFollowPreemption(t *testing.T) {
	for _, c := range []struct {
		files []string
		want  string
	}{
		{[]string{web("state BACKUP", "nopreempt", "priority 101"), web("nopreempt")}, "[node1 node2] NFB"},
		{[]string{web("state MASTER", "nopreempt", "priority 101"), web()}, "[node1 node2] FBHPN"},
		{[]string{web(), web("state MASTER")}, "[node2 node1] NFB"},
		{[]string{web("state BACKUP", "priority 90")}, "[node2 node1] FBHPN"},
		{[]string{web("state MASTER", "unicast_peer {\n10.1.1.2\n10.1.1.3\n}")}, "[node1 node2 node3] FBHPN"},
		{[]string{web("@a priority 50", "@b priority 60", "@c priority 55")}, "[b c a] FBHPN"},
		{[]string{web("@a priority 50", "@^a priority 60")}, "[node2 a] FBHPN"},
	} {
		g := complete(t, c.files...).def.Group("web")
		if got := fmt.Sprint(g.Nodes, " ", g.Fallback); got != c.want {
			t.Errorf("%q: got %s, want %s", c.files, got, c.want)
		}
	}
}

func TestSpellingsOfOneFileGiveOneDefinition(t *testing.T) {
	want := complete(t, web()).def
	for _, text := range []string{
		strings.ReplaceAll(web(), "\n", "\r\n"),
		"\ufeff" + strings.ReplaceAll(web(), " ", "\t"),
		strings.ReplaceAll(web(), " {", "\n{"),
		strings.ReplaceAll(web(), " {\n", "{"),
		strings.ReplaceAll(web(), "\n", " ! it's \"odd {\n# }\n"),
		"$NET=10.1.${N}\n$N=1\n" + strings.Replace(web(), "10.1.1", "${NET}", 1),
		"$ALL= \\\n" + strings.ReplaceAll(strings.TrimSpace(web()), "\n", " \\\n") + "\n$ALL\n",
		web("Nopreempt", "router_id misplaced") + "}\n",
	} {
		if got := complete(t, text); !got.def.Equal(want) {
			t.Errorf("%q:\n%s", text, got.File)
		}
	}
}

func TestLoopsAreWrittenOut(t *testing.T) {
	for line, want := range map[string]string{
		"~SEQ(N, 1, 2, 5) 10.0.0.${N}":              "10.0.0.1/32 10.0.0.3/32 10.0.0.5/32",
		"~SEQ(A, 2) ~SEQ(B, 9, 8) 10.0.${A}.${B}":   "10.0.1.9/32 10.0.1.8/32 10.0.2.9/32 10.0.2.8/32",
		"~SEQx(N, 0x9, 0xa) fd00::${N}/64":          "fd00::9/64 fd00::a/64",
		"~LST({A, B}, {1,2}, {3,4}) 10.0.${A}.${B}": "10.0.1.2/32 10.0.3.4/32",
	} {
		if got := complete(t, strings.Replace(web(), "10.1.1.10/24", line, 1)).addresses(); got != want {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

func TestSyncGroupIsOneGroupOnTwoNetworks(t *testing.T) {
	inside := strings.NewReplacer("web", "inside", "eth0", "eth1", "10.1.1.", "10.2.2.").Replace(web("track_interface {\neth0\neth5\n}"))
	o := complete(t, "vrrp_sync_group wall {\ngroup {\nweb\ninside\n}\n}\n"+web()+inside)
	g := o.def.Group("wall")
	if len(o.Groups) != 1 || len(o.def.NetworksOf(g)) != 2 || !slices.Equal(g.Conditions, []string{"eth5_link"}) {
		t.Error(o.File)
	}
}

func TestTrackedThingsBecomeConditions(t *testing.T) {
	for _, c := range []struct{ block, use, want string }{
		{`vrrp_script x { script "killall -0 haproxy" }`, "track_script { x }", "[] /usr/bin/env [killall -0 haproxy] 1s 1 1 true"},
		{"vrrp_script x {\nscript '/bin/c \"a b\" #1'\n}", "", ""},
		{"vrrp_script x {\nscript \"/bin/c 'a b' #1\"\ninterval 2\ntimeout 5\nfall 3\nrise 4\nweight -20\n}", "track_script { x }",
			"[] /bin/c [a b #1] 2s 3 4 false"},
		{"vrrp_script x {\nscript /bin/c\nweight 2\n}", "track_script { x weight 0 reverse }", "[] /bin/sh [-c ! /bin/c] 1s 1 1 true"},
		{`vrrp_script x { script "/bin/curl http://h/?a=1&b=2" }`, "track_script { x }", "[] /bin/curl [http://h/?a=1&b=2] 1s 1 1 true"},
		{`vrrp_script x { script "</dev/tcp/::1/80" }`, "track_script { x }", "[] /bin/bash [-c </dev/tcp/::1/80] 1s 1 1 true"},
		{"vrrp_script x {\nscript /bin/c\nuser bin\n}", "track_script { x }", "[] /usr/sbin/chroot [--userspec=bin --groups= / /bin/c] 1s 1 1 true"},
		{"vrrp_track_process x {\nprocess nginx\ndelay 2\n}", "track_process { x }", "[nginx]  [] 1s 3 3 true"},
	} {
		got := ""
		for _, x := range complete(t, c.block+"\n"+web(c.use)).def.Conditions {
			got += fmt.Sprint(x.Processes, " ", x.Script, " ", x.Args, " ", x.Every(), " ", x.FallAfter(time.Second), " ", x.RiseAfter(), " ", x.Required)
		}
		if got != c.want {
			t.Errorf("%q: got %q", c.block, got)
		}
	}
}

// run runs a command of the cluster file as a node would, and returns its output and whether it succeeded.
func run(node, program string, args []string) (string, bool) {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "HOLDFAST_NODE="+node)
	out, err := cmd.Output()
	return strings.Join(strings.Fields(string(out)), " "), err == nil
}

func TestCheckThatDiffersBetweenNodesChoosesByNode(t *testing.T) {
	c := complete(t, "vrrp_script x { script false }\n"+web("track_script { x }"), web()).def.Conditions[0]
	for node, want := range map[string]bool{"node1": false, "node2": true, "renamed": false} {
		if _, passes := run(node, c.Script, c.Args); passes != want {
			t.Errorf("%s: passes is %v", node, passes)
		}
	}
}

func TestTrackedFileFailsWhileItIsNotZero(t *testing.T) {
	path := filepath.Join(t.TempDir(), "the file")
	c := complete(t, "track_file x { file \""+path+"\" }\n"+web("track_file { x weight 0 }")).def.Conditions[0]
	for _, step := range []struct {
		content string
		want    bool
	}{{"", true}, {"1\n", false}, {"0", true}} {
		if step.content != "" {
			if err := os.WriteFile(path, []byte(step.content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, passes := run("node1", c.Script, c.Args); passes != step.want {
			t.Errorf("%q: passes is %v", step.content, passes)
		}
	}
}

func TestScriptsKeepTheRulesOfKeepalived(t *testing.T) {
	o := complete(t, "vrrp_script x {\nscript /ha/check\ninterval 1\ntimeout 30\n}\n"+
		web("track_script { x }", "track_interface { eth5 }", "notify_master /ha/master", `notify_backup "/ha/role backup"`))
	if c := o.def.Condition("x"); !c.Detached || c.Every() != time.Second || c.Limit() != 30*time.Second || o.def.Condition("eth5_link").Detached {
		t.Error(o.File)
	}
	main, standby := o.def.ApplicationController("web_notify"), o.def.ApplicationController("web_standby")
	if main.StartScript != "/ha/master" || main.StopScript != "/ha/role" || !main.Detached || !standby.Detached || main.Sequence != standby.Sequence {
		t.Error(o.File)
	}
}

func TestCauseOfARefusalComesBeforeItsElements(t *testing.T) {
	if o := imported(t, inputs(web("frobnicate 1"))); !strings.Contains(o.report, "\n  resource_group web is left out, because") {
		t.Error(o.report)
	}
}

func TestNotifyScriptsRunForEachState(t *testing.T) {
	o := complete(t, web(`notify_master "echo 'it is' up"`, "notify_backup false", `notify_fault "echo fault"`, "notify echo"))
	main, standby := o.def.ApplicationController("web_notify"), o.def.ApplicationController("web_standby")
	for _, c := range []struct {
		script string
		args   []string
		want   string
	}{
		{main.StartScript, main.StartArgs, "INSTANCE web MASTER 100"},
		{main.StartScript, main.StartArgs, "it is up"},
		{main.StopScript, main.StopArgs, "INSTANCE web BACKUP 100"},
		{standby.StartScript, standby.StartArgs, "INSTANCE web BACKUP 100"},
		{standby.StopScript, standby.StopArgs, "INSTANCE web STOP 100"},
	} {
		if got, ok := run("node1", c.script, c.args); !strings.Contains(got, c.want) || !ok {
			t.Errorf("%v: got %q, %v", c.args, got, ok)
		}
	}
	if o.def.Condition(o.def.Group("web").Conditions[0]).Group != "web_standby" || !strings.Contains(o.report, "notify_fault (a.conf:9): not run") {
		t.Error(o.File, o.report)
	}
}

func TestMailIsSentOnlyIfKeepalivedSentIt(t *testing.T) {
	globals := "global_defs {\nnotification_email { a@example.com }\nnotification_email_from b@example.com\nsmtp_server mail 26\n}\n"
	if m := complete(t, globals+web("smtp_alert")).def.Methods; len(m) != 1 || m[0].Server != "mail:26" {
		t.Errorf("%+v", m)
	}
	if m := complete(t, globals+web()).def.Methods; len(m) != 0 {
		t.Errorf("%+v", m)
	}
}

func TestPlaceholdersOfTemplatesBecomeMarkedPlaces(t *testing.T) {
	text := "vrrp_script x { script \"{{ dir }}/check\" }\n" + web("priority {{ p }}", "track_script { x }")
	o := complete(t, strings.NewReplacer("10.1.1.10/24", "{{ vip }}/24 dev ${WAN}", "eth0", "<%= lan %>").Replace(text))
	if len(o.Blanks) != 6 || o.def.ServiceIPs[0].Prefix != 24 {
		t.Error(o.File)
	}
}

func TestRefusalLeavesOutTheWholeGroupAndNoOther(t *testing.T) {
	other := strings.NewReplacer("web", "other", "1.10", "1.11", "id 7", "id 8").Replace(web())
	for want, files := range map[string][]string{
		"does not balance load": {web("notify /bin/n") + "virtual_server 10.1.1.10 80 {\nreal_server 10.1.1.1 80 { weight 1 }\n}\n"},
		"does not speak BFD":    {web("track_bfd { b }")},
		"unknown here":          {web("frobnicate 1")},
		"not a valid address":   {web("virtual_ipaddress { 10.1.1.300 }")},
		"cannot have the":       {web("virtual_ipaddress { 224.0.0.1 }")},
		"files disagree":        {web("virtual_ipaddress_excluded { 10.1.1.20 }"), web()},
		"there is no file":      {web("include nowhere.conf")},
		"logic of a template":   {web("{% if x %}", "nopreempt", "{% endif %}")},
		"quote is not closed":   {web(`notify_master "/bin/x`)},
		"added to the priority": {"track_file f { file /f }\n" + web("track_file { f }")},
		"line of its own":       {web("advert_int 1 track_script { x }")},
		"write each keyword":    {web("state MASTER priority 120")},
		"word or":               {web("virtual_routes { 10.9.0.0/16 via 10.1.1.1 or 10.1.1.2 }")},
	} {
		for i := range files {
			files[i] += other
		}
		o := imported(t, inputs(files...))
		if o.Complete || !slices.Equal(o.Groups, []string{"other"}) || !strings.Contains(o.report, want) ||
			len(o.def.ServiceIPs) != 1 || len(o.def.Conditions)+len(o.def.ApplicationControllers) > 0 {
			t.Errorf("%s:\n%s%s", want, o.File, o.report)
		}
	}
}

func TestUnusableFileIsAnError(t *testing.T) {
	for want, text := range map[string]string{
		"a.conf:1: the block of this vrrp_instance is not closed": strings.TrimSuffix(web(), "}\n"),
		"no vrrp_instance": "<cib/>",
		"contain itself":   "$A=${A}\n$A\n",
		"longer than":      "$A=${A}${A}${A}\n$A\n",
		"is expanded":      "~SEQ(A, 9999) ~SEQ(B, 9999) ~SEQ(C, 9999)\n",
		"nested":           strings.Repeat("a {\n", 50),
	} {
		if _, err := Import(inputs(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestIncludesAreFoundBesideACopiedFile(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) []importer.Input {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return []importer.Input{{Name: path, Text: []byte(text)}}
	}
	top := write("keepalived.conf", "include /etc/keepalived/parts.d/*.{conf,cfg}\ninclude parts.d/*.none\n")
	write("parts.d/web.cfg", web("virtual_ipaddress {", "include ../more", "}"))
	write("parts.d/.old.conf", web())
	write("more", "10.1.1.11\r\n")
	if o := imported(t, top); !o.Complete || o.addresses() != "10.1.1.10/24 10.1.1.11/32" {
		t.Error(o.File, o.report)
	}
	write("more", "include keepalived.conf\n")
	if _, err := Import(top); err == nil || !strings.Contains(err.Error(), "includes itself") {
		t.Errorf("a cycle: %v", err)
	}
}

func TestPasswordsAreNeverShown(t *testing.T) {
	text := "$DB_PASSWORD=hunter2\nvrrp_script a { script \"/bin/c ${DB_PASSWORD}\" }\nvrrp_script b { script \"mysqladmin -phunter2 ping\" }\n" +
		web("authentication {\nauth_pass hunter2\nhunter2\n}", "auth_pass hunter2", "auth_pas hunter2", "track_script {\na\nb\n}",
			`notify_master "redis-cli -a hunter2 replicaof no one"`)
	o := complete(t, text)
	if all, _ := json.Marshal(o.Result); strings.Contains(string(all), "hunter2") || len(o.Blanks) != 6 {
		t.Error(o.File, o.report)
	}
}

// everything uses each kind of statement that has a rule.
var everything = `global_defs {
  router_id lb1
  script_user bin
  smtp_server mail
  notification_email { a@example.com }
  vrrp_strict
}
static_ipaddress { 10.1.1.21/24 dev eth0 }
$N=3
vrrp_script unused { script /bin/u }
vrrp_script s {
  script "/bin/s 'a b'"
  interval 1
  interval $N
  init_fail
}
vrrp_track_process p {
  process java -jar
  quorum 2
}
vrrp_sync_group all {
  group { web }
  track_process { p weight 5 }
  notify /bin/n
}
` + web("@a priority 120", "@b priority 110", "smtp_alert", "track_script {\ns\nmissing\n}", "preempt_delay 3",
	"virtual_routes { 0.0.0.0/0 gw 10.1.1.254 table 9 }", "virtual_rules { from 10.1.1.10 table 9 }")

func TestEveryStatementIsInTheReport(t *testing.T) {
	text := strings.Replace(everything, "static_ip", "@a static_ip", 1)
	reported := map[int]bool{}
	for _, f := range complete(t, text).Findings {
		reported[f.Line] = true
	}
	for i, line := range strings.Split(text, "\n") {
		// The entries speak for a list or for global_defs, and a sync group for its members.
		line = strings.TrimSpace(line)
		container := len(strings.Fields(line)) == 2 && strings.HasSuffix(line, "{") || strings.HasPrefix(line, "group")
		if !reported[i+1] && line != "" && line != "}" && !container {
			t.Errorf("line %d is missing: %s", i+1, line)
		}
	}
}

func FuzzImport(f *testing.F) {
	f.Add(everything, "")
	f.Add(web("unicast_peer { 10.1.1.2 }", "~LST({A,B},{1,2}) priority ${A}"), "$X= \\\nnopreempt \\\nstate BACKUP\n"+web("$X"))
	f.Add("track_file f {\nfile /f\nweight -1 reverse\n}\n"+web("track_file { f }"), web("~SEQ(A,1,3) notify \"a\\x41 | b\" c d"))
	f.Fuzz(func(t *testing.T, first, second string) {
		texts := slices.DeleteFunc([]string{first, second}, func(s string) bool { return s == "" })
		if len(texts) == 0 || strings.Contains(first+second, "incl") { // The machine's own files are not to be read.
			return
		}
		r, err := Import(inputs(texts...))
		switch {
		case err != nil && strings.Contains(err.Error(), "would not load"):
			t.Fatal(err)
		case err == nil && r.Complete && r.File == "":
			t.Fatal("nothing was refused, but there is no file")
		}
	})
}

// A notify script stopped the checked proxy on the standby, and nothing had announced the warning that followed.
func TestCheckBesideAStopScriptIsAnnounced(t *testing.T) {
	const check = "vrrp_script x { script \"killall -0 haproxy\" }\n"
	for text, want := range map[string]bool{
		check + web("track_script { x }", "notify /opt/notify"):        true,
		check + web("track_script { x }", "notify_master /opt/notify"): false,
		web("notify /opt/notify"):                                      false,
	} {
		report := strings.Join(strings.Fields(complete(t, text).report), " ")
		if strings.Contains(report, "always fails on the standby") != want {
			t.Errorf("%s\n%s", text, report)
		}
	}
}
