package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestParse(t *testing.T) {
	for _, w := range []struct {
		system, args string
		want         string // of the options, or of the error
	}{
		{"linux", "", "{/var/agentx/master   /s}"},
		{"aix", "--password-file /p", "{ 127.0.0.1:199 /p /s}"},
		{"linux", "--smux [::1]:199 --password-file /p --socket /other", "{ [::1]:199 /p /other}"},
		{"aix", "", "--smux needs --password-file"},
		{"linux", "--password-file /p", "AgentX has no password"},
		{"linux", "--smux 127.0.0.1:199 --agentx /a", "cannot be used together"},
		{"linux", "--smux 192.0.2.1:199 --password-file /p", "an address of this machine itself"},
		{"linux", "--smux localhost:199 --password-file /p", "an address of this machine itself"},
		{"linux", "now", `unexpected word "now"`},
		{"linux", "--port 1", "not defined: -port"},
	} {
		t.Setenv(api.SocketEnv, "/s")
		o, err := parse(strings.Fields(w.args), w.system)
		if got := fmt.Sprint(o, err); !strings.Contains(got, w.want) {
			t.Errorf("%s %q: %s, want %s", w.system, w.args, got, w.want)
		}
	}
	var out, errs bytes.Buffer
	if status := run([]string{"--help"}, &out, &errs); status != 0 || out.String() != usage+"\n" {
		t.Errorf("--help: %d %s", status, &out)
	}
	if status := run([]string{"now"}, &out, &errs); status != 2 || !strings.Contains(errs.String(), usage) {
		t.Errorf("a wrong word: %d %s", status, &errs)
	}
}

func TestReadPassword(t *testing.T) {
	path := filepath.Join(t.TempDir(), "password")
	for _, w := range []struct {
		text string
		mode os.FileMode
		want string
	}{{" clsmuxpd_password \nmore\n", 0o640, "clsmuxpd_password <nil>"}, {"p", 0o644, "other users can read"}, {"\np", 0o600, "must be the password"}, {strings.Repeat("x", 256), 0o600, "must be the password"}} {
		if err := errors.Join(os.WriteFile(path, []byte(w.text), 0o600), os.Chmod(path, w.mode)); err != nil {
			t.Fatal(err)
		}
		if p, err := readPassword(path); !strings.Contains(fmt.Sprint(p, " ", err), w.want) {
			t.Errorf("%.20q: %q, %v; want %s", w.text, p, err, w.want)
		}
	}
	if _, err := readPassword(path + "x"); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

// notes collects the reported messages.
type notes []string

func (n *notes) say(format string, args ...any) { *n = append(*n, fmt.Sprintf(format, args...)) }

func TestStatusIsCachedForOneSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked, failure := 0, error(nil)
		var said notes
		s := &source{say: said.say, ask: func(ctx context.Context) (api.Status, error) {
			asked++
			if _, limited := ctx.Deadline(); !limited {
				t.Error("the question has no end")
			}
			return api.Status{}, failure
		}}
		look := func(want int, objects bool) {
			t.Helper()
			if got := s.look(t.Context()); asked != want || len(got) > 0 != objects {
				t.Errorf("asked %d times, want %d; there are %d objects", asked, want, len(got))
			}
		}
		look(1, true)
		look(1, true)
		time.Sleep(fresh)
		look(2, true)
		time.Sleep(fresh)
		failure = errors.New("no daemon") // the old tree is not shown any more
		look(3, false)
		look(3, false)
		time.Sleep(fresh)
		look(4, false)
		time.Sleep(fresh)
		failure = nil
		look(5, true)
		if want := (notes{"the Holdfast daemon does not answer, so SNMP shows no cluster: no daemon", "the Holdfast daemon answers again"}); !slices.Equal(said, want) {
			t.Errorf("it said %q", said)
		}
	})
}

func TestRetriesAndLogsErrorOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var said notes
		var at []time.Duration
		begin := time.Now()
		keep(ctx, func(attached func()) error {
			at = append(at, time.Since(begin))
			switch len(at) {
			case 8:
				attached()
				time.Sleep(steady)
				return errors.New("restarted")
			case 10:
				cancel()
			}
			return errors.New("no snmpd")
		}, said.say)
		s := time.Second
		if want := []time.Duration{0, 1 * s, 3 * s, 7 * s, 15 * s, 31 * s, 61 * s, 91 * s, 152 * s, 154 * s}; !slices.Equal(at, want) {
			t.Errorf("it tried at %v", at)
		}
		if len(said) != 4 || !strings.HasPrefix(said[0], "no snmpd") || !strings.HasPrefix(said[1], "SNMP shows") || !strings.HasPrefix(said[2], "restarted") {
			t.Errorf("it said %q", said)
		}
	})
}
