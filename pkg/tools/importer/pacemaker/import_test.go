package pacemaker

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

func input(name, text string) *importer.Input { return &importer.Input{Name: name, Text: []byte(text)} }

func mustImport(t testing.TB, cib string) *importer.Result {
	t.Helper()
	r, err := Import(*input("cib.xml", cib), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Findings {
		if f.Text == unclaimed {
			t.Errorf("no rule has dealt with %s", f.Element)
		}
	}
	return r
}

func refusals(r *importer.Result) string {
	var lines strings.Builder
	for _, f := range r.Findings {
		if f.Outcome == importer.Refused && f.Within == "" {
			fmt.Fprintf(&lines, "%s %s: %s\n", f.Kind, f.ID, f.Text)
		}
	}
	return lines.String()
}

// cibOf returns a CIB with the nodes a, b and c.
func cibOf(resources, constraints string, sections ...string) string {
	return `<cib validate-with="pacemaker-3.7"><configuration><nodes><node id="1" uname="a"/><node id="2" uname="b"/><node id="3" uname="c"/></nodes>
		<resources>` + resources + `</resources><constraints>` + constraints + `</constraints>` + strings.Join(sections, "") + `</configuration></cib>`
}

// set returns a set of values, which are given as name=value.
func set(kind string, values ...string) string {
	text := "<" + kind + ">"
	for _, v := range values {
		name, value, _ := strings.Cut(v, "=")
		text += fmt.Sprintf(`<nvpair name=%q value=%q/>`, name, value)
	}
	return text + "</" + kind + ">"
}

func params(values ...string) string { return set("instance_attributes", values...) }
func meta(values ...string) string   { return set("meta_attributes", values...) }
func properties(values ...string) string {
	return "<crm_config>" + set("cluster_property_set", values...) + "</crm_config>"
}
func ops(list string) string { return "<operations>" + list + "</operations>" }

// primitive takes an agent as CLASS:TYPE or ocf:PROVIDER:TYPE, or only the type of one of resource-agents.
func primitive(id, agent string, content ...string) string {
	parts := strings.Split(agent, ":")
	switch len(parts) {
	case 1:
		parts = []string{"ocf", "heartbeat", agent}
	case 2:
		parts = []string{parts[0], "", parts[1]}
	}
	return fmt.Sprintf(`<primitive id=%q class=%q provider=%q type=%q>%s</primitive>`, id, parts[0], parts[1], parts[2], strings.Join(content, ""))
}

func wrap(kind, id string, content ...string) string {
	return fmt.Sprintf("<%s id=%q>%s</%[1]s>", kind, id, strings.Join(content, ""))
}

func job(id string, content ...string) string { return primitive(id, "Dummy", content...) }
func vip(id, address string) string           { return primitive(id, "IPaddr2", params("ip="+address)) }
func mount(id, device, dir string) string {
	return primitive(id, "Filesystem", params("device="+device, "directory="+dir, "fstype=xfs"))
}
func drbd(id string) string {
	return wrap("master", id, meta("clone-max=2"), primitive(id+"_r", "ocf:linbit:drbd", params("drbd_resource="+id)))
}
func with(dependent, primary, score, more string) string {
	return fmt.Sprintf(`<rsc_colocation id="%s-with-%s" rsc=%[1]q with-rsc=%[2]q score=%q %s/>`, dependent, primary, score, more)
}
func before(first, then, more string) string {
	return fmt.Sprintf(`<rsc_order id="%s-then-%s" first=%[1]q then=%[2]q %s/>`, first, then, more)
}
func onPrimary(dependent, clone string) string {
	return with(dependent, clone, "INFINITY", `with-rsc-role="Master"`) + before(clone, dependent, `first-action="promote" then-action="start"`)
}
func rule(resource, attributes, expression string) string {
	return fmt.Sprintf(`<rsc_location id="where" rsc=%q><rule %s>%s</rule></rsc_location>`, resource, attributes, expression)
}

func definition(t *testing.T, r *importer.Result) *cluster.Definition {
	t.Helper()
	s, err := config.DecodeScenario("imported", []byte(r.File))
	if err != nil {
		t.Fatalf("%v\n%s", err, refusals(r))
	}
	return s.Cluster
}

// flat returns the file without comments, and with its blocks on one line.
func flat(r *importer.Result) string {
	text := regexp.MustCompile(`(?m)^\s*#.*\n`).ReplaceAllString(r.File, "")
	return strings.NewReplacer("\n    ", ", ", `"`, "").Replace(text)
}

func switchFor(id, nodes string, content ...string) string {
	return primitive(id, "stonith:fence_apc", append(content, params("pcmk_host_list="+nodes))...)
}

// level returns a topology with one level, for the node a.
func level(devices string) string {
	return fmt.Sprintf(`<fencing-topology><fencing-level target="a" index="1" devices=%q/></fencing-topology>`, devices)
}

var pingClone = wrap("clone", "pings", primitive("gw", "ocf:pacemaker:ping", params("host_list=10.0.0.1 10.0.0.2", "multiplier=10")))

func TestTranslations(t *testing.T) {
	monitored := func(attributes string, options ...string) string {
		return cibOf(job("x", meta(options...), ops(`<op name="monitor" interval="PT30S" timeout="2min" `+attributes+`/>`)), "")
	}
	for _, c := range []struct {
		name, cib string
		want      []string // in the file, or with ! not in it
		changed   string   // in the text of a change
	}{
		{name: "address", cib: cibOf(primitive("x", "IPaddr2", params("ip=10.1.1.5", "cidr_netmask=255.255.254.0", "nic=eth1", "iflabel=x")), ""),
			want: []string{"address: 10.1.1.5, network: lan, prefix: 23, interface: eth1", "startup: OFAN"}, changed: "no such setting"},
		{name: "address that is a name", cib: cibOf(vip("x", "www"), ""), want: []string{"address: FILL_IN("}},
		{name: "address for direct routing keeps its agent", cib: cibOf(primitive("x", "IPaddr2", params("ip=10.1.1.5", "lvs_support=true")), ""),
			want: []string{"agent: ocf:heartbeat:IPaddr2", "!service_ips"}},
		{name: "subnets become networks", cib: cibOf(vip("x", "10.1.1.5")+vip("y", "10.1.1.6")+vip("z", "10.2.1.5"), ""),
			want: []string{"10.1.1.6, network: lan}", "10.2.1.5, network: lan_2}"}},
		{name: "file system by label", cib: cibOf(mount("x", "-L data", "/data/"), ""), want: []string{"device: LABEL=data, mount_point: /data"}},
		{name: "mount inside another group's", cib: cibOf(mount("x", "/dev/sda", "/data")+mount("y", "/dev/sdb", "/data/y"), ""),
			want: []string{"file_systems: [x]", "applications: [y]"}, changed: "another group"},
		{name: "file system first", cib: cibOf(wrap("group", "g", mount("x", "/dev/sda", "/data"), vip("y", "10.1.1.5"), job("z")), ""),
			want: []string{"fs_before_ip: true", "!serial"}},
		{name: "init script", cib: cibOf(primitive("x", "lsb:exim", `<operations><op name="monitor" interval="20" timeout="60"/></operations>`), ""),
			want: []string{"start_script: /etc/init.d/exim", "stop_args: [stop]", "type: custom", "- /etc/init.d/exim,   - status", "!type: process"}, changed: "status"},
		{name: "script of Heartbeat", cib: cibOf(primitive("x", "heartbeat:WAS", params("1=one"), `<operations><op name="monitor" interval="60"/></operations>`), ""),
			want: []string{"monitor_method: /bin/sh", "- /etc/ha.d/resource.d/WAS,   - one,   - status"}},
		{name: "service", cib: cibOf(primitive("x", "service:exim", params("a=b")), ""), want: []string{"agent: systemd:exim", "!params"}, changed: "systemd unit"},
		{name: "threshold", cib: monitored("", "migration-threshold=3", "failure-timeout=10min"),
			want: []string{"monitor_timeout: 2m", "monitor_interval: 30s", "restart_count: 2", "restart_interval: 10m", "failure_action: fallover", "failure_window: 10m"}},
		{name: "ignored failure", cib: monitored(`on-fail="ignore"`), want: []string{"restart_count: 0", "failure_action: notify"}},
		{name: "disabled monitor", cib: monitored(`enabled="false"`), want: []string{"!application_monitors"}, changed: "does not monitor"},
		{name: "failed stop is fenced", cib: cibOf(job("x"), ""), want: []string{"on_release_failure: reset"}},
		{name: "failed stop blocks", cib: cibOf(job("x", ops(`<op name="stop" interval="0" on-fail="block"/>`)), ""), want: []string{"on_release_failure: error"}},
		{name: "no fencing", cib: cibOf(job("x"), "", properties("fencing-enabled=false")), want: []string{"on_release_failure: error"}, changed: "proof"},
		{name: "stopped", cib: cibOf(job("x", meta("target-role=Stopped")), ""), changed: "clmgr offline resource_group x"},
		{name: "name that is not allowed", cib: cibOf(job("_x:1"), ""), want: []string{"applications: [x_1]"}, changed: "must begin"},
		{name: "template, reference and defaults",
			cib: cibOf(`<template id="t" class="ocf" provider="heartbeat" type="apache">`+params("port=80", "client=curl")+
				`<operations id="o"><op name="start" interval="0" timeout="90"/></operations></template>
				<primitive id="x" template="t"><instance_attributes id="s"><nvpair id="p" name="port" value="81"/></instance_attributes></primitive>`+
				job("y", `<instance_attributes><nvpair id-ref="p" name="state"/></instance_attributes><operations id-ref="o"/>`), "",
				`<op_defaults>`+meta("timeout=7")+`<meta_attributes score="1"><rule><rsc_expression type="Dummy"/></rule>
				<nvpair name="timeout" value="9"/></meta_attributes></op_defaults>`),
			want: []string{"params: {client: curl, port: 81}, start_timeout: 1m30s, stop_timeout: 7s", "params: {state: 81}, start_timeout: 1m30s, stop_timeout: 9s"}},
		{name: "dependent narrows the nodes", cib: cibOf(job("x")+job("y"), with("y", "x", "INFINITY", "")+`<rsc_location rsc="y" node="a" score="-INFINITY"/>`),
			want: []string{"nodes: [b, c]", "applications: [x, y]"}, changed: "no longer runs alone on a"},
		{name: "wish is granted", cib: cibOf(job("x")+job("y"), with("y", "x", "100", "")), want: []string{"applications: [x, y]"}, changed: "becomes a must"},
		{name: "wish is outweighed", cib: cibOf(job("x")+job("y"), with("y", "x", "100", "")+`<rsc_location rsc="y" node="a" score="200"/>`),
			want: []string{"applications: [y]"}, changed: "no mere wish"},
		{name: "apart if possible", cib: cibOf(job("x")+job("y"), with("y", "x", "-5000", "")+before("x", "y", `then-action="stop" kind="Optional"`)),
			want: []string{"apart_if_possible: [x, y]"}},
		{name: "three tiers", cib: cibOf(job("x")+job("y")+job("z"), `<rsc_colocation score="-INFINITY"><resource_set>
			<resource_ref id="x"/><resource_ref id="y"/><resource_ref id="z"/></resource_set></rsc_colocation>`),
			want: []string{"high: [x], intermediate: [y], low: [z]"}},
		{name: "one-way orders", cib: cibOf(job("x")+job("y")+job("z"), before("x", "y", `symmetrical="false"`)+before("z", "y", `first-action="stop" symmetrical="false"`)),
			want: []string{"{start: y, after: x}", "{stop: y, after: z}"}},
		{name: "optional order that would block", cib: cibOf(job("x")+job("y"), before("x", "y", `score="0"`)+`<rsc_location rsc="x" node="a" score="-INFINITY"/>`),
			want: []string{"!dependencies"}, changed: "could not start"},
		{name: "optional circle", cib: cibOf(job("x")+job("y"), before("x", "y", "")+before("y", "x", `kind="Optional"`)),
			want: []string{"{parent: x, child: y}", "!after:"}},
		{name: "clones start in turn on a node that joins",
			cib:  cibOf(wrap("clone", "z", job("z1"))+wrap("clone", "y", job("y1"))+wrap("clone", "x", job("x1")), before("y", "z", "")+before("x", "y", "")),
			want: []string{"acquisition_order: [x, y]"}},
		{name: "clone beside a single resource", cib: cibOf(job("x")+wrap("clone", "y", job("y1")), with("y", "x", "INFINITY", "")),
			want: []string{"applications: [x, y1]", "!OAAN"}, changed: "one instance"},
		{name: "all targets must answer", cib: cibOf(job("x")+pingClone, rule("x", `score="-INFINITY"`, `<expression attribute="pingd" operation="lt" value="20"/>`)),
			want: []string{"conditions: [gw, gw_2]", "ping: [10.0.0.2], required: true"}},
		{name: "ping as a score", cib: cibOf(job("x")+pingClone, rule("x", `score-attribute="pingd"`, `<expression attribute="pingd" operation="defined"/>`)),
			want: []string{"ping: [10.0.0.1, 10.0.0.2]}"}, changed: "whatever the other scores"},
		{name: "ping outside the CIB", cib: cibOf(job("x"), rule("x", `score="-INFINITY"`, `<expression attribute="pingd" operation="lte" value="0"/>`)),
			want: []string{"ping: [FILL_IN("}},
		{name: "link of an interface", cib: cibOf(job("x")+wrap("clone", "l", primitive("e", "ethmonitor", params("interface=ib0"))),
			rule("x", `score="-INFINITY"`, `<expression attribute="ethmonitor-ib0" operation="ne" value="1"/>`)),
			want: []string{"/sys/class/net/ib0/carrier", "required: true"}},
		{name: "two volumes of DRBD", cib: cibOf(drbd("r")+wrap("group", "g", mount("x", "/dev/drbd0", "/x"), mount("y", "/dev/drbd/by-res/r/1", "/y")), onPrimary("g", "r")),
			want: []string{"device: /dev/holdfast/r,", "device: /dev/holdfast/r_2,", "same_node: [r, g]", "parent: r, child: g", "disk: FILL_IN(", "port: 7789"}},
		{name: "address stays until the demotion", cib: cibOf(wrap("master", "m", primitive("pg", "pgsqlms"))+wrap("group", "g", vip("x", "10.1.1.5"), job("y")),
			onPrimary("g", "m")),
			want: []string{"promotable: true", "applications: [pg, y]", "!serial", "!after"}, changed: "last record"},
		{name: "order of PAF's guide", cib: cibOf(wrap("master", "m", primitive("pg", "pgsqlms"))+vip("x", "10.1.1.5"), with("x", "m", "INFINITY", `with-rsc-role="Master"`)+
			before("m", "x", `first-action="promote" then-action="start" symmetrical="false"`)+before("m", "x", `first-action="demote" then-action="stop" symmetrical="false"`)),
			want: []string{"service_ips: [x]", "!serial", "params: {rep_mode: async}"}},
		{name: "fence devices with levels", cib: cibOf(primitive("bmc", "stonith:external/ipmi", params("hostname=a", "ipaddr=10.9.0.1", "interface=lanplus"))+
			primitive("pdu", "stonith:fence_apc", params("pcmk_host_map=a:1;b:2,3", "pcmk_delay_max=9", "action=reboot")), "",
			`<fencing-topology><fencing-level target="a" index="1" devices="bmc"/><fencing-level target-pattern="^a" index="2" devices="pdu"/></fencing-topology>`),
			want: []string{"agent: /usr/sbin/fence_ipmilan, nodes: [a], params: {ip: 10.9.0.1, lanplus: 1}", "plugs: {a: 1}, timeout: 1m, levels: [2]", "plugs: {b: 2,3}", "!action"}},
		{name: "management board of an unknown node", cib: cibOf(primitive("bmc", "stonith:fence_ipmilan"), `<rsc_location rsc="bmc" node="b" score="-INFINITY"/>`),
			want: []string{"nodes: [FILL_IN(b)]"}},
		{name: "fence device outside the levels", cib: cibOf(switchFor("bmc", "a")+switchFor("old", "a")+switchFor("pdu", "a b"), "", level("bmc")),
			want: []string{"name: bmc", "!name: old", "name: pdu, agent: /usr/sbin/fence_apc, nodes: [b]"}, changed: "does not fence a"},
		{name: "level with a lost switch", cib: cibOf(job("x")+switchFor("left", "a")+primitive("right", "stonith:external/rackpdu"), "", level("left,right")),
			want: []string{"!fence_devices"}, changed: "a part of a level"},
		{name: "level with a switch of another node", cib: cibOf(switchFor("left", "a")+switchFor("right", "b"), "", level("left,right")),
			want: []string{"!name: left", "name: right"}, changed: "right does not fence"},
		{name: "level with SBD", cib: cibOf(switchFor("bmc", "a")+primitive("s", "stonith:fence_sbd"), "", level("bmc,s")), want: []string{"levels: [1]"}},
		{name: "disabled fence device", cib: cibOf(job("x")+switchFor("bmc", "a", meta("target-role=Stopped")), ""),
			want: []string{"!fence_devices"}, changed: "it is disabled"},
		{name: "fence device without fencing", cib: cibOf(switchFor("bmc", "a"), "", properties("stonith-enabled=false")), changed: "Holdfast uses this device"},
		{name: "slow switch", cib: cibOf(switchFor("bmc", "a", params("power_wait=120")), ""), want: []string{"timeout: 3m"}, changed: "power_wait"},
		{name: "password in a file", cib: cibOf(primitive("bmc", "stonith:external/ipmi", params("hostname=a", "passwd=/etc/bmc", "passwd_method=file")), ""),
			want: []string{"password: FILL_IN(secret)"}},
		{name: "one member is not fenced", cib: cibOf(wrap("group", "g", job("x"), job("y", ops(`<op name="stop" on-fail="block"/>`))), ""),
			want: []string{"on_release_failure: error"}, changed: "holds for its whole group"},
		{name: "patient unmount", cib: cibOf(primitive("x", "Filesystem", params("device=/dev/sdb", "directory=/x", "fstype=xfs", "force_unmount=false"),
			ops(`<op name="stop" timeout="600"/>`)), ""), want: []string{"stop_timeout: 10m"}, changed: "always ends the processes"},
		{name: "reservations", cib: cibOf(primitive("pr", "stonith:fence_mpath", params("pcmk_host_map=a:1;b:2")), ""), want: []string{"{key: 2}", "storage: true"}},
		{name: "SBD", cib: cibOf(job("x")+primitive("s", "stonith:external/sbd"), ""), want: []string{"!fence_devices"}, changed: "deadman"},
		{name: "mail alert", cib: cibOf(job("x"), "", `<alerts><alert id="m" path="/x/alert_smtp.sh"><recipient value="ops@example.com"/></alert></alerts>`),
			want: []string{"contacts: [ops@example.com]"}},
		{name: "schema 0.6", cib: `<cib><configuration><crm_config><cluster_property_set><attributes>
			<nvpair name="default_resource_stickiness" value="INFINITY"/></attributes></cluster_property_set></crm_config>
			<nodes><node uname="a" type="normal"/><node uname="b" type="normal"/></nodes><resources>
			<master_slave id="m"><instance_attributes><attributes><nvpair name="clone_max" value="2"/><nvpair name="notify" value="yes"/></attributes></instance_attributes>
			<primitive id="d" class="ocf" provider="heartbeat" type="drbd"/></master_slave>
			<primitive id="x" class="heartbeat" type="WAS" resource_stickiness="5"><operations><op name="stop" on_fail="block"/></operations>
			<instance_attributes><attributes><nvpair name="1" value="one"/><nvpair name="target_role" value="stopped"/></attributes></instance_attributes></primitive>` +
			job("y") + job("z") + `</resources><constraints><rsc_colocation from="x" to="m" to_role="master" score="INFINITY"/>
			<rsc_order from="y" to="x"/><rsc_order from="y" type="before" to="z"/><rsc_location rsc="y"><rule score="9" boolean_op="and">
			<expression attribute="#uname" operation="eq" value="B"/></rule></rsc_location></constraints></configuration></cib>`,
			want:    []string{"start_args: [one, start]", "mirrored_disks: [d]", "parent: m, child: y", "parent: y, child: z", "nodes: [b, a], startup: OFAN, fallover: FNPN, fallback: NFB"},
			changed: "clmgr offline"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := mustImport(t, c.cib)
			if !r.Complete {
				t.Fatal(refusals(r))
			}
			file := flat(r)
			for _, want := range c.want {
				if text, absent := strings.CutPrefix(want, "!"); strings.Contains(file, text) == absent {
					t.Errorf("want %q in\n%s", want, file)
				}
			}
			if c.changed != "" && !slices.ContainsFunc(r.Findings, func(f importer.Finding) bool {
				return f.Outcome == importer.Changed && strings.Contains(f.Text, c.changed)
			}) {
				t.Errorf("no change says %q: %+v", c.changed, r.Findings)
			}
		})
	}
}

func TestImportSaysWhatAsynchronousReplicationLoses(t *testing.T) {
	for resource, warns := range map[string]bool{
		primitive("pg", "pgsqlms"):                         true,
		primitive("pg", "pgsql", params("rep_mode=async")): true,
		primitive("pg", "pgsql", params("rep_mode=sync")):  false,
	} {
		r := mustImport(t, cibOf(wrap("master", "m", resource), ""))
		if said := strings.Contains(strings.Join(r.Notes, "\n"), "can lose confirmed writes"); said != warns || strings.Contains(flat(r), "rep_mode: async") != warns {
			t.Errorf("%s: %q\n%s", resource, r.Notes, flat(r))
		}
	}
}

// Each case has a fault in or around bad. The group that starts after it must go too, and the bystander must stay.
func TestRefusalNamesItsReasonAndTakesOnlyWhatDependsOnIt(t *testing.T) {
	inGroup := func(member string) string { return wrap("group", "bad", vip("ip", "10.1.1.5"), member) }
	for _, c := range []struct{ reason, resources, constraints string }{
		{"cannot promote ocf:heartbeat:redis", wrap("master", "m", primitive("r", "redis")) + vip("bad", "10.1.1.5"), with("bad", "m", "2000", `with-rsc-role="Master"`)},
		{"two primaries", wrap("master", "bad", meta("master-max=2"), primitive("r", "ocf:linbit:drbd")), ""},
		{"more than two nodes", wrap("master", "bad", primitive("r", "ocf:linbit:drbd")), ""},
		{"with a standby", wrap("master", "m", primitive("r", "pgsql")) + job("bad"), with("bad", "m", "INFINITY", `with-rsc-role="Slave"`)},
		{"needs DLM", wrap("clone", "c", primitive("d", "ocf:pacemaker:controld")) + job("bad"), with("bad", "c", "INFINITY", "")},
		{"live migration", inGroup(primitive("vm", "VirtualDomain", meta("allow-migrate=true"))), ""},
		{"remote nodes", inGroup(primitive("vm", "VirtualDomain", meta("remote-node=guest"))), ""},
		{"bundles", wrap("bundle", "bad", `<podman image="x"/>`, job("in")), ""},
		{"2 instances for 3 nodes", wrap("clone", "bad", meta("clone-max=2"), job("x")), ""},
		{"numbered instances", wrap("clone", "bad", meta("globally-unique=true"), job("x")), ""},
		{"tickets", job("bad"), `<rsc_ticket rsc="bad" ticket="site"/>`},
		{"date or time", job("bad"), rule("bad", `score="1"`, `<date_expression operation="gt" start="2030-01-01"/>`)},
		{"node attribute healthy", job("bad"), rule("bad", `score="1"`, `<expression attribute="healthy" operation="defined"/>`)},
		{"contains itself", job("bad"), rule("bad", `id="r" score="1"`, `<rule id-ref="r"/>`)},
		{"differs between the nodes", inGroup(job("x", `<instance_attributes><rule><expression attribute="#uname" operation="eq" value="a"/></rule>
			<nvpair name="state" value="/a"/></instance_attributes>`)), ""},
		{"does not define", inGroup(job("x", `<instance_attributes id-ref="gone"/>`)), ""},
		{"unknown element <novelty>", inGroup(job("x", "<novelty/>")), ""},
		{"unknown attribute novel", job("bad") + job("x"), before("x", "bad", `novel="yes"`)},
		{"class nagios", inGroup(primitive("x", "nagios:check_tcp")), ""},
		{"same id", inGroup(job("ip")), ""},
		{"leave it no node", job("bad"), rule("bad", `score="-1"`, `<expression attribute="#uname" operation="defined"/>`)},
		{"circle", inGroup(job("x")), before("x", "ip", "")},
		{"only some must stay apart", job("bad") + job("x") + job("y"), with("bad", "x", "-INFINITY", "") + with("bad", "y", "-INFINITY", "")},
		{"needed by the system", inGroup(mount("x", "/dev/sda", "/etc")), ""},
	} {
		t.Run(c.reason, func(t *testing.T) {
			r := mustImport(t, cibOf(c.resources+job("child")+job("bystander"), c.constraints+before("bad", "child", "")))
			file := flat(r)
			if r.Complete || !strings.Contains(refusals(r), c.reason) || !slices.Contains(r.Groups, "bystander") ||
				strings.Contains(file, "bad") || strings.Contains(file, "child") || strings.Contains(file, "10.1.1.5") {
				t.Errorf("%s\n%s", refusals(r), file)
			}
		})
	}
}

func TestEveryElementIsReported(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.xml")
	element := regexp.MustCompile(`<(primitive|group|clone|master|template|nvpair|op|node|tag|rsc_(?:location|order|colocation)|status|novelty)[ />]`)
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.Replace(string(data), "<nodes>", "<novelty/><nodes>", 1)
		r := mustImport(t, text)
		if refusals(r) != "novelty : "+unknownElement+"\n" {
			t.Errorf("%s: %s", path, refusals(r))
		}
		for i, line := range strings.Split(text, "\n") {
			for _, m := range element.FindAllStringSubmatch(line, -1) {
				if !slices.ContainsFunc(r.Findings, func(f importer.Finding) bool { return f.Line == i+1 && f.Kind == m[1] }) {
					t.Errorf("%s:%d: %s is not in the report", path, i+1, m[1])
				}
			}
		}
	}
}

func TestSecretsAreNotPrinted(t *testing.T) {
	resources := primitive("f", "stonith:fence_ipmilan", params("passwd=hunter2")) + primitive("g", "stonith:external/ipmi", params("passwd=hunter2", "hostname=a")) +
		primitive("h", "stonith:ibmhmc", params("password=hunter2")) + primitive("db", "mysql", params("test_passwd=hunter2"), meta("token=hunter2")) +
		primitive("pg", "pgsql", params("start_opt=-c password=hunter2", "pgdba=lrm://")) + primitive("bad", "galera", params("check_passwd=hunter2")) +
		primitive("m", "Filesystem", params("device=//nas/x", "directory=/m", "fstype=cifs", "options=user=x,password=hunter2")) +
		primitive("d", "Filesystem", params("device=https://me:hunter2@nas/x", "directory=/d", "fstype=davfs"))
	r := mustImport(t, cibOf(resources, "", properties("api_secret=hunter2"),
		`<alerts><alert id="a" path="/x"><recipient value="https://hooks/hunter2"/></alert></alerts>`))
	if all, _ := json.Marshal(r); strings.Contains(string(all), "hunter2") || strings.Contains(r.File, "lrm://") || len(r.Groups) != 4 {
		t.Errorf("%s", all)
	}
}

func TestUnusableFileSaysWhatToDo(t *testing.T) {
	var bomb strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&bomb, `<obj_ref id="x%d"/>`, i%2)
	}
	for text, want := range map[string]string{
		"":                                       "cibadmin --query",
		"pcs resource create x Dummy\n":          "pcs cluster cib",
		"Cluster Name: demo\n":                   "pcs cluster cib",
		"node 1: a\nprimitive x Dummy\n":         "crm configure show xml",
		"totem {\n}\n":                           "corosync.conf",
		`<!DOCTYPE cib [<!ENTITY a "b">]><cib/>`: "entities",
		`<cib a="&hunter2;"/>`:                   "entity",
		`<cib><nvpair value="hunter2`:            "cut off",
		`<cib><a hunter2></cib> `:                "not well-formed",
		"<resources/>":                           "not a whole CIB",
		strings.Repeat("<a>", 100_000):           "nested",
		cibOf(job("x0")+job("x1"), before("t", "t", ""), `<tags><tag id="t">`+bomb.String()+`</tag></tags>`): "expand to more",
	} {
		if _, err := Import(*input("f", text), nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.40q: want %q, got %v", text, want, err)
		}
	}
}

const corosyncConf = `# two links and a quorum device
totem {
	cluster_name: shop
	token: 30000
	crypto_cipher: aes256
}
nodelist {
	node {
		ring0_addr: 10.9.0.2
		ring1_addr: 10.1.1.2
		name: b
	}
	node {
		ring0_addr: 10.9.0.1
		ring1_addr: a-front
		nodeid: 1
	}
}
quorum {
	device {
		net {
			host: 10.9.0.9
		}
	}
}
`

func TestCorosyncGivesAddressesWitnessAndTolerance(t *testing.T) {
	cib := strings.Replace(cibOf(vip("x", "10.1.1.5"), ""), `<node id="3" uname="c"/>`, "", 1)
	r, err := Import(*input("cib.xml", cib), input("corosync.conf", corosyncConf))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"name: shop", "a, addresses: {ring0: 10.9.0.1, ring1: FILL_IN(", "{ring0: 10.9.0.2, ring1: 10.1.1.2}",
		"{ring0: 10.9.0.9}, witness: true", "10.1.1.5, network: ring1", "tolerance: 30s"} {
		if !strings.Contains(flat(r), want) || !r.Complete || len(r.Blanks) != 1 {
			t.Errorf("want %q in\n%s%s", want, r.File, refusals(r))
		}
	}
	if _, err := Import(*input("cib.xml", cib), input("corosync.conf", "totem {\n")); err == nil || !strings.Contains(err.Error(), "corosync.conf: the section") {
		t.Error(err)
	}
}

// largeCIB returns a CIB of at least that size, in which each group of three starts after the one before it.
func largeCIB(size int) string {
	var resources, constraints strings.Builder
	operations := ops(`<op id="m" name="monitor" interval="10s" timeout="20s"/><op id="a" name="start" interval="0s" timeout="60s"/>
		<op id="o" name="stop" interval="0s" timeout="60s"/>`)
	for i := 0; resources.Len()+constraints.Len() < size; i++ {
		g := fmt.Sprint("group", i)
		resources.WriteString(wrap("group", g, meta("target-role=Started"),
			primitive(g+"_fs", "Filesystem", params("device=/dev/vg/"+g, "directory=/srv/"+g, "fstype=xfs"), operations),
			primitive(g+"_app", "apache", params("configfile=/srv/"+g+"/httpd.conf"), operations),
			primitive(g+"_ip", "IPaddr2", params(fmt.Sprintf("ip=10.1.%d.%d", i/250, i%250+1), "cidr_netmask=16"), operations)))
		fmt.Fprintf(&constraints, `<rsc_location id="l%d" rsc=%q node="b" score="100"/>`, i, g)
		if i > 0 {
			constraints.WriteString(before(fmt.Sprint("group", i-1), g, ""))
		}
	}
	return cibOf(resources.String(), constraints.String())
}

func TestGroupsBeyondTheLimitsAreRefused(t *testing.T) {
	var resources strings.Builder
	for i := range cluster.MaxObjects + 1 {
		resources.WriteString(job(fmt.Sprint("x", i)))
	}
	r := mustImport(t, cibOf(resources.String(), ""))
	if len(definition(t, r).ResourceGroups) != cluster.MaxObjects || refusals(r) != "primitive x1024: a cluster has at most 1024 groups\n" {
		t.Error(refusals(r))
	}
}

func TestLargeCIBGivesAFileThatLoads(t *testing.T) {
	r := mustImport(t, largeCIB(2<<20))
	if len(r.Groups) < 400 || !strings.Contains(refusals(r), "no room for more groups") {
		t.Errorf("%d groups; %.200s", len(r.Groups), refusals(r))
	}
}

func BenchmarkImport2MB(b *testing.B) {
	text := largeCIB(2 << 20)
	for b.Loop() {
		if r := mustImport(b, text); len(r.Groups) < 400 {
			b.Fatal(refusals(r))
		}
	}
}

// FuzzImport checks that any input gives an error or a file that loads, and that a rule deals with each element.
func FuzzImport(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.xml")
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(data), "")
	}
	f.Add(cibOf(vip("x", "10.1.1.5")+primitive("f", "stonith:fence_apc", params("pcmk_host_map=a:1")), ""), corosyncConf)
	f.Fuzz(func(t *testing.T, cib, conf string) {
		var ring *importer.Input
		if conf != "" {
			ring = input("corosync.conf", conf)
		}
		checkAnyImport(t, cib, ring)
	})
}

func checkAnyImport(t *testing.T, cib string, ring *importer.Input) {
	r, err := Import(*input("cib.xml", cib), ring)
	if err != nil {
		if !strings.HasPrefix(err.Error(), "cib.xml: ") && !strings.HasPrefix(err.Error(), "corosync.conf: ") {
			t.Fatalf("the files were read, but: %v\n%s", err, cib)
		}
		return
	}
	for _, f := range r.Findings {
		if f.Text == unclaimed || f.Outcome != importer.Translated && f.Text == "" {
			t.Fatalf("%+v\n%s", f, cib)
		}
	}
}
