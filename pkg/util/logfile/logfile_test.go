package logfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log", "clstrmgr.debug")
	l, err := Open(path, 100, 2)
	if err != nil {
		t.Fatal(err)
	}
	line := func(c string) string { return strings.Repeat(c, 59) + "\n" }
	for _, c := range []string{"a", "b", "c", "d"} {
		if n, err := l.Write([]byte(line(c))); n != 60 || err != nil {
			t.Fatalf("write: %d %v", n, err)
		}
	}
	for name, want := range map[string]string{"": "d", ".1": "c", ".2": "b"} {
		if b, err := os.ReadFile(path + name); err != nil || string(b) != line(want) {
			t.Errorf("%s holds %q, %v", path+name, b, err)
		}
	}
	if _, err := os.Stat(path + ".3"); err == nil {
		t.Error("more old files are kept than asked for")
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if n, err := l.Write([]byte("after")); n != 5 || err != nil {
		t.Errorf("a closed log must take lines and lose them: %d %v", n, err)
	}
	if l, err = Open(path, 100, 2); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := l.Write([]byte(line("e"))); err != nil {
		t.Error(err)
	}
	if b, _ := os.ReadFile(path + ".1"); string(b) != line("d") {
		t.Errorf("the size of the old log was not counted: %q", b)
	}
}

func TestLogFileRefusesSymlink(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink(filepath.Join(dir, "elsewhere"), filepath.Join(dir, "log")); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(filepath.Join(dir, "log"), 100, 1); err == nil {
		t.Error("a symbolic link was followed")
	}
}

func TestLogGoesOnAfterRotationFromOutside(t *testing.T) {
	for name, rotate := range map[string]func(path string) error{
		"create": func(path string) error {
			return errors.Join(os.Rename(path, path+"-old"), os.WriteFile(path, nil, 0o640))
		},
		"rename":            func(path string) error { return os.Rename(path, path+"-old") },
		"copytruncate":      func(path string) error { return os.Truncate(path, 0) },
		"remove":            os.Remove,
		"remove directory":  func(path string) error { return os.RemoveAll(filepath.Dir(filepath.Dir(path))) },
		"replace directory": func(path string) error { return os.Rename(filepath.Dir(path), filepath.Dir(path)+"-old") },
	} {
		t.Run(name, func(t *testing.T) {
			path, line := filepath.Join(t.TempDir(), "hacmp", "log", "hacmp.out"), strings.Repeat("x", 59)+"\n"
			l, err := Open(path, 100, 2)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			_, before := l.Write([]byte(line))
			rotated := rotate(path)
			_, after := l.Write([]byte(line))
			if b, err := os.ReadFile(path); errors.Join(before, rotated, after, err) != nil || string(b) != line {
				t.Errorf("the log holds %q: %v", b, errors.Join(before, rotated, after, err))
			}
			if _, err := os.Stat(path + ".1"); err == nil {
				t.Error("the log was rotated again, by the size that it had before")
			}
		})
	}
}
