package inspect

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// unpacked reads an archive.
func unpacked(t testing.TB, b []byte) map[string]string {
	t.Helper()
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		out[h.Name] = string(text)
	}
}

// fetch downloads a node's archive part by part.
func fetch(t testing.TB, a *Host, id string) []byte {
	t.Helper()
	var out []byte
	for {
		p, err := a.CollectLogs(t.Context(), api.LogsRequest{ID: id, Offset: int64(len(out))})
		if err != nil {
			t.Fatal(err)
		}
		if out = append(out, p.Data...); int64(len(out)) >= p.Size {
			return out
		}
		if len(p.Data) == 0 {
			t.Fatal("a part is empty")
		}
	}
}

func writeAll(t testing.TB, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// The archive of a node that is not (or no longer) in a cluster contains its logs, the tails of long logs, and system
// information. It contains no secrets: no password, and no line of the identity's keys, even if a log has one.
func TestLogArchiveContainsNoSecrets(t *testing.T) {
	dir := t.TempDir()
	a := &Host{Node: &config.Node{Name: "n1", StateDir: filepath.Join(dir, "lib"), LogDir: filepath.Join(dir, "log")}, Version: "1.2",
		NodeFile: filepath.Join(dir, "node.yaml"), IdentityDir: filepath.Join(dir, "lib", "identity"), Log: slog.New(slog.DiscardHandler), Metrics: http.NotFoundHandler()}
	if err := os.MkdirAll(a.Node.StateDir, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := identity.NewCluster(a.IdentityDir, "c", "n1"); err != nil {
		t.Fatal(err)
	}
	var secrets []string
	for _, name := range []string{"ca-key.pem", "node-key.pem", "gossip.key"} {
		text, err := os.ReadFile(filepath.Join(a.IdentityDir, name))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); !strings.HasPrefix(line, "-----") {
				secrets = append(secrets, line)
			}
		}
	}
	token, _ := identity.NewToken("c", "11111111-2222-4333-8444-555555555555", identity.Fingerprint{}, []string{"h:1"}, "n2")
	secrets = append(secrets, token)
	long := strings.Repeat("a line that is not new\n", 400_000) + "the newest line\n"
	writeAll(t, dir, map[string]string{
		"node.yaml":              "name: n1\nport: 6191\n",
		"log/adm/cluster.log":    "Nov 22 something happened\n",
		"log/log/hacmp.out":      "fence_ipmi --password Tr0ub4dor --ip 1\n" + strings.Join(secrets, "\nseen: ") + "\n",
		"log/log/clstrmgr.debug": long,
		"log/log/old.gz":         "\x1f\x8b",
	})
	if err := os.Symlink("/etc/shadow", filepath.Join(dir, "log", "link")); err != nil {
		t.Fatal(err)
	}
	raw := fetch(t, a, "0123456789abcdef")
	files := unpacked(t, raw)
	for name, text := range files {
		for _, s := range append(secrets, "Tr0ub4dor") {
			if strings.Contains(text, s) {
				t.Errorf("%s has the secret %.20q...", name, s)
			}
		}
	}
	var index api.LogsIndex
	if err := json.Unmarshal([]byte(files["INDEX.json"]), &index); err != nil {
		t.Fatal(err)
	}
	entries := map[string]api.LogsEntry{}
	for _, e := range index.Entries {
		entries[e.Name] = e
		if text, ok := files[e.Name]; ok == (e.Error != "") || int64(len(text)) != e.Bytes {
			t.Errorf("the index says %+v, and the archive has %d bytes (%v)", e, len(text), ok)
		}
	}
	if index.Node != "n1" || index.Version != "1.2" || index.Masked < len(secrets) || len(index.LeftOut) == 0 {
		t.Errorf("the index: %+v", index)
	}
	if files["logs/adm/cluster.log"] != "Nov 22 something happened\n" || !strings.Contains(files["logs/log/hacmp.out"], "--password *** --ip 1\n") ||
		!strings.Contains(files["node.yaml"], "6191") || files["stacks.txt"] == "" {
		t.Errorf("the files: %.300q %.200q", files["logs/adm/cluster.log"], files["logs/log/hacmp.out"])
	}
	cut := files["logs/log/clstrmgr.debug"]
	if e := entries["logs/log/clstrmgr.debug"]; e.Of != int64(len(long)) || e.Bytes > api.MaxLogsFile || !strings.HasPrefix(cut, "a line") || !strings.HasSuffix(cut, "the newest line\n") {
		t.Errorf("a long log: %+v, %.40q", e, cut)
	}
	if entries["logs/log/old.gz"].Error == "" || files["logs/link"] != "" || entries["metrics.txt"].Error == "" {
		t.Errorf("%+v %+v %q", entries["logs/log/old.gz"], entries["metrics.txt"], files["logs/link"])
	}

	if _, err := a.CollectLogs(t.Context(), api.LogsRequest{ID: "0123456789abcdef", Offset: 5}); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("an archive that was given out is kept: %v", err)
	}
	if _, err := a.CollectLogs(t.Context(), api.LogsRequest{ID: "0123456789abcdef", Node: "n2"}); api.CodeOf(err) != api.CodeNotConfigured {
		t.Errorf("another node's logs, where there is no cluster: %v", err)
	}
	if left, _ := filepath.Glob(filepath.Join(a.Node.StateDir, ".logs-*")); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
}

// Only one archive exists at a time. A request with another ID replaces it only when it is not being built.
func TestLogsAreBounded(t *testing.T) {
	dir := t.TempDir()
	a := &Host{Node: &config.Node{Name: "n1", StateDir: dir, LogDir: filepath.Join(dir, "log")}, IdentityDir: filepath.Join(dir, "identity"),
		Log: slog.New(slog.DiscardHandler), Metrics: http.NotFoundHandler()}
	files := map[string]string{}
	for _, x := range "abcdefghijklmnop" {
		files["log/"+string(x)] = strings.Repeat(strings.Repeat("x", 127)+"\n", api.MaxLogsFile/128)
	}
	writeAll(t, dir, files)
	var index api.LogsIndex
	if err := json.Unmarshal([]byte(unpacked(t, fetch(t, a, "0123456789abcdef"))["INDEX.json"]), &index); err != nil {
		t.Fatal(err)
	}
	var total int64
	refused := 0
	for _, e := range index.Entries {
		total += e.Bytes
		if strings.HasPrefix(e.Name, "logs/") && e.Error != "" {
			refused++
		}
	}
	if total > api.MaxLogs+1<<20 || refused == 0 {
		t.Errorf("%d bytes, %d files left out", total, refused)
	}
	a.logs.mu.Lock()
	_, err := a.CollectLogs(t.Context(), api.LogsRequest{ID: "0123456789abcdef"})
	a.logs.mu.Unlock()
	if api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("a second one beside the first: %v", err)
	}
}
