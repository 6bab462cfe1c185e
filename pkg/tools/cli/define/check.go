package define

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// CHECK= is the short form of a group's own condition, NAME_check.

// checkingCommands are often typed without their path, and would be taken for the name of a process.
var checkingCommands = []string{"pidof", "pgrep", "killall", "systemctl", "service", "curl", "wget", "nc", "ping", "test", "sh", "bash"}

// checkAttribute returns the attribute of a condition that takes the value of CHECK.
func checkAttribute(check string) (string, error) {
	if strings.HasPrefix(check, "/") {
		return "SCRIPT", nil
	}
	words := cluster.SplitList(check)
	isArgument := func(word string) bool { return strings.HasPrefix(word, "-") || strings.ContainsAny(word, "/|&;<>'\"") }
	if len(words) == 0 || slices.ContainsFunc(words, isArgument) || len(words) > 1 && slices.Contains(checkingCommands, words[0]) {
		return "", exit.Fail(exit.Incorrect, `CHECK=%s: use names of processes (CHECK=haproxy), or a command with its absolute path `+
			`(CHECK="/usr/bin/killall -0 haproxy")`, console.Printable(check))
	}
	return "PROCESSES", nil
}

func (v *service) addCheck(d *cluster.Definition) error {
	check, name := v.words["CHECK"], v.name("check", 0)
	if check == "" {
		return nil
	}
	kind, err := checkAttribute(check)
	if err != nil {
		return err
	}
	if err := v.create(d, "condition", name, kind, check); err != nil {
		return err
	}
	g := d.Group(v.group)
	g.Conditions = append(g.Conditions, name)
	return nil
}

func (v *service) addStandbyOf(d *cluster.Definition) error {
	if v.words["STANDBY_OF"] == "" {
		return nil
	}
	name := v.name("standby", 0)
	if err := v.create(d, "condition", name, "STANDBY_OF", v.words["STANDBY_OF"], "INTERVAL", "1"); err != nil {
		return err
	}
	g := d.Group(v.group)
	g.Conditions = append(g.Conditions, name)
	return nil
}

// replaceCheck gives an existing group its own condition. If it has that already, only what is checked changes.
func (v *service) replaceCheck(d *cluster.Definition) error {
	check, name := v.words["CHECK"], v.name("check", 0)
	if !slices.Contains(d.Group(v.group).Conditions, name) {
		return v.addCheck(d)
	}
	if users := d.Users("condition", name); len(users) > 1 {
		return exit.Fail(exit.Failed, "CHECK: the condition %s is shared by %s. To change it for all of them, run: clmgr modify condition %s",
			name, console.Join(users), name)
	}
	kind, err := checkAttribute(check)
	if err != nil {
		return err
	}
	c := d.Condition(name)
	c.Processes, c.Script, c.Args, c.Ping, c.Group = nil, "", nil, nil, ""
	c.Port, c.URL, c.Host = 0, "", ""
	if kind != "PROCESSES" {
		c.Owner = ""
	}
	if kind != "SCRIPT" {
		c.Timeout, c.Detached = 0, false
	}
	return grammar.ClassNamed("condition").Modify(d, name, []attribute.Assignment{{Attribute: kind, Value: check}})
}

// removeCheck keeps a condition that others use too.
func (v *service) removeCheck(d *cluster.Definition) error {
	g, name := d.Group(v.group), v.name("check", 0)
	if !slices.Contains(g.Conditions, name) {
		return nil
	}
	g.Conditions = slices.DeleteFunc(g.Conditions, func(c string) bool { return c == name })
	if len(d.Users("condition", name)) > 0 {
		return nil
	}
	return grammar.ClassNamed("condition").Delete(d, name, false)
}

// takeChecks moves CHECK, PORT and URL out of the assignments of clmgr modify resource_group.
func takeChecks(s *session.Session) map[string]string {
	words := map[string]string{}
	for _, word := range append([]string{"CHECK"}, endpointWords...) {
		if value, ok := s.Take(word); ok {
			words[word] = strings.TrimSpace(value)
		}
	}
	return words
}

// modifyChecks implements clmgr modify resource_group with CHECK, PORT or URL.
func modifyChecks(ctx context.Context, s *session.Session, t *grammar.Target, words map[string]string) error {
	v := newService(t.Name())
	v.words = words
	what := t.What() + " " + t.Name()
	if err := v.refuseChecks(s, what); err != nil {
		return err
	}
	var made *cluster.Definition
	reply, err := s.Edit(ctx, what, func(d *cluster.Definition) error {
		if _, err := t.Class.Get(d, v.group, "NAME"); err != nil {
			return err
		}
		if made = d; strings.EqualFold(words["CHECK"], "none") {
			if err := v.removeCheck(d); err != nil {
				return err
			}
		} else if words["CHECK"] != "" {
			if err := v.replaceCheck(d); err != nil {
				return err
			}
		}
		return v.setEndpoints(d)
	})
	if err != nil {
		return err
	}
	var lines []string
	has := func(class, text string) {
		lines = append(lines, "resource_group "+v.group+" has the "+class+" "+text)
	}
	if name := v.name("check", 0); words["CHECK"] != "" && !strings.EqualFold(words["CHECK"], "none") {
		has("condition", name+": "+describeCheck(made.Condition(name)))
	}
	v.describeEndpoints(made, has)
	for _, word := range append([]string{"CHECK"}, endpointWords...) {
		if strings.EqualFold(words[word], "none") {
			lines = append(lines, "resource_group "+v.group+" has no "+word)
		}
	}
	return s.Changed(ctx, what, reply, strings.Join(lines, "\n"))
}

// refuseChecks refuses empty words, and other attributes beside them.
func (v *service) refuseChecks(s *session.Session, what string) error {
	name := v.name("check", 0)
	for _, word := range slices.Sorted(maps.Keys(v.words)) {
		switch empty := v.words[word] == ""; {
		case empty:
			return exit.Fail(exit.Missing, "%s: %s is empty. To remove the check, run: clmgr %s %s=none", what, word, what, word)
		case len(s.Set) > 0 && word == "CHECK":
			return exit.Fail(exit.Incorrect, "%s: CHECK changes the condition %s, so set %s in a command of its own", what, name,
				strings.ToUpper(s.Set[0].Attribute))
		case len(s.Set) > 0:
			return exit.Fail(exit.Incorrect, "%s: %s changes a monitor or a condition, so set %s in a command of its own",
				what, word, strings.ToUpper(s.Set[0].Attribute))
		}
	}
	return nil
}

func describeCheck(c *cluster.Condition) string {
	if c.Script != "" {
		return "needs a node where " + cluster.JoinCommand(append([]string{c.Script}, c.Args...)) + " exits with 0"
	}
	if len(c.Processes) > 1 {
		return "needs a node where " + console.Join(c.Processes) + " run"
	}
	return "needs a node where " + c.Processes[0] + " runs"
}
