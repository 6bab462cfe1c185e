//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

func TestAnsibleBuildsACluster(t *testing.T) {
	t.Parallel()
	c := newController(t, 2)
	c.useShop()
	together(c.all, func(m *machine) { m.shell("rm -f /usr/bin/python* /usr/local/bin/python*") }) // AIX 7.2 has none
	built := c.play("site.yml", "-vvv", "--diff")
	before := c.shopState()
	c.idle("site.yml")

	c.edit("group_vars/all.yml", "10.78.1.100", "10.78.1.101")
	c.edit("group_vars/all.yml", "shop_password: ", "shop_password: new-")
	dry := c.play("site.yml", "-vvv", "--check", "--diff")
	if !strings.Contains(dry, "\n!! application shop_app of group shop is stopped and started again on node node1") {
		t.Errorf("the dry run does not name the service that would restart:\n%s", dry)
	}
	if after := c.shopState(); after != before {
		t.Errorf("the cluster was touched. Before:\n%s\nAfter:\n%s", before, after)
	}
	for _, secret := range []string{shopSecret, "holdfast-join-"} {
		if at := strings.Index(built+dry, secret); at >= 0 {
			t.Errorf("the log shows a secret: %s", (built + dry)[max(at-300, 0):at+len(secret)])
		}
	}
}

func TestAnsibleDoesNoHarm(t *testing.T) {
	t.Parallel()
	long(t)
	c := newController(t, 2)
	c.useShop()
	node1, node2 := c.all[0], c.all[1]
	c.play("site.yml", "--check", "--diff")
	c.fails("name it in holdfast_format_disks", "site.yml", "-e", `{"holdfast_format_disks": []}`)
	c.fails("node1 may have one already", "site.yml", "--limit", "node2")
	if out, err := node2.try("clmgr", "--version"); err == nil {
		t.Fatalf("a dry run or a refused one has installed %s", out)
	}
	c.fails("name it in holdfast_format_disks", "site.yml", "-e", "holdfast_format_disks="+hardware.DiskPath(recipeRepository)+"0")
	c.play("site.yml", "-e", "holdfast_format_disks="+hardware.DiskPath(recipeRepository))

	before := c.shopState()
	c.edit("group_vars/all.yml", "10.78.1.100", "10.78.1.101")
	c.fails("name its group in holdfast_may_stop", "site.yml", "-e", "holdfast_may_stop=wiki")
	if after := c.shopState(); after != before {
		t.Errorf("the cluster was touched. Before:\n%s\nAfter:\n%s", before, after)
	}
	c.play("site.yml", "-e", "holdfast_may_stop=shop")
	node1.shell("ip -o address | grep -F 10.78.1.101/")

	c.write("move.yml", `- hosts: node1
  become: true
  gather_facts: false
  tasks:
    - holdfast.ha.move: {group: shop, node: node2}
    - holdfast.ha.facts:
    - assert: {that: "holdfast.groups.shop == [where]"}
`)
	c.play("move.yml", "--check", "-e", "where=node1")
	c.play("move.yml", "-e", "where=node2")
	c.idle("move.yml", "-e", "where=node2")

	c.write("later.yml", `- hosts: node1
  become: true
  gather_facts: false
  tasks:
    - holdfast.ha.move: {group: shop, node: node1, at: "2100-01-01 02:00"}
    - holdfast.ha.clmgr: {command: sync node node1}
`)
	c.play("later.yml", "-e", "holdfast_reason=patches")
	c.idle("later.yml", "-e", "holdfast_reason=patches")
	node1.shell("clmgr query order | grep -F '[patches]' && clmgr delete order 1")

	node1.must("clmgr", "offline", "node", "node1")
	c.fails("the cluster is not well", "site.yml", "-e", "holdfast_wait=0")
	if node1.takesPart() == "" {
		t.Error("the role has started cluster services that an administrator had stopped")
	}
	node1.must("clmgr", "online", "node", "node1")

	node1.must("clmgr", "modify", "cluster", "CHANGES=staged")
	c.edit("group_vars/all.yml", "  name: shop\n", "  name: shop\n  settings: {changes: staged, settling_time: 7}\n")
	node1.must("clmgr", "modify", "cluster", "RG_SETTLING_TIME=9")
	c.fails("somebody has staged other changes", "site.yml")
	node1.must("clmgr", "undo")
	c.play("site.yml")
	node1.shell("clmgr export | grep 'settling_time: 7s'")
}

func TestAnsibleCompletesInterruptedRuns(t *testing.T) {
	t.Parallel()
	long(t)
	c := newController(t, 2)
	c.useShop()
	plugins, err := filepath.Abs("testdata/ansible")
	check(t, err)
	c.env = []string{"ANSIBLE_CALLBACK_PLUGINS=" + plugins, "PYTHONDONTWRITEBYTECODE=1"}
	var steps []byte
	for range 30 {
		out, err := c.run("ansible-playbook", "site.yml")
		if err == nil {
			break
		}
		now, _ := os.ReadFile(c.path("interrupted"))
		if len(now) == len(steps) {
			t.Fatalf("a run has failed by itself, after runs that were killed after\n%s%v\n%s", steps, err, out)
		}
		steps = now
	}
	t.Logf("runs were killed after\n%s", steps)
	for _, step := range []string{"Install the packages", "Create the cluster", "Make a token", "Join the cluster", "Format", "Start cluster services"} {
		if !strings.Contains(string(steps), step) {
			t.Errorf("no run was killed after %q", step)
		}
	}
	c.env = nil
	c.idle("site.yml")
	c.all[1].shell("clRGinfo -s | grep ^shop:ONLINE:")
}

// reinstall leaves of a machine that is off what a new installation of the system would.
func (m *machine) reinstall() {
	m.t.Helper()
	for _, unit := range []string{"holdfast", "holdfast-deadman"} {
		check(m.t, os.Symlink("/dev/null", filepath.Join(m.dir, "upper/etc/systemd/system", unit+".service")))
	}
	m.boot()
	m.shell("dpkg --purge holdfast holdfast-client; find /var/lib/holdfast* -mindepth 1 -delete; " +
		"rm -f /etc/systemd/system/holdfast{,-deadman}.service /etc/systemd/system/*.wants/holdfast*; systemctl daemon-reload")
}

func TestAnsibleAddsAndReplacesNodes(t *testing.T) {
	t.Parallel()
	long(t)
	c := newController(t, 3)
	c.useShop()
	node1, node2, node3 := c.all[0], c.all[1], c.all[2]
	c.play("site.yml")
	cluster := node1.shell("clmgr -cSa CLUSTER_UUID query cluster")

	// The first node of the file is bare, and the one that has the cluster is down.
	node1.off()
	node2.await("node2 serves", func() string {
		if out, _ := node2.try("clRGinfo", "-s"); !strings.Contains(out, "shop:ONLINE:node2") {
			return out
		}
		return ""
	})
	node1.reinstall()
	check(t, node2.hw.SetCable(hardware.Silent))
	c.fails("node2 may have one already", "site.yml")
	if c.hasCluster(node1) {
		t.Fatal("there is a second cluster")
	}
	check(t, node2.hw.SetCable(hardware.Connected))
	// An upgrade needs a cluster that is well, and so must wait until the node is back.
	must(t, "make", "-s", "-C", "../..", "package-built", "BIN="+*binDir, "DIST="+c.path("dist"), "PACKAGE_VERSION=1.2.0", "FORMATS=deb")
	c.play("site.yml", "-e", "holdfast_version=1.2.0")
	node2.shell("dpkg-query -W holdfast | grep -F 1.2.0")

	c.write("inventory.ini", "node3\nnode1\nnode2\n")
	c.edit("group_vars/all.yml", "  repositories:", "    - {name: node3, addresses: {lan: 10.78.1.3/24}}\n  repositories:")
	c.edit("group_vars/all.yml", "[node1, node2]", "[node1, node2, node3]")
	c.play("site.yml", "--check", "--diff")
	c.play("site.yml")
	c.idle("site.yml")
	for _, m := range []*machine{node1, node3} {
		if got := m.shell("clmgr -cSa CLUSTER_UUID query cluster"); got != cluster || m.takesPart() != "" {
			t.Errorf("%s is in %q, not %q, or does not take part: %s", m.name, got, cluster, m.takesPart())
		}
	}
}

// The manual's example, which also is the collection's.
func TestAnsibleExample(t *testing.T) {
	t.Parallel()
	long(t)
	for _, vote := range []string{"witness", "disk"} {
		t.Run(vote, func(t *testing.T) {
			r := postgresRecipe()
			needPrograms(t, r.program, agentDir+"pgsql")
			c := newController(t, map[string]int{"witness": 3, "disk": 2}[vote])
			c.useExample(r.version, vote)
			s := &recipeCluster{recipe: r, t: t, group: "db", room: c.room, nodes: c.all[:2]}
			together(s.nodes, func(m *machine) { m.shell(r.fresh) })
			c.all[0].shell(r.seed)
			c.edit("inventory.ini", "node1\nnode2\n", "node2\nnode1\n") // the order must not decide whose data is kept
			c.play("site.yml")
			s.load = startWriter(t, c.room, r)
			s.awaitWrites()
			c.idle("site.yml")

			boots := bootAgain(t, c.all)
			c.play("patch.yml")
			if n := boots(); n != len(c.all) {
				t.Errorf("%d machines have rebooted", n)
			}
			s.awaitWrites()
			t.Logf("the client waited at most %v", s.load.longestSince(0))
			c.idle("site.yml")
			s.verifyRows()
		})
	}
}

// useExample copies the installed collection's example. The machines reach no mirror, so a patch is only a reboot.
func (c *controller) useExample(postgres, vote string) {
	must(c.t, "cp", "-a", c.path("collections/ansible_collections/holdfast/ha/examples")+"/.", c.dir)
	c.edit("postgresql.yml", "15", postgres)
	c.edit("cluster.yaml", "/15/", "/"+postgres+"/")
	c.edit("updates.yml", "update_cache: true\n    upgrade: safe", "name: bash")
	c.edit("updates.yml", "updates.changed", "true")
	c.write("group_vars/all.yml", "db_password: "+shopSecret+"\n")
	if vote == "disk" {
		disk := hardware.DiskPath(recipeRepository)
		c.edit("inventory.ini", "node3 holdfast_witness_of=shop\n", "")
		c.edit("cluster.yaml", "  - {name: node3, addresses: {lan: 10.78.1.3/24}, witness: true}", "repositories: [{name: vote, device: "+disk+"}]")
		c.edit("site.yml", "holdfast_packages: dist", "holdfast_packages: dist\n        holdfast_format_disks: ["+disk+"]")
	}
}

// bootAgain plays the firmware, once for each machine. The result counts the machines that have rebooted.
func bootAgain(t *testing.T, all []*machine) func() int {
	rebooted := make(chan error, len(all))
	for _, m := range all {
		gone := m.gone
		go func() {
			select {
			case <-gone:
				if t.Context().Err() == nil {
					m.disarm()
					rebooted <- m.hw.Start()
				}
			case <-t.Context().Done():
			}
		}()
	}
	return func() (n int) {
		for n = 0; len(rebooted) > 0; n++ {
			check(t, <-rebooted)
		}
		return n
	}
}

func TestAnsiblePatchSparesTheLastGoodNode(t *testing.T) {
	t.Parallel()
	long(t)
	c := newController(t, 2)
	c.useShop()
	node1, node2 := c.all[0], c.all[1]
	together(c.all, func(m *machine) { m.shell(`sed -i '2i [ ! -e /run/broken ] || exit 1' /opt/shop/start`) })
	c.play("site.yml")
	c.write("patch.yml", "- {hosts: all, become: true, gather_facts: false, roles: [{role: holdfast.ha.patch, holdfast_patch_tasks: updates.yml}]}\n")
	c.write("updates.yml", "- raw: 'touch /root/patched; {{ patch }}'\n")
	patched := func(m *machine) bool { _, err := m.try("test", "-e", "/root/patched"); return err == nil }

	c.fails("node1 was not patched, because node2 has failed", "patch.yml", "-e", "patch=false")
	if patched(node1) || node2.takesPart() == "" {
		t.Fatal("after a failed patch, the serving node was touched or the other takes part")
	}
	// The note of that run must not outweigh what an administrator has done since.
	node1.shell("clmgr online node node2 && clmgr offline node node1 MANAGE=move")
	c.fails("node1 is OFFLINE", "patch.yml", "-e", "patch=true holdfast_wait=0")
	if node2.takesPart() != "" {
		t.Fatal("the last node was stopped")
	}
	node1.shell("clmgr online node node1 && clmgr offline node node2 MANAGE=move")
	c.fails("it is OFFLINE, and the role would start it", "patch.yml", "-e", "patch=true holdfast_wait=0")
	node1.must("clmgr", "online", "node", "node2")
	c.fails("node2 has failed", "patch.yml", "-e", "patch=false")

	// This run goes on with node2. Its patch breaks the application in a way that only a start shows. Waiting for the
	// group would take longer than the run may.
	c.fails("its groups are not well without it", "patch.yml", "-e", `{"holdfast_wait": 3600, "patch": "touch /run/broken"}`)
	if patched(node1) {
		t.Error("the last good node was patched")
	}
	node1.await("node1 serves again", func() string {
		if out, _ := node1.try("clRGinfo", "-s"); !strings.Contains(out, "shop:ONLINE:node1") {
			return out
		}
		return ""
	})
}
