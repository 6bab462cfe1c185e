package footprint

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// A file or a name changed on both nodes, only one was reloaded, and the other served the old one after a takeover.
func TestMissedReload(t *testing.T) {
	const edit, file = "echo a 22 >etc/shop/conf.d/a.conf", "/etc/shop/conf.d/a.conf"
	type times [2]time.Duration // when the oldest and the newest process began, after the files were made
	const before, after = 0, time.Minute
	old, reloaded, restarted, booted := times{before, before}, times{before, after}, times{after, after}, times{2 * time.Hour, 2 * time.Hour}
	for name, c := range map[string]struct {
		program, change string
		holder, standby times
		here, there     string
	}{
		"only the holder":         {"shop", edit, reloaded, old, file, ""},
		"a restart":               {"shop", edit, restarted, old, file, ""},
		"only the standby":        {"shop", edit, old, reloaded, "", file},
		"a restarted standby":     {"shop", edit, old, restarted, "", ""},
		"both":                    {"shop", edit, reloaded, reloaded, "", ""},
		"without a new process":   {"shop", edit, old, old, "", ""},
		"a later boot":            {"shop", edit, booted, old, "", ""},
		"a later boot of haproxy": {"haproxy", edit, old, booted, "", file},
		"neither haproxy":         {"haproxy", edit, old, old, "", ""},
		"a comment":               {"haproxy", "echo '# why' >>etc/shop/conf.d/a.conf", reloaded, old, "", ""},
		"a new file":              {"shop", "echo b >etc/shop/conf.d/b.conf", reloaded, old, "/etc/shop/conf.d" + "/etc/shop/conf.d/b.conf", ""},
		"a removed file":          {"shop", "rm etc/shop/conf.d/a.conf", reloaded, old, "/etc/shop/conf.d", ""},
		"notes":                   {"shop", "touch etc/shop/conf.d/README etc/shop/conf.d/a.conf.bak", reloaded, old, "", ""},
		"each node's certificate": {"shop", "cat etc/ssl/2.pem >etc/ssl/1.pem", reloaded, old, "/etc/ssl/live.pem", ""},
		"a link to a certificate": {"shop", "ln -sf 2.pem etc/ssl/live.pem", reloaded, old, "/etc/ssl/live.pem", ""},
		"a used name":             {"shop", "echo 192.0.2.88 app1 >etc/hosts", reloaded, old, "the name app1 in /etc/hosts", ""},
		"another name":            {"haproxy", "echo 192.0.2.9 app2 >>etc/hosts", reloaded, old, "", ""},
		"passwords":               {"haproxy", "echo c:d >>etc/shop/.htpasswd", reloaded, old, "", ""},
	} {
		holder, standby := twoNodes(t)
		pids := map[string][]int{c.program: {1}}
		g := drift.Group{Applications: []drift.Application{{Everywhere: true, Standing: []string{c.program}, Declared: []string{"/etc/shop"}}}}
		g.Applications[0].PIDs = pids[c.program]
		var began time.Time
		for n, at := range map[*node]times{holder: c.holder, standby: c.standby} {
			n.Began = func([]int) (time.Time, time.Time) { return began.Add(at[0]), began.Add(at[1]) }
			n.newPair("/etc/ssl/1.pem", "/etc/ssl/1.key", time.Hour)
			n.newPair("/etc/ssl/2.pem", "/etc/ssl/2.key", time.Hour)
			n.write("/etc/shop/site.conf", "crt /etc/ssl/live.pem\nserver s app1:80\n")
			n.sh("ln -s 1.pem etc/ssl/live.pem; echo 192.0.2.7 app1 >etc/hosts; echo a:b >etc/shop/.htpasswd")
		}
		missed := func() (subjects [2]string) {
			look := standby.Begin(standby.site)
			here, there := look.Missed(holder.Begin(holder.site).Describe(t.Context(), g).Loads, look.Standing(pids))
			for i, list := range [][]drift.Load{here, there} {
				for _, x := range list {
					subjects[i] += x.What()
				}
			}
			return subjects
		}
		began = time.Now()
		missed()
		awaitFileClock(t, began)
		holder.sh(c.change)
		standby.sh(c.change)
		if got := missed(); got != [2]string{c.here, c.there} {
			t.Errorf("%s: the standby and the holder have missed %q", name, got)
		}
	}
}

// awaitFileClock waits until new files are younger than a time. The kernel stamps them by a clock that lags a little.
func awaitFileClock(t *testing.T, past time.Time) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "tick")
	for time.Since(past) < time.Minute {
		err := os.WriteFile(path, []byte("tick"), 0o600)
		if info, unseen := os.Stat(path); err == nil && unseen == nil && info.ModTime().After(past) {
			return
		}
	}
	t.Fatal("the time of new files stands still")
}

func TestEditThatWasUndoneNeedsNoReload(t *testing.T) {
	at := func(minute int64) time.Time { return time.Unix(60*minute, 0) }
	var h history
	for i, digest := range []string{"a", "b", "c", "b", "", "b"} {
		h.note(digest, at(10*int64(i)), at(10*int64(i)))
	}
	for minute, want := range map[int64]bool{-5: true, 5: true, 15: false, 25: true, 35: false, 55: false} {
		if h.outdates(at(minute)) != want {
			t.Errorf("a process of minute %d is misjudged", minute)
		}
	}
}

// The certificate was renewed before the standby's daemon had first looked at it.
func TestReloadOfAChangeThatNobodySaw(t *testing.T) {
	for later, missed := range map[time.Duration]bool{time.Minute: true, time.Hour: false, -time.Hour: false} {
		holder, standby := twoNodes(t)
		g := drift.Group{Applications: []drift.Application{{Everywhere: true, Standing: []string{"haproxy"}, Declared: []string{"/etc/shop/conf.d"}}}}
		g.Applications[0].Processes = func() []int { return nil }
		old := time.Now().Add(-time.Hour)
		holder.Began = func([]int) (time.Time, time.Time) { return old, time.Now().Add(later) }
		standby.Began = func([]int) (time.Time, time.Time) { return old, old }
		look := standby.Begin(standby.site)
		here, _ := look.Missed(holder.Begin(holder.site).Describe(t.Context(), g).Loads, look.Standing(nil))
		if missed && len(here) != 1 || !missed && len(here) > 0 { // the file, and not its directory
			t.Errorf("with a reload of the holder after %v: %+v", later, here)
		}
	}
}
