package define

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/attribute"
	"github.com/holdfast-ha/holdfast/pkg/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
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
	if kind != "PROCESSES" {
		c.Owner = ""
	}
	return grammar.ClassNamed("condition").Modify(d, name, []attribute.Assignment{{Attribute: kind, Value: check}})
}

// modifyCheck implements clmgr modify resource_group with CHECK.
func modifyCheck(ctx context.Context, s *session.Session, t *grammar.Target, check string) error {
	v := newService(t.Name())
	v.words = map[string]string{"CHECK": strings.TrimSpace(check)}
	what, name := t.What()+" "+t.Name(), v.name("check", 0)
	switch {
	case v.words["CHECK"] == "":
		return exit.Fail(exit.Missing, "%s: CHECK is empty. To remove the check, run: clmgr %s CONDITIONS-=%s", what, what, name)
	case len(s.Set) > 0:
		return exit.Fail(exit.Incorrect, "%s: CHECK changes the condition %s, so set %s in a command of its own", what, name,
			strings.ToUpper(s.Set[0].Attribute))
	}
	var made *cluster.Definition
	reply, err := s.Edit(ctx, what, func(d *cluster.Definition) error {
		if _, err := t.Class.Get(d, v.group, "NAME"); err != nil {
			return err
		}
		made = d
		return v.replaceCheck(d)
	})
	if err != nil {
		return err
	}
	return s.Changed(ctx, what, reply, "resource_group "+v.group+" has the condition "+name+": "+describeCheck(made.Condition(name)))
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
