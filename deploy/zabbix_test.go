package deploy

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	zabbixKey  = regexp.MustCompile(`(?m)^ +key: '?(holdfast\.[^'\n]+)'?$`)
	zabbixUsed = regexp.MustCompile(`/Holdfast by HTTP/(holdfast\.[a-z.]+(?:\[[^\]]+\])?)`)
	zabbixID   = regexp.MustCompile(`(?m)^ +uuid: (\S+)$`)
	zabbixSet  = regexp.MustCompile(`\{\$HOLDFAST\.[A-Z]+\}`)
)

// The Zabbix template defines everything that it uses. Only Zabbix itself can confirm that it accepts the template: see
// test/zabbix.sh.
func TestZabbixTemplateIsConsistent(t *testing.T) {
	text := read(t, "zabbix/holdfast.yaml")
	if !strings.HasPrefix(text, "zabbix_export:\n  version: '6.0'\n  date: '2026-01-01T00:00:00Z'\n  groups:\n") || strings.Contains(text, "\t") {
		t.Error("it is no template for Zabbix 6.0")
	}
	defined := map[string]int{}
	for _, m := range zabbixKey.FindAllStringSubmatch(text, -1) {
		defined[m[1]]++
	}
	used := zabbixUsed.FindAllStringSubmatch(text, -1)
	if len(defined) < 12 || len(used) < 12 {
		t.Errorf("%d keys are defined and %d used", len(defined), len(used))
	}
	for _, m := range used {
		if defined[m[1]] == 0 {
			t.Errorf("no item has the key %s", m[1])
		}
	}
	var ids []string
	for _, m := range zabbixID.FindAllStringSubmatch(text, -1) {
		if !regexp.MustCompile(`^[0-9a-f]{12}4[0-9a-f]{3}[89ab][0-9a-f]{15}$`).MatchString(m[1]) || slices.Contains(ids, m[1]) {
			t.Errorf("the id %s is not a new UUID of version 4", m[1])
		}
		ids = append(ids, m[1])
	}
	for _, name := range zabbixSet.FindAllString(text, -1) {
		if !strings.Contains(text, "macro: '"+name+"'") {
			t.Errorf("%s has no value", name)
		}
	}
}
