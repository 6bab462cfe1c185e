//go:build linux

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// asOnLinux adds the settings that only a Linux machine needs to the installed node file.
const asOnLinux = "sed -i '/^deadman:/,$d' /etc/holdfast/node.yaml && " +
	"echo 'system: aix\ncommand_dir: /shared/aix/bin\ndeadman: {backend: lab, device: /var/run/holdfast/watchdog.sock}' >>/etc/holdfast/node.yaml"

const (
	onLPAR  = "PATH=/shared/aix/bin:$PATH HOLDFAST_ROOT=/shared/lpar; export PATH HOLDFAST_ROOT; "
	oneLPAR = `name: one
nodes: [{name: node1, addresses: {lan: 10.77.1.1/24}}]
networks: [{name: lan}]
application_controllers: [{name: app, agent: "src:app"}]
resource_groups: [{name: rg, nodes: [node1], applications: [app]}]
`
)

// kornShell returns the installed shell that is most like that of AIX.
func kornShell() string {
	for _, ksh := range []string{"posh", "ksh93", "mksh"} {
		if _, err := exec.LookPath(ksh); err == nil {
			return ksh
		}
	}
	return "sh"
}

// bareLPAR starts node1 with the emulator and without Holdfast. at runs a line of shell there.
func bareLPAR(t *testing.T) (w *world, at func(line string) string) {
	t.Helper()
	w = begin(t, setup{nodes: 1, bare: true, noDaemons: true, noWatch: true, system: "aix", commandDir: "/shared/aix/bin", files: []string{emulator(t), aixArchive(t)}})
	const node = "node1"
	check(t, fake.Change(fake.Config{Node: node, Shared: w.SharedPath("aix/storage"), ODM: w.NodePath(node, "lib", "aix"), Run: filepath.Join(t.TempDir(), node)},
		func(x *fake.World) {
			x.ODM.Inittab = []string{"rctcpip:23456789:wait:/etc/rc.tcpip"}
			x.ODM.Subsystems["app"] = &fake.Subsystem{Path: "/bin/sleep", Args: "3600", Signals: true, Wait: 2}
		}))
	a := &aixWorld{world: w}
	a.nurses.Go(func() { a.nurse(t.Context(), node) })
	t.Cleanup(a.nurses.Wait)
	at = func(line string) string {
		t.Helper()
		return w.must(node, "sh", "-c", onLPAR+line+" 2>&1")
	}
	at("mkdir -p /shared/lpar/etc && ln -s /var /shared/lpar && ln -s /etc/holdfast /shared/lpar/etc && rm /etc/holdfast/node.yaml")
	return w, at
}

// cllab exec stands in for ssh. The programs print a commit as their version, so a larger number is an upgrade.
func TestAnsibleOnAIX(t *testing.T) {
	long(t)
	c := bareController(t)
	w, at := bareLPAR(t)
	const newer = "100000000.0"
	must(t, "sh", "-ec", `mkdir "$2"; cp "$1"/holdfast-1.0.*.gz "$2/holdfast-$3.aix.ppc64.tar.gz"`, "sh", w.SharedPath("packages"), c.path("dist"), newer)
	c.write("ssh", "#!/bin/sh\nfor line; do :; done\nHOLDFAST_LAB_DIR="+filepath.Dir(w.Dir)+" exec "+filepath.Join(*binDir, "cllab")+
		" --name "+filepath.Base(w.Dir)+" exec node1 -- sh -c '"+onLPAR+`'"$line"`+"\n")
	check(t, os.Chmod(c.path("ssh"), 0o700))
	c.write("inventory.ini", "node1 ansible_ssh_executable=./ssh ansible_shell_executable=/usr/bin/"+kornShell()+" holdfast_packages=dist\n")
	c.write("cluster.yaml", oneLPAR)
	const play = `- {hosts: all, gather_facts: false, tasks: [{import_role: {name: holdfast.ha.cluster, tasks_from: %s}}], vars: {holdfast_cluster: "{{ lookup('file', 'cluster.yaml') }}"}}`
	c.write("install.yml", fmt.Sprintf(play, "install"))
	c.write("site.yml", fmt.Sprintf(play, "main"))

	c.play("install.yml")
	at(asOnLinux)
	c.play("site.yml")
	c.idle("site.yml")
	running := func(name string) string { return regexp.MustCompile(`\d+ +active`).FindString(at("lssrc -s " + name)) }
	app, daemon := running("app"), running("clstrmgrES")
	c.play("site.yml", "-e", "holdfast_version="+newer)
	if app == "" || running("app") != app || running("clstrmgrES") == daemon || running("clstrmgrES") == "" {
		t.Errorf("the application was %s and is %s; the daemon was %s and is %s", app, running("app"), daemon, running("clstrmgrES"))
	}
}

// An administrator unpacks the AIX archive on an LPAR, runs install.sh, follows its instructions, and gets a working
// node. The programs are built for Linux, and there are three substitutes: the emulator of AIX's commands, a root below
// /shared for the directories that the machine's nodes share (/opt, /usr), and the lab's reset in place of AIX's halt.
func TestInstallAIXNodeFromPackage(t *testing.T) {
	const node = "node1"
	shell := kornShell()
	w, at := bareLPAR(t)
	at("cd /shared && gunzip -c packages/holdfast-1.0.*.gz | tar -xf -")
	said := at(shell + " /shared/holdfast-1.0/install.sh install")
	t.Log(said)
	at(asOnLinux)
	for _, typed := range []string{`has what a node needs: (.*)`, `start with: (.*)`} {
		m := regexp.MustCompile(typed).FindStringSubmatch(said)
		if m == nil {
			t.Fatalf("install.sh does not say %q", typed)
		}
		t.Log(m[1], at(m[1]))
	}
	w.await("the daemon answers", func() string {
		if out := w.run(node, "clmgr", "query", "cluster"); strings.Contains(out.Stderr+out.Stdout, "socket") {
			return out.Stderr
		}
		return ""
	})
	check(t, os.WriteFile(w.SharedPath("cluster.yaml"), []byte(oneLPAR), 0o644))
	w.clmgr(node, "add", "cluster", "FILE=/shared/cluster.yaml")
	w.clmgr(node, "online", "cluster")
	w.await("it is a node", func() string {
		out := at("/shared/lpar/usr/es/sbin/cluster/utilities/clmgr -c -S -a STATE query node " + node)
		return strings.TrimPrefix(strings.TrimSpace(out), "NORMAL")
	})
	if out := at("lssrc -g cluster"); !regexp.MustCompile(`clstrmgrES +cluster +\d+ +active`).MatchString(out) {
		t.Errorf("scripts for PowerHA find no cluster manager: %s", out)
	}
	if out := w.must(node, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "clRGinfo"); strings.Contains(out, "denied") {
		t.Errorf("an ordinary user: %s", out)
	}

	// Upgrade while the group runs.
	online := func() string {
		if out := w.run(node, "clRGinfo", "-s").Stdout; !strings.Contains(out, "rg:ONLINE:") {
			return out
		}
		return ""
	}
	w.await("the group is online", online)
	running := func(name string) string { return regexp.MustCompile(`\d+ +active`).FindString(at("lssrc -s " + name)) }
	app, daemon := running("app"), running("clstrmgrES")
	m := regexp.MustCompile(`keep running: (.*restart)`).FindStringSubmatch(at(shell + " /shared/holdfast-1.0/install.sh install"))
	if m == nil {
		t.Fatal("install.sh does not say how the new daemon takes over")
	}
	t.Log(at(shell + " " + m[1]))
	w.await("the group is still online", online)
	if running("app") != app || running("clstrmgrES") == daemon || running("clstrmgrES") == "" {
		t.Errorf("the application was %s and is %s; the daemon was %s and is %s", app, running("app"), daemon, running("clstrmgrES"))
	}

	// An active node refuses to be uninstalled.
	if out := at("! " + shell + " /shared/lpar/opt/holdfast/install.sh remove"); !strings.Contains(out, "clmgr offline node node1") {
		t.Errorf("the removal of a node that works: %s", out)
	}
	w.clmgr(node, "offline", "node", node)
	t.Log(at(shell + " /shared/lpar/opt/holdfast/install.sh remove"))
	if out := at("lssrc -g cluster; find /shared/lpar/ -type f"); strings.Contains(out, "clstrmgr") {
		t.Errorf("after the removal: %s", out)
	}
}

// aixArchive builds archives of the programs under test, as `make packages FORMATS=aix` does for the AIX programs.
func aixArchive(t *testing.T) string {
	t.Helper()
	bin, out := t.TempDir(), filepath.Join(t.TempDir(), "packages")
	for _, p := range []string{"clmgr", "clstat", "clstrmgrd", "clworker", "clsnmp", "fence_powervs"} {
		must(t, "cp", filepath.Join(*binDir, p), bin)
	}
	check(t, os.WriteFile(filepath.Join(bin, "cldeadman"), []byte("#!/bin/sh\n# --backend halt --socket PATH\nexec "+program("cllab")+" on-linux "+program("cldeadman")+
		" --backend lab-process --device /var/run/holdfast/watchdog.sock --socket \"$4\"\n"), 0o755)) //nolint:gosec // a program
	pack := exec.CommandContext(t.Context(), "../../deploy/package/aix.sh", bin, out, "1.0")
	pack.Env = append(os.Environ(), "LINKS=clRGinfo lscluster cltopinfo clshowres", "GZIP_LEVEL=1")
	if text, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return out
}
