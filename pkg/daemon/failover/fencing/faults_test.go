package fencing

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// picky is a fake fencer. It finds a fault in each device that has the parameter "fault", whose value is the kind. It
// treats a device named "ping" as a heuristic.
type picky struct {
	refusal, veto error
	switched      []string
}

func (*picky) Check(context.Context, *cluster.FenceDevice, string) (fenceagent.Power, error) {
	return fenceagent.On, nil
}

func (*picky) Faults(_ context.Context, devices []cluster.FenceDevice, _ string) (out []fenceagent.Fault) {
	for _, d := range devices {
		if kind := d.Params["fault"]; kind != "" {
			out = append(out, fenceagent.Fault{Device: d.Name, Kind: fenceagent.FaultKind(kind), Text: "it is " + kind})
		}
	}
	return out
}

func (p *picky) Arrange(_ context.Context, _, devices []cluster.FenceDevice, _ string) (level fenceagent.Level, err error) {
	for _, d := range devices {
		if d.Name == "ping" {
			level.Heuristics = append(level.Heuristics, &d)
		} else {
			level.Switches = append(level.Switches, &d)
		}
	}
	return level, p.refusal
}

func (p *picky) Allows(context.Context, *cluster.FenceDevice, string) error { return p.veto }

func (p *picky) Off(_ context.Context, d *cluster.FenceDevice, _ string, _ func() error) (string, error) {
	p.switched = append(p.switched, d.Name)
	return d.Name + " is off", nil
}

func withFault(kind fenceagent.FaultKind, timeout time.Duration) *cluster.Definition {
	d := membertest.Definition("n1", "n2")
	d.FenceDevices = []cluster.FenceDevice{{Name: "bmc", Agent: "/f", Nodes: []string{"n2"}, Timeout: timeout,
		Params: map[string]string{"fault": string(kind)}}}
	return d
}

func TestOnlyNewFaultsBlockChange(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(withFault(fenceagent.FaultShared, time.Second))
	m := New(c.Member("n1"), Needs{Fencer: &picky{}})
	New(c.Member("n2"), Needs{Fencer: &picky{}})
	for _, kind := range []fenceagent.FaultKind{fenceagent.FaultShared, fenceagent.FaultIdle, ""} {
		if err := m.Fits(t.Context(), withFault(kind, time.Minute), ""); err != nil {
			t.Errorf("%q: %v", kind, err)
		}
	}
	e, _ := errors.AsType[*api.Error](m.Fits(t.Context(), withFault(fenceagent.FaultDefinition, time.Second), ""))
	if e == nil || len(e.Faults) != 1 || e.Faults[0].Message != "it is definition (reported by n1, n2)" {
		t.Errorf("a new fault: %+v", e)
	}
}

func TestStoredFaultsBecomeConcerns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		c.Found(withFault(fenceagent.FaultDefinition, time.Second))
		codes := func(node string) (out []string) {
			for _, x := range c.Member(node).Concerns.All(c.Member(node).View()) {
				out = append(out, x.Node+" "+x.Code)
			}
			return out
		}
		New(c.Member("n1"), Needs{Fencer: &picky{}}).Start()
		New(c.Member("n2"), Needs{Fencer: &picky{}}).Start()
		time.Sleep(2 * glanceEvery)
		if got := codes("n1"); !slices.Equal(got, []string{"n1 fence_unfit"}) {
			t.Errorf("n1 has %v", got)
		}
		if got := codes("n2"); got != nil {
			t.Errorf("n2 never uses the device, but has %v", got)
		}
		repaired := *c.Member("n1").View()
		repaired.Definition = withFault("", time.Second)
		c.Show(&repaired)
		time.Sleep(2 * glanceEvery)
		if got := codes("n1"); got != nil {
			t.Errorf("after the repair n1 has %v", got)
		}
	})
}

func TestNoDeviceIsUsedUnlessLevelIsAdmitted(t *testing.T) {
	no := errors.New("no")
	level := []cluster.FenceDevice{{Name: "pdu1"}, {Name: "ping"}, {Name: "pdu2"}}
	for _, c := range []struct {
		fencer picky
		want   string
	}{{picky{}, "pdu1 pdu2 pdu1"}, {picky{veto: no}, ""}, {picky{refusal: no}, ""}} {
		m := New(membertest.New(t, "n1").Member("n1"), Needs{Fencer: &c.fencer})
		proof, err := m.OffByLevel(t.Context(), &cluster.Definition{}, level, "n2")
		if got := strings.Join(c.fencer.switched, " "); got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%+v: switched %q, with the proof %q, %v", c.fencer, got, proof, err)
		}
	}
}

type impatient struct{ Fencer }

func (impatient) Faults(_ context.Context, devices []cluster.FenceDevice, _ string) (out []fenceagent.Fault) {
	for i := range devices {
		out = append(out, fenceagent.Fault{Device: devices[i].Name, Kind: fenceagent.FaultImpatient})
	}
	return out
}

// Released versions took such a device.
func TestShortTimeoutIsNotRefused(t *testing.T) {
	d := &cluster.Definition{FenceDevices: []cluster.FenceDevice{{Name: "cloud"}}}
	if err := FitsAlone(t.Context(), impatient{}, "n1", d, ""); err != nil {
		t.Error(err)
	}
}
