package clutils

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The tools behind PowerHA's menus, which administrators copy from there into scripts.

const idle = "no effect"

func serviceTools(help grammar.Argument) map[string]Tool {
	when := []grammar.Argument{help, {"N", "", "now (the default)"}, {"R", "", "at the next boot: sets START_ON_BOOT"}, {"B", "", "both"}}
	where := []grammar.Argument{{"n", "node[,node]", "on these nodes, also as -cspoc-n or -cspoc '-n NODES' (default: all)"},
		{"G", "group", "on the nodes of this group, also as -cspoc-g"}}
	start := []grammar.Argument{{"A", "", "start groups (the default)"}, {"M", "", "start no groups"}, {"b", "", idle}, {"i", "", idle}, {"I", "", idle},
		{"r", "", idle}, {"v", "", idle}, {"x", "", idle}, {"C", "yes|interactive", idle}, {"P", "word", idle}}
	stop := []grammar.Argument{{"g", "", "stop the groups"}, {"r", "", "as -gr: move them to other nodes"}, {"f", "", "leave them running, unmanaged"},
		{"s", "", idle}, {"S", "", idle}, {"y", "", idle}}
	const starts, stops = "[-N|-R|-B] [-A|-M]", "[-N|-R|-B] {-g|-gr|-f}"
	return map[string]Tool{
		"cl_rc.cluster": {Usage: "cl_rc.cluster [-cspoc-n NODES] " + starts, In: []string{"sbin", "cspoc"}, Run: startServices, words: cspocWords, blind: true,
			Doc: "start cluster services on nodes", Options: slices.Concat(when, where, start)},
		"rc.cluster": {Usage: "rc.cluster " + starts, In: []string{"etc"}, Run: startServices, words: cspocWords, blind: true,
			Doc: "start cluster services on this node", Options: slices.Concat(when, start)},
		"cl_clstop": {Usage: "cl_clstop [-cspoc-n NODES] " + stops, In: []string{"sbin", "cspoc"}, Run: stopServices, words: cspocWords, blind: true,
			Doc: "stop cluster services on nodes", Options: slices.Concat(when, where, stop)},
		"clstop": {Usage: "clstop " + stops, In: []string{"utilities"}, Run: stopServices, blind: true,
			Doc: "stop cluster services on this node", Options: slices.Concat(when, stop)},
		"fix_args": {Usage: "fix_args nop COMMAND ...", In: []string{"cspoc"}, Run: fixArgs, blind: true,
			Doc: "run another of these tools, as PowerHA's menus do", Options: []grammar.Argument{help}},
		"cldare": {Usage: "cldare [-r] [-t] [-i] [-v] [-C yes|no]", In: []string{"utilities"}, Run: dare, blind: true,
			Doc: "verify and synchronise the cluster", Options: []grammar.Argument{help, {"r", "", "the resources: always included"},
				{"t", "", "the topology: always included"}, {"i", "", "go on although the verification finds errors"}, {"v", "", "only verify"},
				{"C", "yes|no|interactive", "yes: repair what can be repaired safely"}, {"V", "normal|verbose", idle}, {"b", "", idle},
				{"u", "", "remove locks: there are none"}}},
		"clruncmd": {Usage: "clruncmd [node]", In: []string{"utilities"}, blind: true, Doc: "clear every group that is in ERROR, as clmgr recover cluster does",
			Options: []grammar.Argument{help}, Run: func(ctx context.Context, t *ToolCall) error { return t.clmgr(ctx, "recover", "cluster") }},
		"cli_chfs": {Usage: "cli_chfs -a size=[+]SIZE MOUNT_POINT", In: []string{"cspoc"}, Run: changeSize, blind: true,
			Doc: "make a file system larger", Options: []grammar.Argument{help, {"a", "size=[+]SIZE", "with M or G, or else in blocks of 512 bytes"}}},
	}
}

// cspocWords turns the options of C-SPOC into letters. Its -f only skips a test of the nodes.
func cspocWords(args []string) (out []string, err error) {
	letters := map[string]string{"-n": "-n", "-g": "-G"}
	for i := 0; i < len(args); i++ {
		switch a := args[i]; {
		case a == "-boot", a == "-cspoc-f":
		case a == "-cspoc-n", a == "-cspoc-g":
			out = append(out, letters[strings.TrimPrefix(a, "-cspoc")])
		case a == "-cspoc" && i+1 < len(args):
			i++
			for word := range strings.FieldsSeq(strings.ReplaceAll(args[i], ", ", ",")) {
				switch letter := letters[word[:min(2, len(word))]]; {
				case word == "-f":
				case letter == "" && strings.HasPrefix(word, "-"):
					return nil, exit.Fail(exit.Incorrect, "-cspoc takes only -f, -n NODES and -g GROUP")
				case letter != "":
					out = append(out, letter+word[2:])
				default:
					out = append(out, word)
				}
			}
		default:
			out = append(out, a)
		}
	}
	return out, nil
}

// oneOf returns the value of the only flag that was given, or "" if none was.
func (t *ToolCall) oneOf(values map[rune]string) (value string, err error) {
	for letter, v := range values {
		if t.has(letter) && value != "" {
			return "", exit.Fail(exit.Incorrect, "%s: its options contradict each other; usage: %s", t.Name, Tools[strings.ToLower(t.Name)].Usage)
		}
		if t.has(letter) {
			value = v
		}
	}
	return value, nil
}

// switchServices runs clmgr online or offline on the nodes that the call means.
func (t *ToolCall) switchServices(ctx context.Context, action, manage string) error {
	when, err := t.oneOf(map[rune]string{'N': "now", 'R': "restart", 'B': "both"})
	if err != nil {
		return err
	}
	if len(t.args) > 0 {
		return exit.Fail(exit.Incorrect, "%s: unexpected word %q; usage: %s", t.Name, t.args[0], Tools[strings.ToLower(t.Name)].Usage)
	}
	st, err := t.Look(ctx, cluster.SplitList(t.Flags['G']), nil)
	if err != nil {
		return err
	}
	words := []string{action, "cluster"}
	switch {
	case t.has('n'):
		words = []string{action, "node", t.Flags['n']}
	case t.has('G') && st.Group(t.Flags['G']) == nil:
		return exit.Fail(exit.Incorrect, "%s: name one group", t.Name)
	case t.has('G'):
		words = []string{action, "node", strings.Join(st.Group(t.Flags['G']).Nodes, ",")}
	case !strings.HasPrefix(t.Name, "cl_"):
		words = []string{action, "node", st.Cluster.LocalNode}
	case manage == "move":
		return exit.Fail(exit.Missing, "%s -gr needs -cspoc-n NODES, because other nodes must take the groups", t.Name)
	}
	return t.clmgr(ctx, append(words, "WHEN="+cmp.Or(when, "now"), "MANAGE="+manage)...)
}

func startServices(ctx context.Context, t *ToolCall) error {
	manage, err := t.oneOf(map[rune]string{'A': "auto", 'M': "manual"})
	if err != nil {
		return err
	}
	return t.switchServices(ctx, "online", cmp.Or(manage, "auto"))
}

func stopServices(ctx context.Context, t *ToolCall) error {
	manage, err := t.oneOf(map[rune]string{'g': "offline", 'f': "unmanage"})
	switch {
	case err != nil:
		return err
	case manage == "" || t.has('r') && !t.has('g'):
		return exit.Fail(exit.Missing, "%s needs one of -g, -gr and -f; usage: %s", t.Name, Tools[strings.ToLower(t.Name)].Usage)
	case t.has('r'):
		manage = "move"
	}
	return t.switchServices(ctx, "offline", manage)
}

func fixArgs(ctx context.Context, t *ToolCall) error {
	if len(t.args) < 2 || t.args[0] != "nop" {
		return exit.Fail(exit.Missing, "usage: %s", Tools["fix_args"].Usage)
	}
	x, known := Tools[session.ToolName(t.args[1])]
	if !known || x.Name() == t.Name {
		return exit.Fail(exit.NotFound, "%s: there is no tool %q. To see what replaces it: clmgr verify script FILE", t.Name, t.args[1])
	}
	if status := x.Main(ctx, t.Env, t.args[2:]); status != exit.OK {
		return exit.Silently(status)
	}
	return nil
}

func dare(ctx context.Context, t *ToolCall) error {
	words := []string{"sync", "cluster"}
	switch {
	case len(t.args) > 0:
		return exit.Fail(exit.Incorrect, "cldare: unexpected word %q; usage: %s", t.args[0], Tools["cldare"].Usage)
	case t.has('u'):
		return t.clmgr(ctx, "manage", "cluster", "unlock")
	case t.has('v'):
		words[0] = "verify"
	case t.has('i'):
		words = append(words, "FORCE=yes")
	}
	if strings.EqualFold(t.Flags['C'], "yes") {
		words = append(words, "FIX=yes")
	}
	return t.clmgr(ctx, words...)
}

func changeSize(ctx context.Context, t *ToolCall) error {
	size, ok := strings.CutPrefix(t.Flags['a'], "size=")
	switch {
	case !ok || size == "" || len(t.args) != 1:
		return exit.Fail(exit.Incorrect, "cli_chfs can only change the size. For other changes, run chfs on the node that has the file system")
	case strings.TrimLeft(size, "+0123456789") == "":
		return t.clmgr(ctx, "modify", "file_system", t.args[0], "UNITS="+size, "SIZE_PER_UNIT=512bytes")
	}
	return t.clmgr(ctx, "extend", "file_system", t.args[0], "SIZE="+size)
}
