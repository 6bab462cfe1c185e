package pacemaker

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// The first cases have the shapes of the vendors' guides. They are only translated: no agent runs.
func TestCloudAgents(t *testing.T) {
	watched := ops(`<op name="start" interval="0" timeout="180"/><op name="stop" interval="0" timeout="180"/><op name="monitor" interval="60" timeout="60"/>`)
	balanced := func(id, port string) string { return primitive(id, "azure-lb", params("port="+port), watched) }
	moved := func(agent string, values ...string) string {
		return primitive("overlay", agent, params(append(values, "routing_table=rtb-1,rtb-2", "interface=eth0", "profile=cluster")...), watched)
	}
	secondary := func(id, address string) string {
		return primitive(id, "awsvip", params("secondary_private_ip="+address))
	}
	subnetIP := primitive("ip", "IPaddr2", params("ip=10.0.0.7", "cidr_netmask=24"))
	primary := wrap("master", "db", primitive("pg", "pgsql"))
	for _, c := range []struct {
		name, resources, constraints string
		want                         []string // in the file, or with ! not in it
		changed                      string
	}{
		{name: "Azure with SLES", resources: wrap("group", "g", mount("fs", "/dev/sdc", "/sap"), balanced("nc", "62000"), subnetIP, job("sap")),
			want: []string{"probe_port: 62000", "fs_before_ip: true", "applications: [sap]", "prefix: 24", "!azure-lb,", "!serial"}, changed: "probe_port"},
		{name: "Azure with RHEL and a primary", resources: primary + wrap("group", "g", subnetIP, primitive("nc", "azure-lb")), constraints: onPrimary("g", "db"),
			want: []string{"probe_port: 61000", "applications: [pg]", "!serial"}},
		{name: "probe before the address of a primary", resources: primary + wrap("group", "g", balanced("nc", "62500"), subnetIP), constraints: onPrimary("g", "db"),
			want: []string{"probe_port: 62500", "!serial", "!after"}},
		{name: "Google", resources: wrap("group", "g", primitive("ip", "IPaddr2", params("ip=10.0.0.7", "cidr_netmask=32", "nic=eth0")),
			primitive("hc", "gcp-ilb", params("cat=socat", "log_enable=true"))), want: []string{"probe_port: 60000", "prefix: 32", "!application_controllers"}, changed: "no such setting"},
		{name: "AWS overlay address", resources: wrap("group", "g", moved("aws-vpc-move-ip", "ip=192.168.9.9"), job("sap")), changed: "stop is never run",
			want: []string{"address: 192.168.9.9", "prefix: 32", "interface: eth0", "routed_by: ocf:heartbeat:aws-vpc-move-ip", "ip: 192.168.9.9", "rtb-1,rtb-2", "applications: [sap]"}},
		{name: "AWS with SLES and a primary", resources: primary + moved("ocf:suse:aws-vpc-move-ip", "address=192.168.9.9"), constraints: onPrimary("overlay", "db"),
			want: []string{"name: overlay, address: 192.168.9.9", "routed_by: ocf:suse:aws-vpc-move-ip", "applications: [pg]", "!serial"}, changed: "before the promotion"},
		{name: "AWS overlay address beside IPaddr2", resources: wrap("group", "g", moved("aws-vpc-move-ip", "ip=10.0.0.7"), subnetIP),
			want: []string{"service_ips: [ip]", "prefix: 32", "routed_by:", "!application_controllers"}},
		{name: "AWS secondary addresses", resources: wrap("group", "g", secondary("a1", "10.0.0.7"), subnetIP, vip("ip2", "10.0.0.8"), secondary("a2", "10.0.0.8")),
			want: []string{"prefix: 24, routed_by: ocf:heartbeat:awsvip, params: {secondary_private_ip: 10.0.0.7}", "secondary_private_ip: 10.0.0.8", "!application_controllers"}},
		{name: "PowerVS needs its stop", resources: wrap("group", "g", primitive("p", "powervs-move-ip", params("ip=10.0.0.7")), job("sap")),
			want: []string{"applications: [p, sap]", "!routed"}},

		{name: "order around an agent", resources: wrap("group", "g", job("first"), balanced("nc", "62000"), subnetIP), want: []string{"serial: [first, ip]"}},
		{name: "stickiness of an agent counts", resources: wrap("group", "g", meta("resource-stickiness=60"), subnetIP, balanced("nc", "62000")),
			constraints: `<rsc_location id="l" rsc="g" node="a" score="100"/>`, want: []string{"fallback: NFB"}},
		{name: "two mirrors", resources: drbd("d1") + drbd("d2") + wrap("group", "g", mount("f1", "/dev/drbd/by-res/d1/0", "/a"), subnetIP,
			mount("f2", "/dev/drbd/by-res/d2/0", "/b"), balanced("nc", "62000")), constraints: onPrimary("g", "d1") + onPrimary("g", "d2"),
			want: []string{"probe_port: 62000", "routed: true"}},
		{name: "secret", resources: moved("aws-vpc-move-ip", "ip=192.168.9.9", "secret_key=hunter2"), want: []string{"routed_by:", "!hunter2"}},
		{name: "two probes", resources: wrap("group", "g", subnetIP, balanced("n1", "62000"), balanced("n2", "62001")),
			want: []string{"probe_port: 62000", "applications: [n2]"}, changed: "only one probe port"},
		{name: "one port twice", resources: wrap("group", "g", subnetIP, balanced("n1", "62000")) + wrap("group", "h", job("x"), balanced("n2", "62000")),
			want: []string{"applications: [x, n2]"}, changed: "same probe port"},
		{name: "bad port", resources: wrap("group", "g", subnetIP, balanced("nc", "70000")), want: []string{"!probe_port"}, changed: "not a number"},
		{name: "probe alone", resources: balanced("nc", "62000"), want: []string{"!probe_port"}, changed: "nothing else"},
		{name: "secondary address alone", resources: wrap("group", "g", secondary("a1", "10.0.0.9"), subnetIP), want: []string{"!routed"}, changed: "no service IP"},
		{name: "no address", resources: moved("aws-vpc-move-ip"), want: []string{"!routed"}, changed: "does not have its address"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := mustImport(t, cibOf(c.resources, c.constraints))
			if !r.Complete {
				t.Fatal(refusals(r))
			}
			file := flat(r)
			for _, want := range c.want {
				if text, absent := strings.CutPrefix(want, "!"); strings.Contains(file, text) == absent {
					t.Errorf("want %q in\n%s", want, file)
				}
			}
			if c.changed != "" && !slices.ContainsFunc(r.Findings, func(f importer.Finding) bool { return strings.Contains(f.Text, c.changed) }) {
				t.Errorf("no change says %q: %+v", c.changed, r.Findings)
			}
		})
	}
}
