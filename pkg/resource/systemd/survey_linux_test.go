package systemd_test

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func (m manager) do(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), m.systemctl, args...).CombinedOutput(); err != nil {
		t.Fatalf("systemctl %v: %v: %s", args, err, out)
	}
}

func named(unit string) executor.Resource {
	return executor.Resource{Kind: executor.KindSystemd, Name: "app", Group: "rg", App: &cluster.ApplicationController{Name: "app", Agent: "systemd:" + unit}}
}

func TestSurvey(t *testing.T) {
	const sleeps, atBoot = "ExecStart=/bin/sleep 1000", "\n[Install]\nWantedBy=multi-user.target"
	m := newManager(t)
	x := m.executor(t)
	survey := func(r executor.Resource) executor.Report { return x.Survey(t.Context(), []executor.Resource{r})[0] }
	warns := func(t *testing.T, r executor.Resource, kind executor.WarningKind, why, command string) {
		t.Helper()
		got := survey(r)
		if got.Err != nil || len(got.Warnings) != 1 || got.Warnings[0].Kind != kind || !strings.Contains(got.Warnings[0].Why, why) || got.Warnings[0].Command != command {
			t.Errorf("got %+v, want a warning with %q and %q", got, why, command)
		}
	}

	t.Run("each unit gets its own answer", func(t *testing.T) {
		list := []executor.Resource{m.unit(t, "good", sleeps, ""), named("nowhere"), m.unit(t, "uninstalled", "ExecStart=/opt/none/server", ""),
			m.unit(t, "optional", "ExecStartPre=-/opt/none/prepare\n"+sleeps, ""), m.unit(t, "refuses", sleeps, "RefuseManualStart=yes\n")}
		want := []string{"", "does not know unit nowhere.service", "/opt/none/server, which does not exist", "", "RefuseManualStart"}
		for _, list := range [][]executor.Resource{list, append(list, named("template@.service"))} {
			reports := x.Survey(t.Context(), list)
			for i, says := range want {
				if err := reports[i].Err; (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) || len(reports[i].Warnings) > 0 {
					t.Errorf("%s: got %+v, want %q", list[i].App.Agent, reports[i], says)
				}
			}
			if missing, ok := errors.AsType[*executor.MissingError](reports[2].Err); !ok || missing.Path != "/opt/none/server" {
				t.Errorf("the error does not name the missing file: %#v", reports[2].Err)
			}
		}
	})
	t.Run("a mistyped instance of a template", func(t *testing.T) {
		m.unit(t, "db@", sleeps, "AssertPathExists=/etc/systemd/%I\nConditionPathExists=!/etc/none\nConditionPathExists=/etc/dropped\nConditionPathExists=\n")
		if err := x.Validate(t.Context(), named("db@system-default.target.service")); err != nil {
			t.Error(err)
		}
		if err := x.Validate(t.Context(), named("db@15-nope")); err == nil || !strings.Contains(err.Error(), "only if /etc/systemd/15/nope exists") {
			t.Error(err)
		}
	})
	t.Run("an environment file that is missing", func(t *testing.T) {
		if err := x.Validate(t.Context(), m.unit(t, "spares", "EnvironmentFile=-/etc/default/none\n"+sleeps, "")); err != nil {
			t.Error(err)
		}
		err := x.Validate(t.Context(), m.unit(t, "needs", "EnvironmentFile=/etc/default/none\n"+sleeps, ""))
		if err == nil || !strings.Contains(err.Error(), "only if /etc/default/none exists") {
			t.Error(err)
		}
	})
	t.Run("a required unit that is missing", func(t *testing.T) {
		err := x.Validate(t.Context(), m.unit(t, "requires", sleeps, "Requires=none.service\n"))
		if err == nil || !strings.Contains(err.Error(), "does not know unit none.service") {
			t.Error(err)
		}
	})
	t.Run("an enabled unit is a warning, and starts", func(t *testing.T) {
		r := m.unit(t, "enabled", sleeps+atBoot, "")
		m.do(t, "enable", "enabled")
		warns(t, r, executor.StartsAtBoot, "at boot", "systemctl disable enabled.service")
		expect(t, x.Start(t.Context(), r), executor.Running, "started in")
	})
	t.Run("a unit that was removed while systemd has it loaded", func(t *testing.T) {
		r := m.unit(t, "removed", sleeps, "")
		m.do(t, "start", "removed")
		check(t, os.Remove(m.root("/etc/systemd/system/removed.service")))
		if err := survey(r).Err; err == nil || !strings.Contains(err.Error(), "does not know") {
			t.Error(err)
		}
	})
	t.Run("a unit that another one starts and needs", func(t *testing.T) {
		r := m.unit(t, "needed", sleeps, "")
		m.unit(t, "needs", sleeps+atBoot, "Requires=needed.service\n")
		m.do(t, "enable", "--now", "needs")
		warns(t, r, executor.StartsAtBoot, "wanted by needs.service", "systemctl disable needs.service")
		if got := survey(r); got.Status != executor.Running || !slices.Contains(got.StopsToo, "systemd:needs.service") {
			t.Errorf("%+v", got)
		}
	})
	t.Run("units as Debian has them for PostgreSQL", func(t *testing.T) {
		umbrella := m.unit(t, "umbrella", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true"+atBoot, "")
		part := m.unit(t, "postgresql@99-test", sleeps, "PartOf=umbrella.service\n")
		// This directory stands in for the generator's output. Any reload empties it.
		generate := func() {
			const wants = "/run/systemd/generator/umbrella.service.wants/"
			check(t, os.MkdirAll(m.root(wants), 0o755))
			check(t, os.Symlink("/etc/systemd/system/postgresql@99-test.service", m.root(wants+"postgresql@99-test.service")))
		}
		const manual = "echo manual >/etc/postgresql/99/test/start.conf; systemctl daemon-reload"
		generate()
		warns(t, part, executor.StartsWithOther, "wanted by umbrella.service", manual)
		m.do(t, "enable", "umbrella")
		generate()
		warns(t, part, executor.StartsAtBoot, "wanted by umbrella.service", manual)

		m.do(t, "disable", "umbrella")
		m.do(t, "start", "umbrella", "postgresql@99-test")
		got := survey(umbrella).Warnings
		if len(got) != 1 || got[0].Kind != executor.NoProcess || got[0].Down || !strings.Contains(got[0].Why, "postgresql@99-test.service") {
			t.Errorf("the umbrella has the warnings %+v", got)
		}
	})
	t.Run("an umbrella whose part has stopped", func(t *testing.T) {
		r := m.unit(t, "roof", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true", "Wants=tile.service\n")
		m.unit(t, "tile", sleeps, "PartOf=roof.service\n")
		m.do(t, "start", "roof", "tile")
		m.do(t, "stop", "tile")
		if got := survey(r).Warnings; len(got) != 1 || !got[0].Down {
			t.Errorf("the umbrella has the warnings %+v", got)
		}
	})
}
