package cli

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/check"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/lock"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Main runs a command line (without the command's own name) and returns its exit status. Cancelling the context stops
// the waiting, but does not undo anything already committed.
func Main(ctx context.Context, env session.Env, args []string) int {
	env = env.Filled()
	if tool, ok := clutils.Tools[session.ToolName(env.Name)]; ok {
		return tool.Main(ctx, env, args)
	}
	if len(args) > 0 && args[0] == manual.CompleteWord {
		return manual.Complete(ctx, env, args[1:])
	}
	if len(args) > 0 && strings.EqualFold(args[0], "lock") {
		return lock.Main(ctx, env, args[1:])
	}
	c, err := session.Parse(args)
	if c.YAML {
		var end func()
		env, end = env.YAML()
		defer end()
	}
	if check.Asks(c, args) && (err != nil || len(c.Words) > 0) {
		return check.Main(ctx, env, c, err)
	}
	if err == nil && len(c.Many) > 0 {
		return runMany(ctx, env, c)
	}
	s := session.New(env, c)
	defer s.Client.Close()
	if err == nil {
		err = grammar.Run(ctx, s)
	}
	return s.Report(err)
}

// runMany runs the operations of -M one after another and stops at the first that fails.
func runMany(ctx context.Context, env session.Env, c *session.Command) int {
	for i, line := range c.Many {
		if strings.TrimSpace(line) == "" {
			continue
		}
		words, err := cluster.SplitCommand(line)
		s := session.New(env, c)
		if err != nil {
			return s.Report(exit.Fail(exit.Incorrect, "operation %d of -M: %w", i+1, err))
		}
		one, err := session.Parse(words)
		if err == nil && len(one.Many) > 0 {
			err = exit.Fail(exit.Incorrect, "operation %d of -M: -M cannot contain another -M", i+1)
		}
		if err != nil {
			return s.Report(err)
		}
		if status := runOne(ctx, env, c, one); status != exit.OK {
			return status
		}
		c.Synced = c.Synced || c.Stage && isSync(one)
	}
	return exit.OK
}

func isSync(c *session.Command) bool {
	if len(c.Words) == 0 {
		return false
	}
	a, err := grammar.FindAction(c.Words[0])
	return err == nil && a.Name == "sync"
}

// runOne runs one operation of -M.
func runOne(ctx context.Context, env session.Env, all, one *session.Command) int {
	if one.YAML && !all.YAML { // otherwise all of them are YAML, and end together
		var end func()
		env, end = env.YAML()
		defer end()
	}
	inherit(one, all)
	s := session.New(env, one)
	defer s.Client.Close()
	return s.Report(grammar.Run(ctx, s))
}

// inherit copies the options given before -M.
func inherit(c *session.Command, from *session.Command) {
	if c.Form == session.FormText {
		c.Form, c.YAML, c.CSV, c.Delim, c.NoHeader = from.Form, from.YAML, from.CSV, from.Delim, from.NoHeader
	}
	c.Force = c.Force || from.Force
	c.Verbose = c.Verbose || from.Verbose
	c.NoWait = c.NoWait || from.NoWait
	c.Synced = from.Synced && !c.Stage
	c.Stage = c.Stage || from.Stage
	c.PlanOnly = c.PlanOnly || from.PlanOnly
	c.Help = c.Help || from.Help
	c.Yes = c.Yes || from.Yes
	c.Strict = c.Strict || from.Strict
	if c.Timeout == nil {
		c.Timeout = from.Timeout
	}
	if c.Socket == "" && c.Connect == "" && c.Access == "" {
		c.Socket, c.Connect, c.Access = from.Socket, from.Connect, from.Access
	}
	if c.Trace == "" {
		c.Trace = from.Trace
	}
}
