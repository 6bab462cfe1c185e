package grammar

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Run dispatches: help, or the operation that the action and class name.
func Run(ctx context.Context, s *session.Session) error {
	if s.Version {
		return ShowVersion(ctx, s, nil)
	}
	if len(s.Words) == 0 {
		return firstScreen(s)
	}
	if IsHelp(s.Words[0]) {
		return ShowHelp(s, s.Words[1:])
	}
	act, err := FindAction(s.Words[0])
	if err != nil {
		return err
	}
	if s.Help {
		return ShowHelp(s, append([]string{act.Name}, s.Words[1:]...))
	}
	if s.Local && (act.Name != "export" || s.Newest) {
		return exit.Fail(exit.Incorrect, "--local works only with export, and not with --confirmed")
	}
	if s.Newest {
		if !slices.Contains(confirmable, act.Name) {
			return exit.Fail(exit.Incorrect, "--confirmed works only with %s; changes are always confirmed", strings.Join(confirmable, ", "))
		}
		s.Client = s.Client.Confirmed()
	}
	act.TakeListChanges(s.Command)
	stop := s.Record()
	err = act.Dispatch(ctx, s, s.Words[1:])
	stop(err)
	return err
}

// ShowVersion prints the version of clmgr.
func ShowVersion(_ context.Context, s *session.Session, _ *Target) error {
	_, err := fmt.Fprintf(s.Out, "clmgr (Holdfast) %s\n", console.OrUnknown(s.Env.Version))
	return err
}

// TakeListChanges reads ATTR+=VALUE and ATTR-=VALUE as assignments, if the action sets attributes.
func (a *Action) TakeListChanges(c *session.Command) {
	if a.modifies() || a.Name == "add" {
		c.TakeListChanges()
	}
}

func (a *Action) modifies() bool { return a.Name == "modify" || a.Name == "set" }

// confirmable lists the read-only actions on data that every node has a copy of.
var confirmable = []string{"query", "explain", "export", "status"}

// Smit shows the menus.
func Smit(ctx context.Context, s *session.Session, t *Target) error {
	if s.Env.Smit == nil {
		return exit.Fail(exit.Failed, "this clmgr was built without smit")
	}
	m := session.Menus{Env: s.Env, Path: t.Names}
	given := map[string]string{}
	outer := s.Env.Getenv
	for _, v := range [][2]string{{api.SocketEnv, s.Socket}, {client.ConnectEnv, s.Connect}, {client.AccessEnv, s.Access}} {
		// A variable that the options override must not be passed on next to the variables derived from them.
		beaten := outer(v[0]) != "" && (s.Socket != "" || v[0] == api.SocketEnv && s.Connect+s.Access != "")
		if v[1] != "" || beaten {
			given[v[0]] = v[1]
			m.Settings = append(m.Settings, v[0]+"="+v[1])
		}
	}
	if len(m.Settings) > 0 {
		m.Settings = slices.Insert(m.Settings, 0, "env")
	}
	m.Env.Getenv = func(name string) string {
		if v, ok := given[name]; ok {
			return v
		}
		return outer(name)
	}
	if status := s.Env.Smit(ctx, m); status != exit.OK {
		return exit.Silently(status)
	}
	return nil
}

// Understand checks all words of a command line, and runs nothing. It does not look at the values of the definition. Help
// has no target.
func Understand(s *session.Session) (*Target, error) {
	if s.Help || s.Version || len(s.Words) == 0 || IsHelp(s.Words[0]) {
		return nil, nil
	}
	a, err := FindAction(s.Words[0])
	if err != nil {
		return nil, err
	}
	a.TakeListChanges(s.Command)
	t, err := a.read(s, s.Words[1:])
	if err != nil || !t.SetsAttributes() || t.Class == nil || a.Name == "query" {
		return t, err
	}
	if s.Take("TIMEOUT"); a.modifies() && t.Class.Name == "resource_group" {
		for _, word := range []string{"CHECK", "PORT", "URL"} {
			s.Take(word) // it stands for a condition or a monitor
		}
	}
	return t, t.KnownAttributes(s.Set)
}
