package cli

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// startOutpost runs clmgr start nim_outpost until the test ends, and returns its address.
func startOutpost(t *testing.T, l *lab) string {
	out, in := io.Pipe()
	ended := make(chan int)
	go func() {
		env := session.Env{Name: "clmgr", Stdout: in, Stderr: in, LogDir: l.logs,
			Getenv: func(string) string { return "" }}
		status := Main(t.Context(), env, []string{"start", "nim_outpost", "ADDRESS=127.0.0.1:0"})
		in.Close()
		ended <- status
	}()
	t.Cleanup(func() {
		if status := <-ended; status != exit.OK {
			t.Errorf("the outpost ends with status %d", status)
		}
	})
	line, _ := bufio.NewReader(out).ReadString('\n')
	go func() { _, _ = io.Copy(io.Discard, out) }()
	_, address, ok := strings.Cut(line, "address=")
	if !ok {
		t.Fatal(line)
	}
	return strings.TrimSpace(address)
}

// becomePeer starts the outpost on the emulated master. From then on clmgr runs on node1, which has no NIM.
func becomePeer(t *testing.T, l *lab, rights string) (onMaster func(line string, status int, words ...string)) {
	master, node := nimOptions, nimOptions
	node.CommandDir, node.Root = t.TempDir(), t.TempDir()
	words := strings.Fields(nimSays(t, l, "add nim_peer node1 ADDRESS="+startOutpost(t, l)+" "+rights, exit.OK))
	nimOptions = node
	env := session.Env{Name: "clmgr", Stdin: strings.NewReader(words[len(words)-1] + "\n")}
	if got := l.call(t.Context(), env, "join", "nim_outpost"); got.status != exit.OK {
		t.Fatalf("%+v", got)
	}
	return func(line string, status int, words ...string) {
		t.Helper()
		nimOptions = master
		nimSays(t, l, line, status, words...)
		nimOptions = node
	}
}

func TestNIMFromANode(t *testing.T) {
	l, _ := nimLab(t, nil)
	dir, iso, image := nimOptions.Root, nimFile(t, "a.iso", nimMedia), nimFile(t, "sysb", "mksysb 7300-01-01-2246")
	onMaster := becomePeer(t, l, "")
	nimSays(t, l, "verify nim", exit.Failed, "node1: nimesis", "from node1: it is not a NIM client", "on 2 nodes")
	nimSays(t, l, "query nim_resource", exit.OK, "aix730202spot")
	nimSays(t, l, "clear nim_client aix02", exit.Failed, "clmgr modify nim_peer node1 CLIENTS=aix02")
	nimSays(t, l, "add nim_peer node2", exit.Failed, "on the NIM master")

	onMaster("add nim_peer node1", exit.Incorrect, "a peer already")
	onMaster("add nim_peer node2 ADDRESS=nim", exit.Incorrect, "a host and a port")
	onMaster("modify nim_peer node1 DIRECTORIES=/", exit.Incorrect)
	onMaster("modify nim_peer node1", exit.Missing)
	onMaster("modify nim_peer node2 RESOURCES=yes", exit.NotFound)
	onMaster("modify nim_peer node1 RESOURCES=yes CLIENTS=aix01,aix02 DIRECTORIES="+dir, exit.OK)
	onMaster("query nim_peer", exit.OK, "joined", "aix01,aix02")

	nimSays(t, l, "add nim_resource new FROM="+iso+" LOCATION="+dir, exit.OK, "SPOT new_spot of level 7300-02-00")
	nimSays(t, l, "modify nim_resource new_spot LPP_SOURCE=new COMMENTS=ours", exit.OK)
	nimSays(t, l, "add nim_resource sysb TYPE=mksysb LOCATION="+image, exit.OK)
	nimSays(t, l, "-f delete nim_client aix02", exit.OK)
	nimSays(t, l, "clear nim_client aix02", exit.NotFound)
	nimSays(t, l, "add nim_client aix02", exit.OK)
	nimSays(t, l, "update nim_client aix01 LPP_SOURCE=new", exit.Dependency, "rg1 is ONLINE")
	nimSays(t, l, "update nim_client aix02 LPP_SOURCE=new MEMBER=no", exit.OK)
	nimSays(t, l, "-f install nim_client aix02 IMAGE=sysb BOSINST_DATA=bid MEMBER=no", exit.OK, "new_spot")
	nimSays(t, l, "clear nim_client aix02", exit.OK)
	nimSays(t, l, "-f delete nim_resource sysb FILES=yes", exit.Incorrect, "never deletes images")
	nimSays(t, l, "-f delete nim_resource sysb", exit.OK)
	if _, err := os.Stat(filepath.Join(dir, "sysb")); err != nil {
		t.Error(err)
	}

	onMaster("delete nim_peer node1", exit.OK)
	nimSays(t, l, "query nim_client", exit.Failed, "clmgr add nim_peer")
	nimSays(t, l, "-f leave nim_outpost", exit.OK)
	nimSays(t, l, "query nim_client", exit.Failed, "neither a NIM master")
}
