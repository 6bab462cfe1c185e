//go:build linux

package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// lateVolume is the volume of this test's cluster. The lab formats only its own volume, so this one starts unformatted.
const lateVolume = "/shared/late.vol"

const slowScript = `case $1 in
start)
	while [ -e /shared/slow ]; do sleep 0.1; done
	[ -e /shared/expired ] && { echo "cannot open the database: licence expired" >&2; exit 1; }
	setsid sleep 100000 </dev/null >/dev/null 2>&1 & echo $! >/run/db.pid ;;
stop)
	kill -9 $(cat /run/db.pid) 2>/dev/null; rm -f /run/db.pid ;;
esac
exit 0
`

// A condition is a state of the cluster, and what every tool must report for it.
type condition struct {
	name     string
	enter    func(w *world)
	asked    string // the node on which the tools run
	severity api.Severity
	code     string // the problem's code; empty if there is none
	command  string // the suggested next command
}

var conditions = []condition{
	{"volume unformatted", func(*world) {}, "node1", api.SeverityWarning, "quorum_risk", "clmgr format repository repo"},
	{"stale node", func(w *world) { check(w.t, w.Cut(w.ctx(), "node2", "", lab.Both)) }, "node2", api.SeverityUnknown, "no_quorum",
		"clmgr confirm quorum_lost DEAD=node1"},
	{"healthy", func(w *world) {
		check(w.t, w.Heal(w.ctx(), "node2"))
		w.nodesAre(api.NodeNormal, w.nodes...)
		w.must("node1", "sh", "-c", "fallocate -l 64M "+lateVolume)
		w.clmgr("node1", "-f", "format", "repository", "repo")
		w.await("node2 has reached the new volume too", func() string { // until then the verdict is OK, but "In progress"
			if out := w.run("node2", "clmgr", "check").Stdout; !strings.HasPrefix(out, "HOLDFAST OK") || strings.Contains(out, "In progress") {
				return "it says: " + out
			}
			return ""
		})
	}, "node2", api.SeverityOK, "", ""},
	{"group suspended", func(w *world) { w.clmgr("node2", "suspend", "resource_group", "db_rg") }, "node2", api.SeverityWarning, "group_suspended",
		"clmgr resume resource_group db_rg"},
	{"move in progress", func(w *world) {
		w.clmgr("node2", "resume", "resource_group", "db_rg")
		w.must("node1", "touch", "/shared/slow")
		w.clmgr("node1", "--no-wait", "move", "resource_group", "db_rg", "NODE=node2")
	}, "node1", api.SeverityWarning, "group_moving", "clmgr explain db_rg"},
	{"application dead", func(w *world) {
		w.must("node1", "rm", "/shared/slow")
		w.onlineOn("db_rg", "node2")
		w.must("node2", "sh", "-c", "touch /shared/expired; kill -9 $(cat /run/db.pid)")
	}, "node1", api.SeverityError, "application_failed", "clmgr restart resource_group db_rg"},
	{"volume lost", func(w *world) {
		w.must("node1", "rm", "/shared/expired")
		w.clmgr("node1", "restart", "resource_group", "db_rg")
		w.volumeGone(w.nodes...)
	}, "node1", api.SeverityWarning, "quorum_risk", "clmgr query repository repo"},
	{"fence device broken", func(w *world) {
		for _, n := range w.nodes {
			w.must(n, "umount", "-l", lateVolume) // a voter that starts again may have it open
		}
		w.powerAnswers(false)
	}, "node2", api.SeverityWarning, "fence_down", "clmgr query fence_device power"},
	{"node down", func(w *world) {
		check(w.t, w.Crash(w.ctx(), "node2"))
		w.powerAnswers(true)
		w.onlineOn("db_rg", "node1")
	}, "node1", api.SeverityWarning, "node_down", "clmgr query node node2"},
	{"no quorum", func(w *world) {
		w.must("node1", "truncate", "-s", "0", lateVolume) // the daemon has it open, and would refuse to give up what it can read
		w.volumeGone("node1")
	}, "node1", api.SeverityUnknown, "no_quorum", "clmgr confirm quorum_lost DEAD=node2 LOST=repo"},
}

func (w *world) volumeGone(nodes ...string) {
	w.t.Helper()
	for _, n := range nodes {
		w.must(n, "sh", "-c", "touch /run/nothing && mount --bind /run/nothing "+lateVolume+"; kill -9 $(cat /run/holdfast/voter.pid) 2>/dev/null; true")
	}
}

func (w *world) powerAnswers(yes bool) {
	w.t.Helper()
	for _, n := range w.nodes {
		check(w.t, w.PowerReach(w.ctx(), n, yes))
	}
}

// missing describes how a node's status differs from the expected severity and code.
func (w *world) missing(node string, severity api.Severity, code string) string {
	st, err := w.status(node)
	if err != nil {
		return err.Error()
	}
	found := code == ""
	var all []string
	for _, p := range st.Problems {
		found = found || p.Code == code
		all = append(all, fmt.Sprintf("%s %s: %s (%s)", p.Severity, p.Code, p.What, p.Why))
	}
	if st.Severity == severity && found {
		return ""
	}
	return fmt.Sprintf("it is %s: %s", st.Severity, strings.Join(all, "; "))
}

var escapes = regexp.MustCompile(`\x1b(\[[0-9;?]*[a-zA-Z]|[()][A-Z0-9]|[=>78])|[\s\x00-\x1f]`)

// quitWhenShown types q as soon as the terminal has shown the group, or after a minute.
const quitWhenShown = `(for i in $(seq 600); do grep -q db_rg $shown && break; sleep 0.1; done; printf q)`

// onTerminal runs a command on a terminal of 200 columns, and returns its output without spaces, because a terminal may
// use cursor moves instead. keys is a command that types. The file $shown holds the terminal's output so far.
func (w *world) onTerminal(node, command, keys string) string {
	r, err := w.Run(w.ctx(), node, "sh", "-c",
		fmt.Sprintf("shown=$(mktemp /run/shown.XXXXXX); %s | TERM=xterm script -qefc 'stty cols 200 rows 70; %s' $shown", keys, command))
	if err != nil && r.Stdout == "" {
		return err.Error()
	}
	return escapes.ReplaceAllString(r.Stdout, "")
}

// In ten states of one cluster, every tool gives the same verdict and suggests the same next command.
func TestAllToolsAgree(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, fence: true, disk: lateVolume, notExclusive: lateVolume, body: licensed, share: map[string]string{"db.sh": slowScript}})
	w.clmgr("node1", "modify", "fence_device", "power", "CHECK_INTERVAL=1")
	w.clmgr("node1", "add", "waiver", "stays", "CHECK=V1305", "REASON=the test needs a failure that lasts")
	for _, c := range conditions {
		c.enter(w)
		began := time.Now()
		w.await(c.name, func() string { return w.missing(c.asked, c.severity, c.code) })
		if c.code == "no_quorum" {
			w.awaitAdvice(c.asked, c.command)
		}
		seen := time.Since(began)
		w.agree(&c)
		w.t.Logf("%s: seen after %.1f s, %.1f s for the tools", c.name, seen.Seconds(), time.Since(began).Seconds()-seen.Seconds())
		if c.name == "healthy" {
			w.noAlerts()
		}
	}
}

// awaitAdvice is for a command that is not accepted at once. A node forces no configuration before it has disarmed.
func (w *world) awaitAdvice(node, command string) {
	w.t.Helper()
	w.await(node+" advises "+command, func() string {
		out := w.run(node, "clmgr", "check", "-v").Stdout
		return lacks(strings.Contains(out, command), out)
	})
}

func (w *world) agree(c *condition) {
	w.t.Helper()
	status := map[api.Severity]int{api.SeverityOK: 0, api.SeverityWarning: 1, api.SeverityError: 2, api.SeverityUnknown: 3}[c.severity]
	if r := w.run(c.asked, "clmgr", "check"); r.Code != status || strings.Count(r.Stdout, "\n") != 1 {
		w.t.Errorf("%s: clmgr check: exit status %d, want %d: %s%s", c.name, r.Code, status, r.Stdout, r.Stderr)
	}
	want := c.command
	if c.code == "" {
		want = "All is well"
	}
	var tools sync.WaitGroup // in parallel, because some wait for nodes that are down
	for _, tool := range []struct{ command, keys string }{
		{"clRGinfo", "true"}, {"clstat", quitWhenShown}, {"clmgr explain db_rg", "true"}, {"clmgr verify cluster QUICK=yes", "true"}, {"clmgr check -v", "true"},
	} {
		if tool.command == "clmgr check -v" && c.code == "" {
			continue
		}
		tools.Go(func() {
			if out := w.onTerminal(c.asked, tool.command, tool.keys); !strings.Contains(out, escapes.ReplaceAllString(want, "")) {
				w.t.Errorf("%s: %s does not say %q:\n%s", c.name, tool.command, want, out)
			}
		})
	}
	tools.Wait()
	metrics := w.scrape(c.asked)
	line := regexp.MustCompile(`holdfast_problem\{.*code="` + c.code + `".*\} 1`).FindString(metrics)
	if c.code != "" && line == "" || c.code != "" && !strings.Contains(line, `command="`+c.command+`"`) && !strings.Contains(line, `command="clmgr check -v"`) {
		w.t.Errorf("%s: the metrics say %q", c.name, line)
	}
	if c.severity == api.SeverityOK && !strings.Contains(metrics, `holdfast_problems{severity="WARNING"} 0`) {
		w.t.Errorf("%s: the metrics do not say that there is no problem", c.name)
	}
}

// scrape returns the metrics that Prometheus gets from a node. It runs on the node itself, which may be cut off.
func (w *world) scrape(node string) string {
	w.t.Helper()
	script := fmt.Sprintf(`exec 3<>/dev/tcp/10.77.1.%d/6193 && printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3 && cat <&3`, slices.Index(w.nodes, node)+1)
	return w.must(node, "timeout", "5", "bash", "-c", script)
}

var sample = regexp.MustCompile(`(?m)^([a-z]\w*)(?:\{(.*)\})? (\S+)$`)

// samples returns the series of a scrape, as Prometheus stores them.
func samples(node, text string) map[string]float64 {
	out := map[string]float64{`up{job="holdfast",instance="` + node + `"}`: 1}
	for _, m := range sample.FindAllStringSubmatch(text, -1) {
		if v, err := strconv.ParseFloat(m[3], 64); err == nil && strings.HasPrefix(m[1], "holdfast_") {
			labels := `job="holdfast",instance="` + node + `"`
			if m[2] != "" {
				labels += "," + m[2]
			}
			out[m[1]+"{"+labels+"}"] = v
		}
	}
	return out
}

var growing = regexp.MustCompile(`_(total|index|count|sum|bucket)\{`)

// noAlerts has Prometheus evaluate the product's own rules on the idle cluster. Two scrapes taken a few seconds apart
// are extrapolated over half an hour, and no alert may fire.
func (w *world) noAlerts() {
	w.t.Helper()
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		w.t.Log("promtool (Debian: prometheus) is not installed here: the alerts are not judged")
		return
	}
	rules, err := os.ReadFile("../../deploy/prometheus/holdfast.rules.yml")
	check(w.t, err)
	dir := w.t.TempDir()
	check(w.t, os.WriteFile(filepath.Join(dir, "rules.yml"), rules, 0o644))
	began, first, grants := time.Now(), map[string]map[string]float64{}, w.metric("node1", "holdfast_lease_grants_total")
	for _, n := range w.nodes {
		first[n] = samples(n, w.scrape(n))
	}
	w.await("leases are renewed", func() string {
		if now := w.metric("node1", "holdfast_lease_grants_total"); now < grants+20 {
			return fmt.Sprintf("%v grants after %v", now, grants)
		}
		return ""
	})
	steps := 15 / time.Since(began).Seconds()
	var b strings.Builder
	b.WriteString("rule_files: [rules.yml]\nevaluation_interval: 15s\ntests:\n  - interval: 15s\n    input_series:\n")
	for _, n := range w.nodes {
		now := samples(n, w.scrape(n))
		for _, series := range slices.Sorted(maps.Keys(now)) {
			rate := 0.0
			if old, ok := first[n][series]; ok && growing.MatchString(series) {
				rate = (now[series] - old) * steps
			}
			fmt.Fprintf(&b, "      - {series: '%s', values: '%s+%sx120'}\n", strings.ReplaceAll(series, "'", "''"),
				strconv.FormatFloat(now[series], 'f', -1, 64), strconv.FormatFloat(max(rate, 0), 'f', -1, 64))
		}
	}
	b.WriteString("    alert_rule_test:\n")
	alerts := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(string(rules), -1)
	for _, a := range alerts {
		fmt.Fprintf(&b, "      - {eval_time: 29m, alertname: %s}\n", a[1])
	}
	check(w.t, os.WriteFile(filepath.Join(dir, "test.yml"), []byte(b.String()), 0o644))
	out, err := exec.CommandContext(w.ctx(), promtool, "test", "rules", filepath.Join(dir, "test.yml")).CombinedOutput()
	if err != nil || len(alerts) < 20 {
		w.t.Errorf("an alert fires on a healthy, idle cluster (%d rules): %v\n%s", len(alerts), err, out)
	}
}
