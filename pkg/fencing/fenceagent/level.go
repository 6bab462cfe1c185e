package fenceagent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Role is the function that an agent has in a fencing operation.
type Role int

// The roles. An agent without a status action that is neither a known heuristic nor fence_kdump counts as a switch. It
// can never confirm its work, and so never gives a proof.
const (
	// A Switch switches the node off, and its status confirms that.
	Switch Role = iota
	// A Heuristic (fence_heuristics_ping) tests the node that runs it. Its off succeeds whatever the other node does,
	// so it only decides whether the rest of its level is tried.
	Heuristic
	// A Listener (fence_kdump) waits for a message from the node's crash kernel. That kernel runs only after the one
	// that held the groups has stopped for good.
	Listener
)

// Role derives the role from the agent's metadata. The name is the file's name, which may be a link, so the description
// is checked too.
func (m *Metadata) Role() Role {
	switch {
	case slices.Contains(m.Actions, "status"):
		return Switch
	case strings.Contains(m.Name+" "+m.ShortDesc, "heuristic"):
		return Heuristic
	case m.Name == "fence_kdump" || strings.Contains(m.ShortDesc, "kdump crash recovery"):
		return Listener
	}
	return Switch
}

// A Level holds the devices of one fence level, grouped by role. The roles are used in this order.
type Level struct {
	Heuristics, Listeners, Switches []*cluster.FenceDevice
}

// surveyPatience limits how long a fencing operation waits for host names and for other devices' agents. Normally both
// are cached from the last call of Faults.
const surveyPatience = 2 * time.Second

// Arrange sorts the devices of a level by role. It rejects a level that could prove nothing about the node: one with
// only heuristics, or with a device that would switch another node. all holds all devices in the definition.
func (f *Fencer) Arrange(ctx context.Context, all, devices []cluster.FenceDevice, node string) (Level, error) {
	var level Level
	for i := range devices {
		d := &devices[i]
		m, err := f.fitting(ctx, d)
		if err != nil {
			return Level{}, err
		}
		switch m.Role() {
		case Heuristic:
			level.Heuristics = append(level.Heuristics, d)
		case Listener:
			level.Listeners = append(level.Listeners, d)
		case Switch:
			level.Switches = append(level.Switches, d)
		}
	}
	brief, cancel := context.WithTimeout(ctx, surveyPatience)
	defer cancel()
	agentOf := func(d *cluster.FenceDevice) *Metadata {
		m, _ := f.known(brief, d) // without metadata, ports are compared from the definition alone
		return m
	}
	others := portsOf(brief, all, agentOf, f.remembered)
	for _, p := range portsOf(brief, devices, agentOf, f.remembered) {
		if at := slices.IndexFunc(others, p.clashes); at >= 0 && p.node == node {
			return Level{}, fmt.Errorf("fence device %s was not used, because %s", p.device.Name, sharing(p, others[at]))
		}
	}
	if len(level.Listeners)+len(level.Switches) == 0 {
		return Level{}, fmt.Errorf("the level has only heuristics, which switch nothing off: %w", ErrUnknown)
	}
	return level, nil
}

// Allows runs a heuristic. An error means that the rest of its level must not be used.
func (f *Fencer) Allows(ctx context.Context, d *cluster.FenceDevice, node string) error {
	out, err := f.callAs(ctx, Heuristic, d, node, "off")
	if err == nil && out.Err != nil {
		err = fmt.Errorf("the test of the heuristic %s failed, which blocks the other devices of its level: %w", d.Name, out.Err)
	}
	return err
}

// listen waits for the node's crash kernel.
func (f *Fencer) listen(ctx context.Context, d *cluster.FenceDevice, node string) (proof string, err error) {
	if _, given := d.Params["timeout"]; !given { // the agent's own default is a minute, whatever TIMEOUT says
		limited := *d
		limited.Params = map[string]string{"timeout": strconv.Itoa(max(1, int(timeout(d).Seconds())-1))}
		maps.Copy(limited.Params, d.Params)
		d = &limited
	}
	out, err := f.callAs(ctx, Listener, d, node, "off")
	if err != nil {
		return "", err
	}
	if out.Err != nil {
		return "", fmt.Errorf("device %s got no message from a crash kernel on node %s: %w: %w", d.Name, node, ErrUnknown, out.Err)
	}
	return fmt.Sprintf("fence device %s (%s) got a message from the crash kernel of node %s", d.Name, d.Agent, node), nil
}
