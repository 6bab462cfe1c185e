package durable_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

type record struct {
	Node  string `json:"node"`
	Count int    `json:"count,omitempty"`
}

func TestWriteReplacesTheWholeFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	for _, text := range []string{"a long first content", "short"} {
		if err := durable.Write(path, []byte(text), 0o640); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		if err != nil || string(got) != text {
			t.Fatalf("the file holds %q, %v", got, err)
		}
	}
	fi, err := os.Stat(path)
	if err != nil || fi.Mode().Perm() != 0o640 {
		t.Fatalf("mode %v, %v", fi.Mode(), err)
	}
	if all, _ := os.ReadDir(dir); len(all) != 1 {
		t.Errorf("left behind: %v", all)
	}
}

func TestFailedWriteKeepsOldFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	if err := os.Mkdir(path, 0o700); err != nil { // a file cannot replace a directory
		t.Fatal(err)
	}
	if err := durable.Write(path, []byte("new"), 0o600); err == nil {
		t.Fatal("no error")
	}
	if all, _ := os.ReadDir(dir); len(all) != 1 {
		t.Errorf("left behind: %v", all)
	}
}

func TestRecords(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record.json")
	var got record
	if _, err := durable.Load(path, 1, &got); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("a record that was never written: %v", err)
	}
	if err := durable.Save(path, 2, record{Node: "node1"}); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(path)
	if strings.TrimSpace(string(text)) != `{"format":2,"node":"node1"}` {
		t.Errorf("written: %s", text)
	}
	if format, err := durable.Load(path, 3, &got); err != nil || format != 2 || got.Node != "node1" {
		t.Errorf("format %d, %+v, %v", format, got, err)
	}
	if _, err := durable.Load(path, 1, &got); !errors.Is(err, durable.ErrNewer) || !strings.Contains(err.Error(), path) {
		t.Errorf("a newer record: %v", err)
	}
	if err := durable.Save(path, 1, struct{}{}); err != nil {
		t.Error(err)
	}
	if format, err := durable.Load(path, 1, &got); err != nil || format != 1 {
		t.Errorf("a record without keys: format %d, %v", format, err)
	}
	if err := durable.Save(path, 1, []string{"a"}); err == nil {
		t.Error("a list cannot say its format, and was stored")
	}
}

func TestRecordsFromOtherVersions(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record.json")
	for _, c := range []struct {
		text string
		want error
	}{
		{`{"node":"node1"}`, nil}, // from before records had a format number
		{`{"format":1,"node":"node1","later":true}`, nil},
		{``, durable.ErrEmpty},
	} {
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		var got record
		if _, err := durable.Load(path, 1, &got); !errors.Is(err, c.want) || err == nil && got.Node != "node1" {
			t.Errorf("%s: %+v, %v", c.text, got, err)
		}
	}
	if err := os.WriteFile(path, []byte(`{"node":`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := durable.Load(path, 1, new(record)); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("half a record: %v", err)
	}
}

// A write succeeds even if its directory cannot be flushed. AIX flushes only regular files, and keeps directory entries
// in the file system's log.
func TestWriteSucceedsWithoutDirectorySync(t *testing.T) {
	durable.PlayAIX(true)
	t.Cleanup(func() { durable.PlayAIX(false) })
	if err := durable.Write(filepath.Join(t.TempDir(), "file"), []byte("x"), 0o600); err != nil {
		t.Error(err)
	}
}
