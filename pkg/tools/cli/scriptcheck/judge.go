package scriptcheck

import (
	"cmp"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

const powerHA = "/usr/es/sbin/cluster/"

// missing has PowerHA's tools that do not exist here, with what takes their place.
var missing = map[string]string{
	"cl_showfs2": "clmgr -v query file_system", "cllsvgdata": "clmgr -v query volume_group",
	"cllssvcs": "clmgr -v query service_ip", "cllsstbys": "cllsif", "cllslv": "clmgr -v query logical_volume", "cllsdisk": "clmgr query physical_volume",
	"clgetif": "clmgr -v query interface", "clgetgrp": "clmgr -v query resource_group", "cllsappmon": "clmgr -v query application_monitor",
	"cllsparam": "clmgr query cluster", "clvt": "clmgr", "clver": "clmgr verify cluster", "clconfig": "clmgr verify cluster",
	"cl_testtool": "clmgr test cluster", "clsnap": "clmgr manage logs collect", "clstart": "clmgr online node NODE", "clctrl": "clmgr query cluster",
	"clras": "clmgr query repository", "clodmget": "clmgr query CLASS", "cl_lsvg": "clmgr -v query volume_group", "cl_lsfs": "clmgr -v query file_system",
	"cl_lslv": "clmgr -v query logical_volume", "cl_mkvg": "clmgr add volume_group", "cli_mkvg": "clmgr add volume_group",
	"cl_mklv": "clmgr add logical_volume", "cli_mklv": "clmgr add logical_volume", "cl_crfs": "clmgr add file_system", "cli_crfs": "clmgr add file_system",
	"cl_chfs": "cli_chfs", "cl_extendvg": "clmgr extend volume_group", "cli_extendvg": "clmgr extend volume_group",
	"cli_rmfs": "clmgr delete file_system", "cli_rmlv": "clmgr delete logical_volume", "cl_mkuser": "clmgr add user", "cl_chuser": "clmgr modify user",
	"cl_chpasswd": "clmgr modify user NAME PASSWORD=ask", "cl_rsh": "ssh", "cli_on_cluster": "cl_nodecmd", "cli_on_node": "cl_nodecmd -n NODE",
	"clfileprop": "clmgr sync file_collection", "mkcluster": "clmgr add cluster", "chcluster": "clmgr modify cluster",
	"rmcluster": "clmgr delete cluster",
}

// classes has the commands that show what PowerHA keeps in the ODM.
var classes = map[string]string{"HACMPcluster": "cllsclstr", "HACMPnode": "clnodename", "HACMPgroup": "cllsgrp", "HACMPresource": "cllsres",
	"HACMPadapter": "cllsif", "HACMPnetwork": "clmgr -v query network", "HACMPserver": "cllsserv", "HACMPmonitor": "clmgr -v query application_monitor",
	"HACMPsircol": "clmgr -v query repository"}

var (
	ofAIX    = []string{"lssrc", "lslpp", "odmget", "startsrc", "stopsrc"}
	anyWord  = regexp.MustCompile(`[\w./]+`)
	odmClass = regexp.MustCompile(`HACMP[a-z]+`)
)

// isPowerHAs reports whether a word names a command that may concern PowerHA.
func isPowerHAs(word string) bool {
	name := path.Base(word)
	x, tool := clutils.Tools[strings.ToLower(name)]
	return tool && x.Name() == name || missing[name] != "" || name == "clmgr" || name == "clstat" || slices.Contains(ofAIX, name)
}

func mentionsPowerHA(line string) bool {
	return slices.ContainsFunc(anyWord.FindAllString(line, -1), isPowerHAs) || strings.Contains(line, powerHA)
}

// judge returns the advice for a command, or "" if it works. sure is false if only a run would show that.
func judge(words []string) (advice string, sure, concerned bool) {
	name, args := path.Base(words[0]), words[1:]
	place, inside := strings.CutPrefix(path.Dir(words[0])+"/", powerHA)
	x, tool := clutils.Tools[strings.ToLower(name)]
	switch {
	case slices.Contains(ofAIX, name):
		advice = askedOfAIX(name, args)
		return advice, true, advice != ""
	case (name == "lscluster" || name == "clcmd") && !inside:
		return "on AIX this asks CAA, which has no cluster. Use " + powerHA + "utilities/" + name, true, true
	case name == "clmgr":
		advice = judgeClmgr(args)
	case name == "clstat":
	case missing[name] != "":
		return name + " does not exist here. Use: " + missing[name], true, true
	case !tool && inside && !strings.Contains(name, shellscript.Unknown):
		return name + " does not exist here. docs/guides/migration.md lists the tools that do", true, true
	case !tool:
		return "", true, false
	default:
		if places := x.Places(); inside && !slices.Contains(places, path.Clean(place)) {
			return "it is not in that directory here. Use: " + powerHA + places[0] + "/" + name, true, true
		}
		if err := x.Understand(args); err != nil {
			advice = err.Error()
		}
	}
	if advice != "" && slices.ContainsFunc(args, isOpen) {
		return "not checked, because it depends on a variable. Without that: " + advice, false, true
	}
	return advice, true, true
}

// isOpen reports whether a word may stand for any others, because it is not only a value that is unknown.
func isOpen(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return strings.Contains(name, shellscript.Unknown)
}

// askedOfAIX knows the questions about PowerHA that AIX's own commands answer. Holdfast replaces none of those.
func askedOfAIX(name string, args []string) string {
	line := strings.Join(args, " ")
	has := func(words ...string) bool {
		return slices.ContainsFunc(args, func(a string) bool { return slices.Contains(words, a) })
	}
	long := slices.ContainsFunc(args, func(a string) bool { return slices.Contains([]string{"-l", "-ls"}, a) })
	switch {
	case name == "lssrc" && long && has("clstrmgrES"):
		return "SRC cannot ask our daemon. This prints the same lines: clmgr view subsystem clstrmgrES"
	case name != "lslpp" && has("cthags", "grpsvcs", "topsvcs", "clinfoES", "clcomd", "clcomdES", "clevmgrdES", "caa"):
		return "Holdfast does not use this subsystem. To see whether cluster services run: clmgr -a STATE query node NODE"
	case name == "lslpp" && slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(strings.TrimLeft(a, "*"), "cluster.") }):
		return "Holdfast is not IBM's fileset. To see whether it is installed, and its version: halevel -s"
	case name == "odmget" && odmClass.MatchString(line):
		return "the definition is not in the ODM. Use: " + cmp.Or(classes[odmClass.FindString(line)], "clmgr export")
	}
	return ""
}

func judgeClmgr(args []string) string {
	known := slices.DeleteFunc(slices.Clone(args), func(a string) bool { return !isOpen(a) && strings.Contains(a, shellscript.Unknown) })
	for _, a := range args { // an empty value shows whether the attribute exists
		if name, _, _ := strings.Cut(a, "="); !slices.Contains(known, a) && attribute.FindForeign(name, args...) == nil {
			known = append(known, name+"=")
		}
	}
	c, err := session.Parse(known)
	if err != nil {
		return err.Error()
	}
	for _, line := range c.Many {
		if words, err := cluster.SplitCommand(line); err == nil && !slices.Contains(words, "-M") && judgeClmgr(words) != "" {
			return judgeClmgr(words)
		}
	}
	s := &session.Session{Command: c, Env: session.Env{Stderr: io.Discard}}
	t, err := grammar.Understand(s)
	ofCluster := func(action string) bool { return t.Class != nil && t.Class.Singleton && t.Action.Name == action }
	switch {
	case err != nil:
		return err.Error()
	case t == nil:
		return ""
	case ofCluster("delete") && !s.Force:
		return "it removes only this node, and asks first. Run this on each node: clmgr -f delete cluster"
	case t.Class != nil && t.Class.Name == "file_system" && t.Action.Name == "delete" && !s.Force:
		return "it asks first if the file system is mounted and has files. In a script, use: clmgr -f delete file_system"
	case t.Class != nil && t.Action.Name == "query" && t.Operation == t.Action.AnyClass:
		if _, err := grammar.ChosenAttributes(t.Class, s.Attrs); err != nil {
			return err.Error()
		}
		return ""
	case t.Class == nil || !t.SetsAttributes() && !ofCluster("add") || t.Action.Name == "query":
		return ""
	}
	for _, a := range s.Set {
		if err := checkValue(t.Class, a); err != nil {
			return err.Error()
		}
	}
	if ofCluster("add") {
		return "each other node must then join once, with the token that this prints: clmgr join cluster"
	}
	return ""
}

// checkValue tries a value that names no other object on an empty definition.
func checkValue(class *attribute.Class, a attribute.Assignment) error {
	x := class.Attribute(a.Attribute)
	if x == nil || a.Value == "" || class.Derived || !slices.Contains([]attribute.Kind{attribute.KindEnum, attribute.KindBool, attribute.KindInt, attribute.KindSeconds}, x.Kind) {
		return nil
	}
	d, one := &cluster.Definition{Name: "NAME"}, []attribute.Assignment{a}
	err := class.Add(d, "NAME", one)
	if class.Singleton {
		err = class.Modify(d, "", one)
	}
	for { // the first cause is enough, and a missing attribute is none
		joined, ok := err.(interface{ Unwrap() []error })
		if !ok {
			break
		}
		at := slices.IndexFunc(joined.Unwrap(), func(e error) bool { return errors.Is(e, attribute.ErrIncorrect) })
		if at < 0 {
			return nil
		}
		err = joined.Unwrap()[at]
	}
	if !errors.Is(err, attribute.ErrIncorrect) {
		return nil
	}
	return err
}
