package adoption

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

var web = &cluster.Definition{
	ServiceIPs:  []cluster.ServiceIP{{Name: "ip", Address: "10.1.1.10"}},
	FileSystems: []cluster.FileSystem{{Name: "fs", MountPoint: "/var/www"}},
	ApplicationControllers: []cluster.ApplicationController{{Name: "unit", Agent: "systemd:redis.service"},
		{Name: "server", Agent: "ocf:heartbeat:nginx", Params: map[string]string{"port": "80"}}},
	ResourceGroups: []cluster.ResourceGroup{{Name: "web", ServiceIPs: []string{"ip"}, FileSystems: []string{"fs"}, VolumeGroups: []string{"vg"},
		Applications: []string{"unit", "server"}}},
}

func machine(files ...string) fstest.MapFS {
	m := fstest.MapFS{}
	for i := 0; i < len(files); i += 2 {
		m[files[i]] = &fstest.MapFile{Data: []byte(files[i+1])}
	}
	return m
}

// found describes the only claim, or returns "".
func found(t *testing.T, root fs.FS) string {
	t.Helper()
	claims, err := findRivals(root, web)
	if err != nil || len(claims) > 1 {
		t.Fatal(claims, err)
	}
	for _, c := range claims {
		return fmt.Sprintf("%s, acts %v", c.Resource, c.Acts())
	}
	return ""
}

func pairs(set, name, value string) string {
	return fmt.Sprintf(`<%s><nvpair name=%q value=%q/></%[1]s>`, set, name, value)
}

func ocf(id, agent, name, value, more string) string {
	return fmt.Sprintf(`<primitive id=%q class="ocf" type=%q>%s%s</primitive>`, id, agent, pairs("instance_attributes", name, value), more)
}

func TestPacemakerResourcesAreRecognised(t *testing.T) {
	address, unmanaged := ocf("a", "IPaddr2", "ip", "10.1.1.10", ""), pairs("meta_attributes", "is-managed", "false")
	for name, c := range map[string]struct{ options, resources, want string }{
		"an address":           {"", address, "address 10.1.1.10, acts true"},
		"another address":      {"", ocf("a", "IPaddr2", "ip", "10.1.1.100", ""), ""},
		"a mount":              {"", ocf("a", "Filesystem", "directory", "/var/www/", ""), "file system /var/www, acts true"},
		"a volume group":       {"", ocf("a", "LVM-activate", "vgname", "vg", ""), "volume group vg, acts true"},
		"a cloned unit":        {"", `<clone><group><primitive id="a" class="systemd" type="redis"/></group></clone>`, "application unit, acts true"},
		"a renamed agent":      {"", ocf("a", "nginx", "port", "80", ""), "application server, acts true"},
		"another instance":     {"", ocf("a", "nginx", "port", "81", ""), ""},
		"maintenance mode":     {pairs("cluster_property_set", "maintenance-mode", "True"), address, "address 10.1.1.10, acts false"},
		"group in maintenance": {"", "<group>" + address + pairs("meta_attributes", "maintenance", "true") + "</group>", "address 10.1.1.10, acts false"},
		"unmanaged in part": {"", ocf("a", "IPaddr2", "ip", "10.1.1.10", unmanaged) + ocf("server", "nginx", "port", "8", ""),
			"application server, acts true"},
		"a template": {"", `<template id="t" class="ocf" type="IPaddr2"/><primitive id="a" template="t">` +
			pairs("instance_attributes", "ip", "10.1.1.10") + "</primitive>", "address 10.1.1.10, acts true"},
	} {
		cib := "<cib><configuration><crm_config>" + c.options + "</crm_config><resources>" + c.resources + "</resources></configuration></cib>"
		if got := found(t, machine("var/lib/pacemaker/cib/cib.xml", cib, "proc/7/stat", "7 (pacemakerd) S 1")); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestKeepalivedAddressesAreRecognised(t *testing.T) {
	const has = "address 10.1.1.10, acts true"
	for text, want := range map[string]string{
		"vrrp_instance a {\r\n\tvirtual_ipaddress{\r\n10.1.1.10/24 dev eth0\r\n}\r\n}": has,
		"include conf.d/*.conf\ninclude keepalived.conf":                               has,
		"virtual_ipaddress {\n# 10.1.1.10\n10.1.1.100\n}":                              "",
		"virtual_ipaddress {\n}\nvirtual_server 10.1.1.10 80 {\n}":                     "",
	} {
		root := machine("etc/keepalived/keepalived.conf", text, "etc/keepalived/conf.d/a.conf", "virtual_ipaddress { 10.1.1.10 }",
			"proc/7/stat", "7 (keepalived) S 1")
		if got := found(t, root); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestManagerIsPresentWhileItRunsOrIsEnabled(t *testing.T) {
	root := machine("etc/keepalived/keepalived.conf", "virtual_ipaddress { 10.1.1.10 }", "proc/7/stat", "7 (keepalived) Z 1")
	if claims, _ := findRivals(root, web); len(claims) != 1 || claims[0].Present() {
		t.Errorf("killed and disabled: %+v", claims)
	}
	root["etc/systemd/system/multi-user.target.wants/keepalived.service"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("/lib/elsewhere")}
	if claims, _ := findRivals(root, web); len(claims) != 1 || !claims[0].Present() || claims[0].Acts() {
		t.Errorf("enabled: %+v", claims)
	}
}

func TestUnreadableConfigurationMattersOnlyIfManagerIsPresent(t *testing.T) {
	root := machine("var/lib/pacemaker/cib/cib.xml", "<cib>")
	if _, err := findRivals(root, web); err != nil {
		t.Error(err)
	}
	root["proc/7/stat"] = &fstest.MapFile{Data: []byte("7 (pacemakerd) S 1")}
	if _, err := findRivals(root, web); err == nil || !strings.Contains(err.Error(), "/var/lib/pacemaker/cib/cib.xml") {
		t.Errorf("got %v", err)
	}
}

func TestSBDCountsOnlyWithCorosync(t *testing.T) {
	root := machine("etc/systemd/system/corosync.service.requires/sbd.service", "")
	if SBDRuns(root) {
		t.Error("nothing starts it")
	}
	root["etc/systemd/system/multi-user.target.wants/corosync.service"] = &fstest.MapFile{}
	if !SBDRuns(root) {
		t.Error("corosync starts it")
	}
}

func TestSBDOfAStoppedClusterCountsUntilADeadmanHasRun(t *testing.T) {
	files := []string{"etc/systemd/system/corosync.service.requires/sbd.service", "", cibFile, "<cib/>"}
	if !SBDRuns(machine(files...)) {
		t.Error("the watchdog is free although Pacemaker needs it for its next start")
	}
	if SBDRuns(machine(append(files, "var/lib/holdfast/had-deadman", "")...)) {
		t.Error("an sbd that was left enabled counts after the move")
	}
}
