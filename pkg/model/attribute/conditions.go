package attribute

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func conditionClass() Class {
	type C = cluster.Condition
	unchecked := func(d *cluster.Definition, name string) bool {
		c := d.Condition(name)
		return c != nil && !c.Reported()
	}
	return newClass(Class{Name: "condition",
		Doc: "what must hold on a node for a group to run there: PROCESSES, SCRIPT, PING, GROUP, PORT, URL or STANDBY_OF"},
		func(d *cluster.Definition) *[]C { return &d.Conditions }, func(c *C) *string { return &c.Name },
		processes(Attribute{Name: "PROCESSES", Aliases: []string{"PROCESS"}, Kind: KindList, Doc: "processes that must all run, as ps -e -o comm shows them"},
			func(c *C) *[]string { return &c.Processes }),
		text(Attribute{Name: "OWNER", Doc: "the user that owns the processes; default: any"}, func(c *C) *string { return &c.Owner }),
		withoutShell(command(Attribute{Name: "SCRIPT", Doc: "a program that must exit with 0, with its arguments"},
			func(c *C) *string { return &c.Script }, func(c *C) *[]string { return &c.Args })),
		withoutShell(field[C]{Attribute{Name: "ARGS", Kind: KindText, Doc: "only the arguments of SCRIPT, quoted as in the shell"},
			func(_ *cluster.Definition, c *C) string { return cluster.JoinCommand(c.Args) },
			func(_ *cluster.Definition, c *C, v string) (err error) {
				c.Args, err = cluster.SplitCommand(v)
				return err
			}}),
		names(Attribute{Name: "PING", Kind: KindList, Doc: "addresses, such as routers, of which one must answer"},
			func(c *C) *[]string { return &c.Ping }),
		text(Attribute{Name: "GROUP", Kind: KindName, Refers: "resource_group", Doc: "a group with STARTUP=OAAN that must be online on the node"},
			func(c *C) *string { return &c.Group }),
		seconds(Attribute{Name: "INTERVAL", Default: cluster.FormatSeconds(cluster.DefaultConditionInterval), noDefault: unchecked,
			Doc: "the time between two checks, and the time limit of each; 0.1 s or more"}, func(c *C) *time.Duration { return &c.Interval }),
		integer(Attribute{Name: "FALL", Doc: "how many checks in a row must fail; default: 1 for PROCESSES, 2 for SCRIPT, and for PING " +
			"enough to outlast the cluster's TOLERANCE; PORT and URL are like PING while silent, and otherwise like SCRIPT"},
			1, cluster.MaxConditionInARow, func(c *C) *int { return &c.Fall }),
		integer(Attribute{Name: "RISE", Default: strconv.Itoa(cluster.DefaultConditionRise), noDefault: unchecked,
			Doc: "how many checks in a row must pass after a failure"}, 1, cluster.MaxConditionInARow, func(c *C) *int { return &c.Rise }),
		boolean(Attribute{Name: "REQUIRED", Default: "false",
			Doc: "a group goes offline while the condition fails on all its nodes; otherwise it keeps running"},
			func(c *C) bool { return c.Required }, func(c *C, v bool) { c.Required = v }),
		portField("a TCP port that must accept connections", func(c *C) (*int, *string) { return &c.Port, &c.Host }),
		urlField(func(c *C) *string { return &c.URL }),
		text(Attribute{Name: "HOST", Doc: "where PORT or URL is asked; default: the host in URL, or the node itself"},
			func(c *C) *string { return &c.Host }),
		seconds(Attribute{Name: "TIMEOUT", Doc: "the time limit of SCRIPT; default: INTERVAL"}, func(c *C) *time.Duration { return &c.Timeout }),
		boolean(Attribute{Name: "DETACHED", Default: "false",
			Doc: "SCRIPT runs as under keepalived, so it can start a service: the processes that it leaves are not ended"},
			func(c *C) bool { return c.Detached }, func(c *C, v bool) { c.Detached = v }),
		text(Attribute{Name: "STANDBY_OF", Kind: KindName, Refers: "resource_group",
			Doc: "a group with a promotable application: it passes where a standby follows, or else where the primary runs"},
			func(c *C) *string { return &c.StandbyOf }),
	)
}

// shellOperators would reach the program as plain arguments.
var shellOperators = []string{"|", "||", "&&", "&", ">", ">>", "<", "2>&1", ">/dev/null", "2>/dev/null", "&>/dev/null"}

// withoutShell refuses a command line that only a shell would understand. Its check would fail, or pass, for ever.
func withoutShell(f field[cluster.Condition]) field[cluster.Condition] {
	write := f.write
	f.write = func(d *cluster.Definition, c *cluster.Condition, v string) error {
		if err := write(d, c, v); err != nil {
			return err
		}
		if i := slices.IndexFunc(c.Args, func(arg string) bool { return slices.Contains(shellOperators, arg) }); i >= 0 {
			return fmt.Errorf(`no shell runs the command, so %s has no effect; use a script, or "/bin/sh -c 'COMMAND'"`, c.Args[i])
		}
		return nil
	}
	return f
}
