package drbd

import (
	"os"
	"path/filepath"
	"testing"
)

func TestForeignIncludeFileIsSetAside(t *testing.T) {
	path, own := filepath.Join(t.TempDir(), "holdfast.res"), []byte("ours")
	for _, foreign := range []string{"", "first", "", "second", "first"} {
		if foreign != "" {
			if err := os.WriteFile(path, []byte(foreign), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := setForeignAside(path, own); err != nil {
			t.Fatal(err)
		}
		if err := writeIfChanged(path, own); err != nil {
			t.Fatal(err)
		}
	}
	files, _ := filepath.Glob(path + "*")
	var got string
	for _, file := range files {
		text, _ := os.ReadFile(file)
		got += string(text) + " "
	}
	if got != "ours first second " {
		t.Errorf("%v: %s", files, got)
	}
}
