// Package discover lists and describes the agents that are installed on this machine: OCF agents, systemd units, an
// administrator's resource types and fence agents. It needs neither a daemon nor root. The only action of an agent that
// it runs is the one that prints the agent's metadata.
package discover

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/ocf"
)

// A Machine says where agents are installed.
type Machine struct {
	OCFRoot   string
	TypeDir   string
	UnitDirs  []string // in systemd's order: the first file of a name wins
	FenceDirs []string
	ManDir    string
}

// Local returns the places where this machine's daemon and its systemd look.
func Local() Machine {
	return Machine{
		OCFRoot:   ocf.DefaultRoot,
		TypeDir:   ocf.DefaultTypes,
		UnitDirs:  unitDirs,
		FenceDirs: []string{"/usr/sbin", "/usr/local/sbin", "/opt/holdfast/sbin"},
		ManDir:    "/usr/share/man",
	}
}

// A Description is the output of clmgr describe.
type Description struct {
	Agent   string `json:"agent"` // the value for AGENT=
	Summary string `json:"summary"`
	Details string `json:"details,omitempty"`
	Usable  bool   `json:"usable"`
	// Notes say what to know before using the agent. If it is not usable, the first one says why.
	Notes      []string    `json:"notes,omitempty"`
	Parameters []Parameter `json:"parameters"`
	TimeLimits []TimeLimit `json:"time_limits,omitempty"`
	Example    string      `json:"example,omitempty"` // only for a usable agent
}

// A Parameter is one name that PARAMS= takes.
type Parameter struct {
	Name        string   `json:"name"`
	Required    bool     `json:"required"` // it must be given, because it has no default
	Type        string   `json:"type"`
	Default     string   `json:"default,omitempty"`
	Values      []string `json:"values,omitempty"`
	Description string   `json:"description"`
}

// A TimeLimit is how long an agent says that one of its actions may take.
type TimeLimit struct {
	Action  string  `json:"action"`
	Seconds float64 `json:"seconds"`
}

// refuse marks the agent as one that Holdfast cannot use.
func (d *Description) refuse(why string) {
	d.Usable, d.Example, d.Notes = false, "", slices.Insert(d.Notes, 0, why)
}

const (
	metadataTimeout = 20 * time.Second
	metadataLimit   = 1 << 20 // bytes
)

// askAgent runs an agent for its metadata. Like the daemon, it runs no file that another user could have changed, and
// passes on nothing of the caller's environment.
func askAgent(ctx context.Context, path, input string, env []string, args ...string) (string, error) {
	if err := executor.CheckScript(path); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	var out, complaints limitedBuffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = append([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin", "LC_ALL=C"}, env...)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = "/", strings.NewReader(input), &out, &complaints, time.Second
	if err := cmd.Run(); ctx.Err() != nil {
		return "", fmt.Errorf("%s did not print its metadata in time", path)
	} else if err != nil {
		last := executor.Outcome{Output: out.text.String() + complaints.text.String()}.LastLine()
		return "", fmt.Errorf("%s did not print its metadata (%w): %s", path, err, last)
	}
	return out.text.String(), nil
}

// A limitedBuffer drops what is written beyond metadataLimit.
type limitedBuffer struct{ text bytes.Buffer }

func (b *limitedBuffer) Write(p []byte) (int, error) {
	b.text.Write(p[:min(len(p), metadataLimit-b.text.Len())])
	return len(p), nil
}

// inParallel returns f of each name, in their order.
func inParallel(names []string, f func(name string) Description) []Description {
	out := make([]Description, len(names))
	slots := make(chan struct{}, 2*runtime.NumCPU())
	var wg sync.WaitGroup
	for i, name := range names {
		slots <- struct{}{}
		wg.Go(func() {
			out[i] = f(name)
			<-slots
		})
	}
	wg.Wait()
	return out
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
