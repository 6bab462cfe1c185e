// Ocftable prints docs/reference/ocf-agents.md: the OCF agents of the distribution that the tests run, and those that Holdfast refuses.
//
//	make agents-table        (or: go run ./test/ocftable > docs/reference/ocf-agents.md)
//
// An agent "runs" when pkg/resource/ocf's TestDistributionAgentsRunUnmodified passes with it here and now; the test is run for that. It
// needs root, Debian's packages resource-agents and those of the programs that the agents run, and works in namespaces of its own. Exit
// status 1: something is missing, and nothing is printed.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/ocf"
)

// ranVariable passes the names of the working agents into the namespaces.
const ranVariable = "HOLDFAST_AGENTS_THAT_RUN"

func main() { os.Exit(run()) }

func run() int {
	if os.Getuid() != 0 {
		fmt.Fprintln(os.Stderr, "ocftable: resource agents want root")
		return 1
	}
	ctx := context.Background()
	if _, known := os.LookupEnv(ranVariable); !known { // before entering the namespaces, because the test creates its own
		ran, err := agentsThatRun(ctx)
		if err == nil {
			err = os.Setenv(ranVariable, strings.Join(ran, " "))
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "ocftable:", err)
			return 1
		}
	}
	inside, status := executortest.InNamespaces("/run")
	if !inside {
		return status
	}
	text, err := table(ctx, strings.Fields(os.Getenv(ranVariable)))
	if err != nil {
		fmt.Fprintln(os.Stderr, "ocftable:", err)
		return 1
	}
	fmt.Print(text)
	return 0
}

// agentsThatRun runs the agents' test, and lists the agents that pass.
func agentsThatRun(ctx context.Context) ([]string, error) {
	cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-json", "-run", "^TestDistributionAgentsRunUnmodified$", "./pkg/resource/ocf")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("run the test of the agents: %w\n%s", err, out)
	}
	var ran []string
	for line := range bytes.Lines(out) {
		var e struct{ Action, Test string }
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, fmt.Errorf("read what go test says: %w", err)
		}
		if _, agent, ok := strings.Cut(e.Test, "/"); ok && e.Action == "pass" {
			ran = append(ran, agent)
		}
	}
	if len(ran) == 0 {
		return nil, errors.New("the test of the agents ran none: is the package resource-agents installed?")
	}
	return ran, nil
}

// table queries all agents, and returns the page.
func table(ctx context.Context, ran []string) (string, error) {
	version, err := exec.CommandContext(ctx, "dpkg-query", "-W", "-f", "${Version}", "resource-agents").Output()
	if err != nil {
		return "", fmt.Errorf("ask for the version of the package resource-agents: %w", err)
	}
	dir, err := os.MkdirTemp("", "ocftable-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	runner, err := executor.NewRunner(executor.RunnerOptions{Dir: dir, Node: "n1"})
	if err != nil {
		return "", err
	}
	defer runner.Close()
	entries, err := os.ReadDir(filepath.Join(ocf.DefaultRoot, "resource.d", "heartbeat"))
	if err != nil {
		return "", err
	}
	agents := ocf.NewAgents(ocf.AgentOptions{Runner: runner})
	var rows, refused []string
	for _, e := range entries {
		name := e.Name()
		if strings.HasPrefix(name, ".") || ocf.OfCloud(name) {
			continue
		}
		agent := "ocf:heartbeat:" + name
		if slices.Contains(ran, name) {
			m, err := ocf.Describe(ctx, runner, "", agent)
			if err != nil {
				return "", fmt.Errorf("describe %s: %w", agent, err)
			}
			rows = append(rows, fmt.Sprintf("| %s | %s | %s |", name, m.Short, required(m)))
			continue
		}
		app := &cluster.ApplicationController{Name: "table", Agent: agent}
		err := agents.Validate(ctx, executor.Resource{Kind: executor.KindOCF, Name: "table", Group: "rg", App: app})
		if err != nil && strings.Contains(err.Error(), "is a promotable agent") {
			refused = append(refused, name)
		}
	}
	return fmt.Sprintf(page, version, strings.Join(rows, "\n"), strings.Join(refused, ", ")), nil
}

const page = `# Tested OCF agents

The tests start, watch, adopt and stop these agents of Debian's resource-agents %s.
See [how to use an agent](../tasks/resource-types.md). ` + "`make agents-table`" + ` writes this page.

| Agent | Purpose | Required parameters |
|---|---|---|
%s

These are refused, because they are promotable: %s.

The other agents were not run. ` + "`clmgr describe agent NAME`" + ` shows the parameters of one, and whether Holdfast can use it.
`

// required lists the parameters that have no default and must be given.
func required(m *ocf.Meta) string {
	var out []string
	for _, p := range m.Parameters {
		if p.Required && p.Default == "" {
			out = append(out, p.Name)
		}
	}
	return strings.Join(out, " ")
}
