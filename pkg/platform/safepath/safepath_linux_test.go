package safepath

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

const user = 4711

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newTree returns a directory in which the user owns home and data, and root owns the rest.
func newTree(t *testing.T) string {
	if os.Geteuid() != 0 {
		t.Skip("another user's files need root")
	}
	dir := t.TempDir()
	for _, name := range []string{"home", "data", "data/point", "system", "open"} {
		check(t, os.Mkdir(filepath.Join(dir, name), 0o755))
	}
	check(t, os.Chown(dir+"/home", user, user))
	check(t, os.Chown(dir+"/data", user, user))
	check(t, os.Chmod(dir+"/open", 0o775))
	return dir
}

func link(t *testing.T, owner int, path, target string) {
	check(t, os.Symlink(target, path))
	check(t, os.Lchown(path, owner, owner))
}

func TestUsersLinkLeadsOnlyToWhatUserOwns(t *testing.T) {
	dir := newTree(t)
	link(t, user, dir+"/home/own", "../data")
	link(t, user, dir+"/home/out", dir+"/system")
	link(t, user, dir+"/home/through", "../data/../system")
	link(t, user, dir+"/home/chain", "roots")
	link(t, user, dir+"/open/out", "../system")
	link(t, user, dir+"/system/fixed", "../open")
	link(t, user+1, dir+"/open/strangers", "../data")
	link(t, 0, dir+"/home/roots", "../system")
	link(t, 0, dir+"/system/back", "../home/out")
	for path, want := range map[string]string{
		"home/new": "home/new", "home/own": "data", "home/own/point/new": "data/point/new", "home/roots": "system", "system/fixed": "open",
		"home/out": "", "home/out/new": "", "home/through": "", "home/chain": "", "open/out": "", "open/strangers": "", "system/back": "",
	} {
		got, err := Resolve(filepath.Join(dir, path))
		if refused := want == ""; refused != (err != nil) || !refused && got != filepath.Join(dir, want) {
			t.Errorf("%s leads to %s (%v), want %q", path, got, err, want)
		}
	}
	if _, err := ResolveBeneath(dir+"/home/own", func(p string) bool { return p == dir+"/data" }); err == nil {
		t.Error("the owner of a mounted file system was taken for that of its mount point")
	}
}

func TestLinkThatAppearsLaterIsNotFollowed(t *testing.T) {
	dir := t.TempDir()
	check(t, os.MkdirAll(dir+"/system/sub", 0o700))
	check(t, os.Symlink("system", dir+"/late"))
	for _, path := range []string{dir + "/late", dir + "/late/sub"} {
		if _, err := Open(path, os.O_RDONLY); err == nil {
			t.Errorf("%s was opened", path)
		}
		if _, _, err := Pin(path); err == nil {
			t.Errorf("%s was pinned", path)
		}
		err := MkdirAll(path+"/new", 0o755)
		if _, missing := os.Stat(path + "/new"); err == nil || missing == nil {
			t.Errorf("a directory was made in %s: %v", path, err)
		}
	}
}

func TestOpenRegularRefusesSecretsAndSpecialFiles(t *testing.T) {
	dir := newTree(t)
	for name, mode := range map[string]os.FileMode{"secret": 0o600, "public": 0o644} {
		check(t, os.WriteFile(dir+"/system/"+name, nil, mode))
		check(t, os.Chmod(dir+"/system/"+name, mode))
		link(t, user, dir+"/home/"+name, "../system/"+name)
	}
	link(t, user, dir+"/home/device", os.DevNull)
	check(t, syscall.Mkfifo(dir+"/home/pipe", 0o644))
	for path, want := range map[string]bool{"system/secret": true, "home/public": true, "home/secret": false, "home/device": false, "home/pipe": false} {
		f, err := OpenRegular(filepath.Join(dir, path))
		if err == nil {
			check(t, f.Close())
		}
		if want != (err == nil) {
			t.Errorf("%s: %v", path, err)
		}
	}
}
