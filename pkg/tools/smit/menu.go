package smit

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
)

// A menu is a list to choose from. The menu of a class is generated, and has every clmgr operation on that class.
type menu struct {
	id, title string
	entries   []entry
}

// An entry leads to a menu ("@node"), to an operation's dialog ("move resource_group"), or runs a command that asks nothing
// ("!clRGinfo -v"). Without a title it has the menu's or the operation's.
type entry struct{ to, title string }

// menus is the menu tree, with the root first. The order follows PowerHA's menus.
var menus = []menu{
	{"sysmirror", "Holdfast", list("@nodes @resources @services @verification @move @cspoc @status @snapshots @backups @problems @custom")},
	{"nodes", "Cluster Nodes and Networks", list("@cluster @node @site @network @interface @persistent_ip @repository @fence_device @fence_agent")},
	{"resources", "Cluster Applications and Resources",
		list("@resource_group @dependency @policies @service_ip @application_controller @application_monitor @condition @agent @volume_group @file_system @nfs_export @raw_disk @mirrored_disk @fallback_timer")},
	{"policies", "Startup, Fallover and Fallback Policies", []entry{{to: "set startup"}, {to: "set failover"}, {to: "set fallback"}, {to: "unset priority"}}},
	{"services", "Cluster Services", []entry{{to: "online cluster"}, {to: "online node"}, {to: "offline cluster"}, {to: "offline node"},
		{"!clshowsrv -v", "Show Cluster Services"}, {to: "online migration"}, {to: "offline migration"},
		{to: "online turn"}, {to: "offline turn"}}},
	{"verification", "Verify and Synchronise Cluster Configuration", []entry{{to: "verify cluster"}, {to: "sync cluster"}, {to: "diff"}, {to: "undo"},
		{to: "compare resource_group"}, {to: "sync differences"}, {to: "sync node"}, {to: "accept differences"}, {to: "restore file"},
		{to: "@method"}, {to: "@waiver"}}},
	{"move", "Move and Maintain Resource Groups", []entry{{to: "move resource_group"}, {to: "online resource_group"}, {to: "offline resource_group"},
		{to: "unset priority"}, {to: "suspend resource_group"}, {to: "resume resource_group"}, {to: "unmanage resource_group"}, {to: "manage resource_group"},
		{to: "reload resource_group"}, {to: "query order"}, {to: "delete order"}, {to: "explain"}}},
	{"cspoc", "System Management (C-SPOC)", append(list("@services @move @user @group @file_collection @lock @logical_volume @mirror_pool"), entry{to: "query physical_volume"})},
	{"status", "Status and History", []entry{{to: "status"}, {to: "check"}, {"!clRGinfo -v", "Show Resource Groups"}, {"!clRGinfo -m", "Show Applications"},
		{"!cltopinfo", "Show Cluster Topology"}, {to: "version"},
		{"!clshowres", "Show Resources"}, {"!cldump", "Show All of the Cluster's State"}, {to: "explain"}, {to: "query event"}, {to: "query timeline"},
		{to: "query takeover"}, {to: "query audit"}, {to: "query notification"},
		{to: "query lock"}, {to: "query status"}, {to: "view log"}, {to: "view report"},
		{to: "view subsystem"}}},
	{"snapshots", "Snapshots and Cluster Files", []entry{{to: "@snapshot"}, {to: "export"}, {to: "diff"}, {to: "apply"},
		{to: "verify script"}, {to: "import pacemaker"}, {to: "import keepalived"}}},
	{"backups", "Backups and Updates", list("@backup @image @store @rebuild @rescue_iso @network_boot @update @nim")},
	{"nim", "Network Installation of AIX (NIM)", []entry{{to: "verify nim"}, {to: "@nim_resource"}, {to: "@nim_client"},
		{to: "add nim_master"}, {to: "@nim_peer"}, {to: "@nim_outpost"}}},
	{"problems", "Problem Determination Tools", []entry{{to: "explain"}, {to: "simulate --live"}, {to: "simulate"}, {to: "test cluster"}, {to: "test deadman"},
		{to: "qualify cluster"}, {to: "view log"}, {to: "manage logs"},
		{to: "clear resource_group"}, {to: "clear node"}, {to: "confirm node_down"}, {to: "confirm quorum_lost"},
		{to: "confirm data_loss"}, {to: "confirm new_data"}, {to: "discard copy"}, {to: "release lock"}}},
	{"custom", "Custom Cluster Configuration",
		list("@event_command @user_event @method @notification @waiver @client @login @security")},
	{"security", "Certificates, Keys and Tokens", []entry{{to: "rotate certificates"}, {to: "rotate gossip_key"}, {to: "rotate ca"}, {to: "add token"}, {to: "query audit"}}},
}

func list(words string) []entry {
	var out []entry
	for w := range strings.FieldsSeq(words) {
		out = append(out, entry{to: w})
	}
	return out
}

// elsewhere gives the reason for each operation that is in no menu.
var elsewhere = map[string]string{
	"completion":        "for a shell",
	"lock":              "runs another command, which needs the terminal",
	"smit":              "is this",
	"discover cluster":  "only for PowerHA's scripts",
	"manage cluster":    "only for PowerHA's scripts",
	"console":           "serves a browser until somebody ends it",
	"modify dependency": "a dependency cannot be changed; remove it and add another",

	"online nim_outpost": "serves other machines until somebody ends it",
}

// hidden reports whether an operation has no place in the menus.
func hidden(operation string) bool {
	action, class, _ := strings.Cut(operation, " ")
	own := action == "set" && slices.Contains([]string{"startup", "failover", "fallback"}, class)
	return elsewhere[operation] != "" || action == "set" && !own // any other set is modify
}

// fastPaths are other names of menus and forms: PowerHA's fast paths, and its commands' names.
var fastPaths = map[string]string{
	"hacmp": "sysmirror", "smit": "sysmirror", "cl_admin": "cspoc",
	"clstart": "online node", "clstop": "offline node",
	"clverify": "verify cluster", "clsync": "sync cluster", "cldare": "sync cluster", "clsnapshot": "snapshot", "clrgmove": "move resource_group",
	"clrginfo": "status",
}

// find resolves a fast path: a menu, a class by any of its names, or an action and a class. Both results are "" if
// nothing matches.
func find(words []string) (menuID, operation string) {
	path := strings.ToLower(strings.Join(words, " "))
	if other, ok := fastPaths[path]; ok {
		path = other
	}
	if path == "" {
		return menus[0].id, ""
	}
	if menuNamed(path) != nil {
		return path, ""
	}
	if f, err := manual.NewForm(path); err == nil && !hidden(f.Operation) {
		return "", f.Operation
	}
	// A class by an alias or a prefix.
	if f, err := manual.NewForm("query " + path); err == nil && !strings.Contains(path, " ") {
		return strings.TrimPrefix(f.Operation, "query "), ""
	}
	return "", ""
}

// menuNamed finds a menu in the tree, or generates the menu of a class. It returns nil if there is none.
func menuNamed(id string) *menu {
	for i := range menus {
		if menus[i].id == id {
			return &menus[i]
		}
	}
	m := &menu{id: id, title: plural(noun(id))}
	for _, o := range manual.Operations() {
		if _, class, _ := strings.Cut(o, " "); class == id && !hidden(o) {
			m.entries = append(m.entries, entry{to: o})
		}
	}
	if len(m.entries) == 0 {
		return nil
	}
	return m
}

// text returns the entry's label in the menu.
func (e entry) text() string {
	if e.title != "" {
		return e.title
	}
	if id, ok := strings.CutPrefix(e.to, "@"); ok {
		return menuNamed(id).title
	}
	return title(e.to)
}

// titles holds the titles of operations that their action and class describe poorly.
var titles = map[string]string{
	"online cluster": "Start Cluster Services on All Nodes", "online node": "Start Cluster Services", "offline cluster": "Stop Cluster Services on All Nodes",
	"online turn": "Ask for the Turn to Maintain a Node", "offline turn": "End the Turn to Maintain a Node",
	"online migration": "Announce a Live Migration", "offline migration": "End a Live Migration",
	"offline node": "Stop Cluster Services", "online resource_group": "Bring a Resource Group Online", "offline resource_group": "Bring a Resource Group Offline",
	"move resource_group": "Move Resource Groups to Another Node", "verify cluster": "Verify Cluster Configuration", "sync cluster": "Synchronise Cluster Configuration",
	"add cluster": "Set up a Cluster with This Node", "delete cluster": "Remove This Node from Its Cluster", "leave cluster": "Leave the Cluster",
	"join cluster": "Join a Cluster with This Node", "modify cluster": "Change/Show the Cluster", "query cluster": "Show the Cluster", "diff": "Show What Would Change",
	"undo": "Discard Staged Changes", "explain": "Explain Where a Resource Group Is", "export": "Show the Configuration as a Cluster File", "apply": "Apply a Cluster File",
	"simulate": "Simulate a Scenario File", "simulate --live": "Simulate What Would Happen", "set startup": "Set Where Groups Start", "set failover": "Set Where Groups Go on a Failure",
	"set fallback": "Set Whether Groups Return", "unset priority": "Forget the Chosen Nodes of Groups", "manage snapshot": "Restore a Snapshot", "manage logs": "Collect Logs of All Nodes",
	"view log": "View a Log", "view subsystem": "View the Subsystem clstrmgrES", "query event": "Show Events", "query timeline": "Show Outages",
	"query takeover": "Show the Last Takeover", "query audit": "Show Who Changed What", "query status": "Show All State as JSON",
	"clear resource_group": "Clear Errors of Resource Groups", "clear node": "End a Node's Quarantine", "confirm node_down": "Confirm That a Node Is Down",
	"confirm quorum_lost": "Continue without the Majority", "suspend resource_group": "Suspend Resource Groups (Maintenance)", "resume resource_group": "Resume Resource Groups",
	"unmanage resource_group": "Unmanage Resource Groups", "manage resource_group": "Manage Resource Groups Again", "rotate certificates": "Renew Certificates", "rotate ca": "Replace the Cluster's CA",
	"import pacemaker": "Import Pacemaker's Configuration", "import keepalived": "Import keepalived's Configuration",
	"query order": "Show Orders for Later", "delete order": "Cancel an Order", "sync node": "Give a Node the Files of Its Groups",
	"compare resource_group": "Compare the Nodes of a Resource Group", "sync differences": "Copy Files That Differ", "accept differences": "Accept Differences",
	"restore file":       "Undo the Copy of a File",
	"trigger user_event": "Trigger an Event of Your Own",
	"rotate gossip_key":  "Renew the Heartbeat Key", "release lock": "Release a Lock", "add token": "Create a Join Token", "sync file_collection": "Synchronise File Collections",
	"test method": "Test a Notification Method", "check": "Check the Cluster", "qualify cluster": "Acceptance Test of the Cluster", "view report": "Show a Report",
}

// verbs begin the titles of the others.
var verbs = map[string]string{"add": "Add", "modify": "Change/Show", "delete": "Remove", "query": "Show"}

func title(operation string) string {
	if t := titles[operation]; t != "" {
		return t
	}
	action, class, _ := strings.Cut(operation, " ")
	verb := verbs[action]
	if verb == "" {
		verb = noun(action)
	}
	switch n := noun(class); {
	case class == "":
		return verb
	case action == "query":
		return verb + " " + plural(n)
	case strings.ContainsAny(n[:1], "AEIO"):
		return verb + " an " + n
	default:
		return verb + " a " + n
	}
}

// noun converts a class name into words for a title.
func noun(class string) string {
	words := strings.Split(class, "_")
	for i, w := range words {
		switch {
		case w == "ip" || w == "nfs" || w == "nim":
			words[i] = strings.ToUpper(w)
		case w != "":
			words[i] = strings.ToUpper(w[:1]) + w[1:]
		}
	}
	return strings.Join(words, " ")
}

func plural(n string) string {
	switch {
	case strings.HasSuffix(n, "s"):
		return n
	case strings.HasSuffix(n, "y"):
		return n[:len(n)-1] + "ies"
	}
	return n + "s"
}

// asks lists the operations that prompt by themselves before doing harm.
var asks = []string{"delete cluster", "leave cluster", "confirm node_down", "format repository"}

// risky reports whether a human is asked before the command runs, because the command itself does not ask.
func risky(operation string, args []string) bool {
	if operation == "qualify cluster" {
		return false // it says what it will do, and asks
	}
	if slices.ContainsFunc(args, func(a string) bool {
		return a == "--force" || strings.HasPrefix(a, "PLAN=") || strings.HasPrefix(a, "RESET=")
	}) {
		return true // nothing else would prompt, or a test really breaks something
	}
	action, _, _ := strings.Cut(operation, " ")
	return slices.Contains([]string{"delete", "offline", "undo", "release", "replace", "confirm", "leave", "format", "unmanage"}, action) && !slices.Contains(asks, operation)
}
