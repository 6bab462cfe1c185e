package systemd_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestPreflight(t *testing.T) {
	const sleeps = "ExecStart=/bin/sleep 1000"
	m := newManager(t)
	x := m.executor(t)

	t.Run("its commands leave nothing to do", func(t *testing.T) {
		r := m.unit(t, "webserver", sleeps+"\n[Install]\nWantedBy=multi-user.target\nAlias=www.service", "")
		m.do(t, "enable", "--now", "webserver")
		p := x.Preflight(t.Context(), named("www"))
		if !slices.Equal(p.Instead, []string{"systemd:webserver.service"}) || len(p.Steps) != 2 {
			t.Fatalf("got %+v, want the real name, disable and stop", p)
		}
		for _, s := range p.Steps {
			if out, err := exec.CommandContext(t.Context(), m.systemctl, strings.Fields(s.Command)[1:]...).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", s.Command, err, out)
			}
		}
		if p := x.Preflight(t.Context(), r); p.Why != "" || len(p.Steps) > 0 {
			t.Errorf("got %+v, want nothing", p)
		}
	})
	t.Run("a mistyped name", func(t *testing.T) {
		m.unit(t, "mailserver", sleeps, "")
		if p := x.Preflight(t.Context(), named("mailsrever")); !p.Missing || !slices.Equal(p.Instead, []string{"systemd:mailserver.service"}) {
			t.Errorf("got %+v", p)
		}
	})
	t.Run("an umbrella", func(t *testing.T) {
		r := m.unit(t, "store", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true", "")
		m.unit(t, "store@", sleeps, "PartOf=store.service\n")
		m.do(t, "start", "store@one")
		p := x.Preflight(t.Context(), r)
		if !p.Umbrella || !slices.Equal(p.Instead, []string{"systemd:store@one.service"}) || len(p.Steps) != 1 ||
			p.Steps[0].Command != "systemctl stop store@one.service" {
			t.Errorf("got %+v", p)
		}
	})
}
