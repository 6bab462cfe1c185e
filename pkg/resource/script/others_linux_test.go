package script_test

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const serverText = `: >${0%/*}/up.$$; while :; do sleep 0.2; done`

// shop returns an application that has run here and is stopped, and its server's program.
func (w world) shop(t *testing.T, helpers string) (executor.Resource, string) {
	program := executortest.Script(t, w.dir, "shop", serverText)
	r := w.app(t, "shop", helpers+"\nSTORE=/srv/shop "+program+" run --workers 4 >/dev/null 2>&1 & echo $! >"+w.dir+"/pid\n"+
		"until [ -e "+w.dir+"/up.$! ]; do sleep 0.01; done", "kill $(cat "+w.dir+"/pid)")
	r.App.StopTimeout = 2 * time.Second
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	must(t, w.x.Remember(r, nil))
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	return r, program
}

// byHand starts a server as a person would, and waits until it is up.
func (w world) byHand(t *testing.T, env string, command ...string) *exec.Cmd {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env, cmd.Dir = append(strings.Fields(env), "PATH=/usr/bin:/bin", "EDITOR=vi"), w.dir
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	for range 2000 {
		if _, err := os.Stat(fmt.Sprint(w.dir, "/up.", cmd.Process.Pid)); err == nil {
			return cmd
		}
		must(t, sleep.For(t.Context(), 10*time.Millisecond))
	}
	t.Fatal("the server does not come up")
	return nil
}

func kinshipOf(found []executor.Instance, cmd *exec.Cmd) executor.Kinship {
	if at := slices.IndexFunc(found, func(i executor.Instance) bool { return i.PID == cmd.Process.Pid }); at >= 0 {
		return found[at].Kinship
	}
	return executor.Unrelated
}

func TestOnlyFactsMakeAProcessAnInstance(t *testing.T) {
	w := newWorld(t, "", nil)
	r, program := w.shop(t, "")
	other := executortest.Script(t, w.dir, "other", serverText)
	for _, c := range []struct {
		env, command string
		want         executor.Kinship
	}{
		{"STORE=/srv/shop", program + " run --workers 4", executor.Same},
		{"STORE=/srv/shop", program + " run --debug --workers 4", executor.Alike},
		{"STORE=/srv/shop", "sh ./shop run --workers 4", executor.Alike},
		{"STORE=/srv/shop SHOP_PORT=81", program + " run --workers 4", executor.Alike},
		{"STORE=/srv/shop", program + " run --workers 8", executor.Kin},
		{"", program + " run --workers 4", executor.Kin},
		{"STORE=/srv/test", program + " run --workers 4", executor.Unrelated},
		{"STORE=/srv/shop", program + " report", executor.Unrelated},
		{"STORE=/srv/shop", other + " run --workers 4", executor.Unrelated},
	} {
		cmd := w.byHand(t, c.env, strings.Fields(c.command)...)
		if got := kinshipOf(w.x.Seek(r, executor.Clues{}), cmd); got != c.want {
			t.Errorf("%s %s has kinship %d instead of %d", c.env, c.command, got, c.want)
		}
		endedBy(cmd)
	}

	kin, stranger := w.byHand(t, "", program, "run"), w.byHand(t, "", other)
	found := w.x.Seek(r, executor.Clues{Filed: map[int]time.Time{kin.Process.Pid: {}, stranger.Process.Pid: time.Now().Add(-time.Hour)}})
	if kinshipOf(found, kin) != executor.Same || kinshipOf(found, stranger) != executor.Unrelated {
		t.Errorf("with a PID file each, of which the stranger's is old: %+v", found)
	}
}

func TestEachSpellingOfAPathNamesTheSameData(t *testing.T) {
	w := newWorld(t, "", nil)
	program := executortest.Script(t, w.dir, "shop", serverText)
	r := w.app(t, "shop", program+" --dir /data >/dev/null 2>&1 & echo $! >"+w.dir+"/pid\nuntil [ -e "+w.dir+"/up.$! ]; do sleep 0.01; done",
		"kill $(cat "+w.dir+"/pid)")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	must(t, w.x.Remember(r, nil))
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	for _, c := range []struct {
		env, args string
		want      executor.Kinship
		sameData  bool
	}{
		{"", "--dir /data/", executor.Alike, true},
		{"", "--verbose --dir //data/.", executor.Alike, true},
		{"SHOP_PORT=81", "--dir /data", executor.Alike, false},
		{"", "--dir=/data/", executor.Kin, false},
		{"", "--dir /data2", executor.Unrelated, false},
	} {
		cmd := w.byHand(t, c.env, append([]string{program}, strings.Fields(c.args)...)...)
		found := w.x.Seek(r, executor.Clues{})
		if kinshipOf(found, cmd) != c.want || slices.ContainsFunc(found, func(i executor.Instance) bool { return i.SameData }) != c.sameData {
			t.Errorf("%s %s: %+v", c.env, c.args, found)
		}
		endedBy(cmd)
	}
}

func TestAnotherDirectoryChoosesNoOtherDataThanTheArgumentsName(t *testing.T) {
	w := newWorld(t, "", nil)
	program := executortest.Script(t, w.dir, "shop", serverText)
	r := w.app(t, "shop", "cd /usr; "+program+" --dir /data/shop >/dev/null 2>&1 & echo $! >"+w.dir+"/pid\n"+
		"until [ -e "+w.dir+"/up.$! ]; do sleep 0.01; done", "kill $(cat "+w.dir+"/pid)")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	must(t, w.x.Remember(r, nil))
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	cmd := w.byHand(t, "", program, "--verbose", "--dir", "/data/shop")
	for point, want := range map[string]executor.Kinship{"/data": executor.Alike, "/data/shop": executor.Alike, "/dat": executor.Kin} {
		found := w.x.Seek(r, executor.Clues{Mounts: func() []string { return []string{point} }})
		if kinshipOf(found, cmd) != want || found[0].SameData != (want == executor.Alike) {
			t.Errorf("with a disk at %s: %+v", point, found)
		}
	}
}

func TestRelativePathNamesTheSameData(t *testing.T) {
	for _, byCluster := range []bool{false, true} {
		w := newWorld(t, "", nil)
		program, own, other := executortest.Script(t, w.dir, "shop", serverText), "/usr; "+w.dir+"/shop --dir "+w.dir, "."
		if byCluster {
			own, other = w.dir+"; ./shop --dir .", w.dir
		}
		r := w.app(t, "shop", "cd "+own+" >/dev/null 2>&1 & echo $! >"+w.dir+"/pid\nuntil [ -e "+w.dir+"/up.$! ]; do sleep 0.01; done",
			"kill $(cat "+w.dir+"/pid)")
		expect(t, w.x.Start(t.Context(), r), executor.Running, "")
		must(t, w.x.Remember(r, nil))
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
		cmd := w.byHand(t, "", program, "--dir", other)
		found := w.x.Seek(r, executor.Clues{Mounts: func() []string { return []string{w.dir} }})
		if kinshipOf(found, cmd) != executor.Alike || !found[0].SameData {
			t.Errorf("the cluster runs cd %s, and --dir %s is found as %+v", own, other, found)
		}
	}
}

// The start script also leaves a helper, and somebody else runs the same.
func TestHelperAloneIsNoInstance(t *testing.T) {
	w := newWorld(t, "", nil)
	helper := executortest.Script(t, w.dir, "helper", serverText)
	r, _ := w.shop(t, helper+" & until [ -e "+w.dir+"/up.$! ]; do sleep 0.01; done")
	w.byHand(t, "", helper)
	if found := w.x.Seek(r, executor.Clues{}); len(found) > 0 {
		t.Errorf("%+v", found)
	}
}

func TestPlainToolIsNoPartOfTheLikeness(t *testing.T) {
	w := newWorld(t, "", nil)
	r, program := w.shop(t, idle+" & until grep -qz '^sleep$' /proc/$!/cmdline; do sleep 0.01; done")
	cmd := w.byHand(t, "STORE=/srv/shop", program, "run", "--workers", "4")
	if found := w.x.Seek(r, executor.Clues{}); kinshipOf(found, cmd) != executor.Same || len(w.x.Likenesses(r)) != 1 {
		t.Errorf("the server alone is found as %+v", found)
	}
}

func TestInstanceThatFitsTwoApplicationsBelongsToNeither(t *testing.T) {
	w := newWorld(t, "", nil)
	r, program := w.shop(t, "")
	double := w.app(t, "double", "exit 0", "exit 0")
	clues := executor.Clues{Others: func() []executor.Resource { return []executor.Resource{r, double} }}
	w.byHand(t, "STORE=/srv/shop", program, "run", "--workers", "4")
	before := w.x.Seek(r, clues)
	must(t, w.x.Learn(double, w.x.Likenesses(r)))
	if found := w.x.Seek(r, clues); len(before) == 0 || len(found) > 0 {
		t.Errorf("alone it has the instances %+v, and with a double %+v", before, found)
	}
}

func TestStartAdoptsWhatRunsAlready(t *testing.T) {
	onBothSystems(t, func(t *testing.T, w world) {
		r, program := w.shop(t, "")
		cmd := w.byHand(t, "STORE=/srv/shop", program, "run", "--workers", "8")
		if must(t, w.x.Adopt(t.Context(), r, executor.Clues{}, executor.Alike)); len(w.x.Living(r)) > 0 {
			t.Fatal("an instance with another option was adopted without a handover")
		}
		must(t, w.x.Adopt(t.Context(), r, executor.Clues{}, executor.Kin))
		before, _ := os.ReadFile(w.dir + "/pid")
		expect(t, w.x.Start(t.Context(), r), executor.Running, "are running")
		if now, _ := os.ReadFile(w.dir + "/pid"); !slices.Equal(now, before) || !slices.Contains(w.x.Living(r), cmd.Process.Pid) {
			t.Errorf("a second instance was started; the application has the processes %v", w.x.Living(r))
		}
		must(t, os.WriteFile(w.dir+"/pid", []byte(strconv.Itoa(cmd.Process.Pid)), 0o600))
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	})
}

func TestInstanceOutsideTheDisksIsEndedAndNotAdopted(t *testing.T) {
	for how, astray := range map[string]bool{"": true, "exec 3>DISK/log;": false, "cd DISK/;": false} {
		w, disk := newWorld(t, "", nil), t.TempDir()
		program := executortest.Script(t, w.dir, "shop", serverText)
		r := w.app(t, "shop", "cd "+disk+"; "+program+" >/dev/null 2>&1 & echo $! >"+w.dir+"/pid\nuntil [ -e "+w.dir+"/up.$! ]; do sleep 0.01; done",
			"kill $(cat "+w.dir+"/pid)")
		expect(t, w.x.Start(t.Context(), r), executor.Running, "")
		must(t, w.x.Remember(r, []string{disk}))
		expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
		cmd := w.byHand(t, "", "sh", "-c", strings.ReplaceAll(how, "DISK", disk)+" exec "+program)
		must(t, w.x.Adopt(t.Context(), r, executor.Clues{}, executor.Kin))
		if adopted := slices.Contains(w.x.Living(r), cmd.Process.Pid); adopted == astray {
			t.Errorf("started after %q, it is adopted: %t", how, adopted)
		}
		if ended := endedBy(cmd) == syscall.SIGTERM; ended != astray {
			t.Errorf("started after %q, it is ended: %t", how, ended)
		}
	}
}

func TestStandbyRecognisesWhatTheHolderDescribes(t *testing.T) {
	onBothSystems(t, func(t *testing.T, holder world) {
		r, program := holder.shop(t, "")
		standby := worldOf(holder.dir, executortest.Runner(t, "none"), nil)
		must(t, standby.x.Learn(r, holder.x.Likenesses(r)))
		cmd := standby.byHand(t, "STORE=/srv/shop", program, "run", "--workers", "4")
		found, want := standby.x.Seek(r, executor.Clues{}), executor.Same
		if host.OnAIX() { // which does not show its settings
			want = executor.Alike
		}
		if kinshipOf(found, cmd) != want {
			t.Fatalf("%+v", found)
		}
		renamed, app := r, *r.App
		renamed.App, app.StartArgs = &app, []string{"another"}
		if found := standby.x.Seek(renamed, executor.Clues{}); len(found) > 0 {
			t.Errorf("a new application with the same name has the instances %+v", found)
		}
		if must(t, standby.x.End(t.Context(), r, found, "here")); endedBy(cmd) != syscall.SIGTERM {
			t.Error("the instance runs on")
		}
	})
}

func TestLogThatIsNamedAfterTheTimeHidesNoInstance(t *testing.T) {
	w := newWorld(t, "", nil)
	program := executortest.Script(t, w.dir, "shop", serverText)
	r := w.app(t, "shop", "TRACE=/run/shop-101500.trc "+program+" --log /run/shop-2027-01-08.log >/dev/null 2>&1 & echo $! >"+w.dir+"/pid\n"+
		"until [ -e "+w.dir+"/up.$! ]; do sleep 0.01; done", "kill $(cat "+w.dir+"/pid)")
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	must(t, w.x.Remember(r, nil))
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	for log, want := range map[string]executor.Kinship{"/run/shop-2027-01-09.log": executor.Same, "/run/test-2027-01-09.log": executor.Unrelated} {
		cmd := w.byHand(t, "TRACE=/run/shop-235959.trc", program, "--log", log)
		if got := kinshipOf(w.x.Seek(r, executor.Clues{}), cmd); got != want {
			t.Errorf("with the log %s it has kinship %d instead of %d", log, got, want)
		}
		endedBy(cmd)
	}
}

// On a busy machine, the look after a start may come before the server's own program runs.
func TestEarlyLookAtAStartForgetsNoServer(t *testing.T) {
	w := newWorld(t, "", nil)
	r, program := w.shop(t, "if [ -e "+w.dir+"/slow ]; then sleep 600 >/dev/null 2>&1 & echo $! >"+w.dir+"/pid; exit; fi")
	must(t, os.WriteFile(w.dir+"/slow", nil, 0o600))
	must(t, sleep.For(t.Context(), time.Second/2)) // starts are told apart by their times
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	must(t, w.x.Remember(r, nil))
	expect(t, w.x.Stop(t.Context(), r), executor.Stopped, "")
	cmd := w.byHand(t, "STORE=/srv/shop", program, "run", "--workers", "4")
	if got := kinshipOf(w.x.Seek(r, executor.Clues{}), cmd); got != executor.Same {
		t.Errorf("a server that is started by hand has the kinship %v", got)
	}
}

// A portrait's file is read only once, so what is kept in memory must follow each change of it.
func TestLearnedLikenessesHoldBeforeAndAfterARestartOfTheDaemon(t *testing.T) {
	w := newWorld(t, "", nil)
	r := w.app(t, "shop", "true", "true")
	if known := w.x.Likenesses(r); len(known) != 0 {
		t.Fatalf("before any start: %+v", known)
	}
	for _, line := range []string{"first", "second"} {
		must(t, w.x.Learn(r, []executor.Likeness{{Line: line}}))
		for _, daemon := range []world{w, worldOf(w.dir, w.run, nil)} {
			if known := daemon.x.Likenesses(r); len(known) != 1 || known[0].Line != line {
				t.Errorf("after it has learned %q: %+v", line, known)
			}
		}
	}
}
