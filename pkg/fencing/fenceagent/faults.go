package fenceagent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A FaultKind classifies a fault.
type FaultKind string

// The kinds of faults.
const (
	FaultAgent      FaultKind = "agent"      // this node cannot run the agent, or it is of the wrong kind
	FaultDefinition FaultKind = "definition" // the device does not fit its agent
	FaultShared     FaultKind = "shared"     // two nodes map to the same port
	FaultIdle       FaultKind = "idle"       // a heuristic has no device to guard; this does no harm
	FaultImpatient  FaultKind = "impatient"  // TIMEOUT suffices only while the device is quick; only a verification shows it
)

// A Fault is a problem with a fence device. Its text is stable across calls.
type Fault struct {
	Device string    `json:"device"`
	Kind   FaultKind `json:"kind"`
	Text   string    `json:"text"`
}

// UsedBy reports whether the node may have to run the device's agent. No node switches itself off.
func UsedBy(d *cluster.FenceDevice, node string) bool {
	return d.Storage || slices.ContainsFunc(d.Nodes, func(other string) bool { return other != node })
}

// Faults lists the devices' problems, as seen from the node self. It runs the agents' metadata and validate-all
// actions, which contact no device. A check that does not finish before ctx is done is not a fault.
func (f *Fencer) Faults(ctx context.Context, devices []cluster.FenceDevice, self string) []Fault {
	agents, failures := map[string]*Metadata{}, map[string]error{}
	for i := range devices {
		if d := &devices[i]; agents[d.Agent] == nil && failures[d.Agent] == nil {
			agents[d.Agent], failures[d.Agent] = f.Metadata(ctx, d)
		}
	}
	each := make([][]Fault, len(devices))
	var wg sync.WaitGroup
	few := make(chan struct{}, 4) // each agent has to start an interpreter
	for i := range devices {
		d := &devices[i]
		if err := failures[d.Agent]; err == nil {
			wg.Go(func() {
				few <- struct{}{}
				defer func() { <-few }()
				each[i] = f.faultsOf(ctx, d, agents[d.Agent], self)
			})
		} else if UsedBy(d, self) && ctx.Err() == nil {
			each[i] = []Fault{{d.Name, FaultAgent, err.Error()}}
		}
	}
	ports := portsOf(ctx, devices, func(d *cluster.FenceDevice) *Metadata { return agents[d.Agent] }, f.lookUp)
	wg.Wait()
	return slices.Concat(slices.Concat(each...), sharedPorts(ports), idleHeuristics(devices, agents))
}

func (f *Fencer) faultsOf(ctx context.Context, d *cluster.FenceDevice, m *Metadata, self string) []Fault {
	if why := wrongKind(d, m); why != "" {
		return []Fault{{d.Name, FaultAgent, why}}
	}
	texts := slices.Concat(missingActions(d, m), wrongParameters(d, m))
	// Run this last, because the agent would echo a misspelt parameter with its value, which may be a password.
	if len(texts) == 0 && UsedBy(d, self) {
		texts = slices.Concat(f.objections(ctx, d, m), f.unknownSenders(ctx, d, m))
	}
	var out []Fault
	for _, text := range slices.Concat(texts, tooSlow(d, m)) {
		out = append(out, Fault{d.Name, FaultDefinition, text})
	}
	if text := m.Impatience(d); text != "" {
		out = append(out, Fault{d.Name, FaultImpatient, text})
	}
	return out
}

func missingActions(d *cluster.FenceDevice, m *Metadata) []string {
	lacks := func(action string) bool { return len(m.Actions) > 0 && !slices.Contains(m.Actions, action) }
	var out []string
	if lacks("off") {
		out = append(out, "the agent "+d.Agent+" does not know the action off")
	}
	if lacks("status") && m.Role() == Switch {
		out = append(out, "the agent "+d.Agent+" does not know the action status, so it cannot confirm that a node is off")
	}
	if d.PowerOn && (lacks("on") || m.Role() != Switch) {
		out = append(out, "the agent "+d.Agent+" cannot switch a node on: set POWER_ON=no")
	}
	return out
}

// ownParameters are the parameters that Holdfast sets.
var ownParameters = []string{"action", "plug", "port", "nodename"}

// wrongParameters compares the parameters with the agent's list, if it has one. An agent ignores unknown parameters.
func wrongParameters(d *cluster.FenceDevice, m *Metadata) []string {
	if len(m.Parameters) == 0 {
		return nil
	}
	var out, names []string
	values := m.values(d)
	for _, p := range m.Parameters {
		if p.Deprecated || slices.Contains(ownParameters, p.Name) {
			continue
		}
		names = append(names, p.Name)
		if p.Required && m.effective(values, m.parameter(p.Name).Name) == "" {
			out = append(out, fmt.Sprintf("it lacks the parameter %s, which %s requires", p.Name, d.Agent))
		}
	}
	spelt := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(d.Params)) {
		p := m.parameter(name)
		if p == nil {
			hint := cluster.DidYouMean(name, names)
			if hint == "" {
				hint = `; if this is part of another value, put that value in quotes: name:"a,b:c"`
			}
			out = append(out, fmt.Sprintf("the agent %s does not know the parameter %s%s", d.Agent, name, hint))
			continue
		}
		value := unquoted(d.Params[name])
		if other := spelt[p.Name]; other != "" && unquoted(d.Params[other]) != value {
			out = append(out, fmt.Sprintf("%s and %s are the same parameter, with different values; remove one", other, name))
		}
		spelt[p.Name] = name
		if p.Type == "boolean" && !slices.Contains(strings.Fields("1 yes on true 0 no off false"), strings.ToLower(value)) {
			out = append(out, fmt.Sprintf("the parameter %s must be 1 or 0, or the agent ignores it", name))
		}
	}
	return out
}

// tooSlow finds waits that leave the agent no time to finish before it is killed.
func tooSlow(d *cluster.FenceDevice, m *Metadata) []string {
	values := m.values(d)
	of := func(name string) time.Duration { return seconds(m.effective(values, name)) }
	var wait time.Duration
	var causes []string
	note := func(name string, t time.Duration) {
		if t > 0 {
			wait, causes = wait+t, append(causes, name+":"+m.effective(values, name))
		}
	}
	if of("delay") > 0 {
		note("delay", of("delay")+time.Second) // the library adds that second
	}
	note("power_wait", of("power_wait"))
	if m.Role() == Listener {
		note("timeout", seconds(values["timeout"]))
	}
	if pings := of("ping_count") / time.Second; pings > 0 { // they run within the delay
		note("ping_count", (pings-1)*of("ping_interval")-wait)
	}
	if wait < timeout(d) {
		return nil
	}
	better, _ := m.Patience(d)
	return []string{fmt.Sprintf("with %s the agent waits %s s, but TIMEOUT ends it after %s s, so every fencing would fail; set TIMEOUT=%s, or shorten the wait",
		strings.Join(causes, " and "), cluster.FormatSeconds(wait), cluster.FormatSeconds(timeout(d)), cluster.FormatSeconds(max(better, wait+DefaultTimeout)))}
}

// objections returns the problems that the agent itself finds. It knows more than its metadata shows, such as that it
// needs a password or a password script, or which values it accepts.
func (f *Fencer) objections(ctx context.Context, d *cluster.FenceDevice, m *Metadata) []string {
	if !slices.Contains(m.Actions, "validate-all") || len(d.Nodes) == 0 {
		return nil
	}
	out, err := f.callAs(ctx, m.Role(), d, d.Nodes[0], "validate-all")
	if err != nil || out.Err == nil || ctx.Err() != nil || errors.Is(out.Err, executor.ErrTimeout) {
		return nil
	}
	var texts []string
	for line := range strings.Lines(out.Output) {
		if _, why, found := strings.Cut(line, "Failed: "); found { // the text before it is a timestamp
			texts = append(texts, "the agent "+d.Agent+" objects: "+executor.Outcome{Output: why}.Quoted())
		}
	}
	if len(texts) == 0 {
		return []string{"the agent " + d.Agent + " objects to the parameters; run it with action=validate-all to see why"}
	}
	return texts
}

// unknownSenders finds nodes whose crash kernel a listener could not recognise, because their names have no address.
func (f *Fencer) unknownSenders(ctx context.Context, d *cluster.FenceDevice, m *Metadata) []string {
	if m.Role() != Listener {
		return nil
	}
	var out []string
	for _, node := range d.Nodes {
		for name := range strings.SplitSeq(plugOf(d, node), ",") {
			if len(f.lookUp(ctx, name)) == 0 && ctx.Err() == nil {
				out = append(out, fmt.Sprintf("the name %s has no address; give the address from which its crash kernel sends: PLUGS=%s:ADDRESS", name, node))
			}
		}
	}
	return out
}

// sharedPorts reports each clash for both of its devices.
func sharedPorts(ports []port) []Fault {
	var out []Fault
	for i, p := range ports {
		for k, q := range ports {
			if p.device == q.device && k < i || !p.clashes(q) {
				continue
			}
			if fault := (Fault{p.device.Name, FaultShared, sharing(p, q) + "; " + ownPortAdvice}); !slices.Contains(out, fault) {
				out = append(out, fault)
			}
		}
	}
	return out
}

const ownPortAdvice = "give each node its own plug (PLUGS), or a device with its own address"

func idleHeuristics(devices []cluster.FenceDevice, agents map[string]*Metadata) []Fault {
	heuristic := func(d *cluster.FenceDevice) bool {
		return agents[d.Agent] != nil && agents[d.Agent].Role() == Heuristic
	}
	d := cluster.Definition{FenceDevices: devices}
	var out []Fault
	for i := range devices {
		h := &devices[i]
		if !heuristic(h) {
			continue
		}
		guards := func(level []*cluster.FenceDevice) bool {
			return slices.Contains(level, h) && slices.ContainsFunc(level, func(other *cluster.FenceDevice) bool { return !heuristic(other) })
		}
		for _, node := range h.Nodes {
			if !slices.ContainsFunc(d.FenceLevelsOf(node), guards) {
				out = append(out, Fault{h.Name, FaultIdle, "it is a heuristic, and no device that switches node " + node +
					" off is in its level; give both the same LEVELS"})
			}
		}
	}
	return out
}
