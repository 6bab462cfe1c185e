//go:build linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	applications "github.com/holdfast-ha/holdfast/pkg/resource/script"
)

// sessionEnv makes this program act as a service on a machine that starts an application with `su -`.
const sessionEnv = "HOLDFAST_E2E_SESSION"

func init() {
	if dir := os.Getenv(sessionEnv); dir != "" {
		if err := suApplication(dir); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
}

// With logind, `su - USER -c` in a start script takes the application out of the daemon's cgroup and clears its
// environment. The application is still tracked, is distinguished from processes that an operator has started in the
// same way, and is killed if the stop script leaves it running.
func TestApplicationInLoginSession(t *testing.T) {
	t.Parallel()
	m := machines(t, 1)[0]
	m.must("useradd", "-m", "-s", "/bin/sh", "hfdb")
	self, err := os.Executable()
	check(t, err)
	must(t, "cp", self, filepath.Join(m.dir, "outside", "e2e"))
	m.must("mkdir", "-p", "/opt/db")
	out := m.must("systemd-run", "--quiet", "--wait", "--pipe", "--collect", "--setenv="+sessionEnv+"=/opt/db", "/mnt/outside/e2e")
	t.Log(out)
}

// suApplication runs the service. The scripts are in dir.
func suApplication(dir string) error {
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			panic(err)
		}
		return path
	}
	run, err := executor.NewRunner(executor.RunnerOptions{Dir: dir + "/state", Node: "node1"})
	if err != nil {
		return err
	}
	x := applications.New(applications.Options{Runner: run})
	r := executor.Resource{Kind: executor.KindApplication, Name: "db", Group: "rg", App: &cluster.ApplicationController{Name: "db",
		StartScript: write("start", `su - hfdb -c 'sleep 50001 >/dev/null 2>&1 & echo $! >/tmp/db.pid'`), StopScript: write("stop", "exit 0")}}
	operator := executor.Command{Scope: executor.Scope{Kind: "operator", Name: "x"}, Op: "start", Keep: true,
		Path: write("operator", `su - hfdb -c 'sleep 50002 >/dev/null 2>&1 & echo $! >/tmp/operator.pid'`)}
	if out := run.Run(context.Background(), operator); out.Err != nil {
		return out.Err
	}
	if res := x.Start(context.Background(), r); res.Err != nil {
		return res.Err
	}
	own, other := pidIn("/tmp/db.pid"), pidIn("/tmp/operator.pid")
	group, _ := os.ReadFile("/proc/" + own + "/cgroup")
	env, _ := os.ReadFile("/proc/" + own + "/environ")
	fmt.Printf("process %s is in %s", own, group)
	if !strings.Contains(string(group), "session-") || len(env) == 0 || strings.Contains(string(env), "HOLDFAST") {
		return fmt.Errorf("su has not opened a session of its own, so this shows nothing; its environment is %q", env)
	}
	if res := x.Probe(context.Background(), r); res.Status != executor.Running || !strings.Contains(res.Detail, "are running") {
		return fmt.Errorf("a process in a session is not seen: %+v", res)
	}
	if res := x.Stop(context.Background(), r); res.Status != executor.Stopped || res.Err != nil {
		return fmt.Errorf("stop: %+v", res)
	}
	if livesNow(own) {
		return errors.New("the process lives after the stop")
	}
	if !livesNow(other) {
		return errors.New("a process of the same user that somebody else had started was ended too")
	}
	return nil
}

// pidIn waits for a pid file and returns its content.
func pidIn(path string) string {
	for range 100 {
		if text, err := os.ReadFile(path); err == nil && len(text) > 0 {
			return strings.TrimSpace(string(text))
		}
		time.Sleep(50 * time.Millisecond)
	}
	return ""
}

func livesNow(pid string) bool {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err == nil && !strings.Contains(string(stat), ") Z ")
}
