package users

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// A standIn fails like getent with SSSD: a client that is down says "not found", and one that hangs says nothing.
type standIn struct {
	state          atomic.Int32
	id             atomic.Int32
	asked, running atomic.Int32
}

const (
	up = iota
	down
	hangs
)

func (s *standIn) ask(ctx context.Context, q question) (answer, error) {
	s.asked.Add(1)
	s.running.Add(1)
	defer s.running.Add(-1)
	switch {
	case s.state.Load() == hangs:
		<-ctx.Done()
		return answer{}, ErrSilent
	case s.state.Load() == up && q.Asks == forGroups:
		return answer{Groups: []int{7000}}, nil
	case s.state.Load() == up && q.Key == "appadm":
		return answer{Name: q.Key, ID: 5001 + int(s.id.Load())}, nil
	}
	return answer{}, ErrNotFound
}

func machine(t *testing.T, s *standIn, sources string) Directory {
	root := t.TempDir()
	if err := os.Mkdir(root+"/etc", 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"passwd":        "# comment\n+ghost::0:0:::\nbroken\npostgres:x:26:27:a: b:/var/lib/pgsql:/bin/sh\n+::::::\n",
		"group":         "postgres:x:27:\nssl:x:103:www,postgres\nother:x:104:postgres2\n",
		"nsswitch.conf": "passwd: sss\ngroup: " + sources + " # ldap\n",
	} {
		if err := os.WriteFile(root+"/etc/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return Directory{files: Files{root}, memory: newMemory(s.ask, 0)}
}

// inBubble lets the commands that hang end before the bubble does.
func inBubble(t *testing.T, test func(t *testing.T, s *standIn, d Directory)) {
	synctest.Test(t, func(t *testing.T) {
		s := &standIn{}
		test(t, s, machine(t, s, "files sss"))
		time.Sleep(commandLimit)
		synctest.Wait()
	})
}

func TestLocalAccountsCostNoProcess(t *testing.T) {
	s := &standIn{}
	d := machine(t, s, "files [SUCCESS=merge] systemd")
	u, err := d.ByName(t.Context(), User, "postgres")
	if want := (Account{"postgres", 26, 27, "/var/lib/pgsql", "/bin/sh"}); u != want || err != nil {
		t.Errorf("%+v, %v", u, err)
	}
	if groups, err := d.Groups(t.Context(), u); !slices.Equal(groups, []int{27, 103}) || err != nil {
		t.Errorf("groups %v, %v", groups, err)
	}
	if g, err := d.ByID(t.Context(), Group, 103); g.Name != "ssl" || err != nil {
		t.Errorf("%+v, %v", g, err)
	}
	for _, name := range []string{"", "-s", "0", " 0", "+0"} {
		if _, err := d.ByName(t.Context(), User, name); !errors.Is(err, ErrNotFound) {
			t.Errorf("the name %q: %v", name, err)
		}
	}
	if _, found := d.files.ByID(User, 0); found || s.asked.Load() != 0 {
		t.Errorf("a reference to a directory is an account: %v; %d commands", found, s.asked.Load())
	}
}

func TestKnownAccountOutlastsItsDirectoryButIsNotConfirmed(t *testing.T) {
	for name, state := range map[string]int32{"down": down, "hangs": hangs} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *standIn, d Directory) {
				if id, err := d.ID(t.Context(), User, "appadm"); id != 5001 || err != nil {
					t.Fatal(id, err)
				}
				s.state.Store(state)
				var waited time.Duration
				for range 200 {
					time.Sleep(3 * time.Second)
					began := time.Now()
					if id, err := d.ID(t.Context(), User, "appadm"); id != 5001 || err != nil {
						t.Fatal(id, err)
					}
					waited += time.Since(began)
				}
				if waited > patienceIfKnown+glance {
					t.Errorf("the callers waited for %v in all", waited)
				}
				if _, err := d.Confirmed().ByName(t.Context(), User, "appadm"); !errors.Is(err, ErrSilent) || errors.Is(err, ErrNotFound) {
					t.Errorf("confirmed: %v", err)
				}
				s.state.Store(up)
				s.id.Store(8)
				time.Sleep(commandLimit + failureLasts)
				if id, err := d.Confirmed().ID(t.Context(), User, "appadm"); id != 5009 || err != nil {
					t.Errorf("after its return: %d, %v", id, err)
				}
			})
		})
	}
}

func TestUnknownAccountIsMissingOnlyIfTheSystemSaysSo(t *testing.T) {
	inBubble(t, func(t *testing.T, s *standIn, d Directory) {
		if _, err := d.ByName(t.Context(), User, "nobody"); !errors.Is(err, ErrNotFound) {
			t.Error(err)
		}
		s.state.Store(hangs)
		began := time.Now()
		for range 3 {
			if _, err := d.ByName(t.Context(), User, "appadm"); !errors.Is(err, ErrSilent) {
				t.Error(err)
			}
		}
		if took := time.Since(began); took != patience {
			t.Errorf("three callers waited for %v", took)
		}
	})
}

func TestAnswersOutlastARestart(t *testing.T) {
	inBubble(t, func(t *testing.T, s *standIn, d Directory) {
		file := filepath.Join(t.TempDir(), "accounts.json")
		for _, state := range []int32{up, down} {
			s.state.Store(state)
			d.memory = newMemory(s.ask, 0)
			if err := d.Remember(file); err != nil {
				t.Fatal(err)
			}
			if id, err := d.ID(t.Context(), User, "appadm"); id != 5001 || err != nil {
				t.Errorf("state %d: %d, %v", state, id, err)
			}
			synctest.Wait()
		}
		if _, err := d.Confirmed().ByName(t.Context(), User, "appadm"); !errors.Is(err, ErrSilent) {
			t.Errorf("the file confirms an account: %v", err)
		}
	})
}

func TestLocalUserHasGroupsOfTheDirectory(t *testing.T) {
	inBubble(t, func(t *testing.T, s *standIn, d Directory) {
		u, _ := d.files.ByName(User, "postgres")
		s.state.Store(hangs)
		began := time.Now()
		if groups, _ := d.Groups(t.Context(), u); !slices.Equal(groups, []int{27, 103}) || time.Since(began) > patienceIfKnown {
			t.Errorf("groups %v after %v", groups, time.Since(began))
		}
		s.state.Store(up)
		time.Sleep(commandLimit + failureLasts)
		if groups, err := d.Confirmed().Groups(t.Context(), u); !slices.Equal(groups, []int{27, 103, 7000}) || err != nil {
			t.Error(groups, err)
		}
	})
}

func TestCallersStartFewProcesses(t *testing.T) {
	inBubble(t, func(t *testing.T, s *standIn, d Directory) {
		d.memory.ration = callersRation
		for id := range 2 * mostEntries {
			_, _ = d.Confirmed().ByID(t.Context(), User, 100000+id)
		}
		if n := s.asked.Load(); n != callersRation || len(d.memory.entries) != callersRation {
			t.Errorf("%d commands, %d entries", n, len(d.memory.entries))
		}
		time.Sleep(time.Minute)
		s.state.Store(hangs)
		var all sync.WaitGroup
		for id := range 20 {
			all.Go(func() { _, _ = d.ByID(t.Context(), User, 200000+id) })
		}
		all.Wait()
		if n := s.running.Load(); n != mostCommands {
			t.Errorf("%d commands run at once", n)
		}
	})
}

func TestTheSystemsCommands(t *testing.T) {
	if host.OnAIX() {
		t.Skip("it needs getent")
	}
	for _, q := range []question{{User, "root", ""}, {User, "0", forName}, {Group, "root", ""}} {
		if a, err := askSystem(t.Context(), q); a.Name != "root" || a.ID != 0 || err != nil {
			t.Errorf("%v: %+v, %v", q, a, err)
		}
	}
	if a, err := askSystem(t.Context(), question{User, "root", forGroups}); !slices.Contains(a.Groups, 0) || err != nil {
		t.Errorf("the groups of root: %+v, %v", a, err)
	}
	for _, q := range []question{{User, "hf-nobody", ""}, {Group, "hf-nobody", ""}, {User, "hf-nobody", forGroups}} {
		if _, err := askSystem(t.Context(), q); !errors.Is(err, ErrNotFound) {
			t.Errorf("%v: %v", q, err)
		}
	}
}

// Scripts stand in for AIX's commands.
func TestCommandsOfAIX(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"id":      `case $1 in ann) echo "uid=201(ann) gid=1(staff) groups=7(dba)" ;; odd) echo what ;; killed) kill -9 $$ ;; *) exit 1 ;; esac`,
		"lsuser":  `printf 'root id=0\nann id=201\n'`,
		"lsgroup": `printf 'system id=0\ndba id=7\n'`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	host.Use(host.AIX, dir)
	defer host.Use("", "")
	for _, c := range []struct {
		q    question
		want Account
		err  error
	}{
		{question{User, "ann", ""}, Account{Name: "ann", ID: 201, Group: 1}, nil},
		{question{User, "201", forName}, Account{Name: "ann", ID: 201}, nil},
		{question{Group, "dba", ""}, Account{Name: "dba", ID: 7}, nil},
		{question{Group, "ALL", ""}, Account{}, ErrNotFound},
		{question{User, "bob", ""}, Account{}, ErrNotFound},
		{question{User, "odd", ""}, Account{}, ErrSilent},
		{question{User, "killed", ""}, Account{}, ErrSilent},
	} {
		if a, err := askSystem(t.Context(), c.q); a.Account != c.want || !errors.Is(err, c.err) {
			t.Errorf("%v: %+v, %v", c.q, a, err)
		}
	}
}

func TestWhatKeepsSuFromAnAccount(t *testing.T) {
	f := machine(t, &standIn{}, "files").files
	for shell, want := range map[string]string{"": "", "/etc/passwd": "", "/usr/sbin/nologin": "has the shell /usr/sbin/nologin", "/bin/ksh": "lacks its shell /bin/ksh"} {
		if got := f.NoShell(Account{Shell: shell}); got != want {
			t.Errorf("%s: %q, want %q", shell, got, want)
		}
	}
	const password = "has a password that has expired"
	for ages, want := range map[string]string{"19000:0:99999:7::": "", ":::::": "", "19000:0:99999:7::20001": "", "19000:0:99999:7::20000": "has expired",
		"19000:::::0": "has expired", "0:0:99999:7::": password, "19909:0:90:7::": password, "19910:0:90:7::": "", ":0:90:7::": ""} {
		if err := os.WriteFile(f.root+"/etc/shadow", []byte("old:!:0:::::1:\nann:!:"+ages+":\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := f.Expired("ann", time.Unix(20000*24*60*60, 0)); got != want {
			t.Errorf("%s: %q, want %q", ages, got, want)
		}
	}
}
