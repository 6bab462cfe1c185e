package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// clmgr check is a plugin for monitoring systems: one line, with the exit statuses that Nagios, Icinga and others understand. They are not
// clmgr's own, so that wrong usage is never taken for an alarm.
const (
	CheckOK       = 0
	CheckWarning  = 1
	CheckCritical = 2
	CheckUnknown  = 3
)

// checkPatience is less than the 10 s after which Nagios kills a plugin.
const checkPatience = 9 * time.Second

// checkedClasses are the classes whose objects can be checked.
var checkedClasses = []string{"cluster", "resource_group", "node", "application_controller", "network", "fence_device", "repository", "condition"}

// Action returns the clmgr check action.
func Action() grammar.Action {
	return grammar.Action{Name: "check", Doc: "one line and an exit status for monitoring systems", Bare: &grammar.Operation{
		Usage: "[CLASS [NAME]] [NODE=node] [FORMAT=nagios|checkmk]", Names: grammar.NamesAll, Run: check,
		Doc: "report the state of the cluster, or of one object, to a monitoring system. The exit status is 0 OK, 1 WARNING, 2 CRITICAL or 3 " +
			"UNKNOWN. It is also 3 for wrong usage, without an answer, and for an answer that is too old. Outside the cluster, an access file " +
			"with the role view is enough. -v adds each cause with its effects and the next command. -vv lists every problem by itself, " +
			"and what the nodes have seen and not checked. Classes: " +
			strings.Join(checkedClasses, ", "),
		Attrs: []grammar.Argument{{"NODE", "node", "with a resource group: WARNING if it does not run on this node"},
			{"FORMAT", "nagios|checkmk", "checkmk: a local check with one line for the cluster, each group and each node. The exit status is then " +
				"always 0, as Checkmk requires"}}}}
}

// Asks reports whether a command line is a check command, even if it cannot be parsed.
func Asks(c *session.Command, args []string) bool {
	is := func(word string) bool { return len(word) > 2 && strings.HasPrefix("check", strings.ToLower(word)) }
	if len(c.Words) > 0 {
		return is(c.Words[0])
	}
	return !c.Help && !c.Version && slices.ContainsFunc(args, is)
}

// Main runs check. Any error is reported as UNKNOWN on standard output, which monitoring systems display.
func Main(ctx context.Context, env session.Env, c *session.Command, err error) int {
	checkmk := forCheckmk(c)
	s := session.New(env, c)
	defer s.Client.Close()
	if err == nil {
		err = runCheck(ctx, s)
	}
	switch {
	case err == nil:
		return CheckOK
	case errors.Is(err, exit.ErrSilent):
		return exit.StatusOf(err)
	case s.Form == session.FormJSON:
		s.Report(exit.Fail(CheckUnknown, "%w", err))
	case checkmk:
		fmt.Fprintf(env.Stdout, "%d \"Holdfast\" - %s\n", CheckUnknown, oneField(err.Error()))
		return CheckOK // Checkmk ignores the output of a local check that fails
	default:
		fmt.Fprintf(env.Stdout, "HOLDFAST UNKNOWN - %s\n", oneField(err.Error()))
	}
	return CheckUnknown
}

// forCheckmk reports whether Checkmk output is expected, even if the rest of the command line is wrong.
func forCheckmk(c *session.Command) bool {
	return slices.ContainsFunc(c.Set, func(a attribute.Assignment) bool {
		return strings.EqualFold(a.Attribute, "FORMAT") && strings.EqualFold(a.Value, "checkmk")
	})
}

func runCheck(ctx context.Context, s *session.Session) error {
	act, err := grammar.FindAction("check")
	if err != nil {
		return err
	}
	if s.Help {
		return grammar.ShowHelp(s, []string{act.Name})
	}
	return act.Dispatch(ctx, s, s.Words[1:]) // not recorded in clutils.log because it runs every minute
}

// A Checked is the answer of a check.
type Checked struct {
	Status   int           `json:"status"`   // 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN
	Severity api.Severity  `json:"severity"` // of the object
	Cluster  string        `json:"cluster"`
	Class    string        `json:"class"`
	Object   string        `json:"object,omitempty"`
	Text     string        `json:"text"`
	Problems []api.Problem `json:"problems"`

	brief string       // Text without the remedy
	first *api.Problem // whose remedy that is, or nil
}

func check(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if len(t.Names) > 2 {
		return exit.Fail(exit.Incorrect, "unexpected word %q; usage: %s", t.Names[2], t.Usage())
	}
	format, _ := s.Take("FORMAT")
	if format != "" && !strings.EqualFold(format, "nagios") && !strings.EqualFold(format, "checkmk") {
		return exit.Fail(exit.Incorrect, "FORMAT=%s: use nagios or checkmk", format)
	}
	node, _ := s.Take("NODE")
	wait := checkPatience
	if s.Timeout != nil && *s.Timeout > 0 {
		wait = *s.Timeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, wait, fmt.Errorf("no answer within %v", wait))
	defer cancel()
	st, err := s.Client.Newest(ctx)
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return err
	}
	if st.Cluster.State == api.ClusterNotConfigured {
		if err := s.BesideWitness(); err != nil {
			return err
		}
	}
	v := health.Judge(&st)
	if strings.EqualFold(format, "checkmk") {
		if len(t.Names) > 0 || node != "" {
			return exit.Fail(exit.Incorrect, "FORMAT=checkmk always shows all groups and nodes; leave out the class and NODE")
		}
		checkmk(s.Out, &st, &v)
		return nil
	}
	class, name, err := checkedObject(&st, t.Names)
	if err != nil {
		return err
	}
	if node != "" && (class != "resource_group" || name == "") {
		return exit.Fail(exit.Incorrect, "NODE= needs one resource group, for example: clmgr check resource_group GROUP NODE=%s", node)
	}
	if node != "" && v.Severity != api.SeverityUnknown && st.Node(node) == nil {
		return exit.Fail(exit.NotFound, "there is no node %q%s", node, cluster.DidYouMean(node, goal.NodeNames(&st)))
	}
	out := evaluate(&st, &v, class, name, node)
	if s.Form == session.FormJSON {
		err = console.WriteJSON(s.Out, out)
	} else {
		start := fmt.Sprintf("HOLDFAST %s - %s: ", checkWords[out.Status], oneField(console.OrUnknown(st.Cluster.Name)))
		fmt.Fprintln(s.Out, start+out.line(lineLength-len(start))+figures(&st, &v, class))
		for _, line := range details(ctx, s, &v, &out, st.Time) {
			fmt.Fprintln(s.Out, strings.ReplaceAll(line, "|", "/"))
		}
	}
	if out.Status != CheckOK {
		return exit.Silently(out.Status)
	}
	return err
}

var checkWords = []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

func checkStatus(s api.Severity) int {
	switch s {
	case api.SeverityOK, api.SeverityInfo:
		return CheckOK
	case api.SeverityWarning:
		return CheckWarning
	case api.SeverityError:
		return CheckCritical
	}
	return CheckUnknown
}

// checkedObject understands [CLASS [NAME]], and the name of a group or a node alone.
func checkedObject(st *api.Status, words []string) (class, name string, err error) {
	if len(words) == 0 {
		return "cluster", "", nil
	}
	w := strings.ToLower(words[0])
	var could []string
	for _, c := range checkedClasses {
		if c == w || slices.Contains(grammar.ClassNamed(c).Aliases, w) {
			could = []string{c}
			break
		}
		if strings.HasPrefix(c, w) && (c != "condition" || w != "c") { // c has always meant cluster
			could = append(could, c)
		}
	}
	switch {
	case len(words) == 1 && st.Group(words[0]) != nil:
		return "resource_group", words[0], nil
	case len(words) == 1 && st.Node(words[0]) != nil:
		return "node", words[0], nil
	case len(could) != 1:
		return "", "", exit.Fail(exit.NotFound, "%q is not a group, a node, or a class that can be checked; the classes are: %s", words[0], strings.Join(checkedClasses, ", "))
	case len(words) == 1:
		return could[0], "", nil
	}
	class, name = could[0], words[1]
	if names := checkedNames(st, class); !slices.Contains(names, name) && !st.Cluster.Stale() {
		return "", "", exit.Fail(exit.NotFound, "there is no %s %q%s", class, name, cluster.DidYouMean(name, names))
	}
	return class, name, nil
}

func checkedNames(st *api.Status, class string) []string {
	var out []string
	switch class {
	case "cluster":
		return []string{st.Cluster.Name}
	case "node":
		return goal.NodeNames(st)
	case "network":
		for _, n := range st.Networks {
			out = append(out, n.Name)
		}
	case "condition":
		for i := range st.Conditions {
			out = append(out, st.Conditions[i].Name)
		}
	case "fence_device":
		for _, f := range st.Fences {
			out = append(out, f.Name)
		}
	case "repository":
		if r := st.Cluster.Repository; r != nil {
			out = append(out, r.Name)
		}
		for _, b := range st.Cluster.Backups {
			out = append(out, b.Name)
		}
	case "resource_group", "application_controller":
		for i := range st.Groups {
			if class == "resource_group" {
				out = append(out, st.Groups[i].Name)
				continue
			}
			for _, r := range st.Groups[i].Resources {
				if r.Kind == "application" {
					out = append(out, r.Name)
				}
			}
		}
	}
	return out
}

// evaluate checks one object, a class of objects, or the cluster.
func evaluate(st *api.Status, v *health.Verdict, class, name, node string) Checked {
	out := Checked{Cluster: st.Cluster.Name, Class: class, Object: name, Severity: v.Severity, Problems: v.Problems, Text: v.Headline}
	out.brief = string(v.Summary) + ": " + v.Brief()
	if v.Summary == health.Problem || v.Summary == health.Warning { // the status says that already
		out.Text, out.brief = v.Detail, v.Brief()
	}
	if class != "cluster" {
		out.Problems = v.About(class, name)
		out.Severity = health.Worst(out.Problems)
		out.Text = standing(st, class, name)
		if out.Severity != api.SeverityOK {
			out.Text = out.Problems[0].What
		}
	}
	if g := st.Group(name); node != "" && g != nil && out.Severity == api.SeverityOK {
		if on := g.On(node); on == nil || on.State != api.GroupOnline {
			out.Severity, out.Text = api.SeverityWarning, out.Text+", but not on "+node
		}
	}
	if len(out.Problems) > 0 && out.Severity != api.SeverityOK && out.Problems[0].Severity == out.Severity {
		out.first = &out.Problems[0]
	}
	if class != "cluster" {
		out.brief = out.Text
	}
	if out.first != nil {
		out.Text += "; " + health.Next(out.first)
	}
	out.Status = checkStatus(out.Severity)
	return out
}

// standing describes the state of a healthy object.
func standing(st *api.Status, class, name string) string {
	if name == "" {
		return fmt.Sprintf("no problems with any %s", strings.ReplaceAll(class, "_", " "))
	}
	if g := st.Group(name); g != nil && class == "resource_group" {
		if on := g.OnlineOn(); len(on) > 0 {
			return name + " is ONLINE on " + strings.Join(on, " and ")
		}
		return name + " is " + grammar.GroupState(g)
	}
	if n := st.Node(name); n != nil && class == "node" {
		return name + " is " + n.State + console.Hint(n.Witness, " (a witness)")
	}
	if c := st.Condition(name); c != nil && class == "condition" {
		return name + ": " + cmp.Or(grammar.ConditionStates(c), "no group has it")
	}
	return "no problems with " + name
}

// figures returns the performance data, from which monitoring systems draw graphs.
func figures(st *api.Status, v *health.Verdict, class string) string {
	if class != "cluster" || v.Severity == api.SeverityUnknown {
		return ""
	}
	n := health.Count(st)
	return fmt.Sprintf(" | nodes_up=%d;;;0;%d groups_online=%d;;;0;%d quorum_spare=%d", n.Up, n.Nodes, n.Online, n.Groups, st.Cluster.Quorum.Spare())
}

// checkmk writes local checks: the status, the service's name, figures or "-", and a text.
func checkmk(w io.Writer, st *api.Status, v *health.Verdict) {
	whole := evaluate(st, v, "cluster", "", "")
	data := "-"
	if f := strings.TrimPrefix(figures(st, v, "cluster"), " | "); f != "" {
		data = strings.ReplaceAll(f, " ", "|")
	}
	fmt.Fprintf(w, "%d \"Holdfast %s\" %s %s\n", whole.Status, oneField(st.Cluster.Name), data, whole.line(lineLength))
	line := func(class, name string) {
		one := evaluate(st, v, class, name, "")
		fmt.Fprintf(w, "%d \"Holdfast %s %s %s\" - %s\n", one.Status, oneField(st.Cluster.Name), map[string]string{"node": "node", "resource_group": "group"}[class],
			oneField(name), one.line(lineLength))
	}
	for i := range st.Groups {
		line("resource_group", st.Groups[i].Name)
	}
	for i := range st.Nodes {
		line("node", st.Nodes[i].Name)
	}
}

// oneField keeps a text from ending the line or starting the performance data.
func oneField(s string) string {
	return strings.NewReplacer("\n", "; ", "|", "/").Replace(console.Printable(strings.TrimSpace(s)))
}
