//go:build linux

package e2e

import (
	_ "embed"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

//go:embed testdata/powerha.sh
var powerHAScript []byte

// The commands of AIX are the emulator's, whose NFS serves nothing.
func TestScriptInPowerHAsWords(t *testing.T) {
	long(t)
	w := bootAIX(t, setup{nodes: 2, noAutoBoot: true}, func(_ *aixWorld, x *fake.World, shift int) {
		for d := range 3 {
			pvid := fmt.Sprintf("00f6f42a8bd9ee1%d", d)
			x.Shared.Disks[pvid] = &fake.Disk{Policy: "no_reserve", Megabytes: []int64{128, 4096, 4096}[d]}
			x.ODM.Disks[fmt.Sprintf("hdisk%d", 2+d+4*shift)] = pvid
		}
		for _, name := range []string{"nfsd", "rpc.mountd"} {
			x.ODM.Subsystems[name] = &fake.Subsystem{Group: "nfs", Path: "/bin/sleep", Args: "3600", Signals: true, Wait: 2}
		}
	})
	check(t, os.WriteFile(w.SharedPath("powerha.sh"), powerHAScript, 0o644))
	part := func(node, name string) string {
		t.Helper()
		return w.must(node, "sh", "-c", `PATH=`+program("")+`:/shared/aix/bin:$PATH sh /shared/powerha.sh "$0" 2>&1`, name)
	}
	for _, n := range w.nodes {
		(&site{aixWorld: w}).answers(n)
		part(n, "prepare")
	}
	w.clmgr("node2", "join", "cluster", "TOKEN="+regexp.MustCompile(`holdfast-join-[\w.-]+`).FindString(part("node1", "create")))
	for _, step := range [][2]string{{"node1", "start"}, {"node1", "storage"}, {"node1", "build"}, {"node1", "move"},
		{"node2", "change"}, {"node2", "sites"}, {"node2", "mistakes"}, {"node2", "pause"}, {"node2", "shrink"}, {"node1", "borrow"},
		{"node1", "listed"}, {"node2", "hold"},
		{"node1", "elsewhere"}, {"node2", "release"}, {"node1", "remove"}, {"node2", "nothing"}, {"node1", "leave"}, {"node2", "leave"}} {
		t.Log(part(step[0], step[1]))
	}
	w.judgeStorage()
}

//go:embed testdata/modules.sh
var modulesScript []byte

func TestCallsOfPowerHAsAnsibleModules(t *testing.T) {
	long(t)
	w := bootAIX(t, setup{nodes: 2, noAutoBoot: true, fence: true}, func(_ *aixWorld, x *fake.World, _ int) {
		for d, megabytes := range []int64{128, 16384, 4096, 4096} {
			pvid := fmt.Sprintf("00f6f42a8bd9ee1%d", d)
			x.Shared.Disks[pvid] = &fake.Disk{Policy: "no_reserve", Megabytes: megabytes}
			x.ODM.Disks[fmt.Sprintf("hdisk%d", 2+d)] = pvid
		}
	})
	check(t, os.WriteFile(w.SharedPath("modules.sh"), modulesScript, 0o644))
	part := func(name string) string {
		t.Helper()
		return w.must("node1", "sh", "-c", `PATH=`+program("")+`:/shared/aix/bin:$PATH sh /shared/modules.sh "$0" 2>&1`, name)
	}
	for _, n := range w.nodes {
		(&site{aixWorld: w}).answers(n)
		w.emulated(n, "cfgmgr")
	}
	w.clmgr("node2", "join", "cluster", "TOKEN="+regexp.MustCompile(`holdfast-join-[\w.-]+`).FindString(part("create")))
	w.clmgr("node1", "add", "fence_device", "power", "AGENT="+program("fence_cllab"), "NODES=node1,node2", "TIMEOUT=10")
	for name := range strings.FieldsSeq("build unmanage volumes again facts format again collect facts rooms facts") {
		part(name)
	}
	w.judgeStorage()
}
