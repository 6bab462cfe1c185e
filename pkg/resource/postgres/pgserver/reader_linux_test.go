package pgserver

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// appIn has a user who cannot be looked up, so the owner of the data stands in.
func appIn(data string) *cluster.ApplicationController {
	return &cluster.ApplicationController{Agent: cluster.AgentPgsqlms, Params: map[string]string{"pgdata": data, "system_user": "-"}}
}

const owner, stranger, sharedGroup = 61001, 61002, 61003

func needRoot(t *testing.T) {
	if err := asThreadOf(rights{user: owner, group: owner}, func() error { return nil }); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root")
	}
}

func TestIncludeDoesNotReadAnotherUsersFile(t *testing.T) {
	needRoot(t)
	data, secret := openDir(t), openDir(t)+"/secret.conf"
	write(t, secret, "primary_conninfo = 'host=db password=theirs'\n")
	must(t, errors.Join(os.Chown(data, owner, owner), os.Chown(secret, stranger, stranger), os.Chmod(secret, 0o600)))
	for directive, fails := range map[string]bool{"include": true, "include_if_exists": false} {
		write(t, data+"/postgresql.conf", directive+" '"+secret+"'\n")
		if l := Find(appIn(data), here); strings.Contains(l.Primary, "theirs") || errors.Is(l.Unread, fs.ErrPermission) != fails {
			t.Errorf("%s: %q, %v", directive, l.Primary, l.Unread)
		}
	}
	must(t, os.Chown(secret, owner, owner))
	if l := Find(appIn(data), here); !strings.Contains(l.Primary, "theirs") {
		t.Errorf("the user's own file was not read: %v", l.Unread)
	}
}

// The modes decide where a thread cannot change its user, so both ways must agree.
func TestRightsOfAUser(t *testing.T) {
	needRoot(t)
	u := rights{owner, owner, []int{sharedGroup}}
	for name, c := range map[string]struct {
		user, group int
		mode, dir   fs.FileMode
		allowed     bool
	}{
		"its own":               {owner, 0, 0o600, 0o755, true},
		"a stranger's":          {stranger, stranger, 0o600, 0o755, false},
		"of root's group":       {0, 0, 0o640, 0o755, false},
		"of one of its groups":  {0, sharedGroup, 0o640, 0o755, true},
		"public":                {stranger, stranger, 0o644, 0o711, true},
		"in a closed directory": {stranger, stranger, 0o644, 0o700, false},
	} {
		dir := openDir(t)
		write(t, dir+"/f", "text")
		must(t, errors.Join(os.Chown(dir+"/f", c.user, c.group), os.Chmod(dir+"/f", c.mode), os.Chmod(dir, c.dir)))
		_, byKernel := newReader(func() rights { return u }).read(dir + "/f")
		f, err := safepath.OpenRegular(dir + "/f")
		must(t, err)
		if byModes := u.allow(f); byKernel == nil != c.allowed || byModes == nil != c.allowed {
			t.Errorf("a file that is %s: the kernel says %v, and the modes %v", name, byKernel, byModes)
		}
		f.Close()
	}
}

func TestOnlyOneThreadChangesItsUserAndGetsItBack(t *testing.T) {
	needRoot(t)
	ids := func(task string) string {
		status, _ := os.ReadFile("/proc/self/task/" + task + "/status")
		return strings.Join(slices.DeleteFunc(strings.Split(string(status), "\n"), func(line string) bool {
			return !strings.HasPrefix(line, "Uid:") && !strings.HasPrefix(line, "Gid:") && !strings.HasPrefix(line, "Groups:") &&
				!strings.HasPrefix(line, "CapEff:")
		}), " ")
	}
	before := ids(fmt.Sprint(os.Getpid()))
	changed := func() (n int) {
		tasks, _ := os.ReadDir("/proc/self/task")
		for _, task := range tasks {
			if now := ids(task.Name()); now != "" && now != before {
				n++
			}
		}
		return n
	}
	during := 0
	func() {
		defer func() { _ = recover() }()
		_ = asThreadOf(rights{owner, owner, []int{sharedGroup}}, func() error { during = changed(); panic("planted") })
		t.Error("the panic has not reached the caller")
	}()
	if after := changed(); during != 1 || after != 0 {
		t.Errorf("%d threads had other IDs during the call, and %d after it", during, after)
	}
}

// In a daemon that is locked in memory, all of the runtime's requests for memory are like this one.
func TestThreadOfAUserStillGetsLockedMemory(t *testing.T) {
	needRoot(t)
	var limit unix.Rlimit
	must(t, unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit))
	must(t, unix.Setrlimit(unix.RLIMIT_MEMLOCK, &unix.Rlimit{Cur: min(4096, limit.Max), Max: limit.Max}))
	defer unix.Setrlimit(unix.RLIMIT_MEMLOCK, &limit)
	lock := func() error {
		memory, err := unix.Mmap(-1, 0, 1<<20, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_LOCKED)
		if err != nil {
			return err
		}
		return unix.Munmap(memory)
	}
	if lock() != nil {
		t.Skip("needs CAP_IPC_LOCK")
	}
	must(t, asThreadOf(rights{user: owner, group: owner}, lock))
}

func TestConfigurationBeyondTheBudgetFallsBackToTheLastGoodOne(t *testing.T) {
	for name, c := range map[string]struct {
		text, says string
		prepare    func(dir string)
	}{
		"it includes itself": {strings.Repeat("include 'postgresql.conf'\n", 3), "nested", nil},
		"many files":         {strings.Repeat("include 'none'\n", mostFiles), "at most", nil},
		"many bytes": {"include 'big'\ninclude 'big'\n", "at most", func(dir string) {
			write(t, dir+"/big", "#")
			must(t, os.Truncate(dir+"/big", mostBytes/2+1))
		}},
		"a named pipe": {"include 'pipe'\n", "not a regular file", func(dir string) { must(t, unix.Mkfifo(dir+"/pipe", 0o666)) }},
		"a device":     {"include '/dev/zero'\n", "not a regular file", nil},
	} {
		data := openDir(t)
		write(t, data+"/postgresql.conf", "port = 5544\n")
		good := Find(appIn(data), here).Files
		if write(t, data+"/postgresql.conf", "port = 1\n"+c.text); c.prepare != nil {
			c.prepare(data)
		}
		l := FindOr(appIn(data), here, func() *Configuration { return &good })
		// On a busy machine the time may be used up first.
		if l.Port != "5544" || l.CheckSettings() != nil || !strings.Contains(fmt.Sprint(l.Unread), c.says) && !errors.Is(l.Unread, ErrNoAnswer) {
			t.Errorf("%s: port %s, %v", name, l.Port, l.Unread)
		}
		if Find(appIn(data), here).CheckSettings() == nil {
			t.Errorf("%s: a server could start with a part of its settings", name)
		}
	}
}

func TestIncludedDirectoryIsReadAsTheServerDoes(t *testing.T) {
	data := openDir(t)
	write(t, data+"/postgresql.conf", "include_dir '[d]'\n")
	for name, port := range map[string]string{"a.conf": "1", "b.conf": "2", "c.conf/x": "3", ".z.conf": "4", "z.old": "5"} {
		write(t, data+"/[d]/"+name, "port = "+port)
	}
	if l := Find(appIn(data), here); l.Port != "2" || l.Unread != nil {
		t.Errorf("port %s, %v", l.Port, l.Unread)
	}
}

// A FUSE mount whose server never answers stands in for a dead NFS server.
func TestIncludeOnADeadServer(t *testing.T) {
	if executortest.RerunWithOwnMounts(t) {
		return
	}
	data, config := debian(t)
	dead := openDir(t)
	server, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err == nil {
		defer server.Close()
		err = unix.Mount("dead", dead, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", server.Fd()))
	}
	if err != nil {
		t.Skip("needs FUSE: ", err)
	}
	defer unix.Unmount(dead, unix.MNT_DETACH)
	write(t, strings.Replace(config, "/15/", "/14/", 1), "include '"+dead+"/other.conf'\n")
	good := Find(appIn(data), here)
	if good.Unread != nil || good.Config != config {
		t.Fatalf("another server's include has hidden %s: %s, %v", config, good.Config, good.Unread)
	}
	write(t, strings.Replace(config, "postgresql.conf", "conf.d/a.conf", 1), "include '"+dead+"/own.conf'\n")
	for range 5 {
		l := FindOr(appIn(data), here, func() *Configuration { return &good.Files })
		if !errors.Is(l.Unread, ErrNoAnswer) || l.Port != "5433" || l.Config != config {
			t.Fatalf("port %s from %s, %v", l.Port, l.Config, l.Unread)
		}
	}
	underWay.mu.Lock()
	defer underWay.mu.Unlock()
	if n := len(underWay.all); n != 1 {
		t.Errorf("%d threads wait for the server", n)
	}
}
