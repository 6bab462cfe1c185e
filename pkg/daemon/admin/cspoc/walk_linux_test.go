package cspoc

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// A directory that everybody may write stands for a user's.
func TestOnlyLinksThatNoUserCanChangeAreFollowed(t *testing.T) {
	root := executortest.ScriptDir(t)
	at := func(name string) string { return filepath.Join(root, name) }
	if err := errors.Join(os.Mkdir(at("secret"), 0o700), os.Mkdir(at("home"), 0o700), os.Chmod(at("home"), 0o777), os.Mkdir(at("own"), 0o700),
		os.WriteFile(at("secret/key"), nil, 0o600), os.WriteFile(at("home/conf"), nil, 0o600), os.Symlink("home", at("app")),
		os.Symlink("../secret", at("home/dir")), os.Symlink("conf", at("home/link")), os.Symlink("own", at("state")), os.Symlink("loop", at("loop"))); err != nil {
		t.Fatal(err)
	}
	ops := &Operations{inside: executor.CheckDirectory, own: func() []string { return []string{at("own")} }}
	for path, want := range map[string]string{"app/conf": "home/conf", "app/new": "home/new", "app/dir/key": "", "app/link": "", "state/key": "", "loop/x": ""} {
		f, err := ops.openAnywhere(at(path))
		if (err == nil) != (want != "") || err == nil && f.Path != at(want) {
			t.Errorf("%s: %+v, %v", path, f, err)
		} else if err == nil {
			f.Close()
		}
	}
}
