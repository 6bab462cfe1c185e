package clutils

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// The tools with which PowerHA's administrators inspect its daemons: lssrc, clshowsrv and halevel. Holdfast has one
// daemon. Its state is shown for each PowerHA subsystem that it replaces, because scripts look for their names.
// Holdfast does not use RSCT, and so does not report RSCT's subsystems, which AIX has anyway.

// A subsystemName holds a subsystem's name, its lssrc group, and its heading in clshowsrv -v.
type subsystemName struct{ name, group, of string }

const (
	ofRSCT    = "Status of the RSCT subsystems used by PowerHA SystemMirror:"
	ofPowerHA = "Status of the PowerHA SystemMirror subsystems:"
	ofCAA     = "Status of the CAA subsystems:"
)

var subsystemNames = []subsystemName{{"clstrmgrES", "cluster", ofPowerHA}, {"clinfoES", "cluster", ofPowerHA}, {"clcomd", "caa", ofCAA}}

func subsystemTools(help grammar.Argument) map[string]Tool {
	return map[string]Tool{
		"clshowsrv": {Usage: "clshowsrv {-a | -v | subsystem ...}", blind: true, Run: showsrv, Doc: "the services of the nodes", Options: []grammar.Argument{help,
			{"a", "", "the subsystems here"}, {"v", "", "the services of each node, and the subsystems here"}}},
		"lssrc": {Usage: "lssrc {[-l] -s clstrmgrES | -g cluster | -a}", blind: true, Run: lssrc, Doc: "AIX's command, for scripts on Linux that ask for PowerHA's subsystems",
			Options: []grammar.Argument{help, {"l", "", "with -s: the state of the cluster manager"}, {"s", "subsystem", "this one"}, {"g", "group", "those of the group"}, {"a", "", "all"}}},
		"halevel": {Usage: "halevel [-s]", blind: true, Run: halevel, Doc: "the version of this program", Options: []grammar.Argument{help, {"s", "", "with the word GA in place of PowerHA's service pack"}}},
	}
}

// halevel works without a daemon, because scripts use it to find out what is installed.
func halevel(_ context.Context, t *ToolCall) error {
	t.line("%s%s", console.OrUnknown(t.Env.Version), phrase.If(t.has('s'), " GA"))
	return nil
}

// errInoperative is lssrc's message when details of a stopped subsystem are requested.
const errInoperative = "0513-036 The request could not be passed to the %s subsystem.\nStart the subsystem and try your command again."

// lssrc uses AIX's messages and message numbers, because scripts compare them.
func lssrc(ctx context.Context, t *ToolCall) error {
	complain := func(format string, args ...any) error {
		fmt.Fprintln(t.Env.Stderr, console.Printable(fmt.Sprintf(format, args...)))
		return exit.Silently(exit.Failed)
	}
	name, one := t.Flags['s']
	group, many := t.Flags['g']
	if len(t.args) > 0 || one && many || t.has('a') && (one || many) || !one && !many && !t.has('a') || t.has('l') && !one {
		return exit.Fail(exit.Missing, "lssrc needs one of -s, -g and -a; usage: %s", Tools["lssrc"].Usage)
	}
	list := slices.DeleteFunc(slices.Clone(subsystemNames), func(x subsystemName) bool { return one && x.name != name || many && x.group != group })
	switch {
	case one && len(list) == 0:
		return complain("0513-085 The %s Subsystem is not on file.", name)
	case many && len(list) == 0:
		return complain("0513-086 The %s Group is not on file.", group)
	}
	running, err := t.running(ctx)
	if err != nil {
		return err
	}
	if !t.has('l') {
		t.subsystemTable(list, running)
		return nil
	}
	if !running {
		return complain(errInoperative, name)
	}
	v := subsystemView(&t.st)
	t.printSubsystem(&v)
	return nil
}

// running asks the local daemon for its status, and distinguishes a stopped daemon from one that denies access.
func (t *ToolCall) running(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, toolPatience)
	defer cancel()
	st, err := t.Client.Status(ctx)
	if err == nil {
		t.take(&st)
		return true, nil
	}
	if notThere(err) && !t.Client.OverNetwork() {
		return false, nil
	}
	return false, err
}

// ipcError rewords err as clRGinfo's message for an unreachable cluster manager, because monitoring looks for that
// text.
func (t *ToolCall) ipcError(err error) error {
	switch {
	case t.Name != "clRGinfo" && t.Name != "clfindres" || t.Client.OverNetwork():
	case notThere(err):
		return exit.Fail(exit.StatusOf(err), "Cluster IPC error: the cluster manager of this node does not run (ST_INIT)\n%w", err)
	case exit.StatusOf(err) == exit.Dependency:
		return exit.Fail(exit.StatusOf(err), "Cluster IPC error: the cluster manager of this node is in the state NOT_CONFIGURED\n%w", err)
	}
	return err
}

// notThere reports whether err means that the daemon is not running.
func notThere(err error) bool {
	_, ok := errors.AsType[*client.UnreachableError](err)
	return ok && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, context.DeadlineExceeded)
}

func (t *ToolCall) subsystemTable(list []subsystemName, running bool) {
	status, pid := "inoperative", ""
	if running {
		status, pid = "active", t.daemonPID()
	}
	t.line("%s%s%sStatus", Column("Subsystem", 18), Column("Group", 17), Column("PID", 13))
	for _, x := range list {
		t.line(" %s%s%s%s", Column(x.name, 17), Column(x.group, 17), Column(pid, 13), status)
	}
}

// showsrv implements clshowsrv.
func showsrv(ctx context.Context, t *ToolCall) error {
	running, err := t.running(ctx)
	if err != nil {
		return err
	}
	if t.has('v') {
		t.servicesOfNodes(running)
		return nil
	}
	list := subsystemNames
	if len(t.args) > 0 && !t.has('a') {
		list = nil
		for _, want := range t.args {
			i := slices.IndexFunc(subsystemNames, func(x subsystemName) bool { return x.name == want })
			if i < 0 {
				return exit.Fail(exit.NotFound, "there is no subsystem %q; the subsystems are clstrmgrES, clinfoES and clcomd", want)
			}
			list = append(list, subsystemNames[i])
		}
	}
	t.subsystemTable(list, running)
	return nil
}

// servicesOfNodes is clshowsrv -v: each node, this one first, then the subsystems here, and the state of the cluster
// manager.
func (t *ToolCall) servicesOfNodes(running bool) {
	local := t.st.Cluster.LocalNode
	switch {
	case !running:
		host, err := os.Hostname()
		if err != nil {
			host = api.Unknown
		}
		t.line("Local node: %q (%q, %q)", host, host, host)
		t.line("         Cluster services status:   \"OFFLINE\" (%q)", api.RawInit)
	case t.st.Cluster.State == api.ClusterNotConfigured:
		t.line("Local node: %q", local)
		t.line("         Cluster services status:   \"OFFLINE\" (%q)", api.RawNotConfigured)
	}
	var order []*api.Node
	if n := t.st.Node(local); n != nil {
		order = append(order, n)
	}
	for i := range t.st.Nodes {
		if t.st.Nodes[i].Name != local {
			order = append(order, &t.st.Nodes[i])
		}
	}
	for i, n := range order {
		word := "Remote"
		if n.Name == local {
			word = "Local"
		}
		if i > 0 {
			t.line("")
		}
		t.line("%s node: %q (%q, %q)", word, n.Name, bootAddress(n), n.Name)
		t.line("         Cluster services status:   %q (%q)", console.OrUnknown(n.State), console.OrUnknown(n.RawState))
		t.line("         Remote communications:     %q", reachable(n))
		t.line("         Cluster-Aware AIX status:  %q", reachable(n))
	}
	for _, heading := range []string{ofRSCT, ofPowerHA, ofCAA} {
		t.line("")
		t.line("%s", heading)
		t.subsystemTable(slices.DeleteFunc(slices.Clone(subsystemNames), func(x subsystemName) bool { return x.of != heading }), running)
	}
	t.line("")
	t.line("Details of PowerHA SystemMirror cluster manager:")
	if !running {
		t.line("Current state: %s", api.RawInit)
		return
	}
	v := subsystemView(&t.st)
	t.printSubsystem(&v)
}

// A Subsystem is the output of lssrc -ls clstrmgrES, for -o json.
type Subsystem struct {
	State             string   `json:"state"`
	Node              string   `json:"node"`
	NodeID            int      `json:"node_id"`
	Version           string   `json:"version"`
	DefinitionVersion uint64   `json:"definition_version"`
	Pending           int      `json:"pending"`
	Timers            []string `json:"timers"`
	ForcedDown        []string `json:"forced_down"`
}

// ShowSubsystem implements lssrc -ls clstrmgrES for this node.
func ShowSubsystem(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if n := t.Name(); n != "" && !strings.EqualFold(n, "clstrmgrES") {
		return exit.Fail(exit.NotFound, "there is no subsystem %q; the only one is clstrmgrES", n)
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err != nil {
		return err
	}
	v := subsystemView(&st)
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, v)
	}
	(&ToolCall{Session: s, st: st}).printSubsystem(&v)
	return nil
}

func (t *ToolCall) printSubsystem(v *Subsystem) {
	p := t.line
	p("Current state: %s", v.State)
	p("build = %q", v.Version)
	p("i_local_nodeid %d, i_local_siteid -1, my_handle %d", v.NodeID-1, v.NodeID)
	p("There are %d events on the Ibcast queue", v.Pending)
	p("CLversion: %d", v.DefinitionVersion)
	p("local node vrmf is %s", v.Version)
	p("The following timer(s) are currently active:")
	for _, x := range v.Timers {
		p("    %s", x)
	}
	p("Current DNP values")
	for i := range t.st.Nodes {
		n := &t.st.Nodes[i]
		p("DNP Values for NodeId - %d  NodeName - %s", n.ID, n.Name)
		p("    PgSpFree = %s  PvPctBusy = %s  PctTotalTimeIdle = %s", value(n, "mem"), value(n, "disk"), value(n, "cpu"))
	}
	if len(v.ForcedDown) > 0 {
		p("Forced down node list: %s", strings.Join(v.ForcedDown, " "))
	}
}

func subsystemView(st *api.Status) Subsystem {
	v := Subsystem{State: api.RawNotConfigured, Node: st.Cluster.LocalNode, Version: console.OrUnknown(st.Cluster.ProductVersion),
		DefinitionVersion: st.Cluster.DefinitionVersion, Pending: len(st.Pending), Timers: []string{}, ForcedDown: []string{}}
	if st.Cluster.State == api.ClusterNotConfigured {
		return v
	}
	v.State = api.Unknown
	if n := st.Node(st.Cluster.LocalNode); n != nil {
		v.State, v.NodeID = console.OrUnknown(n.RawState), n.ID
	}
	for i := range st.Groups {
		for _, x := range st.Groups[i].Timers {
			v.Timers = append(v.Timers, st.Groups[i].Name+" "+x.Kind+" "+x.At.UTC().Format("2006-01-02T15:04:05Z"))
		}
	}
	for i := range st.Nodes {
		if st.Nodes[i].State == api.NodeUnmanaged {
			v.ForcedDown = append(v.ForcedDown, st.Nodes[i].Name)
		}
	}
	return v
}

func value(n *api.Node, key string) string {
	if v, ok := n.Values[key]; ok {
		return fmt.Sprintf("%g", v)
	}
	return api.Unknown
}
