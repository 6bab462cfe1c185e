package state

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file holds the log's view of fence devices. Whether a device answers is for information only: one that did not
// answer is still tried when it is needed. DoubtsOff says when its "off" is not believed.

// FenceCheck records whether a fence device answers. It is proposed when that changes, and is refused for an undefined
// device.
type FenceCheck struct {
	Device string `json:"device"`
	Failed string `json:"failed,omitempty"` // why not, in one sentence; empty if it answers
	Cause  string `json:"cause,omitempty"`  // the code of Failed, if it has one

	uncodedFalseOff bool // see stored.go
}

// A FenceState is the result of the last check that changed a fence device's status.
type FenceState struct {
	Failed string    `json:"failed,omitempty"` // empty if it answers
	Cause  string    `json:"cause,omitempty"`
	Since  time.Time `json:"since"`

	uncodedFalseOff bool // see stored.go
}

// FalseOff reports whether the device has called a running node off.
func (f FenceState) FalseOff() bool { return f.Cause == problem.FalseOff.Code || f.uncodedFalseOff }

// Events of fence devices.
const (
	EventFenceDeviceDown = "fence_device_down"
	EventFenceDeviceUp   = "fence_device_up"
)

func (t *tx) fenceCheck(c *FenceCheck) {
	if t.s.Definition.FenceDevice(c.Device) == nil {
		t.refuse("there is no fence device %s", c.Device)
		return
	}
	old, known := t.s.FenceChecks[c.Device]
	failed := bounded(c.Failed)
	if known && old.Failed == failed && old.Cause == c.Cause {
		return
	}
	if c.Cause == problem.OffFailed.Code && old.FalseOff() { // the distrust must stay
		return
	}
	since := t.at()
	if known && old.Failed != "" && failed != "" {
		since = old.Since // same outage, different reason
	}
	t.s.FenceChecks = copyMap(t.s.FenceChecks)
	t.s.FenceChecks[c.Device] = FenceState{Failed: failed, Cause: c.Cause, Since: since, uncodedFalseOff: c.uncodedFalseOff}
	t.fences = true
	if c.Cause == problem.FalseOff.Code {
		forgetSeenOn(t, func(device, _ string) bool { return device == c.Device })
	}
	switch {
	case c.Cause == problem.OffFailed.Code && old.Failed == "":
		t.event(EventFenceDeviceDown, "", "", "fence device %s does not work: %s", c.Device, failed)
	case failed != "" && old.Failed == "":
		t.event(EventFenceDeviceDown, "", "", "fence device %s does not answer: %s", c.Device, failed)
	case failed == "" && old.Failed != "":
		t.event(EventFenceDeviceUp, "", "", "fence device %s answers again", c.Device)
	}
}

// fitFenceChecks drops the results of devices that were removed or changed. A false "off" stays until a check has
// passed, because the change may not have mended it.
func (t *tx) fitFenceChecks(old, d *cluster.Definition) {
	if len(t.s.FenceChecks) == 0 {
		return
	}
	keep := map[string]FenceState{}
	for name, c := range t.s.FenceChecks {
		if f := d.FenceDevice(name); f != nil && (sameText(f, old.FenceDevice(name)) || c.Cause == problem.FalseOff.Code && f.CheckEvery() > 0) {
			keep[name] = c
		}
	}
	if t.s.FenceChecks = keep; len(keep) == 0 {
		t.s.FenceChecks = nil
	}
}

// fencesInUse returns why the storage fence devices cannot be changed, or "" if they can or are unchanged.
//
// The first "on" of such a device reserves its disks, and from then on only registered nodes can write to them. A node
// registers before its first start (package daemon), and not while it holds something. So nothing may be held when the
// devices change, or a healthy group would lose its disks.
func (s *State) fencesInUse(d *cluster.Definition) string {
	if sameText(storageFences(s.Definition), storageFences(d)) {
		return ""
	}
	for _, name := range s.GroupNames() {
		if held := heldNodes(s.Groups[name]); len(held) > 0 {
			return "fence devices with STORAGE=yes cannot be changed while groups run: " + name + " is held by node " + held[0] +
				", and would lose its disks; bring all groups offline first"
		}
	}
	return ""
}

// storageFences returns the parts of the devices that determine how nodes register with disks.
func storageFences(d *cluster.Definition) []cluster.FenceDevice {
	var out []cluster.FenceDevice
	for _, f := range d.FenceDevices {
		if f.Storage {
			out = append(out, cluster.FenceDevice{Name: f.Name, Agent: f.Agent, Nodes: f.Nodes, Params: f.Params, Plugs: f.Plugs})
		}
	}
	return out
}

// sameText compares the serialised forms, so that all replicas agree whether they have read a log or a snapshot.
func sameText(a, b any) bool {
	x, err1 := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err1 == nil && err2 == nil && bytes.Equal(x, y)
}
