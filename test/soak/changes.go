//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/test/machines"
)

// A setting is an attribute with values that all leave the service working. The first value is the initial one.
type setting struct {
	object, attribute string
	values            []string
}

// settingsOf lists the settings that can be changed. It omits the values that tell the cluster not to recover:
// FALLOVER=BO, FAILUREACTION=notify, STARTUP_MODE=background.
func (s *soak) settingsOf(v service) []setting {
	var all []setting
	object := ""
	add := func(attribute string, values ...string) { all = append(all, setting{object, attribute, values}) }

	object = "resource_group " + v.name
	home := slices.Index(services, v)
	add("NODES", []string{s.nodeList(home), s.nodeList(home + 1), s.nodeList(home + 2)}[:len(s.nodes)]...)
	add("STARTUP", "OFAN", "OHN")
	add("FALLBACK", "NFB", "FBHPN")
	add("FALLOVER", "FNPN NODE_PRIORITY_POLICY=", "FUDNP NODE_PRIORITY_POLICY=mem")
	add("SERVICE_LABEL", v.name+"_ip", v.name+"_ip,"+v.name+"_ip2")
	add("FS_BEFORE_IPADDR", "false", "true")
	add("RECOVERY_METHOD", "parallel", "sequential")
	add("PRIORITY", "0", "5")
	add("WEIGHT", "0", "2")
	add("ON_RELEASE_FAILURE", "auto", "error", "reset")

	object = "service_ip " + v.name + "_ip"
	add("ADDRESS", s.address(v.host), s.address(v.host+1))
	add("PREFIX", "", "24", "25")
	add("INTERFACE", "", "eth0")
	add("RESET_CONNECTIONS", "true", "false")

	object = "application_monitor " + v.name + "_mon"
	add("STABILIZATION", "5", "3", "8")
	add("RESTARTCOUNT", "3", "1", "0")
	add("RESTARTINTERVAL", "", "60")
	add("NOTIFYMETHOD", "", "/usr/bin/true")
	if v == shop {
		add("PID_FILE", "", "/run/shop.pid")
	} else {
		add("MONITORINTERVAL", "", "7")
	}

	object = "application_controller " + v.name + "_app"
	add("START_TIMEOUT", "", "90")
	add("STOP_TIMEOUT", "", "90")
	switch v {
	case web:
		add("AGENT", "systemd:web@a.service", "systemd:web@b.service")
	case db:
		add("PARAMS", "binfile:/opt/soak/db", "'binfile:/opt/soak/db stop_timeout:15'", "'binfile:/opt/soak/db pidfile:/run/other.pid'")
	case shop:
		add("STARTSCRIPT", "/opt/soak/start-shop", "'/opt/soak/start-shop now'")
		add("STOPSCRIPT", "/opt/soak/stop-shop", "'/opt/soak/stop-shop now'")
	}

	if v.disk {
		object = "file_system " + v.name + "_fs"
		add("DEVICE", machines.DiskPath(v.name), machines.DiskPath(v.copy()))
		add("MOUNT_POINT", "/srv/"+v.name, "/srv/"+v.name+"2")
		add("TYPE", "ext4", "")
		add("OPTIONS", "", "noatime")
		add("CHECK", "fsck", "none")
		add("STOP_TIMEOUT", "", "5")
	}
	return all
}

func (t setting) key() string { return t.object + " " + t.attribute }

// value returns the current value of one of a service's attributes.
func (s *soak) value(v service, attribute string) string {
	for _, t := range s.settingsOf(v) {
		if t.attribute == attribute {
			return t.values[s.settings[t.key()]]
		}
	}
	panic("no setting " + attribute)
}

// changes modifies a few attributes of the target, one after another. All classes of object are equally likely.
func (r *round) changes() {
	byObject := map[string][]setting{}
	var objects []string
	for _, t := range r.settingsOf(r.target) {
		if byObject[t.object] == nil {
			objects = append(objects, t.object)
		}
		byObject[t.object] = append(byObject[t.object], t)
	}
	for range 1 + r.dice.IntN(3) {
		t := pick(r.dice, byObject[pick(r.dice, objects...)]...)
		next := (r.settings[t.key()] + 1 + r.dice.IntN(len(t.values)-1)) % len(t.values)
		command := fmt.Sprintf("modify %s=%s", t.key(), t.values[next])
		if r.operate(command, r.suspended...) || r.isDefined(t.object, t.attribute, t.values[next]) {
			r.settings[t.key()] = next
		}
	}
}

// isDefined reports whether a change has reached the definition although its command has failed. It is exact for the attributes
// that other steps depend on.
func (r *round) isDefined(object, attribute, value string) bool {
	out := r.query(r.anyNode(), append([]string{"clmgr", "--confirmed", "-a", attribute, "query"}, strings.Fields(object)...)...)
	return strings.Contains(out, `="`+value+`"`)
}

var badChanges = []struct {
	service                  service
	object, attribute, value string
}{
	{web, "application_controller web_app", "AGENT", "systemd:missing.service"},
	{db, "application_controller db_app", "PARAMS", "binfile:/opt/soak/missing"},
	{db, "file_system db_fs", "DEVICE", "/dev/disk/by-id/wwn-missing"},
	{shop, "application_controller shop_app", "STARTSCRIPT", "/usr/bin/false"},
	{shop, "file_system shop_fs", "OPTIONS", "misspelt"},
}

// badChange gives a running group a value that cannot work. The repair restores the old value and clears the failed
// change.
func (r *round) badChange() {
	bad := pick(r.dice, badChanges...)
	modify := fmt.Sprintf("modify %s %s=", bad.object, bad.attribute)
	accepted := false
	r.judged("clmgr "+modify+bad.value, nil, afterOperation, func() string {
		output, ok := r.clmgr(modify + bad.value)
		if accepted = ok || r.isDefined(bad.object, bad.attribute, bad.value); accepted {
			r.fault(never) // if the change waits for the next start, no check can know that it is bad
		}
		return output
	})
	if !accepted {
		return
	}
	r.linger()
	r.undo(r.anyNode(), fmt.Sprintf("clmgr --no-wait %s%s && { clmgr --timeout 60 clear resource_group %s || true; }",
		modify, r.value(bad.service, bad.attribute), bad.service.name))
}
