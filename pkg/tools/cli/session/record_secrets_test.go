package session

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestCallRecordOmitsSecrets(t *testing.T) {
	s := &Session{Env: Env{LogDir: t.TempDir(), Location: time.UTC}, Command: &Command{Words: []string{"add", "AGE-SECRET-KEY-1MARK"}}}
	if err := os.Mkdir(filepath.Join(s.Env.LogDir, "log"), 0o700); err != nil {
		t.Fatal(err)
	}
	s.Record()(nil)
	text, err := os.ReadFile(filepath.Join(s.Env.LogDir, "log", "clutils.log"))
	if err != nil || strings.Contains(string(text), "MARK") || !strings.Contains(string(text), "clmgr add") {
		t.Errorf("%s %v", text, err)
	}
}
