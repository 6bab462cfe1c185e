package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// packed returns a node's archive.
func packed(t *testing.T, files ...[2]string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	for _, f := range files {
		if err := w.WriteHeader(&tar.Header{Name: f[0], Mode: 0o600, Size: int64(len(f[1]))}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, f[1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Close(), z.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func unpack(t *testing.T, path string) map[string]string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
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
		text, _ := io.ReadAll(r)
		_, name, _ := strings.Cut(h.Name, "/")
		out[name] = string(text)
	}
}

// The nodes that answer go into one archive. The others are reported in the archive, the message and the exit status.
// Nothing is taken from a node that sends invalid entries.
func TestCollectLogs(t *testing.T) {
	index := [2]string{"INDEX.json", `{"node":"x","masked":3}`}
	archives := map[string][]byte{"node1": packed(t, [2]string{"logs/a.log", strings.Repeat("x", 3*api.LogsChunk)}, index), "node2": packed(t, [2]string{"logs/b.log", "b"}, index)}
	for _, tc := range []struct {
		name, args string
		node3      []byte // nil if it does not answer
		status     int
		want       string
	}{
		{"all", "", packed(t, index), 0, "node1: 2 files, 3 secrets masked\nnode2: 2 files, 3 secrets masked\nnode3: 1 files, 3 secrets masked\n"},
		{"two", "NODES=node2,node1", nil, 0, "node2: 2 files, 3 secrets masked\nnode1: 2 files"},
		{"one is silent", "", nil, 1, "does not contain the logs of 1 of 3 nodes:\nERROR: node3: no answer in time"},
		{"one leads out", "", packed(t, [2]string{"../../etc/passwd", "x"}, index), 1, `node3: its archive contains an unexpected file "../../etc/passwd"`},
		{"one is cut off", "", packed(t, [2]string{"a", "x"}), 1, "node3: its archive is incomplete"},
		{"one sends garbage", "", []byte("garbage"), 1, "node3: could not read its archive"},
		{"one says nothing", "", []byte{}, 1, "node3: could not read its archive"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l, dir := newLab(t), t.TempDir()
			l.backend.OnLogs = func(r api.LogsRequest) (api.LogsPart, error) {
				b, ok := archives[r.Node]
				if !ok && tc.node3 != nil {
					b, ok = tc.node3, true
				}
				if !ok {
					return api.LogsPart{}, api.Errorf(api.CodeUnavailable, "no answer in time")
				}
				return api.LogsPart{Node: r.Node, Size: int64(len(b)), Offset: r.Offset, Data: b[r.Offset:min(int64(len(b)), r.Offset+100)]}, nil
			}
			got := l.run(append([]string{"manage", "logs", "collect", "DIRECTORY=" + dir}, strings.Fields(tc.args)...)...)
			if got.status != tc.status || !strings.Contains(got.out+got.errors, tc.want) {
				t.Fatalf("%d %s%s", got.status, got.out, got.errors)
			}
			list, _ := filepath.Glob(filepath.Join(dir, "*"))
			if len(list) != 1 {
				t.Fatalf("files: %v", list)
			}
			if fi, err := os.Stat(list[0]); err != nil || fi.Mode().Perm() != 0o600 {
				t.Errorf("%v %v", fi.Mode(), err)
			}
			files := unpack(t, list[0])
			if files["node2/logs/b.log"] != "b" || len(files["node1/logs/a.log"]) != 3*api.LogsChunk {
				t.Errorf("%d files", len(files))
			}
			for name := range files {
				if strings.Contains(name, "passwd") {
					t.Errorf("%s is in it", name)
				}
			}
			var sum cspoc.Collected
			if err := json.Unmarshal([]byte(files["SUMMARY.json"]), &sum); err != nil || len(sum.Missing()) != tc.status {
				t.Errorf("%v: %+v", err, sum)
			}
		})
	}
}

func TestCollectLogsRefuses(t *testing.T) {
	l := newLab(t)
	dir := t.TempDir()
	for args, tc := range map[string]struct {
		status int
		want   string
	}{
		"manage logs":                                 {exit.Missing, "needs a name"},
		"manage logs send":                            {exit.Incorrect, "usage: clmgr manage"},
		"manage logs collect NODES=nodex":             {exit.NotFound, `no node "nodex"`},
		"manage logs collect NODES=":                  {exit.Missing, "name at least one node"},
		"manage logs collect DIRECTORY=" + dir + "/x": {exit.NotFound, "nothing was collected"},
	} {
		if got := l.run(strings.Fields(args)...); got.status != tc.status || !strings.Contains(got.errors, tc.want) {
			t.Errorf("%s: %d %s", args, got.status, got.errors)
		}
	}
	l.backend.OnLogs = func(api.LogsRequest) (api.LogsPart, error) {
		return api.LogsPart{}, api.Errorf(api.CodeUnavailable, "no answer in time")
	}
	if got := l.run("manage", "logs", "collect", "DIRECTORY="+dir); got.status != exit.Failed || !strings.Contains(got.errors, "there is no archive:\nERROR: node1: no "+
		"answer in time") {
		t.Errorf("%d %s", got.status, got.errors)
	}
	if left, _ := os.ReadDir(dir); len(left) != 0 {
		t.Errorf("files are left: %v", left)
	}
	// PowerHA's own attribute changes nothing.
	l.backend.OnLogs = func(r api.LogsRequest) (api.LogsPart, error) {
		b := packed(t, [2]string{"INDEX.json", "{}"})
		return api.LogsPart{Node: r.Node, Size: int64(len(b)), Data: b}, nil
	}
	if got := l.run("manage", "logs", "collect", "RSCT_LOGS=yes", "DIRECTORY="+dir); got.status != 0 || !strings.Contains(got.errors, "there is no RSCT") {
		t.Errorf("%d %s", got.status, got.errors)
	}
}
