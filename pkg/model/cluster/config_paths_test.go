package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestConfigPaths(t *testing.T) {
	with := func(paths ...string) *Definition {
		return &Definition{Name: "c", Nodes: []Node{{Name: "n"}},
			ApplicationControllers: []ApplicationController{{Name: "a", Agent: "systemd:nginx", Config: paths}}}
	}
	good := with("/etc/app", "/opt/my app/app.conf")
	if problems := good.Validate(); problems != nil {
		t.Fatal(problems)
	}
	if ApplicationKey(&good.ApplicationControllers[0]) != ApplicationKey(&with().ApplicationControllers[0]) {
		t.Error("a change of the paths would restart the application")
	}
	for want, paths := range map[string][]string{
		"not absolute":       {"app.conf"},
		"root directory":     {"/"},
		"unnecessary parts":  {"/etc/../app"},
		"listed twice":       {"/etc/app", "/etc/app"},
		"control characters": {"/etc/a\nb"},
		"has 65 paths":       slices.Repeat([]string{"/etc/app"}, 65),
	} {
		if got := fmt.Sprint(with(paths...).Validate()); !strings.Contains(got, want) {
			t.Errorf("%q: want %q, got %s", paths, want, got)
		}
	}
}
