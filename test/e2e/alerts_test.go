//go:build linux

package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// alertsFire gives Prometheus real scrapes, each for five minutes, and expects alerts at the end. An empty scrape is one that failed.
func (w *world) alertsFire(scrapes []string, alerts ...string) {
	w.t.Helper()
	values := map[string][]string{}
	for i, text := range scrapes {
		found := samples("node1", text)
		if text == "" {
			found[`up{job="holdfast",instance="node1"}`] = 0
		}
		for series, v := range found {
			if values[series] == nil {
				values[series] = slices.Repeat([]string{"_x5"}, len(scrapes))
			}
			values[series][i] = strconv.FormatFloat(v, 'f', -1, 64) + "x4"
		}
	}
	rules, err := filepath.Abs("../../deploy/prometheus/holdfast.rules.yml")
	check(w.t, err)
	var b strings.Builder
	fmt.Fprintf(&b, "rule_files: [%s]\ntests:\n  - interval: 1m\n    input_series:\n", rules)
	for _, series := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(&b, "      - {series: '%s', values: '%s'}\n", strings.ReplaceAll(series, "'", "''"), strings.Join(values[series], " "))
	}
	b.WriteString("    promql_expr_test:\n")
	for _, alert := range alerts {
		fmt.Fprintf(&b, `      - {expr: 'count(ALERTS{alertstate="firing",alertname="%s"}) > bool 0', eval_time: %dm, exp_samples: [{labels: '{}', value: 1}]}`+"\n",
			alert, 5*len(scrapes)-1)
	}
	file := filepath.Join(w.t.TempDir(), "test.yml")
	check(w.t, os.WriteFile(file, []byte(b.String()), 0o644))
	if out, err := exec.CommandContext(w.ctx(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		w.t.Errorf("%v\n%s", err, out)
	}
}

func TestFirstFailureFiresItsAlertsAndGetsItsAllClear(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool (Debian: prometheus) is not installed here")
	}
	w := begin(t, setup{nodes: 1, body: "resource_groups:\n  - {name: idle, nodes: [node1]}\n", share: map[string]string{
		"start": "#!/bin/sh\n[ -e /shared/mended ]\n", "tell": "#!/bin/sh\necho \"$HOLDFAST_EVENT $HOLDFAST_SEVERITY $HOLDFAST_GROUP\" >>/shared/told\n"}})
	w.must("node1", "install", "/shared/start", "/shared/tell", "/etc/holdfast")
	w.clmgr("node1", "add", "method", "ops", "TYPE=notify", "FILE=/etc/holdfast/tell")
	w.clmgr("node1", "add", "method", "broken", "TYPE=notify", "FILE=/bin/false", "RETRY=1")
	w.clmgr("node1", "add", "application_controller", "app", "STARTSCRIPT=/etc/holdfast/start", "STOPSCRIPT=/bin/true")
	before := w.scrape("node1")
	w.run("node1", "clmgr", "add", "resource_group", "shop", "NODES=node1", "APPLICATIONS=app")
	w.run("node1", "clmgr", "online", "resource_group", "shop")
	told := func(what string) {
		w.await("a notification says "+what, func() string {
			if text, _ := os.ReadFile(w.SharedPath("told")); !strings.Contains(string(text), what) {
				return "only: " + string(text)
			}
			return ""
		})
	}
	told("rg_acquire_failed error shop")
	w.await("a message is given up", func() string {
		if !strings.Contains(w.clmgr("node1", "query", "notification"), "given up") {
			return "none"
		}
		return ""
	})
	w.alertsFire([]string{before, w.scrape("node1")}, "HoldfastExecutorFailures", "HoldfastNotificationGivenUp", "HoldfastGroupNowhere")
	w.alertsFire([]string{before, ""}, "HoldfastClusterDown")
	w.must("node1", "touch", "/shared/mended")
	w.clmgr("node1", "clear", "resource_group", "shop")
	told("all_clear info shop")
}
