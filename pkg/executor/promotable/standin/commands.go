package standin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The release of Pacemaker whose commands the stand-ins follow, and its feature set.
const (
	Version    = "2.1.5"
	FeatureSet = "3.16.2"
)

// exitNoSuchObject is Pacemaker's exit status for an attribute that is not set.
const exitNoSuchObject = 105

// ErrUnknown means that the agent has used a command or an option that no stand-in knows.
var ErrUnknown = errors.New("the stand-ins for Pacemaker's commands do not know this")

// Facts describe the resource whose agent is calling.
type Facts struct {
	Resource string
	Self     string
	Nodes    []string
	Promoted string // the node with the primary, or ""
}

// Cluster provides the answers for one action. An error kills the action.
type Cluster interface {
	Facts() Facts
	Score(node string) (score string, ok bool)
	SetScore(ctx context.Context, node, score string) error
	Attribute(node, name string) (value string, ok bool)
	SetAttribute(node, name, value string, reboot bool) error
	DeleteAttribute(node, name string) error
	// Ban fails this node's standby.
	Ban()
	// Pause waits for at most d.
	Pause(ctx context.Context, d time.Duration) error
}

// options are the parsed arguments of a call, by their long names.
type options map[string]string

func (o options) has(name string) bool { _, ok := o[name]; return ok }

// A command lists each option's long name, followed by its other spellings. "=" after the name means that it takes a value.
type command struct {
	options []string
	answer  func(ctx context.Context, c Cluster, o options) (Reply, error)
}

var attributeOptions = []string{"--lifetime= -l", "--node= -N", "--update= -v", "--query -G --get-value", "--delete -D", "--quiet -q -Q"}

var commands = map[string]command{
	"crm_attribute": {append([]string{"--name= -n", "--promotion -p"}, attributeOptions...), crmAttribute},
	"crm_master":    {attributeOptions, score},
	"attrd_updater": {[]string{"--name= -n", "--node= -N", "--lifetime= -l", "--private -p", "--update= -U -v", "--query -Q", "--delete -D"}, attrdUpdater},
	"crm_mon":       {[]string{"--one-shot -1", "--output-as=", "--as-xml -X"}, crmMon},
	"crm_node":      {[]string{"--name -n", "--partition -p"}, crmNode},
	"crm_resource":  {[]string{"--resource= -r", "--node= -N", "--meta -m", "--get-parameter= -g", "--ban -B", "--quiet -Q"}, crmResource},
	"pacemakerd":    {[]string{"--version -$"}, pacemakerd},
}

// Answer carries out one call. argv begins with the command's name.
func Answer(ctx context.Context, c Cluster, argv []string) (Reply, error) {
	if argv[0] == Sleep {
		return pause(ctx, c, argv[1:])
	}
	cmd, ok := commands[argv[0]]
	if !ok {
		return Reply{}, fmt.Errorf("%w command", ErrUnknown)
	}
	o, err := cmd.parse(argv[1:])
	if err != nil {
		return Reply{}, err
	}
	return cmd.answer(ctx, c, o)
}

func (c command) parse(args []string) (options, error) {
	o := options{}
	for ; len(args) > 0; args = args[1:] {
		word, value, joined := strings.Cut(args[0], "=")
		i := slices.IndexFunc(c.options, func(spec string) bool {
			return slices.Contains(strings.Fields(strings.Replace(spec, "=", "", 1)), word)
		})
		if i < 0 {
			return nil, fmt.Errorf("%w option: %s", ErrUnknown, word)
		}
		name, takesValue := strings.CutSuffix(strings.Fields(c.options[i])[0], "=")
		switch {
		case takesValue && !joined && len(args) > 1:
			args = args[1:]
			value = args[0]
		case takesValue != joined:
			return nil, fmt.Errorf("%w use of %s", ErrUnknown, word)
		}
		o[strings.TrimPrefix(name, "--")] = value
	}
	return o, nil
}

var errCombination = fmt.Errorf("%w combination of options", ErrUnknown)

// verb returns the one of update, query and delete that the call asks for, or "".
func (o options) verb() string {
	verbs := slices.DeleteFunc([]string{"update", "query", "delete"}, func(v string) bool { return !o.has(v) })
	if len(verbs) != 1 || o.has("lifetime") && o["lifetime"] != "reboot" && o["lifetime"] != "forever" {
		return ""
	}
	return verbs[0]
}

// node returns the node that the call is about, as the cluster spells it. pgsql turns names to lower case.
func (o options) node(f Facts) string {
	for _, n := range f.Nodes {
		if strings.EqualFold(n, o["node"]) {
			return n
		}
	}
	return cmp.Or(o["node"], f.Self)
}

func found(value string, ok bool) Reply {
	if !ok {
		return Reply{Exit: exitNoSuchObject}
	}
	return Reply{Output: value + "\n"}
}

func score(ctx context.Context, c Cluster, o options) (Reply, error) {
	node := o.node(c.Facts())
	switch {
	case o.verb() == "update":
		return Reply{}, c.SetScore(ctx, node, o["update"])
	case o.verb() == "query" && o.has("quiet"):
		return found(c.Score(node)), nil
	}
	return Reply{}, errCombination
}

func crmAttribute(ctx context.Context, c Cluster, o options) (Reply, error) {
	f := c.Facts()
	node, name := o.node(f), o["name"]
	switch {
	case o.has("promotion") && name == "", name == "master-"+f.Resource:
		return score(ctx, c, o)
	case name == "", o.has("promotion"), !o.has("lifetime"):
	case o.verb() == "update":
		return Reply{}, c.SetAttribute(node, name, o["update"], o["lifetime"] == "reboot")
	case o.verb() == "delete":
		return Reply{}, c.DeleteAttribute(node, name)
	case o.verb() == "query" && o.has("quiet"):
		return found(c.Attribute(node, name)), nil
	}
	return Reply{}, errCombination
}

func attrdUpdater(_ context.Context, c Cluster, o options) (Reply, error) {
	node, name := o.node(c.Facts()), o["name"]
	switch {
	case name == "":
	case o.verb() == "update":
		return Reply{}, c.SetAttribute(node, name, o["update"], true)
	case o.verb() == "delete":
		return Reply{}, c.DeleteAttribute(node, name)
	case o.verb() == "query":
		value, _ := c.Attribute(node, name)
		return Reply{Output: fmt.Sprintf("name=\"%s\" host=\"%s\" value=\"%s\"\n", name, node, value)}, nil
	}
	return Reply{}, errCombination
}

// crmMon calls every node online, because pgsql lets the primary write without an offline node and leaves its score alone.
func crmMon(_ context.Context, c Cluster, o options) (Reply, error) {
	if o["output-as"] != "xml" && !o.has("as-xml") {
		return Reply{}, errCombination
	}
	f := c.Facts()
	var b strings.Builder
	b.WriteString("<pacemaker-result>\n  <nodes>\n")
	for i, n := range f.Nodes {
		fmt.Fprintf(&b, "    <node name=\"%s\" id=\"%d\" online=\"true\" type=\"member\"/>\n", n, i+1)
	}
	b.WriteString("  </nodes>\n  <resources>\n")
	for _, n := range f.Nodes {
		role := "Unpromoted"
		if n == f.Promoted {
			role = "Promoted"
		}
		fmt.Fprintf(&b, "    <resource id=\"%s\" active=\"true\" role=\"%s\">\n      <node name=\"%s\"/>\n    </resource>\n", f.Resource, role, n)
	}
	b.WriteString("  </resources>\n</pacemaker-result>\n")
	return Reply{Output: b.String()}, nil
}

func crmNode(_ context.Context, c Cluster, o options) (Reply, error) {
	switch f := c.Facts(); {
	case len(o) != 1:
		return Reply{}, errCombination
	case o.has("name"):
		return found(f.Self, true), nil
	default:
		return found(strings.Join(f.Nodes, " "), true), nil
	}
}

func crmResource(_ context.Context, c Cluster, o options) (Reply, error) {
	switch f := c.Facts(); {
	case o["resource"] != f.Resource, o.node(f) != f.Self:
	case o.has("meta") && o["get-parameter"] == "notify":
		return found("true", true), nil
	case o.has("ban"):
		c.Ban()
		return Reply{}, nil
	}
	return Reply{}, errCombination
}

func pacemakerd(_ context.Context, _ Cluster, o options) (Reply, error) {
	if !o.has("version") {
		return Reply{}, errCombination
	}
	return found("Pacemaker "+Version, true), nil
}

func pause(ctx context.Context, c Cluster, args []string) (Reply, error) {
	seconds, err := strconv.ParseFloat(strings.Join(args, " "), 64)
	if err != nil {
		return Reply{}, fmt.Errorf("%w duration", ErrUnknown)
	}
	return Reply{}, c.Pause(ctx, time.Duration(seconds*float64(time.Second)))
}
