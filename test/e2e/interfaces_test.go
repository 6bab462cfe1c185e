//go:build linux

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

var clusterSeed = flag.Uint64("cluster-seed", 1, "BenchmarkInterfaces: draws the clusters")

// drawnGroups defines groups with a script each, on nodes in a random order. The first quarter is one chain of parents and
// children, and a third of the second half has a parent.
func drawnGroups(r *rand.Rand, count int) string {
	var apps, groups, dependencies strings.Builder
	for i := range count {
		nodes := []string{"node1", "node2", "node3"}
		r.Shuffle(len(nodes), func(a, b int) { nodes[a], nodes[b] = nodes[b], nodes[a] })
		fmt.Fprintf(&apps, "  - {name: a%d, start_script: /bin/true, start_args: [a%[1]d], stop_script: /bin/true}\n", i)
		fmt.Fprintf(&groups, "  - {name: g%d, nodes: [%s], startup: OFAN, fallback: NFB, applications: [a%[1]d]}\n", i, strings.Join(nodes, ", "))
		switch {
		case i > 0 && i < count/4:
			fmt.Fprintf(&dependencies, "  - {parent: g%d, child: g%d}\n", i-1, i)
		case i > count/2 && r.IntN(3) == 0:
			fmt.Fprintf(&dependencies, "  - {parent: g%d, child: g%d}\n", count/2+r.IntN(i-count/2), i)
		}
	}
	return "application_controllers:\n" + apps.String() + "resource_groups:\n" + groups.String() + "dependencies:\n" + dependencies.String()
}

// interfaceCommands has the commands that are timed. LONE is a group without
// dependencies, AWAY a node that does not run it, and FILE the cluster's export.
var interfaceCommands = []string{
	"clmgr status", "clmgr check", "clmgr -o json check", "clmgr -o json query status", "clRGinfo", "clstat -o", "cldump", "clshowres", "cldisp",
	"clmgr -v query resource_group", "clmgr -v query application_controller", "clmgr query dependency", "clmgr explain LONE", "clmgr explain g0",
	"clmgr export", "clmgr verify cluster", "clmgr -o json --plan apply -f FILE", "clmgr -o json apply -f FILE",
	"clmgr simulate --live crash_node2", "clmgr simulate FILE online_cluster crash_node2",
	"clmgr query events", "clmgr query timeline", "clmgr query audit", "clmgr view report availability SINCE=365d", "clmgr add snapshot kept", "clmgr query snapshot",
	"clmgr --plan offline node node2 MANAGE=move", "clmgr --plan restart resource_group g0", "clmgr --yes move resource_group LONE NODE=AWAY",
	"clmgr --yes move resource_group LONE NODE=HOME AT=+2h", "clmgr --yes modify resource_group LONE PRIORITY=7",
}

var interfacePages = []string{"", "group?n=g0", "node?n=node1", "events", "what-if", "timeline", "protection", "availability", "setup", "do?op=stop&n=node2"}

// costs collects the processor time of each job, by the number of groups.
type costs struct {
	jobs []string
	of   map[string][]time.Duration
}

// BenchmarkInterfaces prints the processor time that the client and all daemons spend on each command, call and page, without
// what the idle daemons use. A change is followed for half a minute. Each group has a year of history.
func BenchmarkInterfaces(b *testing.B) {
	sayLoad()
	c, sizes := costs{of: map[string][]time.Duration{}}, ""
	for _, count := range []int{20, 200, 1000} {
		b.Run(fmt.Sprintf("groups=%d", count), func(b *testing.B) {
			w := begin(b, setup{noWatch: true, profile: "careful", body: drawnGroups(rand.New(rand.NewPCG(*clusterSeed, 0)), count)})
			w.await("all groups serve", func() string {
				_ = sleep.For(b.Context(), time.Second)
				if st, err := w.status("node1"); err != nil || slices.ContainsFunc(st.Groups, func(g api.Group) bool { return len(g.OnlineOn()) == 0 }) {
					return "not all"
				}
				return ""
			})
			w.addYear(count)
			_ = sleep.For(b.Context(), *settleFor)
			c.measure(w, fmt.Sprint("g", count/3))
			sizes += fmt.Sprintf(" %d |", count)
			b.ReportMetric(0, "ns/op")
		})
	}
	slices.SortStableFunc(c.jobs, func(x, y string) int { return cmp.Compare(slices.Max(c.of[y]), slices.Max(c.of[x])) })
	figure("| Groups |%s", sizes)
	for _, job := range c.jobs {
		line := "| `" + job + "` |"
		for _, d := range c.of[job] {
			line += fmt.Sprintf(" %.2f s |", d.Seconds())
		}
		figure("%s", line)
	}
}

func (c *costs) measure(w *world, lone string) {
	daemons := func() (cpu time.Duration) {
		for _, n := range w.nodes {
			cpu += w.use(n).cpu
		}
		return cpu
	}
	percent, _ := w.idleUse(20 * time.Second)
	timed := func(job string, do func() time.Duration) {
		began, before := time.Now(), daemons()
		own := do()
		idle := time.Duration(percent / 100 * float64(len(w.nodes)) * float64(time.Since(began)))
		if c.of[job] == nil {
			c.jobs = append(c.jobs, job)
		}
		c.of[job] = append(c.of[job], own+max(0, daemons()-before-idle))
	}
	file := filepath.Join(w.t.TempDir(), "cluster.yaml")
	check(w.t, os.WriteFile(file, []byte(w.clmgr("node1", "export")), 0o600))
	home := w.online(lone)
	names := strings.NewReplacer("LONE", lone, "HOME", home, "AWAY", w.other(home), "FILE", file)
	for _, line := range interfaceCommands {
		var argv []string
		for word := range strings.FieldsSeq(line) {
			argv = append(argv, names.Replace(strings.NewReplacer("crash_", "crash ", "online_", "online ").Replace(word)))
		}
		timed(line, func() time.Duration {
			own := w.processorTime(filepath.Join(*binDir, argv[0]), argv[1:]...)
			if slices.Contains(argv, "modify") {
				_ = sleep.For(w.t.Context(), 30*time.Second)
			}
			return own
		})
	}
	w.timeAnsible(file, timed)
	local := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", w.NodePath("node1", "run", "clstrmgrd.sock"))
	}}}
	for _, call := range api.Calls() {
		if url := "http://localhost" + call.Path; call.Method == http.MethodGet && w.fetch(local, url).StatusCode == http.StatusOK { // others need a question
			timed("GET "+call.Path, func() time.Duration { w.fetch(local, url); return 0 })
		}
	}
	jar, err := cookiejar.New(nil)
	check(w.t, err)
	browser := &http.Client{Jar: jar}
	login := w.fetch(browser, w.console("node1"))
	_, next, _ := strings.Cut(login.Header.Get("Refresh"), "url=")
	first, err := login.Request.URL.Parse(next)
	check(w.t, err)
	base := w.fetch(browser, first.String()).Request.URL.String()
	for _, page := range interfacePages {
		timed("console /"+page, func() time.Duration { // the wait stands for the console's own time
			began := time.Now()
			if r := w.fetch(browser, base+page); r.StatusCode != http.StatusOK {
				w.t.Errorf("the page /%s: %s", page, r.Status)
			}
			return time.Since(began)
		})
	}
}

// timeAnsible plays the modules whose work depends on the number of groups. ping shows what Ansible itself takes.
func (w *world) timeAnsible(file string, timed func(string, func() time.Duration)) {
	if _, err := exec.LookPath("ansible-playbook"); err != nil {
		w.t.Log("left out: ", err)
		return
	}
	dir := w.t.TempDir()
	collection, err := filepath.Abs("../../deploy/ansible")
	check(w.t, err)
	home, play := filepath.Join(dir, "collections/ansible_collections/holdfast"), filepath.Join(dir, "play.yml")
	check(w.t, os.MkdirAll(home, 0o755))
	check(w.t, os.CopyFS(filepath.Join(home, "ha"), os.DirFS(collection)))
	for _, task := range [][2]string{{"ansible.builtin.ping"}, {"holdfast.ha.facts"},
		{"holdfast.ha.definition", `cluster: "{{ lookup('ansible.builtin.file', '` + file + `') }}"`}} {
		check(w.t, os.WriteFile(play, fmt.Appendf(nil, "- {hosts: localhost, gather_facts: false, tasks: [{%s: {%s}}]}\n", task[0], task[1]), 0o644))
		timed("ansible "+task[0], func() time.Duration { return w.processorTime("ansible-playbook", play) })
	}
}

// addYear puts a takeover a month into the record of each group, and lets the daemons read that.
func (w *world) addYear(groups int) {
	var year availability.Record
	const month = 30 * 24 * time.Hour
	now := availability.MomentOf(time.Now())
	for g := range groups {
		for n := range uint32(13) {
			at := now.Add(-time.Duration(13-n) * month)
			for _, f := range []availability.Fact{{State: api.SpanSilent, Step: api.PhaseNoticing}, {State: api.SpanOutage, Step: api.PhaseStart}, {State: api.SpanOnline}} {
				f.Nodes, f.Trust, at = w.nodes[n%3], availability.Led, at.Add(4*time.Second)
				year.Set(fmt.Sprint("g", g), availability.Point{At: at, Generation: n, Fact: f})
			}
		}
	}
	var lines []byte
	for _, track := range year.Changes() {
		line, err := json.Marshal(map[string]any{"track": track})
		check(w.t, err)
		lines = append(append(lines, line...), '\n')
	}
	for _, n := range w.nodes {
		file := w.NodePath(n, "log", "adm/availability.jsonl")
		check(w.t, w.Pause(w.ctx(), n, "agent"))
		text, err := os.ReadFile(file)
		check(w.t, err)
		check(w.t, os.WriteFile(file, slices.Insert(text, bytes.IndexByte(text, '\n')+1, lines...), 0o600))
		w.killDaemons(n)
	}
	var report api.Availability
	check(w.t, json.Unmarshal([]byte(w.clmgr("node1", "-o", "json", "view", "report", "availability", "SINCE=365d")), &report))
	if got := report.Groups[0].Outages; got < 12 {
		w.t.Fatalf("the record has %d outages of a group", got)
	}
}

// processorTime runs a tool against node1 from outside the lab. Status 1 is a warning.
func (w *world) processorTime(program string, args ...string) time.Duration {
	cmd := exec.CommandContext(w.t.Context(), program, args...)
	cmd.Env = append(os.Environ(), api.SocketEnv+"="+w.NodePath("node1", "run", "clstrmgrd.sock"), "PATH="+*binDir+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil && (cmd.ProcessState.ExitCode() != 1 || !slices.Contains(args, "check")) {
		w.t.Errorf("%v: %v\n%.600s", cmd, err, out)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// fetch reads the whole answer, and closes it.
func (w *world) fetch(c *http.Client, url string) http.Response {
	req, err := http.NewRequestWithContext(w.t.Context(), http.MethodGet, url, nil)
	check(w.t, err)
	r, err := c.Do(req)
	check(w.t, err)
	defer r.Body.Close()
	_, err = io.Copy(io.Discard, r.Body)
	check(w.t, err)
	return *r
}
