package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func (o outcome) failure(t *testing.T) (e session.ErrorOutput) {
	t.Helper()
	if err := json.Unmarshal([]byte(o.errors[max(strings.Index(o.errors, "{\n"), 0):]), &e); err != nil {
		t.Fatalf("status %d, and no error in JSON: %q %q", o.status, o.out, o.errors)
	}
	return e
}

func TestResultSaysWhetherAnythingChanged(t *testing.T) {
	l := newLab(t)
	for _, c := range []struct {
		line    string
		changed bool
	}{
		{"modify resource_group rg2 STARTUP=OHN", true},
		{"modify resource_group rg2 STARTUP=OHN", false},
		{"modify resource_group rg2 STARTUP=OHN --no-wait", false},
		{"sync cluster VERIFY=no", false},
		{"undo", false},
	} {
		got := l.run(append(strings.Fields(c.line), "-o", "json")...)
		if !strings.Contains(got.out, fmt.Sprintf(`"changed": %t`, c.changed)) {
			t.Errorf("%s: %d %q %q", c.line, got.status, got.out, got.errors)
		}
	}
}

func TestEveryErrorHasACode(t *testing.T) {
	l := newLab(t)
	for line, want := range map[string]api.Code{
		"add resource_group rg1 NODES=node1":      api.CodeExists,
		"--bogus query node":                      api.CodeNotFound,
		"query node NAME=absent":                  api.CodeNotFound,
		"apply":                                   api.CodeMissing,
		"modify resource_group rg1 STARTUP=never": api.CodeInvalid,
		"delete service_ip svc1":                  api.CodeDependency,
		"--socket /absent/socket query node":      exit.CodeUnreachable,
	} {
		got := l.run(append(strings.Fields(line), "-o", "json")...)
		if e := got.failure(t); e.Code != want || e.Status != got.status {
			t.Errorf("%s: status %d, %+v; want the code %s", line, got.status, e, want)
		}
	}
}

func TestConditionsOfApply(t *testing.T) {
	stop := api.Diff{Disruptive: []string{"group rg2 stops on node node2"}}
	for name, c := range map[string]struct {
		plan    api.Diff
		options string // N stands for the active version
		want    api.Code
	}{
		"a stop needs consent":      {stop, "", exit.CodeWouldStop},
		"a stop has consent":        {stop, "--yes", ""},
		"nothing stops":             {api.Diff{}, "--no-stop", ""},
		"a service stops":           {stop, "--no-stop --force --yes", exit.CodeWouldStop},
		"it would stop at the sync": {stop, "--no-stop --stage", exit.CodeWouldStop},
		"only a plan":               {stop, "--no-stop --plan", exit.CodeWouldStop},
		"a condition is untried":    {api.Diff{Untried: []string{"c"}}, "--no-stop", exit.CodeWouldStop},
		"the version is active":     {stop, "--yes --if-version N", ""},
		"another version":           {stop, "--if-version=N0", api.CodeConflict},
		"no version":                {stop, "--if-version five", api.CodeInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			l.backend.OnDiff = func(api.DefinitionText) (api.Diff, error) { return c.plan, nil }
			_, version := l.backend.YAML()
			file := l.file("c.yaml", strings.Replace(twoGroups, "startup: OFAN", "startup: OHN", 1))
			options := strings.Fields(strings.ReplaceAll(c.options, "N", fmt.Sprint(version)))
			got := l.run(append([]string{"apply", "-f", file, "-o", "json"}, options...)...)
			if applied := l.def().Group("rg2").Startup == "OHN"; applied != (c.want == "") || c.want != "" && got.failure(t).Code != c.want {
				t.Errorf("applied: %t; %d %q %q", applied, got.status, got.out, got.errors)
			}
		})
	}
	if got := newLab(t).run("modify", "resource_group", "rg2", "STARTUP=OHN", "--no-stop"); got.status != exit.NotFound {
		t.Errorf("a command that cannot keep the promise has taken it: %+v", got)
	}
}

func TestFileIsCheckedWithoutADaemon(t *testing.T) {
	l := newLab(t)
	const two = "name: c\nnetworks: [n]\nnodes: [{name: a, addresses: {n: 10.1.1.1/24}}, {name: b, addresses: {n: 10.1.1.2/24}}]\n"
	const vote = "repositories: [{name: r, device: /dev/sdb}]\n"
	for name, c := range map[string]struct {
		text   string
		status int
	}{
		"valid":             {two + vote, exit.OK},
		"no third vote":     {two, exit.Failed},
		"no addresses":      {"name: c\nnodes: [a, b, c]\n", exit.Failed},
		"broadcast address": {two + vote + "service_ips: [{name: s, address: 10.1.1.255, prefix: 24, network: n}]\n", exit.Failed},
		"unknown key":       {two + vote + "node: a\n", exit.NotFound},
	} {
		if got := l.run("--socket", "/absent/socket", "verify", "cluster", "FILE="+l.file("c.yaml", c.text), "DAEMON=no"); got.status != c.status {
			t.Errorf("%s: %d %q %q", name, got.status, got.out, got.errors)
		}
	}
}
