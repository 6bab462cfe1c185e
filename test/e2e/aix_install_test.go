//go:build linux

package e2e

import (
	"context"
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

// An administrator unpacks the AIX archive on an LPAR, runs install.sh, follows its instructions, and gets a working
// node. The programs are built for Linux, and there are three substitutes: the emulator of AIX's commands, a root below
// /shared for the directories that the machine's nodes share (/opt, /usr), and the lab's reset in place of AIX's halt.
func TestInstallAIXNodeFromPackage(t *testing.T) {
	shell := "sh"
	for _, ksh := range []string{"mksh", "ksh93", "posh"} {
		if _, err := exec.LookPath(ksh); err == nil {
			shell = ksh
		}
	}
	w := begin(t, setup{nodes: 1, bare: true, noDaemons: true, noWatch: true, system: "aix", commandDir: "/shared/aix/bin", files: []string{emulator(t), aixArchive(t)}})
	const node = "node1"
	check(t, fake.Change(fake.Config{Node: node, Shared: w.SharedPath("aix/storage"), ODM: w.NodePath(node, "lib", "aix"), Run: filepath.Join(t.TempDir(), node)},
		func(x *fake.World) {
			x.ODM.Inittab = []string{"rctcpip:23456789:wait:/etc/rc.tcpip"}
			x.ODM.Subsystems["app"] = &fake.Subsystem{Path: "/bin/sleep", Args: "3600", Signals: true, Wait: 2}
		}))
	a := &aixWorld{world: w}
	ctx, cancel := context.WithCancel(t.Context())
	a.nurses.Go(func() { a.nurse(ctx, node) })
	defer func() { cancel(); a.nurses.Wait() }()

	at := func(line string) string {
		t.Helper()
		return w.must(node, "sh", "-c", "PATH=/shared/aix/bin:$PATH HOLDFAST_ROOT=/shared/lpar; export PATH HOLDFAST_ROOT; "+line+" 2>&1")
	}
	at("mkdir -p /shared/lpar/etc && ln -s /var /shared/lpar && ln -s /etc/holdfast /shared/lpar/etc && rm /etc/holdfast/node.yaml && cd /shared && gunzip -c packages/holdfast-1.0.*.gz | tar -xf -")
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
	check(t, os.WriteFile(w.SharedPath("cluster.yaml"), []byte("name: one\nnodes: [{name: node1, addresses: {lan: 10.77.1.1/24}}]\nnetworks: [{name: lan}]\n"+
		"application_controllers: [{name: app, agent: \"src:app\"}]\nresource_groups: [{name: rg, nodes: [node1], applications: [app]}]\n"), 0o644))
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
