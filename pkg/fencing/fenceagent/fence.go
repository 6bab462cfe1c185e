// Package fenceagent switches nodes off through fence agents: programs with the public interface of the fence-agents
// project, which take name=value lines on standard input and answer with their exit status.
//
// A node counts as off only when the agent's off action has succeeded and its status action then reports off. An
// agent's reboot action is not relied on, and if a device does not answer, the state is unknown. The caller decides who
// may fence, and whether the target is still the intended one; it is asked again just before the node is switched off.
//
// Two kinds of agents have no status; see Role. The package also finds faults in a device's definition (Faults).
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
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// DefaultTimeout bounds one call of an agent that has no timeout of its own.
const DefaultTimeout = 20 * time.Second

// ErrUnknown means that the node's power state is unknown. The node must be assumed to be on.
var ErrUnknown = errors.New("the node may still be running")

// A Power is the power state that an agent reports for a plug.
type Power string

// The power states.
const (
	On  Power = "on"
	Off Power = "off"
)

// A Fencer runs fence agents. It is safe for concurrent use.
type Fencer struct {
	run   *executor.Runner
	pause time.Duration // between status queries

	described sync.Map // *Metadata by agentFile
	resolved  sync.Map // []string by host name: its last resolved addresses
}

// New returns a Fencer that uses the runner.
func New(run *executor.Runner) *Fencer { return &Fencer{run: run, pause: 100 * time.Millisecond} }

// Off switches the node off and confirms that it is off. still, unless nil, is called just before switching, and an
// error from it aborts the fencing. The proof is a sentence for the log. Any error means that the node may be running.
func (f *Fencer) Off(ctx context.Context, d *cluster.FenceDevice, node string, still func() error) (proof string, err error) {
	m, err := f.fitting(ctx, d)
	if err != nil {
		return "", err
	}
	if m.Role() == Heuristic {
		return "", fmt.Errorf("fence device %s is a heuristic and switches nothing off: %w", d.Name, ErrUnknown)
	}
	if still != nil {
		if err := still(); err != nil {
			return "", fmt.Errorf("node %s was not switched off: %w", node, err)
		}
	}
	if m.Role() == Listener {
		return f.listen(ctx, d, node)
	}
	out, err := f.call(ctx, d, node, "off")
	if err != nil {
		return "", err
	}
	if out.Err != nil {
		return "", fmt.Errorf("switch off node %s with device %s: %w: %w", node, d.Name, ErrUnknown, out.Err)
	}
	if err := doubtful(m, d, node, &out); err != nil {
		return "", err
	}
	took := out.Duration.Round(time.Millisecond)
	if err := f.awaitOff(ctx, d, node); err != nil {
		return "", err
	}
	if d.Storage {
		return fmt.Sprintf("fence device %s (%s) cut node %s off from its disks in %s", d.Name, d.Agent, node, took), nil
	}
	if alreadyOff(&out) {
		return fmt.Sprintf("fence device %s (%s) reported twice that node %s%s", d.Name, d.Agent, node, problem.ReleasedFoundOff), nil
	}
	return fmt.Sprintf("fence device %s (%s) switched off node %s in %s and then reported its power as off", d.Name, d.Agent, node, took), nil
}

// FoundOff reports whether a proof from Off says that the node was already off.
func FoundOff(proof string) bool { return problem.IsFoundOff(proof) }

// alreadyOff recognises how the agents of the fence-agents project answer for a machine that is off.
func alreadyOff(out *executor.Outcome) bool {
	return strings.Contains(strings.ToLower(out.Output), "already off")
}

// awaitOff polls the status until it is off, because some devices acknowledge off before the power is gone.
func (f *Fencer) awaitOff(ctx context.Context, d *cluster.FenceDevice, node string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout(d))
	defer cancel()
	last := fmt.Errorf("its power was not checked: %w", ErrUnknown)
	for {
		power, err := f.Status(ctx, d, node)
		switch {
		case err == nil && power == Off:
			return nil
		case err == nil:
			last = fmt.Errorf("its power is still %s: %w", power, ErrUnknown)
		case ctx.Err() == nil:
			last = err
		}
		t := time.NewTimer(f.pause)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return fmt.Errorf("device %s reported that it switched off node %s, but its status does not confirm it: %w", d.Name, node, last)
		}
	}
}

// On switches the node on.
func (f *Fencer) On(ctx context.Context, d *cluster.FenceDevice, node string) error {
	out, err := f.call(ctx, d, node, "on")
	if err == nil && out.Err != nil {
		err = fmt.Errorf("switch on node %s with device %s: %w", node, d.Name, out.Err)
	}
	return err
}

// Status queries the node's power state. Any answer other than on or off yields ErrUnknown.
func (f *Fencer) Status(ctx context.Context, d *cluster.FenceDevice, node string) (Power, error) {
	out, err := f.call(ctx, d, node, "status")
	switch {
	case err != nil:
		return "", err
	case out.Err == nil:
		return On, nil
	case out.Exit == 2:
		return Off, nil
	}
	return "", fmt.Errorf("query the power of node %s with device %s: %w: %w", node, d.Name, ErrUnknown, out.Err)
}

// Check verifies, without changing anything, that the device could fence the node: its agent is of the kind that the
// definition specifies, and answers for the node. The power state is empty if the agent is not a switch.
func (f *Fencer) Check(ctx context.Context, d *cluster.FenceDevice, node string) (Power, error) {
	m, err := f.fitting(ctx, d)
	switch {
	case err != nil:
		return "", err
	case m.Role() == Switch:
		return f.Status(ctx, d, node)
	case m.Role() == Heuristic && m.parameter("ping_targets") != nil:
		// A test that always fails would block its level. This is the only heuristic whose off action is known to be
		// harmless.
		return "", f.Allows(ctx, d, node)
	}
	return "", nil
}

// fitting returns the metadata of the device's agent, if the agent is of the kind that the definition says.
func (f *Fencer) fitting(ctx context.Context, d *cluster.FenceDevice) (*Metadata, error) {
	m, err := f.known(ctx, d)
	if err != nil {
		return nil, fmt.Errorf("it is unknown whether the agent of fence device %s switches the power or cuts a node off from disks: %w: %w",
			d.Name, ErrUnknown, err)
	}
	if why := wrongKind(d, m); why != "" {
		return nil, fmt.Errorf("fence device %s cannot be used: %s", d.Name, why)
	}
	return m, nil
}

// wrongKind rejects a storage agent where the definition specifies a power switch, and vice versa. Confusing the two
// would prove the death of a node that is still running, with its addresses and applications.
func wrongKind(d *cluster.FenceDevice, m *Metadata) string {
	switch {
	case m.Storage == d.Storage:
		return ""
	case d.Storage:
		return "the agent " + d.Agent + " does not cut a node off from disks: set STORAGE=no"
	}
	return "the agent " + d.Agent + " does not switch the power. It cuts a node off from disks or networks, but the node keeps running: " +
		"set STORAGE=yes; this alone does not confirm that the node is down"
}

// ScopeOf returns the scope in which a device's agent runs.
func ScopeOf(d *cluster.FenceDevice) executor.Scope {
	return executor.Scope{Kind: "fence", Name: d.Name}
}

func timeout(d *cluster.FenceDevice) time.Duration {
	if d.Timeout > 0 {
		return d.Timeout
	}
	return DefaultTimeout
}

func (f *Fencer) call(ctx context.Context, d *cluster.FenceDevice, node, action string) (executor.Outcome, error) {
	return f.callAs(ctx, Switch, d, node, action)
}

// plugNames are the parameters that pass the node to an agent. A heuristic has none.
var plugNames = map[Role]string{Switch: "plug", Listener: "nodename"}

func (f *Fencer) callAs(ctx context.Context, role Role, d *cluster.FenceDevice, node, action string) (executor.Outcome, error) {
	input, secrets, err := inputFor(d, plugNames[role], node, action)
	if err != nil {
		return executor.Outcome{}, err
	}
	c := executor.Command{Scope: ScopeOf(d), Op: action, Path: d.Agent, Env: executor.AgentEnvironment(), Stdin: input, Redact: secrets,
		Timeout: timeout(d), Unrecorded: action != "off" && action != "on"}
	out := f.run.Run(ctx, c)
	if !out.Executed {
		return out, fmt.Errorf("run the agent of fence device %s: %w: %w", d.Name, ErrUnknown, out.Err)
	}
	return out, nil
}

// inputFor returns the agent's input, none of which appears in an argument vector or a log. plugName is the parameter
// that names the node; it is empty for an agent that takes none.
func inputFor(d *cluster.FenceDevice, plugName, node, action string) (input []byte, secrets []string, err error) {
	var b strings.Builder
	line := func(name, value string) error {
		if strings.ContainsAny(name, "=\n\r ") || name == "" || strings.ContainsAny(value, "\n\r\x00") {
			return fmt.Errorf("parameter %q of fence device %s cannot be passed to an agent: names have no blanks and no =, values are one "+
				"line", name, d.Name)
		}
		b.WriteString(name + "=" + value + "\n")
		return nil
	}
	errs := []error{line("action", action)}
	if action != "metadata" && plugName != "" {
		errs = append(errs, line(plugName, plugOf(d, node)))
	}
	for _, name := range slices.Sorted(maps.Keys(d.Params)) {
		value := d.Params[name]
		if name == "action" || name == "plug" || name == "port" && d.Plugs[node] != "" {
			errs = append(errs, fmt.Errorf("remove parameter %s of fence device %s, because Holdfast sets it itself", name, d.Name))
			continue
		}
		errs = append(errs, line(name, value))
		if cluster.Secret(name) && value != "" {
			secrets = append(secrets, value)
		}
	}
	return []byte(b.String()), secrets, errors.Join(errs...)
}

// plugOf returns the device's name for the node.
func plugOf(d *cluster.FenceDevice, node string) string {
	if plug, ok := d.Plugs[node]; ok {
		return plug
	}
	return node
}
