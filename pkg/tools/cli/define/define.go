package define

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// AddObject defines an object of any class.
func AddObject(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if t.Name() == "" && !t.Class.Derived {
		return exit.Fail(exit.Missing, "%s needs a name; usage: %s", t.What(), t.Usage())
	}
	if err := t.KnownAttributes(s.Set); err != nil {
		return err
	}
	what := strings.TrimSpace(t.What() + " " + t.Name())
	nameless := addressByName(ctx, s, t)
	var made *cluster.Definition
	notice := ""
	reply, patience, err := edit(ctx, s, what, func(d *cluster.Definition) error {
		made = d
		err := t.Class.Add(d, t.Name(), s.Set)
		if err == nil {
			notice = fitTimeout(ctx, s, t, d)
		}
		return err
	})
	if err != nil {
		if nameless != "" && errors.Is(err, attribute.ErrMissing) {
			return exit.Fail(exit.Missing, "%w%s", err, nameless)
		}
		return err
	}
	if notice != "" && reply.Refused == "" {
		s.Notice("%s", notice)
	}
	warnOfSplitNames(s)
	warnOfUncollectable(s, t)
	if t.Class.Name == "resource_group" && reply.Refused == "" && s.Form != session.FormJSON && made.Settings.Dialect == cluster.DialectPowerHA {
		tellDefaultPolicies(s, t.Class, made.Group(t.Name()))
	}
	return s.Changed(ctx, what, reply, strings.TrimSpace(t.Class.Name+" "+t.Name())+" is defined and active on all nodes"+patience)
}

// ModifyObject changes attributes of an object.
func ModifyObject(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if t.Name() == "" && !t.Class.Singleton {
		return exit.Fail(exit.Missing, "%s needs a name; usage: %s", t.What(), t.Usage())
	}
	if len(s.Set) == 0 && s.Amend == nil && s.Foreign > 0 { // only attributes without effect were given, as the notices say
		return s.Changed(ctx, strings.TrimSpace(t.What()+" "+t.Name()), api.Reply{Already: true, Sentence: "nothing changes"}, "nothing changes")
	}
	if len(s.Set) == 0 && s.Amend == nil {
		return exit.Fail(exit.Missing, "%s needs ATTR=VALUE; usage: %s", t.What(), t.Usage())
	}
	if t.Class.Name == "resource_group" {
		if words := takeChecks(s); len(words) > 0 {
			return modifyChecks(ctx, s, t, words)
		}
	}
	if err := t.KnownAttributes(s.Set); err != nil {
		return err
	}
	what := strings.TrimSpace(t.What() + " " + t.Name())
	var notes []string
	sentence := ""
	reply, patience, err := edit(ctx, s, what, func(d *cluster.Definition) (err error) {
		before := d.Clone()
		notes, err = t.Class.ModifyWithNotes(d, t.Name(), s.Set)
		sentence = changedSentence(s.Before, before, d)
		return err
	})
	if err != nil {
		return err
	}
	if reply.Refused == "" {
		for _, note := range notes {
			s.Notice("%s", note)
		}
	}
	warnOfSplitNames(s)
	warnOfUncollectable(s, t)
	if reply.Already {
		sentence = " has these values"
	}
	return s.Changed(ctx, what, reply, strings.TrimSpace(t.Class.Name+" "+t.Name())+sentence+patience)
}

// warnOfSplitNames points out that EXCLUDE="My Music" excludes two names.
func warnOfSplitNames(s *session.Session) {
	for _, a := range s.Set {
		if a.Attribute != "" && strings.HasPrefix("EXCLUDE", strings.ToUpper(a.Attribute)) && backup.SplitName(a.Value) {
			s.Warn(`EXCLUDE was split at its blanks, and each word is left out wherever it occurs. For one name, use EXCLUDE='"%s"'`, a.Value)
		}
	}
}

// DeleteObjects removes objects, all or none.
func DeleteObjects(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if len(t.Names) == 0 {
		return exit.Fail(exit.Missing, "%s needs a name; usage: %s", t.What(), t.Usage())
	}
	what := t.What() + " " + strings.Join(t.Names, ",")
	var left []string
	reply, patience, err := edit(ctx, s, what, func(d *cluster.Definition) error {
		before := d.Clone()
		for _, n := range t.Names {
			if err := t.Class.Delete(d, n, s.Force); err != nil {
				return err
			}
		}
		if t.Class.Name == "resource_group" {
			left = leftovers(before, d)
		}
		return nil
	})
	if err != nil {
		return err
	}
	sentence := t.Class.Name + " " + console.Join(t.Names) + " is removed on all nodes"
	if len(t.Names) > 1 {
		sentence = t.Class.Name + " " + console.Join(t.Names) + " are removed on all nodes"
	}
	sentence += patience
	if t.Class.Name == "node" { // its disk has the keys of the cluster
		sentence += ". To clean that machine, run clmgr -f delete cluster there. If others get the machine or its disk, run: clmgr rotate ca"
	}
	if err := s.Changed(ctx, what, reply, sentence); err != nil {
		return err
	}
	if len(left) > 0 && s.Form != session.FormJSON {
		fmt.Fprintf(s.Env.Stderr, "The resources are still defined. To delete them too, which touches no data:\n  %s\n", strings.Join(left, "\n  "))
	}
	return nil
}

// setPolicy changes one policy of the groups after -g, to the mode after -m.
func setPolicy(ctx context.Context, s *session.Session, t *grammar.Target, attr string, list []grammar.Mode, more ...attribute.Assignment) error {
	groups := cluster.SplitList(s.Options["g"])
	if len(groups) == 0 {
		return exit.Fail(exit.Missing, "%s needs -g RG; usage: %s", t.What(), t.Usage())
	}
	word, ok := s.Options["m"]
	if !ok {
		return exit.Fail(exit.Missing, "%s needs -m MODE (%s); usage: %s", t.What(), strings.Join(grammar.Modes(list), ", "), t.Usage())
	}
	value, err := grammar.ModeOf("m", word, list)
	if err != nil {
		return err
	}
	class := grammar.ClassNamed("resource_group")
	set := append([]attribute.Assignment{{Attribute: attr, Value: value}}, more...)
	what := t.What() + " -g " + strings.Join(groups, ",") + " -m " + word
	s.Subject.Names = groups
	reply, err := s.Edit(ctx, what, func(d *cluster.Definition) error {
		for _, g := range groups {
			if err := class.Modify(d, g, set); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.Changed(ctx, what, reply, fmt.Sprintf("%s: %s is %s (%s)", console.Join(groups), attr, value, attribute.PolicyWords(value)))
}

// SetFallover implements clmgr set failover.
func SetFallover(ctx context.Context, s *session.Session, t *grammar.Target) error {
	policy, given := s.Options["p"]
	dynamic := false
	if m, ok := s.Options["m"]; ok {
		v, err := grammar.ModeOf("m", m, grammar.FalloverModes)
		if err != nil {
			return err
		}
		dynamic = v == "FUDNP"
	}
	switch {
	case given && !dynamic:
		return exit.Fail(exit.Incorrect, "%s: -p works only with -m dynamic", t.What())
	case given:
		return setPolicy(ctx, s, t, "FALLOVER", grammar.FalloverModes, attribute.Assignment{Attribute: "NODE_PRIORITY_POLICY", Value: policy})
	case dynamic:
		return setDynamic(ctx, s, t)
	}
	// A policy of dynamic node priority means nothing with another fallover policy, and would not be valid.
	return setPolicy(ctx, s, t, "FALLOVER", grammar.FalloverModes, attribute.Assignment{Attribute: "NODE_PRIORITY_POLICY", Value: ""})
}

// setDynamic keeps the priority policy that a group has; one that has none gets cpu.
func setDynamic(ctx context.Context, s *session.Session, t *grammar.Target) error {
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	for _, g := range cluster.SplitList(s.Options["g"]) {
		if rg := d.Group(g); rg != nil && rg.NodePriorityPolicy == "" {
			return setPolicy(ctx, s, t, "FALLOVER", grammar.FalloverModes, attribute.Assignment{Attribute: "NODE_PRIORITY_POLICY", Value: cluster.PriorityCPU})
		}
	}
	return setPolicy(ctx, s, t, "FALLOVER", grammar.FalloverModes)
}

// SetFallback implements clmgr set fallback.
func SetFallback(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return setPolicy(ctx, s, t, "FALLBACK", grammar.FallbackModes)
}

// SetStartup implements clmgr set startup.
func SetStartup(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return setPolicy(ctx, s, t, "STARTUP", grammar.StartupModes)
}

// Export prints the active definition.
func Export(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	from := s.Client.Confirmed()
	if s.Local {
		from = s.Client
	}
	d, err := from.Definition(ctx)
	if !s.Local && api.CodeOf(err) == api.CodeUnavailable {
		return fmt.Errorf("%w. For this node's own copy, which may be old: clmgr --local export", err)
	} else if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, d)
	}
	s.WarnIfOld(ctx)
	_, err = io.WriteString(s.Out, d.YAML)
	return err
}

// clusterFile reads the file after -f and finds all its faults.
func clusterFile(s *session.Session, t *grammar.Target) (api.DefinitionText, error) {
	name, ok := s.Options["f"]
	if !ok {
		return api.DefinitionText{}, exit.Fail(exit.Missing, "%s needs -f FILE; usage: %s", t.What(), t.Usage())
	}
	return s.CheckedFile(name)
}

// Diff implements clmgr diff.
func Diff(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	text := api.DefinitionText{Staged: true}
	if _, given := s.Options["f"]; given {
		var err error
		if text, err = clusterFile(s, t); err != nil {
			return err
		}
	}
	d, err := s.Client.Diff(ctx, text)
	if err != nil {
		return err
	}
	if err := printDiff(ctx, s, d, text.Staged); err != nil {
		return err
	}
	if _, wanted := s.Options[session.ExitCode]; wanted && !d.Same {
		return exit.Fail(exit.Failed, "%s: there is a difference from the active definition", t.What())
	}
	return nil
}

func printDiff(ctx context.Context, s *session.Session, d api.Diff, staged bool) error {
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, d)
	}
	s.WarnIfOld(ctx)
	if staged && d.Same && len(d.Effects) == 0 { // an effect says what a viewer could not compare
		fmt.Fprintln(s.Out, "no difference: nothing is staged")
		return nil
	}
	s.PrintDiff(s.Out, d)
	session.PrintRefusal(s.Out, d)
	return nil
}
