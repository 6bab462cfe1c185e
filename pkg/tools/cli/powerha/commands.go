// Package powerha translates PowerHA's forms of clmgr into ours. It adds the commands that only PowerHA's scripts need,
// and wraps those of ours that have other words or defaults there. The cluster sees only ordinary changes.
package powerha

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A command runs an operation.
type command = func(ctx context.Context, s *session.Session, t *grammar.Target) error

// A translation runs in place of our own command, which it may call.
type translation = func(ctx context.Context, s *session.Session, t *grammar.Target, own command) error

// Commands returns the operations that are only PowerHA's, by their actions.
func Commands() map[string][]grammar.Operation {
	volume, pool, nic := []string{"lv"}, []string{"mp"}, []string{"in", "if"}
	inGroup := grammar.Argument{"VOLUME_GROUP", "volume_group", "its volume group"}
	all := map[string][]grammar.Operation{
		"add": {
			{Class: "logical_volume", Aliases: volume, Usage: "NAME VOLUME_GROUP=name LOGICAL_PARTITIONS=n ...", Names: grammar.NamesOne, Run: addVolume,
				Doc: "AIX: create a logical volume", Attrs: append([]grammar.Argument{inGroup, {"LOGICAL_PARTITIONS", "n", "its size"},
					{"PHYSICAL_VOLUMES", "disk,...", "use only these disks"}}, volumeFlags.arguments()...)},
			{Class: "mirror_pool", Aliases: pool, Usage: "NAME VOLUME_GROUP=name PHYSICAL_VOLUMES=disk,...", Names: grammar.NamesOne, Run: addPool,
				Doc: "AIX: put disks of a volume group into a mirror pool", Attrs: []grammar.Argument{inGroup, {"PHYSICAL_VOLUMES", "disk,...", "its disks"},
					{"SITE", "site", "where its disks stand"}, {"STORAGE_LOCATION", "site", "the same as SITE"}}},
			{Class: "interface", Aliases: nic, Usage: "LABEL NETWORK=network [NODE=node] [INTERFACE=name]", Names: grammar.NamesOne, Run: addInterface,
				Doc: "give a node its address on a network, or one more interface there. LABEL is the address, or a name for it",
				Attrs: []grammar.Argument{{"NETWORK", "network", "its network"}, {"NODE", "node", "its node (default: this one)"},
					{"INTERFACE", "name", "the system's name for it"}, grammar.TimeoutAttr}},
		},
		"query": {
			{Class: "logical_volume", Aliases: volume, Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: queryVolumes,
				Doc: "AIX: the logical volumes outside rootvg", Attrs: []grammar.Argument{inGroup}},
			{Class: "mirror_pool", Aliases: pool, Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: queryPools,
				Doc: "AIX: the mirror pools of the volume groups that are varied on", Attrs: []grammar.Argument{inGroup}},
			{Class: "interface", Aliases: nic, Usage: "[LABEL[,LABEL]]", Names: grammar.NamesListOpt, Run: queryInterfaces,
				Doc:   "the nodes' own addresses",
				Attrs: []grammar.Argument{{"NODE", "node", "only those of this node"}, {"NETWORK", "network", "only those on this network"}}},
		},
		"delete": {
			{Class: "logical_volume", Aliases: volume, Usage: "NAME", Names: grammar.NamesOne, Run: deleteVolume,
				Doc: "AIX: delete a logical volume with its data, if it is closed and has no file system (asks on a terminal)"},
			{Class: "mirror_pool", Aliases: pool, Usage: "NAME [VOLUME_GROUP=name]", Names: grammar.NamesOne, Run: deletePool,
				Doc: "AIX: take the disks out of a mirror pool", Attrs: []grammar.Argument{inGroup}},
			{Class: "interface", Aliases: nic, Usage: "LABEL", Names: grammar.NamesOne, Run: deleteInterface,
				Doc: "take a node's own address out of the definition", Attrs: []grammar.Argument{grammar.TimeoutAttr}},
		},
		"manage": {
			{Class: "application_controller", Aliases: grammar.ClassNamed("application_controller").Aliases, Usage: "suspend|resume NAME|ALL",
				Names: grammar.NamesUpToTwo, Run: suspendMonitors, Attrs: suspendAttrs,
				Doc: "stop watching an application while you work on it, or begin again. Its group stays managed"},
			{Class: "application_monitor", Aliases: grammar.ClassNamed("application_monitor").Aliases, Usage: "suspend|resume NAME|ALL",
				Names: grammar.NamesUpToTwo, Run: suspendMonitors, Attrs: suspendAttrs, Doc: "the same for the applications that have this monitor"},
			{Class: "cluster", Aliases: []string{"cl"}, Usage: "discover|unlock", Names: grammar.NamesOne, Run: nothingToDo,
				Doc: "nothing, because there is nothing to discover or unlock"},
		},
		"discover": {{Class: "cluster", Names: grammar.NamesNone, Run: nothingToDo, Doc: "nothing, because each query asks the nodes"}},
		"recover": {{Class: "cluster", Usage: "[NAME]", Names: grammar.NamesOptional, Run: recoverCluster, Attrs: []grammar.Argument{grammar.TimeoutAttr},
			Doc: "clear every group that is in ERROR, so that the cluster tries again"}},
	}
	return all
}

// Translate wraps the operations of a table that PowerHA uses in another way.
func Translate(table []grammar.Action) {
	for _, x := range []struct {
		what  string
		run   translation
		attrs []grammar.Argument
	}{
		{"add resource_group", editGroup, nfsAttrs},
		{"modify resource_group", editGroup, nfsAttrs},
		{"delete resource_group", deleteGroups, nil},
		{"online resource_group", withMounts, nil},
		{"offline resource_group", withMounts, nil},
		{"add volume_group", addVolumeGroup, newGroupAttrs()},
		{"modify volume_group", modifyVolumeGroup, []grammar.Argument{{"ADD", "disk,...", "the same as extend volume_group"}}},
		{"delete volume_group", deleteVolumeGroups, []grammar.Argument{{"DESTROY", "yes|no", "AIX: also export it on all nodes, and free its disks if " +
			"it is empty (default no; yes with DIALECT=powerha)"}, grammar.TimeoutAttr}},
		{"add file_system", addFileSystem, append([]grammar.Argument{{"LOGICAL_VOLUME", "name", "AIX: create it on this empty logical volume"}},
			fileSystemFlags.arguments()...)},
		{"modify file_system", modifyFileSystem, []grammar.Argument{{"UNITS", "n|+n", "its new size, or how much to add"},
			{"SIZE_PER_UNIT", "megabytes|gigabytes|512bytes", "the unit of UNITS (default megabytes)"}}},
		{"extend file_system", extendFileSystem, nil},
		{"delete file_system", deleteFileSystems, nil},
		{"add application_controller", addController, nil},
		{"delete application_monitor", deleteMonitors, []grammar.Argument{grammar.TimeoutAttr}},
		{"add file_collection", editCollection, nil},
		{"modify file_collection", editCollection, nil},
		{"sync cluster", withRepository, nil},
		{"online cluster", services, nil},
		{"online node", services, nil},
		{"offline cluster", services, nil},
		{"offline node", services, nil},
	} {
		o := operation(table, x.what)
		own := o.Run
		o.Run = func(ctx context.Context, s *session.Session, t *grammar.Target) error { return x.run(ctx, s, t, own) }
		o.Attrs = slices.Concat(o.Attrs, x.attrs)
	}
}

// operation finds an operation. If the action treats the class as any other, the class gets a copy of its own.
func operation(table []grammar.Action, what string) *grammar.Operation {
	action, class, _ := strings.Cut(what, " ")
	a := &table[slices.IndexFunc(table, func(a grammar.Action) bool { return a.Name == action })]
	at := slices.IndexFunc(a.Operations, func(o grammar.Operation) bool { return o.Class == class })
	if at < 0 {
		o := *a.AnyClass
		o.Class, o.Sets = class, action != "delete"
		at, a.Operations = len(a.Operations), append(a.Operations, o)
	}
	return &a.Operations[at]
}

// valueOf returns what the command sets an attribute of its class to, under any of its names.
func valueOf(s *session.Session, t *grammar.Target, name string) *attribute.Assignment {
	for i := range s.Set {
		if a := t.Class.Attribute(s.Set[i].Attribute); a != nil && a.Name == name {
			return &s.Set[i]
		}
	}
	return nil
}

func set(s *session.Session, name, value string) {
	s.Set = append(s.Set, attribute.Assignment{Attribute: name, Value: value})
}

func has(s *session.Session, names ...string) bool {
	return slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool { return slices.Contains(names, strings.ToUpper(a.Attribute)) })
}

func speaksPowerHA(d *cluster.Definition) bool { return d.Settings.Dialect == cluster.DialectPowerHA }

// editable reads the definition that a change would be based on.
func editable(ctx context.Context, s *session.Session) (*cluster.Definition, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	d, _, err := s.Editable(ctx)
	return d, err
}

// change makes one change of the definition, and says the sentence.
func change(ctx context.Context, s *session.Session, what, sentence string, do func(*cluster.Definition) error) error {
	reply, err := s.Edit(ctx, what, do)
	if err != nil {
		return err
	}
	return s.Changed(ctx, what, reply, sentence)
}
