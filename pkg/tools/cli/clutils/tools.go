package clutils

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A Tool is one of PowerHA's commands, by its own name. Its options are read, completed and documented from here.
type Tool struct {
	Usage   string
	Doc     string
	Options []grammar.Argument // one letter each; Values describes the option's value, if any
	Names   string             // the class whose objects its arguments name, if any
	// blind means that the tool needs no status and makes its own requests.
	blind bool
	// Defined means that the tool shows the definition, and so works without a local daemon; see lastknown.go.
	Defined bool
	Run     func(ctx context.Context, t *ToolCall) error

	// In has the directories below PowerHA's own in which a tool lies that is only there. The others are in /usr/bin and
	// in its directory utilities.
	In []string
	// words rewrites the options that have more than one letter.
	words func(args []string) ([]string, error)
	// allows refuses the options that work in no cluster.
	allows func(t *ToolCall) error

	Flags string // the letters; one followed by ':' takes a value

	// NodeFile locates the stored definition. If empty, the system's node file is used.
	NodeFile string
}

// Tools by the name of the binary in lower case. Filled by init, because their help refers back to the table.
var Tools map[string]Tool

func init() {
	help := grammar.Argument{"h", "", "the usage"}
	const freeCommandDoc = "run a command on all or some nodes, and show the output of each node. The cluster must allow this (FREE_COMMANDS)"
	nodeCommandOptions := []grammar.Argument{help, {"n", "node[,node]", "only these nodes"}, {"m", "node[,node]", "the same as -n"},
		{"t", "seconds", "how many seconds one node may take (default 300, at most 3600)"},
		{"i", "id", "repeat or follow an operation: 16 to 64 letters, digits or '-'"}}
	Tools = map[string]Tool{
		"clrginfo": {Usage: "clRGinfo [-h] [-v] [-s|-c] [-t] [-p] [-a] [-m] [-i] [group ...]", Names: "resource_group", Run: rginfo,
			Doc: "the state of resource groups on their nodes", Options: []grammar.Argument{help,
				{"v", "", "with the groups' policies"}, {"s", "", "for programs: group:state:node:concurrent or not:startup:fallover:fallback:site policy:..."},
				{"c", "", "the same as -s"}, {"t", "", "delayed timers: fallback and settling"}, {"p", "", "the nodes that an operator has chosen for the groups"},
				{"a", "", "where the groups ran before the current event"}, {"m", "", "the states of applications"},
				{"i", "", "no effect, because secondary instances are always shown"}}},
		"clfindres": {Usage: "clfindres [-s|-c] [group ...]", Names: "resource_group", Run: rginfo, Doc: "the state of resource groups on their nodes: the old name of clRGinfo",
			Options: []grammar.Argument{help, {"s", "", "for programs, as clRGinfo -s"}, {"c", "", "the same as -s"}}},
		"clrgmove": {Usage: "clRGmove -g RG[,RG] {-n NODE [-m|-u|-d] | -x -n SITE [-m|-u] | -r | -a -u|-d} [-i] [-s false]", blind: true, Run: rgmove, allows: withoutSecondary,
			Doc: "move groups, bring them online or offline", Options: []grammar.Argument{help,
				{"g", "RG[,RG]", "the groups"}, {"n", "node", "the node"}, {"m", "", "move the groups to the node (the default)"},
				{"u", "", "bring them online on the node, or with -a where their policies say"}, {"d", "", "bring them offline on the node, or with -a on all nodes"},
				{"a", "", "all nodes"}, {"r", "", "forget on which node an operator has placed them"}, {"i", "", "show the groups afterwards, as clRGinfo does"},
				{"s", "true|false", "secondary instances: only false"}, {"x", "", "-n names a site"}}},
		"cltopinfo": {Usage: "cltopinfo [-c] [-i] [-n] [-m] [-w]", Defined: true, Run: topinfo, Doc: "the topology as it is defined", Options: []grammar.Argument{help,
			{"c", "", "the cluster"}, {"i", "", "the interfaces, as cllsif"}, {"n", "", "the nodes"}, {"m", "", "the timings"}, {"w", "", "the networks"}}},
		"cllsif": {Usage: "cllsif [-c] [-S] [-i label] [-n node]", Defined: true, Run: interfaces, Doc: "the addresses of nodes and services as they are defined",
			Options: []grammar.Argument{help, {"c", "", "for programs: fields separated by colons (of an IPv6 address they are marked by a backslash)"},
				{"S", "", "with -c: without the heading"}, {"i", "label", "only this label"}, {"n", "node", "only of this node"}}},
		"clshowres": {Usage: "clshowres [-g group] [-n node]", Defined: true, Run: showres, Doc: "the resources of groups as they are defined", Options: []grammar.Argument{help,
			{"g", "group", "only this group"}, {"n", "node", "only the groups of this node"}}},
		"cldump": {Usage: "cldump", Run: dump, Doc: "a snapshot of the cluster's state", Options: []grammar.Argument{help}},
		"cldisp": {Usage: "cldisp", Run: disp, Doc: "the cluster as its applications see it", Options: []grammar.Argument{help}},
		"clverify": {Usage: "clverify [-h] [-v] [-C yes|no] [cluster]", Run: clverify, Doc: "verify the cluster on all nodes", Options: []grammar.Argument{help,
			{"v", "", "with all remarks"}, {"C", "yes|no", "repair problems that can be repaired safely"}}},
		"clsnapshot": {Usage: "clsnapshot {-c -n NAME [-d text] | -a -n NAME [-f true] | -r -n NAME | -s -n NAME | -l}", blind: true, Run: clsnapshot,
			Doc: "save, activate, show and remove definitions", Options: []grammar.Argument{help,
				{"c", "", "save the active definition"}, {"a", "", "activate a saved one while the cluster runs"}, {"r", "", "remove one"}, {"s", "", "show one"}, {"l", "", "list them"},
				{"n", "name", "its name"}, {"d", "text", "with -c: a description"}, {"f", "true|false", "with -a: continue even if the verification finds errors"},
				{"m", "name", "methods: not supported yet"}, {"N", "name", "another name: not supported"}}},
		"lscluster": {Usage: "lscluster -m | -i | -d | -c | -s", Run: lscluster, Doc: "the cluster, as AIX's command of the same name shows it", Options: []grammar.Argument{help,
			{"m", "", "the nodes"}, {"i", "", "the interfaces"}, {"d", "", "the disks: the repository volume and its backups"}, {"c", "", "the cluster"},
			{"s", "", "counters of packets: not supported, see /metrics"}}},
		"clsmit": {Usage: "clsmit [-h] [fast path]", Doc: "menus and forms for all commands, as in SMIT; the same as clmgr smit", blind: true,
			Options: []grammar.Argument{help}, Run: func(ctx context.Context, t *ToolCall) error {
				return grammar.Smit(ctx, t.Session, &grammar.Target{Names: t.args})
			}},
		"clcmd": {Usage: "clcmd [-n node[,node]] [-t seconds] [-i id] COMMAND ...", Doc: freeCommandDoc, blind: true, Run: nodeCommand,
			Options: nodeCommandOptions},
		"cl_nodecmd": {Usage: "cl_nodecmd [-n node[,node]] [-t seconds] [-i id] COMMAND ...", Doc: freeCommandDoc, blind: true, Run: nodeCommand,
			Options: nodeCommandOptions},
	}
	maps.Copy(Tools, listTools(help))
	maps.Copy(Tools, subsystemTools(help))
	maps.Copy(Tools, serviceTools(help))
	maps.Copy(Tools, nodeTools(help))
	for name, x := range Tools {
		for _, o := range x.Options {
			x.Flags += o.Name
			if o.Values != "" {
				x.Flags += ":"
			}
		}
		Tools[name] = x
	}
}

// Name returns the tool's name in its usual spelling.
func (x Tool) Name() string { return strings.Fields(x.Usage)[0] }

// Places returns the directories below PowerHA's own that have the tool.
func (x Tool) Places() []string {
	if len(x.In) == 0 {
		return []string{"utilities"}
	}
	return x.In
}

// FlagValue describes the value that an option takes.
func (x Tool) FlagValue(letter string) string {
	for _, o := range x.Options {
		if o.Name == letter {
			return o.Values
		}
	}
	return ""
}

// toolPatience is how long a tool waits for the daemon.
const toolPatience = 30 * time.Second

// A ToolCall is one call of a tool.
type ToolCall struct {
	*session.Session
	Name  string
	Flags map[rune]string
	args  []string
	st    api.Status
	Def   *cluster.Definition // nil until asked for

	widths widths // of clRGinfo's tables
}

func (t *ToolCall) has(f rune) bool { _, ok := t.Flags[f]; return ok }

// Main runs a tool: it parses the flags, fetches the status, and warns if that is stale.
func (x Tool) Main(ctx context.Context, env session.Env, args []string) int {
	t := &ToolCall{Name: x.Name(), Flags: map[rune]string{}}
	t.Session = session.New(env, &session.Command{Delim: ":", Options: map[string]string{}})
	defer t.Client.Close()
	if err := t.parse(x, args); err != nil {
		return t.Report(err)
	}
	if t.has('h') {
		t.showUsage(x)
		return exit.OK
	}
	if x.blind {
		return t.Report(x.Run(ctx, t))
	}
	ctx, cancel := context.WithTimeout(ctx, toolPatience)
	defer cancel()
	st, err := t.Client.Status(ctx)
	if err == nil && st.Cluster.State == api.ClusterNotConfigured {
		err = session.ErrNoCluster()
	}
	switch nodeFile := cmp.Or(x.NodeFile, config.NodeFile); {
	case x.Defined && err != nil:
		err = t.WithoutDaemon(err, nodeFile)
	case x.Defined:
		err = t.WithoutLeader(ctx, nodeFile)
	}
	if err != nil {
		return t.Report(t.ipcError(err))
	}
	t.take(&st)
	return t.Report(x.Run(ctx, t))
}

// take sets the status that the tool shows, and warns if it is stale.
func (t *ToolCall) take(st *api.Status) {
	t.st = *st
	if st.Cluster.Stale() {
		t.Warn("%s, so this information is old", goal.Staleness(&st.Cluster))
	}
}

func (t *ToolCall) showUsage(x Tool) {
	fmt.Fprintf(t.Out, "usage: %s\n  %s\n", x.Usage, x.Doc)
	for _, o := range x.Options {
		console.TwoColumns(t.Out, strings.TrimSpace("-"+o.Name+" "+o.Values), o.Doc, 18)
	}
}

// Understand checks the options of a call, and runs nothing.
func (x Tool) Understand(args []string) error {
	return (&ToolCall{Name: x.Name(), Flags: map[rune]string{}}).parse(x, args)
}

func (t *ToolCall) parse(x Tool, args []string) (err error) {
	if x.words != nil {
		if args, err = x.words(args); err != nil {
			return err
		}
	}
	for i := 0; i < len(args); i++ {
		a := args[i]
		if a == "--" {
			t.args = append(t.args, args[i+1:]...)
			break
		}
		if len(a) < 2 || a[0] != '-' {
			t.args = append(t.args, a)
			if strings.HasSuffix(x.Usage, "COMMAND ...") {
				t.args = append(t.args, args[i+1:]...) // the options of another command
				return nil
			}
			continue
		}
		for k, r := range a[1:] {
			at := strings.IndexRune(x.Flags, r)
			if at < 0 || r == ':' {
				return exit.Fail(exit.NotFound, "%s has no option -%c; usage: %s", t.Name, r, x.Usage)
			}
			if !strings.HasPrefix(x.Flags[at+1:], ":") {
				t.Flags[r] = ""
				continue
			}
			v := a[1+k+1:]
			if v == "" {
				if i++; i == len(args) {
					return exit.Fail(exit.Missing, "%s: option -%c needs a value; usage: %s", t.Name, r, x.Usage)
				}
				v = args[i]
			}
			t.Flags[r] = v
			break
		}
	}
	if x.allows != nil {
		return x.allows(t)
	}
	return nil
}

// definitionOf reads the definition once.
func (t *ToolCall) definitionOf(ctx context.Context) (*cluster.Definition, error) {
	if t.Def != nil {
		return t.Def, nil
	}
	d, _, err := t.Definition(ctx)
	t.Def = d
	return d, err
}

// groups returns the groups named on the command line, or all.
func (t *ToolCall) groups(names []string) ([]*api.Group, error) {
	var out []*api.Group
	if len(names) == 0 {
		for i := range t.st.Groups {
			out = append(out, &t.st.Groups[i])
		}
		return out, nil
	}
	for _, n := range names {
		g := t.st.Group(n)
		if g == nil {
			return nil, exit.Fail(exit.NotFound, "there is no resource group %q%s", n, cluster.DidYouMean(n, goal.GroupNames(&t.st)))
		}
		out = append(out, g)
	}
	return out, nil
}

// line prints a line without trailing spaces.
func (t *ToolCall) line(format string, args ...any) {
	fmt.Fprintln(t.Out, strings.TrimRight(console.Printable(fmt.Sprintf(format, args...)), " \t"))
}

// Column pads a text to a width, and leaves one blank at least before the next column.
func Column(s string, width int) string {
	if len(s) >= width {
		return s + " "
	}
	return s + strings.Repeat(" ", width-len(s))
}

// stamp formats a time as PowerHA's tools do.
func (t *ToolCall) stamp(at time.Time) string {
	return at.In(t.Env.Location).Format("Mon Jan _2 15:04:05 2006")
}
