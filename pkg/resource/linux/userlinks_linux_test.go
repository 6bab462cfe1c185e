package linux

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const appUser = 4711

// homeAndSystem returns a directory of an application's user, and one of root.
func homeAndSystem(t *testing.T) (home, system string) {
	home, system = t.TempDir(), t.TempDir()
	if err := os.Chown(home, appUser, appUser); err != nil {
		t.Skip("another user's files need root: ", err)
	}
	return home, system
}

func usersLink(t *testing.T, path, target string) string {
	check(t, os.Symlink(target, path))
	check(t, os.Lchown(path, appUser, appUser))
	return path
}

func refusesLink(t *testing.T, what string, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "chown -h root") {
		t.Errorf("%s: %v", what, err)
	}
}

func TestUsersLinkRedirectsNoMount(t *testing.T) {
	needLoop(t)
	home, system := homeAndSystem(t)
	out := usersLink(t, home+"/out", system)
	for name, r := range map[string]executor.Resource{
		"mount point": fileSystem("app", "none", out, "tmpfs", ""),
		"its parent":  fileSystem("app", "none", out+"/new", "tmpfs", ""),
		"bind source": fileSystem("app", out, home+"/bound", "bind", ""),
		"image":       fileSystem("app", usersLink(t, home+"/img", image(t, t.TempDir(), "img")), home+"/data", "ext4", "loop"),
	} {
		x := newFS(t)
		unmountAtEnd(t, r)
		refusesLink(t, name+": validate", x.Validate(t.Context(), r))
		refusesLink(t, name+": start", x.Start(t.Context(), r).Err)
	}
	if made, _ := os.ReadDir(system); len(made) > 0 {
		t.Errorf("%v was made in root's directory", made)
	}
}

func TestUsersLinkRedirectsNoUnmount(t *testing.T) {
	home, system := homeAndSystem(t)
	other := fileSystem("other", "none", system, "tmpfs", "")
	started(t, other)
	r := fileSystem("app", "none", usersLink(t, home+"/out", system), "tmpfs", "")
	if res := newFS(t).Stop(t.Context(), r); res.Status != executor.Stopped || !mounted(t, other) {
		t.Errorf("%+v; the other file system is mounted: %v", res, mounted(t, other))
	}
}

func TestRunningFileSystemWarnsOfRefusedLink(t *testing.T) {
	home, system := homeAndSystem(t)
	check(t, os.Symlink(system, home+"/data"))
	r := fileSystem("app", "none", home+"/data", "tmpfs", "uid=4711")
	x := started(t, r)
	check(t, os.Lchown(home+"/data", appUser, appUser)) // as chown -R does
	if why := x.Strayed(t.Context(), r); len(why) != 1 || !strings.Contains(why[0], "chown -h root") {
		t.Errorf("the warnings are %q", why)
	}
	if res := x.Probe(t.Context(), r); res.Status != executor.Running {
		t.Errorf("%+v", res)
	}
	check(t, x.Stop(t.Context(), r).Err)
}

func TestMountsBelowUsersDirectory(t *testing.T) {
	needLoop(t)
	home, _ := homeAndSystem(t)
	check(t, os.Mkdir(home+"/source", 0o755))
	point := usersLink(t, home+"/current", "v2") + "/data"
	for _, c := range [][3]string{
		{"none", "tmpfs", "ro"}, {"none", "tmpfs", "rshared"}, {image(t, home, "img"), "ext4", "loop,nosuid"}, {home + "/img", "auto", "loop"},
		{home + "/source", "bind", ""}, {home + "/source", "bind", "ro"}, {home + "/source", "none", "bind,rw"},
	} {
		r := fileSystem("app", c[0], point, c[1], c[2])
		x := started(t, r)
		if err := os.WriteFile(home+"/v2/data/file", nil, 0o600); (err != nil) != (c[2] == "ro") {
			t.Errorf("%v: a write: %v", c, err)
		}
		check(t, x.Stop(t.Context(), r).Err)
	}
}

func TestLinkThatAppearsDuringMountIsNotFollowed(t *testing.T) {
	home, system := homeAndSystem(t)
	check(t, os.MkdirAll(home+"/source/own", 0o755))
	check(t, os.Mkdir(home+"/data", 0o755))
	r := fileSystem("app", home+"/source", home+"/data", "bind", "")
	unmountAtEnd(t, fileSystem("app", "", home+"/data.moved", "", ""))
	check(t, withMountOperands(r.FileSystem, device{Path: home + "/source", Bind: true}, func(operands []string) error {
		for _, path := range []string{home + "/source", home + "/data"} {
			check(t, os.Rename(path, path+".moved"))
			usersLink(t, path, system)
		}
		tool(t, "mount", append([]string{"--bind"}, operands...)...)
		return nil
	}))
	if _, err := os.Stat(home + "/data.moved/own"); err != nil {
		t.Errorf("the directories that were checked were not the ones mounted: %v", err)
	}
}

func TestUsersLinkRedirectsNoExport(t *testing.T) {
	x, _ := newExports(t)
	home, system := homeAndSystem(t)
	r, other := export(t, home, 1, "127.0.0.1"), export(t, system, 2, "127.0.0.1")
	r.Export.Directory = usersLink(t, home+"/out", other.Export.Directory)
	refusesLink(t, "start", x.Start(t.Context(), r).Err)
	if table := etab(t); table != "" {
		t.Errorf("exported: %s", table)
	}
	check(t, x.Start(t.Context(), other).Err)
	if check(t, x.Stop(t.Context(), r).Err); etab(t) == "" {
		t.Error("the stop has removed another export")
	}
}
