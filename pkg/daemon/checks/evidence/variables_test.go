package evidence

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// manager stands in for systemd, with a unit that uses $OPTIONS.
type manager struct {
	executor.Executor
	m *machine
}

func (x manager) Describe(context.Context, executor.Resource) (executor.Makeup, error) {
	m := x.m.Describe(executor.Scope{})
	m.Variables = []string{"OPTIONS"}
	return m, nil
}

func (x manager) Environment(context.Context) (values map[string]string, _ error) {
	x.m.change(func() { x.m.asked++; values = map[string]string{"OPTIONS": x.m.options, "UNUSED": x.m.name + "x"} })
	return values, nil
}

// After a reset of a password, MYSQLD_OPTS stayed in the standby's systemd, and the takeover opened no port.
func TestVariableOfSystemdIsCompared(t *testing.T) {
	inRig(t, func(r *rig) {
		a := &r.definition.ApplicationControllers[0]
		a.StartScript, a.StopScript, a.Agent = "", "", "systemd:shop"
		r.show()
	}, func(r *rig, n1, n2 *machine) {
		for _, order := range [][2]*machine{{n1, n2}, {n2, n1}, {n1, n2}, {n2, n1}} {
			r.change(func() { order[0].options += "x" })
			r.quietFor(8 * time.Second)
			r.change(func() { order[1].options += "x" })
			r.quietFor(67 * time.Second)
		}
		r.change(func() { n1.asked, n2.asked = 0, 0 })
		r.quietFor(5 * time.Minute)
		r.change(func() {
			if n1.asked > 10 || n2.asked > 10 {
				t.Errorf("systemd was asked %d and %d times", n1.asked, n2.asked)
			}
			n2.options = "--skip-networking"
		})
		r.after(time.Minute, "n2 config_differs")
		r.change(func() { n2.options = n1.options })
		r.after(10 * time.Second)
	})
}
