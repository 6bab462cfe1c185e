//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/test/compat"
)

var (
	patchRounds = flag.Int("patch-rounds", 3, "TestAnsiblePatchRunsTakeTurns: how often three runs start together")
	patchSeed   = flag.Uint64("patch-seed", 1, "TestAnsiblePatchRunsTakeTurns: the seed that chooses which run is killed, and when")
)

// awayTasks stand in for a reboot: the daemon is gone for longer than a lease, whatever becomes of the controller.
const awayTasks = `- ansible.builtin.raw: >-
    systemd-run -q --wait sh -c 'echo out {{ inventory_hostname }} >>` + sharedDir + `/away;
    systemctl stop {{ unit }}; sleep 10; systemctl start {{ unit }}; echo in {{ inventory_hostname }} >>` + sharedDir + `/away'
  vars: {unit: "{{ 'holdfast-witness@shop' if inventory_hostname == 'node3' else 'holdfast' }}"}
`

func (m *machine) turn() *api.Turn {
	m.t.Helper()
	var st api.Status
	check(m.t, json.Unmarshal([]byte(m.must("clmgr", "-o", "json", "query", "status")), &st))
	return st.Cluster.Turn
}

// Each machine has a job of its own, and all start together. One is killed.
func TestAnsiblePatchRunsTakeTurns(t *testing.T) {
	t.Parallel()
	long(t)
	r := postgresRecipe()
	needPrograms(t, r.program, agentDir+"pgsql")
	c := newController(t, 3)
	c.useExample(r.version, "witness")
	s := &recipeCluster{recipe: r, t: t, group: "db", room: c.room, nodes: c.all[:2]}
	together(s.nodes, func(m *machine) { m.shell(r.fresh) })
	c.all[0].shell(r.seed)
	c.play("site.yml")
	c.write("updates.yml", awayTasks)
	s.load = startWriter(t, c.room, r)

	for _, to := range []string{"node2", "node1", "node2", "node1"} {
		from := s.awaitWrites()
		c.all[0].must("clmgr", "move", "resource_group", "db", "NODE="+to)
		s.awaitWrites()
		t.Logf("a planned move paused the writes for %v", s.load.longestSince(from))
		c.all[0].await("the standby is back", func() string {
			if out, err := c.all[0].try("clmgr", "check"); err != nil {
				return out
			}
			return ""
		})
	}
	random := rand.New(rand.NewPCG(*patchSeed, 0))
	for round := range *patchRounds {
		from, after, order := s.awaitWrites(), time.Duration(random.Int64N(int64(40*time.Second))), slices.Clone(c.all)
		random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		killed := c.patchTogether(order, after)
		s.awaitWrites()
		t.Logf("round %d: the run for %q was killed after %v, and the writes paused for %v", round, killed, after.Round(time.Second),
			s.load.longestSince(from))
		if turn := c.all[0].turn(); turn != nil {
			t.Fatalf("a turn is left: %+v", turn)
		}
		if events := c.all[0].must("clmgr", "query", "events", "TAIL=1000"); strings.Contains(events, "rg_freed") || strings.Contains(events, "rg_error") {
			t.Fatalf("the database was lost, and not moved:\n%s", events)
		}
	}
	away, err := os.ReadFile(filepath.Join(c.room.Shared, "away"))
	check(t, err)
	lines := strings.Split(strings.TrimSpace(string(away)), "\n")
	for i := 0; i < len(lines); i += 2 {
		if i+1 == len(lines) || lines[i+1] != strings.Replace(lines[i], "out", "in", 1) || len(lines) < 6**patchRounds {
			t.Fatalf("each machine should be away in each round, and alone:\n%s", away)
		}
	}
	s.verifyRows()
}

// patchTogether starts a run for each machine. After a while it kills the first that is not over, and repeats it. All must
// succeed.
func (c *controller) patchTogether(machines []*machine, after time.Duration) (killed string) {
	c.t.Helper()
	round, giveUp := context.WithCancel(c.t.Context())
	defer giveUp()
	var runs sync.WaitGroup
	var firsts []context.Context
	var kills []context.CancelFunc
	for _, m := range machines {
		first, kill := context.WithCancel(round)
		firsts, kills = append(firsts, first), append(kills, kill)
		runs.Go(func() {
			defer kill()
			command := []string{"ansible-playbook", "patch.yml", "--limit", m.name, "-e", "holdfast_wait=400 holdfast_patch_soak=1"}
			out, err := c.runUntil(first, command...)
			if err != nil && first.Err() != nil {
				out, err = c.runUntil(round, command...)
			}
			if err != nil && round.Err() == nil {
				c.t.Errorf("the run for %s: %v\n%s", m.name, err, out)
				giveUp()
			}
		})
	}
	over := make(chan struct{})
	go func() { runs.Wait(); close(over) }()
	select {
	case <-over:
	case <-time.After(after): // the random moment of the fault
	}
	if i := slices.IndexFunc(firsts, func(ctx context.Context) bool { return ctx.Err() == nil }); i >= 0 {
		killed = machines[i].name
		kills[i]()
	}
	if <-over; c.t.Failed() {
		c.t.FailNow()
	}
	return killed
}

func TestAnsibleGreenRunLeavesAWholeCluster(t *testing.T) {
	t.Parallel()
	long(t)
	c := newController(t, 2)
	c.useShop()
	c.play("site.yml")
	node1, node2 := c.all[0], c.all[1]
	const role = "{import_role: {name: holdfast.ha.patch}}"
	playbook := func(strategy, task string) {
		c.write("patch.yml", fmt.Sprintf("- {hosts: all, become: true, gather_facts: false, strategy: %s, tasks: [%s],\n"+
			"   vars: {holdfast_patch_tasks: updates.yml, holdfast_patch_soak: 1}}\n", strategy, task))
	}
	whole := func() {
		t.Helper()
		if turn := node1.turn(); turn != nil || node1.takesPart()+node2.takesPart() != "" {
			t.Fatalf("after a green run:\n%s", node1.shell("clmgr status || :"))
		}
	}

	// Each run takes node2 over from the one before it.
	for _, way := range []struct{ strategy, task, updates string }{
		{"linear", role, "- meta: end_host"},
		{"linear", role, "- include_tasks: deeper.yml"},
		{"free", role, "- meta: end_batch"},
		{"linear", "{block: [" + role + "], rescue: [debug: {}]}", "- fail: {}"},
	} {
		playbook(way.strategy, way.task)
		c.write("updates.yml", way.updates+"\n")
		c.write("deeper.yml", "- meta: end_play\n")
		c.fails("node2 is left out of the cluster", "patch.yml", "--limit", "node2")
	}

	playbook("linear", "{block: ["+role+"], rescue: [holdfast.ha.clmgr: {command: online node node2}]}")
	if out := c.play("patch.yml"); strings.Count(out, "Failed as requested") != 1 {
		t.Errorf("node1 was not spared after the failure:\n%s", out)
	}
	whole()
	playbook("free", "{block: ["+role+"], rescue: [holdfast.ha.clmgr: {command: 'online node {{ inventory_hostname }}'}]}")
	if out := c.play("patch.yml"); strings.Count(out, "Failed as requested") != 1 {
		t.Errorf("the tasks should fail on one node, and not run on the other:\n%s", out)
	}
	whole()

	// A turn of another controller is never taken over, and no error that is ignored lets the tasks run without one.
	node1.must("clmgr", "start", "turn", "node2", "OWNER=ansible-patch:elsewhere:999999:0badcafe")
	if out := node2.must("clmgr", "status"); !strings.Contains(out, "elsewhere") || !strings.Contains(strings.Join(strings.Fields(out), " "), "clmgr stop turn node2") {
		t.Errorf("the status does not show the turn:\n%s", out)
	}
	c.write("updates.yml", "- raw: echo >>/root/patched\n")
	playbook("linear", role)
	c.fails("clmgr stop turn node2", "patch.yml", "-e", "holdfast_wait=0")
	playbook("linear", "{block: ["+role+"], ignore_errors: true}")
	c.play("patch.yml", "-e", "holdfast_wait=0")
	node1.must("clmgr", "stop", "turn", "node2")

	playbook("free", role)
	c.play("patch.yml")
	whole()
	for _, m := range c.all {
		if times := m.must("cat", "/root/patched"); times != "\n" {
			t.Errorf("%s was patched %d times", m.name, len(times))
		}
	}
}

// A patch may be the upgrade of Holdfast itself.
func TestAnsiblePatchesAReleasedCluster(t *testing.T) {
	t.Parallel()
	long(t)
	if why := compat.Newest().Missing(t); why != "" {
		t.Skip(why)
	}
	c := newController(t, 2)
	c.useShop()
	node1 := c.all[0]
	oldPackages(t, compat.Newest(), node1)
	must(t, "mv", filepath.Join(node1.dir, "outside", oldVersion), c.path("released"))
	c.play("site.yml", "-e", "holdfast_packages=released")
	c.write("patch.yml", "- {hosts: all, become: true, gather_facts: false, roles: [{role: holdfast.ha.patch, holdfast_patch_tasks: updates.yml}]}\n")
	c.write("updates.yml", "- holdfast.ha.package: {directory: dist, version: "+newVersion+", upgrade: true}\n")
	c.play("patch.yml", "-e", "holdfast_patch_soak=1")
	events := node1.must("clmgr", "query", "events", "TAIL=1000")
	if versions := node1.must("clmgr", "-a", "VERSION", "query", "node", "-v"); strings.Contains(versions, compat.Newest().String()) ||
		strings.Count(events, "has the turn") != 2 || node1.turn() != nil {
		t.Errorf("the turn %+v is left. The versions are:\n%s\n%s", node1.turn(), versions, events)
	}
}
