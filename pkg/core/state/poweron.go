package state

import (
	"slices"
	"time"
)

// PowerOn records that a device with POWER_ON has switched an incarnation off, so that any leader switches the node on
// again. It is no proof of death, and frees nothing.
type PowerOn struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Device      string `json:"device,omitempty"` // empty when the node has been switched on, or is to stay off
}

// SwitchedOff lists the devices that have switched the current incarnation off, and must switch the node on again.
type SwitchedOff struct {
	Devices []string  `json:"devices"` // sorted
	At      time.Time `json:"at"`
}

func (t *tx) powerOn(c *PowerOn) {
	n := t.s.Nodes[c.Node]
	if n == nil || n.Incarnation != c.Incarnation {
		t.refuse("incarnation %d of node %s is not its newest, so it is not switched on", c.Incarnation, c.Node)
		return
	}
	var devices []string
	if n.SwitchedOff != nil {
		devices = n.SwitchedOff.Devices
	}
	switch {
	case c.Device == "":
		t.node(c.Node).SwitchedOff = nil
	case t.s.Definition.FenceDevice(c.Device) == nil:
		t.refuse("there is no fence device %s", c.Device)
	case !slices.Contains(devices, c.Device):
		t.node(c.Node).SwitchedOff = &SwitchedOff{Devices: withSorted(devices, c.Device), At: t.at()}
	}
}
