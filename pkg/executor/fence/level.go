package fence

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// A Role is what an agent contributes to a fencing.
type Role int

// The roles. An agent without the action status that is neither a known heuristic nor fence_kdump counts as a switch:
// it can never confirm its work, and so never gives a proof.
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

// Role tells the role from what the agent says. The name is that of the file, which may be a link, so the description
// counts too.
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

// A Level is the devices of one fence level by their roles, which are used in this order.
type Level struct {
	Heuristics, Listeners, Switches []*cluster.FenceDevice
}

// surveyPatience bounds how long a fencing waits for host names and for other devices' agents. Normally both are
// remembered from the last call of Faults.
const surveyPatience = 2 * time.Second

// Arrange sorts the devices of a level by role. It refuses a level that could prove nothing about the node: one with
// heuristics only, or with a device that would switch another node. all are the devices of the definition.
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
		m, _ := f.known(brief, d) // without it the ports are compared as far as the definition tells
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
