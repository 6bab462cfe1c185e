//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
	"github.com/holdfast-ha/holdfast/test/fake/hmc"
)

const (
	// lparRoot replaces / for directories that the lab's nodes share with the machine (/opt, /usr) or lose at a boot
	// (/etc).
	lparRoot       = "/var/lib/holdfast/lpar"
	repositoryPVID = "00f6f42a8bd9ee10"
	hmcAddress     = "10.77.1.3"
)

// manualStart is the script that PowerHA administrators keep in case the cluster does not start.
const manualStart = `set -e
tools=$HOLDFAST_ROOT/usr/es/sbin/cluster/utilities
$tools/cltopinfo | grep ` + service + `
ifconfig en0 alias ` + service + ` netmask 255.255.255.0 up
for vg in $($tools/clshowres | grep "Volume Group" | awk '{print $NF}' | grep -v -x -e true -e false); do
    varyonvg -O $vg
    for point in $(lsvg -l $vg | awk '$NF ~ /^\// {print $NF}'); do
        mount $point
    done
done
mount | grep /app`

// A site is two LPARs that have only what the archive installs, and their HMC, which listens on a third node.
type site struct {
	*aixWorld
	hmc *hmc.Console
}

// The test covers the first day of a cluster on AIX. It substitutes the emulator for AIX's commands, posh for ksh88, a
// fake for the HMC, and Linux programs in the archive. As on AIX, the deadman is only a process, so only the HMC can
// prove that a node is dead.
func TestAIXFirstDay(t *testing.T) {
	long(t)
	s := beginSite(t)
	s.found()

	s.typed("node1", "clmgr move resource_group "+group+" NODE=node2")
	s.onlineOn(group, "node2")
	s.complete("node2")

	t.Log("a crash")
	s.whole()
	since := s.lastEvent()
	check(t, s.Crash(s.ctx(), "node2"))
	s.onlineOn(group, "node1")
	s.complete("node1")
	if e := s.happened(since, "node_dead", "node2"); !strings.Contains(e.Sentence, "proof fenced") || s.hmc.State("node2") != hmc.NotActivated {
		t.Errorf("%s; the partition is %s", e.Sentence, s.hmc.State("node2"))
	}
	check(t, s.PowerOn(s.ctx(), "node2"))
	s.hmc.Set("node2", hmc.Running)
	s.boot("node2")
	s.whole()

	t.Log("a shutdown")
	since = s.lastEvent()
	if out := s.typed("node1", "shutdown -Fr"); !strings.Contains(out, fake.Halted) || strings.Contains(s.emulated("node1", "lsvg", "-o"), aixVG) {
		t.Fatalf("node1 goes down with its volume group: %s", out)
	}
	s.onlineOn(group, "node2")
	s.complete("node2")
	check(t, s.Crash(s.ctx(), "node1"))
	check(t, s.Boot(s.ctx(), "node1"))
	s.boot("node1")
	s.nodesAre(api.NodeNormal) // without intervention
	if e := s.find(since, "node_fence", "node1"); e != nil {
		t.Errorf("the shutdown was taken for a crash: %s", e.Sentence)
	}

	t.Log("node1 boots alone, without the repository")
	s.hmc.Close()
	check(t, s.Crash(s.ctx(), "node1"))
	check(t, s.Crash(s.ctx(), "node2"))
	check(t, s.Boot(s.ctx(), "node1"))
	s.storage("node1", func(x *fake.World) { x.Shared.Disks[repositoryPVID].Missing = []string{"*"} })
	s.boot("node1")
	s.stopSubsystem("node1", "clstrmgrES")
	s.stopSubsystem("node1", "hfdeadman")
	s.typed("node1", "clmgr start resource_group "+group+" --break-glass CONFIRM='"+group+" node2 without-volume'")
	s.complete("node1")
	s.typed("node1", "clmgr stop resource_group "+group+" --break-glass")
	s.startByHand("node1", "does not run on this node")
	s.typed("node1", "startsrc -s hfdeadman && startsrc -s clstrmgrES")
	s.answers("node1")
	// This only reads, because a daemon may stop what runs without a lease.
	tools := "cd $HOLDFAST_ROOT/usr/es/sbin/cluster/utilities && ./cltopinfo | grep " + service + " && ./clshowres | grep " + aixVG
	if out := s.typed("node1", tools); !strings.Contains(out, "has not heard a leader") {
		t.Errorf("the tools do not say that their data is old: %s", out)
	}
	s.judgeStorage()
}

func beginSite(t *testing.T) *site {
	t.Helper()
	if _, err := exec.LookPath("posh"); err != nil {
		t.Skip("posh, which stands in for ksh88, is not installed")
	}
	w := &aixWorld{world: begin(t, setup{nodes: 3, bare: true, noDaemons: true, noAutoBoot: true, system: "aix", commandDir: "/shared/aix/bin",
		notExclusive: "/shared/aix/storage/", allFileSystems: true, files: []string{emulator(t), aixArchive(t)}})}
	w.nodes, w.cfg = w.nodes[:2], fake.Config{Shared: w.SharedPath("aix/storage")}
	ctx, cancel := context.WithCancel(context.Background())
	w.stop = cancel
	t.Cleanup(func() { cancel(); w.nurses.Wait() })
	s := &site{w, &hmc.Console{System: "p10-1", User: "hscroot", Switch: func(node string, on bool) error {
		if on {
			return w.PowerOn(ctx, node)
		}
		return w.PowerOff(ctx, node)
	}}}
	check(t, s.hmc.NewKey(w.SharedPath("hmc.key")))
	check(t, inNetworkOf(w.lookAt("node3").PID, func() error { return s.hmc.Listen(hmcAddress + ":2222") }))
	t.Cleanup(s.hmc.Close)
	check(t, s.hmc.KnownHosts(w.SharedPath("known_hosts"), hmcAddress))
	w.must("node1", "sh", "-c", "cd /shared && gunzip -c packages/holdfast-1.0.*.gz | tar -xf -")
	for i, n := range w.nodes {
		s.hmc.Set(n, hmc.Running)
		check(t, fake.Change(fake.Config{Node: n, Shared: w.cfg.Shared, ODM: w.NodePath(n, "lib", "aix"), Run: filepath.Join(t.TempDir(), n)}, func(x *fake.World) {
			w.furnish(x, i)
			x.Shared.Disks[repositoryPVID] = &fake.Disk{Policy: "no_reserve", Megabytes: 128}
			x.ODM.Disks[fmt.Sprintf("hdisk%d", 3+4*i)] = repositoryPVID // node2's hdisk3 holds the application's data
			x.ODM.Inittab = []string{"rctcpip:23456789:wait:true"}
		}))
		w.nurses.Go(func() { w.nurse(ctx, n) })
		s.powerUp(n)
		s.typed(n, "mkdir -p $HOLDFAST_ROOT/etc && ln -s /var $HOLDFAST_ROOT && ln -s /etc/holdfast $HOLDFAST_ROOT/etc && rm /etc/holdfast/node.yaml")
		s.typed(n, "sh /shared/holdfast-1.0/install.sh install")
		s.typed(n, asOnLinux)
		s.inittab(n)
	}
	w.nurses.Go(func() { w.watchStorage(ctx) })
	return s
}

// typed runs a line as root would type it, and fails the test if it fails. The lab's own programs are not on the search path.
func (s *site) typed(node, line string) string {
	s.t.Helper()
	r := s.try(node, line)
	if r.Code != 0 {
		s.t.Fatalf("%s: %s: status %d\n%s%s", node, line, r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout + r.Stderr
}

func (s *site) try(node, line string) lab.Result {
	s.t.Helper()
	return s.run(node, "env", "HOLDFAST_ROOT="+lparRoot, "PATH="+lparRoot+"/usr/bin:/shared/aix/bin:/usr/bin:/bin", "/bin/sh", "-c", line)
}

// powerUp does what AIX does before it reads the inittab. The link /bin is private to the node, and is recreated at
// each boot.
func (s *site) powerUp(node string) {
	s.t.Helper()
	s.must(node, "/usr/bin/posh", "-c", "test -h /bin && mkdir /ksh88 && ln -s /usr/bin/* /ksh88 && ln -sf /usr/bin/posh /ksh88/sh && ln -sfn /ksh88 /bin")
	s.emulated(node, "cfgmgr")
}

// inittab runs the entries of the node's inittab, as init does.
func (s *site) inittab(node string) {
	s.t.Helper()
	for entry := range strings.Lines(s.emulated(node, "lsitab", "-a")) {
		s.typed(node, strings.TrimPrefix(strings.SplitN(entry, ":", 4)[3], "/usr/bin/"))
	}
	s.answers(node)
}

func (s *site) boot(node string) {
	s.t.Helper()
	s.powerUp(node)
	s.inittab(node)
}

func (s *site) answers(node string) {
	s.t.Helper()
	s.await("the daemon of "+node+" answers", func() string {
		if _, err := s.status(node); err != nil {
			return err.Error()
		}
		return ""
	})
}

func (s *site) stopSubsystem(node, name string) {
	s.t.Helper()
	s.typed(node, "stopsrc -s "+name)
	s.await(name+" has ended", func() string {
		if out := s.typed(node, "lssrc -s "+name); !strings.Contains(out, "inoperative") {
			return out
		}
		return ""
	})
}

// found creates the cluster on hdisk3 of node1, and brings its group online there.
func (s *site) found() {
	t := s.t
	t.Helper()
	const add = "clmgr -o json add cluster shop NODES=node1,node2 ADDRESSES=node1:10.77.1.1/24,node2:10.77.1.2/24 REPOSITORIES="
	policy := func(p string) {
		s.storage("node1", func(x *fake.World) { x.Shared.Disks[repositoryPVID].Policy = p })
	}
	policy("single_path")
	s.expect("a disk with data", s.try("node1", add+"hdisk1"), 1, "belongs to volume group "+aixVG)
	s.expect("a disk that would be reserved", s.try("node1", add+"hdisk3"), 1, "chdev -l hdisk3 -a reserve_policy=no_reserve")
	policy("no_reserve")
	var founded struct{ Tokens []struct{ Token string } }
	r := s.try("node1", add+"hdisk3")
	if err := json.Unmarshal([]byte(r.Stdout), &founded); err != nil || len(founded.Tokens) != 1 {
		t.Fatalf("%v: %+v", err, r)
	}
	s.typed("node1", "clmgr modify cluster PROFILE=careful")
	s.typed("node2", "clmgr join cluster TOKEN="+founded.Tokens[0].Token)
	s.typed("node2", "clmgr -f format repository hdisk3")
	policy("single_path")
	if r := s.try("node1", "clmgr verify cluster"); !strings.Contains(r.Stdout+r.Stderr, "chdev -l hdisk7 -a reserve_policy=no_reserve") {
		t.Errorf("verify does not find the reserve: %+v", r)
	}
	policy("no_reserve")

	for _, object := range []string{
		"fence_device hmc1 AGENT=" + lparRoot + "/opt/holdfast/sbin/fence_hmc NODES=node1,node2 TIMEOUT=60 PARAMS=ip:" + hmcAddress +
			",ipport:2222,managed:p10-1,identity_file:/shared/hmc.key,ssh_options:-oUserKnownHostsFile=/shared/known_hosts",
		"service_ip app_svc ADDRESS=" + service + " NETWORK=net_ether_01",
		"volume_group " + aixVG + " PHYSICAL_VOLUMES=00f6f42a8bd9ee00,00f6f42a8bd9ee01",
		"nfs_export app_exp DIRECTORY=/app CLIENTS=10.77.1.50 OPTIONS=rw",
		"application_controller app AGENT=src:app",
		"resource_group " + group + " NODES=node1,node2 FALLBACK=NFB SERVICE_LABEL=app_svc VOLUME_GROUP=" + aixVG +
			" FILESYSTEM=ALL NFS_EXPORT=app_exp APPLICATIONS=app VG_AUTO_IMPORT=true",
	} {
		s.typed("node1", "clmgr add "+object)
	}
	s.typed("node1", "clmgr online cluster")
	s.onlineOn(group, "node1")
	s.complete("node1")
	if out := s.typed("node1", "clmgr add snapshot first && ls $HOLDFAST_ROOT/usr/es/sbin/cluster/snapshots/ | sed 's/^/listed /'"); !strings.Contains(out, "listed first") {
		t.Errorf("PowerHA's directory does not have the snapshot: %s", out)
	}
}

// startByHand runs the manual script despite the note that node2's crash has left, and then undoes it.
func (s *site) startByHand(node, warning string) {
	s.t.Helper()
	s.storage(node, func(x *fake.World) {
		for _, g := range x.Shared.Groups {
			g.Holder = "node2"
		}
	})
	if out := s.typed(node, manualStart); !strings.Contains(out, warning) {
		s.t.Errorf("the tools do not say %q: %s", warning, out)
	}
	s.typed(node, "umount /app && varyoffvg "+aixVG+" && ifconfig en0 delete "+service)
}
