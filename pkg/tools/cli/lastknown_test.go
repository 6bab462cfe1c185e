package cli

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// stoppedNode creates a node whose daemon is not running, and a tool call on it.
func stoppedNode(t *testing.T, name string, flags map[rune]string) (*clutils.ToolCall, *syncBuffer, *syncBuffer, string) {
	t.Helper()
	dir := t.TempDir()
	nodeFile := filepath.Join(dir, "node.yaml")
	if err := os.WriteFile(nodeFile, []byte("name: node1\nstate_dir: "+dir+"\nrun_dir: "+dir+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, errors := &syncBuffer{}, &syncBuffer{}
	env := session.Env{Stdout: out, Stderr: errors, Location: time.UTC, Getenv: func(k string) string {
		if k == api.SocketEnv {
			return filepath.Join(dir, "clstrmgrd.sock")
		}
		return ""
	}}.Filled()
	call := &clutils.ToolCall{Name: name, Flags: flags, Session: session.New(env, &session.Command{Options: map[string]string{}})}
	t.Cleanup(call.Client.Close)
	return call, out, errors, nodeFile
}

func know(t *testing.T, nodeFile string) {
	t.Helper()
	d, err := config.DecodeCluster("test", []byte(twoGroups))
	if err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(struct {
		clutils.LastKnown
		Node string `json:"node"` // read only by the daemon
	}{clutils.LastKnown{Format: 1, Written: time.Now().Add(-75 * time.Minute), Version: 7, Definition: d}, "node1"})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(nodeFile), "last-known.json"), b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// The tools show the definition and its age without a daemon, because emergency start scripts need it.
func TestToolsWithoutDaemon(t *testing.T) {
	for name, want := range map[string]string{
		"cltopinfo": "                svc1            10.1.1.10", "cllsif": "svc1                service    net1", "clshowres": "Volume Groups",
		"cllsfs": "rg1             /data", "cllsnode": "NODE node2:", "cllsserv": "/ha/start",
	} {
		x := clutils.Tools[strings.ToLower(name)]
		call, out, errors, nodeFile := stoppedNode(t, name, nil)
		know(t, nodeFile)
		_, err := call.Client.Status(t.Context())
		if err == nil || !x.Defined {
			t.Fatalf("%s: %v, %v", name, err, x.Defined)
		}
		if err := call.WithoutDaemon(err, nodeFile); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := x.Run(t.Context(), call); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
		if e := errors.String(); !strings.Contains(e, "does not run on this node") || !strings.Contains(e, "1 h 15 min ago (version 7)") {
			t.Errorf("%s does not say how old this is: %s", name, e)
		}
	}
}

// A node that has booted alone has a daemon, which has no definition until it hears from a leader.
func TestToolsWithoutLeader(t *testing.T) {
	call, out, errors, nodeFile := stoppedNode(t, "clshowres", nil)
	know(t, nodeFile)
	backend := servertest.New(api.Status{})
	backend.Own = []api.Answer{api.CallDefinition.Of(func(context.Context, api.DefinitionQuery) (api.Definition, error) {
		return api.Definition{}, api.Errorf(api.CodeUnavailable, "this node has not received the definition yet")
	})}
	s, err := apiserver.New(apiserver.Config{Backend: backend, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	listener, err := apiserver.ListenLocal(filepath.Join(filepath.Dir(nodeFile), "clstrmgrd.sock"), apiserver.Access{})
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.ServeLocal(listener) }()
	tool := clutils.Tools["clshowres"]
	tool.NodeFile = nodeFile
	if status := tool.Main(t.Context(), call.Env, nil); status != 0 || !strings.Contains(out.String(), "Volume Groups") ||
		!strings.Contains(errors.String(), "has not heard from the cluster's leader") {
		t.Errorf("status %d\n%s%s", status, out, errors)
	}
}

func TestToolsWithoutDaemonOrStoredDefinition(t *testing.T) {
	call, _, _, nodeFile := stoppedNode(t, "cltopinfo", nil)
	_, away := call.Client.Status(t.Context())
	if err := call.WithoutDaemon(away, nodeFile); err == nil || !strings.Contains(err.Error(), "no stored definition") {
		t.Errorf("without a file: %v", err)
	}
	known := filepath.Join(filepath.Dir(nodeFile), "last-known.json")
	for text, want := range map[string]string{`{"format":1,"defin`: "could not read", `{"format":2}`: "has the format 2"} {
		if err := os.WriteFile(known, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := call.WithoutDaemon(away, nodeFile); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
	// The run directory may be reached by a link.
	know(t, nodeFile)
	link := filepath.Join(t.TempDir(), "run")
	if err := os.Symlink(filepath.Dir(nodeFile), link); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(nodeFile, []byte("state_dir: "+filepath.Dir(nodeFile)+"\nrun_dir: "+link+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := call.WithoutDaemon(away, nodeFile); err != nil || call.Def == nil {
		t.Errorf("by a link: %v", err)
	}
	call.Def = nil
	// A daemon other than this node's was asked, and it may belong to another cluster.
	if err := os.WriteFile(nodeFile, []byte("state_dir: "+filepath.Dir(nodeFile)+"\nrun_dir: /run/other\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := call.WithoutDaemon(away, nodeFile); err == nil || call.Def != (*cluster.Definition)(nil) {
		t.Errorf("another daemon's cluster is shown: %v", err)
	}
}

func TestClRGinfoWithoutDaemon(t *testing.T) {
	l := newLab(t)
	l.socket += "-not-there"
	got := l.call(t.Context(), session.Env{Name: "clRGinfo"}, "-s")
	if got.status == 0 || got.out != "" || !strings.Contains(got.errors, "Cluster IPC error") || !strings.Contains(got.errors, "ST_INIT") {
		t.Errorf("%+v", got)
	}
	if got := l.call(t.Context(), session.Env{Name: "lssrc"}, "-s", "clstrmgrES"); got.status != 0 || !strings.Contains(got.out, "inoperative") {
		t.Errorf("%+v", got)
	}
	if got := l.call(t.Context(), session.Env{Name: "lssrc"}, "-ls", "clstrmgrES"); got.status != 1 || !strings.Contains(got.errors, "0513-036") {
		t.Errorf("%+v", got)
	}
	if got := l.call(t.Context(), session.Env{Name: "clshowsrv"}, "-v"); got.status != 0 || !strings.Contains(got.out, `"OFFLINE" ("ST_INIT")`) {
		t.Errorf("%+v", got)
	}
}
