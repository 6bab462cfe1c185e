package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWitnessInstanceNeedsNoFile(t *testing.T) {
	n, err := LoadWitness("no_such_instance", "")
	if err != nil {
		t.Fatal(err)
	}
	if !n.Witness || n.Metrics != "" {
		t.Errorf("witness %v, metrics %q", n.Witness, n.Metrics)
	}
	for _, dir := range []string{n.StateDir, n.RunDir, n.LogDir} {
		if !strings.HasSuffix(dir, "/holdfast-witness/no_such_instance") {
			t.Errorf("the directory %s is not the instance's own", dir)
		}
	}
}

func TestWitnessFileOverridesDefaults(t *testing.T) {
	path := filepath.Join(t.TempDir(), "web.yaml")
	if _, err := LoadWitness("web", path); err == nil {
		t.Error("a file that was named may be missing")
	}
	if err := os.WriteFile(path, []byte("state_dir: /srv/web\nmetrics: 127.0.0.1:7193\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := LoadWitness("web", path)
	if err != nil || !n.Witness || n.StateDir != "/srv/web" || n.Metrics != "127.0.0.1:7193" {
		t.Errorf("%+v, %v", n, err)
	}
}

func TestWitnessInstanceIsAPlainName(t *testing.T) {
	for _, name := range []string{"", "..", "a/b", "a b"} {
		if _, err := LoadWitness(name, ""); err == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}
