package executor_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// holds reports whether a process has the file open.
func holds(pid int, path string) bool {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	return slices.ContainsFunc(links, func(link string) bool {
		target, _ := os.Readlink(link)
		return target == path
	})
}

func TestOutputGoesOnAfterRotationFromOutside(t *testing.T) {
	for name, rotate := range map[string]func(path string) error{
		"create": func(path string) error {
			return errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o600))
		},
		"copytruncate":     func(path string) error { return os.Truncate(path, 0) },
		"remove":           os.Remove,
		"remove directory": func(path string) error { return os.RemoveAll(filepath.Dir(path)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			path := dir + "/app.log"
			app, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
			if err != nil {
				t.Fatal(err)
			}
			defer app.Close()
			write := func(text string) {
				if _, err := app.WriteString(text); err != nil {
					t.Fatal(err)
				}
			}
			arrives := func(line string) {
				write(line)
				eventually(t, line+" is in the file of the old name", func() bool {
					text, _ := os.ReadFile(path)
					return string(text) == line || strings.HasSuffix(string(text), "\n"+line)
				})
			}
			write("before\n")
			first := keep(t, dir)
			eventually(t, "the keeper holds the file", func() bool { return holds(first.Process.Pid, path) })
			if err := rotate(path); err != nil {
				t.Fatal(err)
			}
			arrives("after\n")
			keep(t, dir)
			arrives("after a restart of the daemon\n")
			write(strings.Repeat("x", 2*executor.OutputFileLimit))
			eventually(t, "the application's file is limited", func() bool {
				info, err := app.Stat()
				return err == nil && info.Size() < executor.OutputFileLimit
			})
			if text, err := os.ReadFile(path + ".1"); name == "create" && string(text) != "before\n" {
				t.Errorf("the rotated file has %d bytes: %v", len(text), err)
			}
			app.Close()
			if err := first.Wait(); err != nil {
				t.Errorf("the older keeper: %v", err)
			}
		})
	}
}
