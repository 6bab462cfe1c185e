package systemd_test

import (
	"slices"
	"testing"
)

// A variable that was left in systemd changed the next start of a unit.
func TestVariablesOfAStart(t *testing.T) {
	m := newManager(t)
	r := m.unit(t, "db", `ExecStartPre=/bin/sh -c "systemctl set-environment POSITION=1"`+"\n"+
		`ExecStart=/bin/sh -c "true ; exec sleep 1000 $OPTS ${MORE} $POSITION"`+"\nExecReload=/bin/kill $MAINPID", "")
	m.do(t, "set-environment", "OPTS=--a --b")
	x := m.executor(t)
	makeup, err := x.Describe(t.Context(), r)
	check(t, err)
	values, err := x.Environment(t.Context())
	check(t, err)
	if !slices.Equal(makeup.Variables, []string{"MORE", "OPTS"}) || values["OPTS"] != "--a --b" {
		t.Errorf("it uses %q of %q", makeup.Variables, values)
	}
}
