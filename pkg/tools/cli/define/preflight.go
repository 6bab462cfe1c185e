package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// commentWidth keeps comments short enough that no terminal wraps them, so that a node's steps can be pasted as a
// whole.
const commentWidth = 74

// preflight has all nodes of the group check it, and refuses to go on while one of them is not ready.
func (v *service) preflight(ctx context.Context, s *session.Session, what string) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	d, now, err := s.Editable(ctx)
	if err != nil {
		return err
	}
	before := d.Clone()
	if err := v.add(d, s.Set); err != nil {
		return err
	}
	if _, err := s.Complete(ctx, before, d); err != nil {
		return err
	}
	if err := session.Problems(d); err != nil {
		return err
	}
	text, err := session.Encode(d)
	if err != nil {
		return fmt.Errorf("could not write the definition: %w", err)
	}
	found, err := s.Client.Preflight(ctx, api.PreflightRequest{YAML: string(text), Group: v.group, Stage: now.Staged || s.Stage || d.Settings.Staged()})
	if err != nil {
		return err
	}
	for _, node := range slices.Sorted(maps.Keys(found.Unchecked)) {
		s.Warn("%s was not checked (%s). Prepare it like the others, then run: clmgr verify cluster", node, found.Unchecked[node])
	}
	return reportSteps(s, what, found.Steps)
}

// reportSteps shows the steps, and returns an error if one of them must be done first.
func reportSteps(s *session.Session, what string, steps []api.PreflightStep) error {
	unsafe := slices.ContainsFunc(steps, func(x api.PreflightStep) bool { return x.Unsafe })
	refused := unsafe || !s.Force && slices.ContainsFunc(steps, func(x api.PreflightStep) bool { return x.Blocks })
	message := what + ": nothing was changed. Do the steps above, then repeat the command"
	switch {
	case len(steps) == 0:
		return nil
	case refused && s.Form == session.FormJSON:
		e := api.Errorf(api.CodeRefused, "%s: nothing was changed, because the nodes are not ready", what)
		for _, x := range steps {
			if x.Command != "" {
				x.Problem += "; fix: " + x.Command
			}
			e.Faults = append(e.Faults, api.Fault{Key: x.Node, Message: x.Problem})
		}
		return e
	case !refused:
		advise(s, what, steps)
		return nil
	case unsafe && s.Force:
		message += ". -f does not apply to a disk that is in use"
	}
	writeSteps(s.Env.Stderr, steps)
	var mistakes []error // only a form prints them again, at their fields
	for _, x := range steps {
		if name, _, ok := strings.Cut(x.Command, "="); ok && x.Node == "" {
			mistakes = append(mistakes, attribute.At(name, errors.New(x.Problem+": "+x.Command)))
		}
	}
	return attribute.Beside(exit.Fail(exit.Failed, "%s", message), mistakes)
}

// advise shows the steps that do not prevent the change. Those without a command are plain warnings.
func advise(s *session.Session, what string, steps []api.PreflightStep) {
	var problems []string
	var todo []api.PreflightStep
	nodes := map[string][]string{}
	for _, x := range steps {
		if x.Command != "" {
			todo = append(todo, x)
			continue
		}
		if nodes[x.Problem] == nil {
			problems = append(problems, x.Problem)
		}
		nodes[x.Problem] = append(nodes[x.Problem], cmp.Or(x.Node, what))
	}
	for _, problem := range problems {
		s.Warn("%s: %s", console.Join(nodes[problem]), console.Printable(strings.ReplaceAll(problem, "\n", "; ")))
	}
	if len(todo) > 0 {
		s.Warn("%s: this is left to do", what)
		writeSteps(s.Env.Stderr, todo)
	}
}

// writeSteps prints a script for each node. Nodes with the same steps share one.
func writeSteps(w io.Writer, steps []api.PreflightStep) {
	var nodes []string
	scripts := map[string]string{}
	for _, x := range steps {
		if !slices.Contains(nodes, x.Node) {
			nodes = append(nodes, x.Node)
		}
		for _, line := range console.Wrap(console.Printable(strings.ReplaceAll(x.Problem, "\n", "; ")), commentWidth) {
			scripts[x.Node] += "  # " + strings.TrimSpace(line) + "\n"
		}
		if x.Command != "" {
			scripts[x.Node] += "  " + console.Printable(x.Command) + "\n"
		}
	}
	if script := scripts[""]; script != "" {
		fmt.Fprint(w, "In the command:\n"+script)
	}
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return node == "" })
	slices.Sort(nodes)
	for len(nodes) > 0 {
		script := scripts[nodes[0]]
		same := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return scripts[node] != script })
		fmt.Fprint(w, "On "+console.Join(same)+":\n"+script)
		nodes = slices.DeleteFunc(nodes, func(node string) bool { return scripts[node] == script })
	}
}
