package readiness

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func TestFilesOnGroupStorageAreNotFaults(t *testing.T) {
	link := filepath.Join(t.TempDir(), "current")
	if err := os.Symlink("/shop/v2", link); err != nil {
		t.Fatal(err)
	}
	rejected := func(output string) error { return &executor.RejectedError{Output: output, Err: errors.New("no")} }
	missing := func(path string) error { return &executor.MissingError{Path: path, Err: errors.New("no")} }
	for what, c := range map[string]struct {
		err    error
		param  string
		noDisk bool
		holder string
		want   Kind
	}{
		"a program on the group's disk":  {err: missing("/shop/bin/db"), want: Undecidable},
		"behind a link":                  {err: missing(link + "/db"), want: Undecidable},
		"beside the mount point":         {err: missing("/shopping/db"), want: NotReady},
		"the same where it is mounted":   {err: missing("/shop/bin/db"), holder: "n2", want: NotReady},
		"a configuration on the disk":    {err: rejected("file '/shop/db.conf' not found."), want: Undecidable},
		"no reason, and a disk":          {err: rejected(""), want: Undecidable},
		"no reason, and no disk":         {err: rejected(""), noDisk: true, want: NotReady},
		"no reason where it runs":        {err: rejected(""), holder: "n2", want: NotReady},
		"the service address":            {err: rejected("bind() to 192.0.2.100:80 failed"), noDisk: true, want: Undecidable},
		"the address as a parameter":     {err: rejected(""), param: "http://192.0.2.100/", noDisk: true, want: Undecidable},
		"a command of the node":          {err: rejected("Setup problem: couldn't find command: db"), param: "/shop/x", want: NotReady},
		"a command, after other noise":   {err: rejected("cat: /shop/VERSION: No such file\nSetup problem: couldn't find command: db"), want: NotReady},
		"a command on the disk":          {err: rejected("Setup problem: couldn't find command: /shop/db"), want: Undecidable},
		"a configured file of the node":  {err: rejected("/opt/none/db does not exist."), param: "/opt/none/db", want: NotReady},
		"a device that others may bring": {err: rejected("no /dev/vg/lv"), param: "/dev/vg/lv", want: Undecidable},
		"only its arguments":             {err: &executor.RejectedError{MayStart: true, Err: errors.New("no")}, noDisk: true, want: Doubtful},
		"a timeout":                      {err: &executor.RejectedError{Err: executor.ErrTimeout}, want: Unanswered},
	} {
		d := shop()
		d.ApplicationControllers[1].Params["x"] = c.param
		g := d.Group("shop")
		if g.Applications = []string{"agent"}; c.noDisk {
			g.FileSystems = nil
		}
		x, executors := newMachine()
		x.faults["agent"] = c.err
		found := NewChecker(t.Context(), d, "n2", executors, Running(viewOf(d, c.holder), "n2")).Agents(t.Context(), true, func(string) bool { return true })
		if len(found) != 1 || found[0].Kind != c.want {
			t.Errorf("%s: got %+v, want %s", what, found, c.want)
		}
	}
}

func TestFindingContainsNoTimestamp(t *testing.T) {
	found := (&Checker{}).ofError(item{}, errors.New(`ended with 5: "Mar 03 08:19:39 ERROR: no binfile"`))
	if want := `ended with 5: "ERROR: no binfile"`; found[0].Why != want {
		t.Errorf("got %q, want %q", found[0].Why, want)
	}
}

func TestApplicationPrograms(t *testing.T) {
	dir := executortest.ScriptDir(t)
	good, ksh := executortest.Script(t, dir, "good", "exit 0"), filepath.Join(dir, "ksh")
	if err := os.WriteFile(ksh, []byte("#!/opt/none/ksh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ start, stop, monitor, says string }{
		{"/shop/start", "/shop/stop", "/shop/check", ""},
		{"/shop/start", "/opt/none/stop", good, "stop script"},
		{ksh, good, good, "needs /opt/none/ksh"},
		{good, good, "/opt/none/check", "method of monitor mon"},
	} {
		d := shop()
		d.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "mon", Type: "custom", MonitorMethod: c.monitor}}
		d.ApplicationControllers[2] = cluster.ApplicationController{Name: "script", StartScript: c.start, StopScript: c.stop, Monitors: []string{"mon"}}
		_, executors := newMachine()
		checker := NewChecker(t.Context(), d, "n2", executors, nil)
		err := checker.quick(t.Context(), checker.items[len(checker.items)-1])
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestLogicalVolumeComesWithVolumeGroup(t *testing.T) {
	d := shop()
	d.VolumeGroups = []cluster.VolumeGroup{{Name: "vg"}}
	d.Group("shop").VolumeGroups = []string{"vg"}
	x, executors := newMachine()
	x.faults["fs"] = errors.New("no such device")
	c := NewChecker(t.Context(), d, "n2", executors, nil)
	for _, it := range c.items {
		if err := c.quick(t.Context(), it); err != nil {
			t.Errorf("%s: %v", it.Name, err)
		}
	}
}

func TestMountPointsOfApplications(t *testing.T) {
	for agent, want := range map[string]string{"ocf:heartbeat:Filesystem": "/data", `systemd:srv-my\x2dshop.mount`: "/srv/my-shop", "systemd:web": ""} {
		if got := mountPointOf(&cluster.ApplicationController{Agent: agent, Params: map[string]string{"directory": "/data"}}); got != want {
			t.Errorf("%s: got %q, want %q", agent, got, want)
		}
	}
}
