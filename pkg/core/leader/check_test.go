package leader

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const falseOff = "it calls n2 off"

// checked advances time until a device is due, and answers the probe.
func (w *world) checked(c *Checks, most time.Duration, failed string) (*Check, time.Duration) {
	w.t.Helper()
	for began := w.now; w.now < began.Add(most); w.now = w.now.Add(time.Second) {
		look := c.Due(w.s, "n1", w.now)
		if look == nil {
			continue
		}
		if c.Due(w.s, "n1", w.now) != nil {
			w.t.Fatal("two devices are asked at once")
		}
		if cmd := c.Record(w.s, look, map[string]string{falseOff: problem.FalseOff.Code}[failed], failed, false, w.now); cmd != nil {
			w.must(*cmd)
		}
		return look, w.now.Sub(began)
	}
	return nil, most
}

func (w *world) lastEvent() string {
	all := w.s.Events(0)
	return all[len(all)-1].Name
}

func TestFenceDevicesAreChecked(t *testing.T) {
	w, c := newWorld(t, 1), &Checks{}
	if _, after := w.checked(c, time.Hour, ""); after < firstCheck || w.s.FenceChecks["f1"].Since.IsZero() {
		t.Errorf("first asked after %v; known is %+v", after, w.s.FenceChecks)
	}
	before := w.lastEvent()
	if _, after := w.checked(c, time.Hour, "no route"); after < 4*time.Minute || after > 6*time.Minute || w.lastEvent() != before {
		t.Errorf("asked again after %v, and one failure is news: %s", after, w.lastEvent())
	}
	if _, after := w.checked(c, time.Hour, "no route"); after > 11*time.Second || w.lastEvent() != state.EventFenceDeviceDown {
		t.Errorf("asked again after %v, then %s", after, w.lastEvent())
	}
	if _, after := w.checked(c, time.Hour, ""); after > 61*time.Second || w.lastEvent() != state.EventFenceDeviceUp {
		t.Errorf("its return was looked for after %v, then %s", after, w.lastEvent())
	}
	w.s.Node("n3").Lost = &state.Loss{} // the device may be needed at any moment
	if look, _ := w.checked(c, time.Hour, ""); look != nil {
		t.Error("a device is checked while a node is silent")
	}
}

func TestFalseOffIsReportedOnFirstCheck(t *testing.T) {
	w, c := newWorld(t, 1), &Checks{}
	w.checked(c, time.Hour, falseOff)
	if !w.s.FenceChecks["f1"].FalseOff() {
		t.Errorf("the log has %+v", w.s.FenceChecks)
	}
}

func TestDeviceIsCheckedRightAfterFailedFencing(t *testing.T) {
	w, c := newWorld(t, 1), &Checks{}
	look, _ := w.checked(c, time.Hour, "")
	c.Doubt(look.Device)
	if _, after := w.checked(c, time.Hour, "no route"); after > checkSpread || w.lastEvent() != state.EventFenceDeviceDown {
		t.Errorf("asked after %v, then %s", after, w.lastEvent())
	}
}

// The last device gets its turn even if checks are so slow that the first is due again.
func TestSlowChecksDoNotStarveDevices(t *testing.T) {
	w, c, asked := newWorld(t, 1, 2, 3), &Checks{}, map[string]int{}
	w.now = w.now.Add(time.Hour)
	c.Due(w.s, "n1", w.now)
	for range 12 {
		w.now = w.now.Add(time.Minute)
		look := c.Due(w.s, "n1", w.now)
		if look == nil {
			continue
		}
		asked[look.Device.Name]++
		w.now = w.now.Add(3 * time.Minute)
		c.Record(w.s, look, "", "", false, w.now)
	}
	if len(asked) != 3 || slices.Max(slices.Collect(maps.Values(asked)))-slices.Min(slices.Collect(maps.Values(asked))) > 1 {
		t.Errorf("asked: %v", asked)
	}
}

// An aborted probe is ignored, and a device whose definition changed is probed at once.
func TestInconclusiveChecksAreIgnored(t *testing.T) {
	w, c := newWorld(t, 1), &Checks{}
	w.checked(c, time.Hour, "")
	for range 5 {
		w.now = w.now.Add(10 * time.Minute)
		look := c.Due(w.s, "n1", w.now)
		if look == nil || c.Record(w.s, look, "", "broken off", true, w.now) != nil {
			t.Fatalf("asked %v, and a look that was broken off is news", look)
		}
	}
	w.checked(c, time.Hour, "")
	d := w.s.Definition.Clone()
	d.FenceDevices[0].Plugs = map[string]string{"n2": "7"}
	w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
	if w.s.FenceChecks != nil {
		t.Errorf("what was found of another device is still known: %v", w.s.FenceChecks)
	}
	if _, after := w.checked(c, time.Hour, ""); after > 3*time.Second {
		t.Errorf("the changed device is asked after %v", after)
	}
	off := time.Duration(0)
	d = w.s.Definition.Clone()
	d.FenceDevices[0].CheckInterval = &off
	w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
	if look, _ := w.checked(c, time.Hour, ""); look != nil {
		t.Error("it is asked although it is never to be")
	}
}

// The leader probes for the nodes that it would fence. Another live node probes the leader's own device.
func TestWhoAsks(t *testing.T) {
	w := newWorld(t)
	for _, x := range []struct {
		nodes []string
		by    string
		about int
	}{{[]string{"n1", "n2", "n3"}, "n1", 2}, {[]string{"n3"}, "n1", 1}, {[]string{"n1"}, "n2", 1}} {
		if got := assignProbe(w.s, &cluster.FenceDevice{Name: "f", Nodes: x.nodes}, "n1"); got == nil || got.By != x.by || len(got.Nodes) != x.about {
			t.Errorf("%v: %+v", x.nodes, got)
		}
	}
	w.s.Node("n2").Lost, w.s.Node("n3").Lost = &state.Loss{}, &state.Loss{}
	if got := assignProbe(w.s, &cluster.FenceDevice{Name: "f", Nodes: []string{"n1"}}, "n1"); got != nil {
		t.Errorf("silent nodes are asked: %+v", got)
	}
}

// A node with storage fence devices is dead by time only once its disk access is revoked, after its lease has run out.
// It gets no grant during the attempt, but may after a failure.
func TestDisksAreFencedBeforeTimeProof(t *testing.T) {
	w := newWorld(t)
	d := w.s.Definition.Clone()
	d.FenceDevices = []cluster.FenceDevice{{Name: "pr", Agent: "/f", Nodes: []string{"n2"}, Storage: true}}
	w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
	w.pass(time.Second, "n2", "n3")
	w.grantor.Granted(n2(1), w.now)
	granted := w.now
	w.pass(5*time.Second, "n3")
	w.commit(w.want("lost n2"))
	at := func(now lease.Instant) {
		w.now = now
		w.det.Observe("n3", detector.PathLease, now)
		w.det.Changes(now)
	}
	expiry := w.s.Node("n2").Armed.Expiry()
	at(granted.Add(expiry - time.Millisecond))
	w.want() // it may still be releasing its groups and writing to the disks
	at(granted.Add(expiry))
	w.want("shot n2 pr")
	w.d.disks.Fired(n2(1))
	if w.grantor.MayGrant(n2(1)) {
		t.Error("it may be granted while its disks are taken")
	}
	w.want()
	w.d.disks.Fenced(n2(1), FenceFailed, "", w.now)
	w.want()
	if !w.grantor.MayGrant(n2(1)) {
		t.Error("it cannot come back although it has its disks")
	}
	if r := w.apply(&state.Command{Proof: &state.Proof{Node: "n2", Incarnation: 1, Kind: state.ProofTime, Time: &lease.TimeProof{T0: granted, Now: w.now}}}); r.Refused == "" {
		t.Error("a proof by time was taken for a node that has its disks")
	}
	at(w.now.Add(fenceRetryMax))
	w.want("shot n2 pr")
	w.d.disks.Fired(n2(1))
	w.d.disks.Fenced(n2(1), FenceOff, "pr has taken them", w.now)
	w.commit(w.want("proof n2 time"))
	if dead := w.s.Node("n2").Dead; dead == nil {
		t.Error("n2 lives on")
	}
}

// A power-off proof with an unknown outcome may still be committed, so the node gets no grant, whatever happens to its
// disks.
func TestDiskFencingDoesNotLiftPendingPowerProof(t *testing.T) {
	w := newWorld(t, 1)
	d := w.s.Definition.Clone()
	d.FenceDevices = append(d.FenceDevices, cluster.FenceDevice{Name: "pr", Agent: "/f", Nodes: []string{"n2"}, Storage: true})
	w.must(state.Command{SetDefinition: &state.SetDefinition{Base: w.s.DefinitionVersion, Definition: d}})
	w.pass(time.Second, "n2", "n3")
	w.grantor.Granted(n2(1), w.now)
	w.pass(5*time.Second, "n3")
	w.commit(w.want("lost n2"))
	w.want("shot n2 f1")
	w.d.Fired(n2(1))
	w.d.Fenced(n2(1), FenceOff, "f1 says off", w.now)
	w.want("proof n2 fenced") // its outcome is not reported
	w.pass(w.s.Node("n2").Armed.Expiry(), "n3")
	w.want("shot n2 pr")
	w.d.disks.Fired(n2(1))
	w.d.disks.Fenced(n2(1), FenceFailed, "", w.now)
	w.want()
	if w.grantor.MayGrant(n2(1)) {
		t.Error("it may be granted, and be dead a moment later")
	}
}

// A wrong plug of the leader would otherwise be found only when the leader has to be fenced.
func TestAnotherNodeChecksLeaderPort(t *testing.T) {
	w := newWorld(t, 1)
	got := assignProbe(w.s, &cluster.FenceDevice{Name: "f", Nodes: []string{"n1", "n2"}}, "n1")
	if got.Then == nil || got.Then.By == "n1" || !slices.Equal(got.Then.Nodes, []string{"n1"}) {
		t.Errorf("got %+v", got)
	}
}

func TestFailedOffLastsUntilTheDeviceHasSwitched(t *testing.T) {
	w, c := newWorld(t, 1), &Checks{}
	refused := state.Command{FenceCheck: &state.FenceCheck{Device: "f1", Failed: "denied", Cause: problem.OffFailed.Code}}
	w.must(refused)
	for _, failed := range []string{"", "no route", "no route", ""} {
		if w.checked(c, time.Hour, failed); w.s.FenceChecks["f1"].Cause != problem.OffFailed.Code {
			t.Fatalf("after the answer %q: %+v", failed, w.s.FenceChecks)
		}
	}
	c.Switched(w.s, *w.s.Definition.FenceDevice("f1"))
	if _, after := w.checked(c, time.Hour, ""); after > checkSpread || w.s.FenceChecks["f1"].Failed != "" {
		t.Errorf("%v after it has switched: %+v", after, w.s.FenceChecks)
	}
}

// The "off" of a device that points at the wrong machine must never count as a proof again because of a failed order.
func TestFailedOffKeepsTheDistrustOfAFalseOff(t *testing.T) {
	w, c := newWorld(t, 1), &Checks{}
	refused := state.Command{FenceCheck: &state.FenceCheck{Device: "f1", Failed: "denied", Cause: problem.OffFailed.Code}}
	w.must(refused)
	w.checked(c, time.Hour, falseOff)
	w.must(refused)
	if got := w.s.FenceChecks["f1"]; !got.FalseOff() {
		t.Errorf("%+v", got)
	}
}
