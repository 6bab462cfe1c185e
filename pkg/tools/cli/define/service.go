package define

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The short form of clmgr add resource_group creates a group together with its resources, in one log entry. Without any
// of its words the command is PowerHA's long form, which builds the group from existing objects.

// GroupAddition returns the clmgr add resource_group operation.
func GroupAddition() grammar.Operation {
	return grammar.Operation{Class: "resource_group", Names: grammar.NamesOne, Run: addGroup, Sets: true, Attrs: serviceAttrs,
		Usage: "NAME ADDRESS=address DEVICE=disk MOUNT_POINT=path AGENT=agent | NAME NODES=node,... ATTR=VALUE ...",
		Doc: "define a group. The short form also creates its resources: the address NAME_ip, the file system NAME_fs, the " +
			"application NAME_app, the monitor NAME_mon, the export NAME_nfs, the condition NAME_check, and the checks " +
			"NAME_port and NAME_url (without an _rg at the end of NAME). It checks " +
			"all nodes first. Its defaults are all nodes, STARTUP=OFAN and FALLBACK=NFB. The long form uses existing objects"}
}

var serviceAttrs = []grammar.Argument{
	{"ADDRESS", "address,...", "the addresses for clients, with or without a prefix length, or host names that this node can resolve"},
	{"START", "path", "the script that starts the application, with its arguments"},
	{"STOP", "path", "the script that stops the application, with its arguments"},
	{"MONITOR", "path|name,...", "a script that exits with 0 while the application works, or the names of its processes " +
		"(default: the agent, or the processes that the start script leaves running)"},
	{"AGENT", "agent,...", "what runs the application instead of scripts, such as systemd:nginx or ocf:heartbeat:pgsql. " +
		"Several start in this order"},
	{"PARAMS", "name:value ...", "the agent's parameters, separated by blanks"},
	{"DEVICE", "disk,...", "the shared devices with the file systems, by names that are the same on all nodes"},
	{"MOUNT_POINT", "path,...", "the directory on which each DEVICE is mounted"},
	{"TYPE", "type,...", "the type of all file systems, or of each (default: detected)"},
	{"OPTIONS", "options", "options for mount -o"},
	{"EXPORT", "path,...", "directories to export with NFS"},
	{"CLIENTS", "host,...", "hosts or networks that may mount the exports; '*' admits every host"},
	{"EXPORT_OPTIONS", "options", "options for exportfs -o (default: rw)"},
	{"CHECK", "name,...|command", "processes that must run on a node, or a program that must exit with 0 there, for the group " +
		"to run there. It is for something that runs on all nodes by itself, such as haproxy"},
	{"PROMOTABLE", "true|false", "AGENT keeps a standby with its own copy of the data on each other node (default: false)"},
	{"CONFIG", "path,...", "more configuration files or directories that every standby must have as the " +
		"holder has them"},
	{"PORT", "port,...", "TCP ports that must accept connections, or the application is restarted and then " +
		"moved. Without an application, the group needs a node where they do"},
	{"URL", "url", "like PORT, for an http or https URL that must answer with a status from 200 to 399"},
	{"ROUTED", "true|false", "the platform decides where ADDRESS leads, as in a cloud (default: false)"},
	{"ROUTED_BY", "agent", "the agent that tells the platform where ADDRESS is"},
	{"ROUTED_PARAMS", "name:value ...", "the parameters of ROUTED_BY (PARAMS will do in a group without AGENT)"},
	{"STANDBY_OF", "group", "the group runs where a standby of that group follows, or else beside its primary. " +
		"It is for an address for reading"},
}

// serviceNeeds lists for each word the words that it cannot do without.
var serviceNeeds = map[string][]string{
	"START": {"STOP"}, "STOP": {"START"}, "PARAMS": {"AGENT"}, "PROMOTABLE": {"AGENT"},
	"DEVICE": {"MOUNT_POINT"}, "MOUNT_POINT": {"DEVICE"}, "TYPE": {"DEVICE", "MOUNT_POINT"}, "OPTIONS": {"DEVICE", "MOUNT_POINT"},
	"EXPORT": {"CLIENTS"}, "CLIENTS": {"EXPORT"}, "EXPORT_OPTIONS": {"EXPORT"},
	"ROUTED": {"ADDRESS"}, "ROUTED_BY": {"ADDRESS"}, "ROUTED_PARAMS": {"ROUTED_BY"},
}

// A service holds the arguments of the short form.
type service struct {
	group string
	// base is the prefix of the names of the group's resources.
	base      string
	words     map[string]string
	addresses []serviceAddress
	// replaced are the unused resources whose names the group has taken.
	replaced []string
}

func newService(group string) *service {
	return &service{group: group, base: strings.TrimSuffix(group, "_rg")}
}

// A serviceAddress is an address with its prefix length, if one was given.
type serviceAddress struct {
	addr   netip.Addr
	prefix string
}

func addGroup(ctx context.Context, s *session.Session, t *grammar.Target) error {
	what := t.What() + " " + t.Name()
	v := newService(t.Name())
	if err := v.takeWords(s, what); err != nil {
		return err
	}
	if len(v.words) == 0 {
		return AddObject(ctx, s, t)
	}
	if err := t.KnownAttributes(s.Set); err != nil {
		return err
	}
	if err := v.checkWords(what); err != nil {
		return err
	}
	if err := v.checkLists(what); err != nil {
		return err
	}
	if err := v.resolve(ctx, s); err != nil {
		return err
	}
	if len(v.addresses) > 0 { // otherwise NETWORK is the group's own attribute
		v.words["NETWORK"], _ = s.Take("NETWORK")
	}
	v.lookForScripts(s)
	if v.words["CHECK"] != "" && v.words["AGENT"]+v.words["START"] != "" {
		s.Notice("CHECK must also pass on the nodes where %s does not run. To watch the group's own application, use MONITOR", v.group)
	}
	if err := v.preflight(ctx, s, what); err != nil {
		return err
	}
	var made *cluster.Definition
	reply, err := s.Edit(ctx, what, func(d *cluster.Definition) error {
		made = d
		return v.add(d, s.Set)
	})
	if err != nil {
		return err
	}
	return s.Changed(ctx, what, reply, v.summary(made))
}

// takeWords moves the words of the short form out of the command's assignments.
func (v *service) takeWords(s *session.Session, what string) error {
	v.words = map[string]string{}
	for _, a := range serviceAttrs {
		for _, spelling := range slices.Compact([]string{a.Name, strings.ReplaceAll(a.Name, "_", "")}) {
			for value, ok := s.Take(spelling); ok; value, ok = s.Take(spelling) {
				if _, twice := v.words[a.Name]; twice {
					return exit.Fail(exit.Incorrect, "%s: %s is given twice", what, a.Name)
				}
				v.words[a.Name] = strings.TrimSpace(value)
			}
		}
	}
	if w := v.words; w["ROUTED_BY"] != "" && w["AGENT"]+w["ROUTED_PARAMS"] == "" {
		w["ROUTED_PARAMS"], w["PARAMS"] = w["PARAMS"], ""
	}
	return nil
}

// checkWords refuses words that are missing, or that contradict each other.
func (v *service) checkWords(what string) error {
	w := v.words
	if w["AGENT"] != "" && w["START"]+w["STOP"] != "" {
		return attribute.At("AGENT", exit.Fail(exit.Incorrect, "%s: use either AGENT, or START and STOP", what))
	}
	var missing []string
	field := "" // where a form shows that
	for _, a := range serviceAttrs {
		// An empty part is more likely an unset shell variable than a wish to run without that part.
		if value, given := w[a.Name]; given && value == "" &&
			(slices.Contains(serviceParts, a.Name) || a.Name == "ROUTED_BY" || a.Name == "STANDBY_OF" || slices.Contains(endpointWords, a.Name)) {
			return exit.Fail(exit.Missing, "%s: %s is empty. Give it a value, or leave it out", what, a.Name)
		}
		lacks := slices.DeleteFunc(slices.Clone(serviceNeeds[a.Name]), func(n string) bool { return w[n] != "" })
		if w[a.Name] != "" && len(lacks) > 0 {
			verb := map[bool]string{true: "is", false: "are"}[len(lacks) == 1]
			missing = append(missing, fmt.Sprintf("%s %s missing, which %s needs", console.Join(lacks), verb, a.Name))
			field = cmp.Or(field, lacks[0])
		}
	}
	if w["MONITOR"] != "" && w["AGENT"]+w["START"]+w["STOP"] == "" {
		missing = append(missing, "MONITOR needs an application: AGENT, or START and STOP. For a program that runs on all nodes by itself, use CHECK")
	}
	if w["CONFIG"] != "" && w["AGENT"]+w["START"]+w["STOP"] == "" {
		missing = append(missing, "CONFIG needs an application: AGENT, or START and STOP")
	}
	if !slices.ContainsFunc(serviceParts, func(n string) bool { return w[n] != "" }) && len(missing) == 0 {
		missing = append(missing, "the short form needs one of "+strings.Join(serviceParts, ", "))
	}
	if len(missing) > 0 {
		return attribute.At(cmp.Or(field, "AGENT"), exit.Fail(exit.Missing, "%s: %s", what, strings.Join(missing, "; ")))
	}
	for _, name := range []string{"MOUNT_POINT", "EXPORT"} {
		if w[name] != "" && !strings.HasPrefix(w[name], "/") {
			return attribute.At(name, exit.Fail(exit.Incorrect, "%s=%s: use an absolute path, for example /srv/data", name, console.Printable(w[name])))
		}
	}
	for _, name := range endpointWords {
		if _, err := endpointValues(name, w[name]); err != nil {
			return attribute.At(name, err)
		}
	}
	for _, name := range []string{"START", "STOP"} {
		words, err := cluster.SplitCommand(w[name])
		if err != nil {
			return attribute.At(name, exit.Fail(exit.Incorrect, "%s=%s: %w", name, console.Printable(w[name]), err))
		}
		if w[name] != "" && (len(words) == 0 || !strings.HasPrefix(words[0], "/")) {
			return attribute.At(name, exit.Fail(exit.Incorrect, "%s=%s: use an absolute path, for example /opt/app/bin/start", name, console.Printable(w[name])))
		}
	}
	return nil
}

// serviceParts are the words that create a resource.
var serviceParts = []string{"ADDRESS", "DEVICE", "AGENT", "START", "STOP", "EXPORT", "CHECK"}

// resolve reads the addresses, and looks up those that are host names.
func (v *service) resolve(ctx context.Context, s *session.Session) error {
	list := cluster.SplitList(v.words["ADDRESS"])
	if len(list) == 0 && v.words["ADDRESS"] != "" {
		return attribute.At("ADDRESS", exit.Fail(exit.Incorrect, "ADDRESS=%s: this is not an address", console.Printable(v.words["ADDRESS"])))
	}
	for _, word := range list {
		a, err := resolveAddress(ctx, s, word)
		if err != nil {
			return attribute.At("ADDRESS", err)
		}
		v.addresses = append(v.addresses, a)
	}
	return nil
}

func resolveAddress(ctx context.Context, s *session.Session, word string) (serviceAddress, error) {
	if p, err := netip.ParsePrefix(word); err == nil {
		return serviceAddress{p.Addr(), fmt.Sprint(p.Bits())}, nil
	}
	if a, err := netip.ParseAddr(word); err == nil {
		return serviceAddress{addr: a}, nil
	}
	list, err := LookUp(ctx, s, word)
	if err != nil {
		return serviceAddress{}, exit.Fail(exit.Incorrect, "ADDRESS=%s: this is not an address, and it could not be resolved as a name (%w)",
			console.Printable(word), err)
	}
	if len(list) == 0 {
		return serviceAddress{}, exit.Fail(exit.Incorrect, "ADDRESS=%s: the name resolves to this machine", console.Printable(word))
	}
	return serviceAddress{addr: list[0]}, nil
}
