package cspoc

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Disks belong to the nodes, not to the definition. Their names differ between nodes, so they are compared by an
// identifier that is the same everywhere.

// DiskQuery returns the clmgr query physical_volume operation.
func DiskQuery() grammar.Operation {
	return grammar.Operation{Class: "physical_volume", Aliases: []string{"pv", "disk"}, Usage: "[NAME[,NAME]] [TYPE=available]", Names: grammar.NamesListOpt, Run: queryDisks,
		Doc: "the disks of all nodes. Each disk is shown once, with the identifier that is the same on every node (on AIX the PVID), its " +
			"volume group, its size, and the nodes that see it. With a name, -v or -a, all details",
		Attrs: []grammar.Argument{{"TYPE", "all|available", "available: only disks that do not seem to be in use (default all)"}, {"NODES", "node[,node]", "ask only these nodes"}}}
}

// A sharedDisk is one disk, as the nodes see it.
type sharedDisk struct {
	api.Disk
	nodes  []string // that see it
	names  []string // their names for it, in the same order
	active []string // nodes where its volume group is active
}

func (d *sharedDisk) called(name string) bool { return d.ID == name || slices.Contains(d.names, name) }

// compareDisks merges the nodes' answers. A disk without an identifier cannot be recognised on another node.
func compareDisks(op *api.RemoteOperation) []*sharedDisk {
	var out []*sharedDisk
	by := map[string]*sharedDisk{}
	for i := range op.Nodes {
		n := &op.Nodes[i]
		for _, d := range n.Disks {
			key := d.ID
			if key == "" {
				key = n.Node + " " + d.Name
			}
			s := by[key]
			if s == nil {
				s = &sharedDisk{Disk: d}
				by[key] = s
				out = append(out, s)
			}
			s.nodes, s.names = append(s.nodes, n.Node), append(s.names, d.Name)
			if d.State == "active" || d.State == "concurrent" {
				s.active = append(s.active, n.Node)
			}
			for _, f := range []struct{ to, from *string }{{&s.VolumeGroup, &d.VolumeGroup}, {&s.Use, &d.Use}, {&s.Serial, &d.Serial}} {
				if *f.to == "" { // on AIX a node does not know a volume group that it has not imported
					*f.to = *f.from
				}
			}
		}
	}
	return out
}

func (d *sharedDisk) size() string {
	if d.Bytes == 0 {
		return ""
	}
	return units.BytesSize(float64(d.Bytes))
}

func (d *sharedDisk) record() session.Record {
	names := make([]string, len(d.nodes))
	for i, n := range d.nodes {
		names[i] = n + ":" + d.names[i]
	}
	pvid, megabytes := "", ""
	if api.IsPVID(d.ID) {
		pvid = d.ID
	}
	if d.Bytes > 0 {
		megabytes = strconv.FormatInt(d.Bytes>>20, 10)
	}
	return session.Record{{"NAME", d.Name}, {"ID", d.ID}, {"PVID", pvid}, {"SIZE", d.size()}, {"MEGABYTES", megabytes}, {"SERIAL", d.Serial}, {"VOLUME_GROUP", d.VolumeGroup},
		{"CURRENT_NODE", strings.Join(d.active, ",")}, {"USE", d.Use}, {"NODES", strings.Join(d.nodes, ",")}, {"NAMES", strings.Join(names, ",")}}
}

// askForDisks asks the named nodes, or all, and adds each disk's use in the definition.
func askForDisks(ctx context.Context, s *session.Session, what string, nodes []string) ([]*sharedDisk, *api.RemoteOperation, error) {
	op, err := s.Remote(ctx, what, api.RemoteRequest{Nodes: nodes, Disks: &api.DiskQuery{}})
	if err != nil {
		return nil, nil, err
	}
	if len(op.Failed()) == len(op.Nodes) {
		return nil, &op, s.RemoteEnd(what, &op)
	}
	for i := range op.Nodes {
		if n := &op.Nodes[i]; n.State != api.RemoteDone {
			s.Warn("could not ask node %s: %s", n.Node, n.Detail)
		}
	}
	def, _, err := s.Definition(ctx)
	if err != nil {
		return nil, nil, err
	}
	list := compareDisks(&op)
	if st, err := s.Client.Status(ctx); err == nil { // use the local name of a disk
		for _, d := range list {
			if at := slices.Index(d.nodes, st.Cluster.LocalNode); at >= 0 {
				d.Name = d.names[at]
			}
		}
	}
	for _, d := range list {
		if use := d.defined(def); use != "" {
			d.Use = use
		}
	}
	return list, &op, nil
}

// defined describes the disk's use in the definition.
func (d *sharedDisk) defined(def *cluster.Definition) string {
	is := func(device string) bool {
		return device != "" && (device == d.ID || slices.Contains(d.names, strings.TrimPrefix(device, "/dev/")) || slices.Contains(d.names, strings.TrimPrefix(device, "/dev/r")))
	}
	for i := range def.Repositories {
		if device := def.Repositories[i].Device; is(device) || api.IsPVID(d.ID) && path.Base(device) == d.ID {
			return "repository " + def.Repositories[i].Name
		}
	}
	for i := range def.MirroredDisks {
		if is(def.MirroredDisks[i].Disk) {
			return "mirrored_disk " + def.MirroredDisks[i].Name
		}
	}
	for i := range def.RawDisks {
		if is(def.RawDisks[i].Device) {
			return "raw_disk " + def.RawDisks[i].Name
		}
	}
	return ""
}

// queryDisks shows the disks.
func queryDisks(ctx context.Context, s *session.Session, t *grammar.Target) error {
	kind, _ := s.Take("TYPE")
	if kind != "" && !slices.Contains([]string{"all", "available"}, strings.ToLower(kind)) {
		return exit.Fail(exit.Incorrect, "%s: TYPE=%s: use all or available", t.What(), console.Printable(kind))
	}
	nodes, _ := s.Take("NODES")
	list, op, err := askForDisks(ctx, s, t.What(), cluster.SplitList(nodes))
	if err != nil {
		return err
	}
	for _, name := range t.Names {
		if !slices.ContainsFunc(list, func(d *sharedDisk) bool { return d.called(name) }) {
			return exit.Fail(exit.NotFound, "there is no disk %s on %s", console.Printable(name), console.Join(session.Answered(op)))
		}
	}
	list = slices.DeleteFunc(list, func(d *sharedDisk) bool {
		return len(t.Names) > 0 && !slices.ContainsFunc(t.Names, d.called) || strings.EqualFold(kind, "available") && (d.VolumeGroup != "" || d.Use != "")
	})
	if len(t.Names) == 0 && !s.Verbose && len(s.Attrs) == 0 && s.Form == session.FormText {
		tableOfDisks(s, list)
		return nil
	}
	records := make([]session.Record, 0, len(list))
	for _, d := range list {
		records = append(records, d.record())
	}
	return s.PrintChosen("physical_volume", records)
}

// tableOfDisks prints disks as lspv does: name, identifier, volume group and state, followed by size and nodes.
func tableOfDisks(s *session.Session, list []*sharedDisk) {
	wide, longest := 15, 18
	for _, d := range list {
		wide, longest = max(wide, len(d.Name)), max(longest, len(d.ID))
	}
	for _, d := range list {
		id, group, state := d.ID, d.VolumeGroup, ""
		id = cmp.Or(id, "none")
		if len(d.active) > 0 {
			state = "active"
		}
		group = cmp.Or(group, "None")
		more := strings.Join(d.nodes, ",")
		if d.Use != "" {
			more += " (" + d.Use + ")"
		}
		fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%-*s %-*s %-15s %-10s %9s  %s", wide, d.Name, longest, id, group, state, d.size(), more)))
	}
}

// SharedDisks lists the paths of the disks that several nodes see, and that the definition does not use. It is empty if
// the nodes do not tell.
func SharedDisks(ctx context.Context, s *session.Session) (paths []string) {
	list, _, _ := askForDisks(ctx, s, "query physical_volume", nil)
	def, _, err := s.Definition(ctx)
	for _, d := range list {
		if err == nil && len(d.nodes) > 1 && strings.HasPrefix(d.ID, "/") && d.VolumeGroup == "" && d.defined(def) == "" {
			paths = append(paths, d.ID)
		}
	}
	return paths
}

// SameDisks converts local disk names, such as hdisk3, into identifiers that are valid on every node.
func SameDisks(ctx context.Context, s *session.Session, what string, disks []string) ([]string, error) {
	short := func(d string) bool { return !strings.HasPrefix(d, "/") && !api.IsPVID(d) }
	if !slices.ContainsFunc(disks, short) {
		return disks, nil
	}
	list, _, err := askForDisks(ctx, s, what, nil)
	if err != nil {
		return nil, err
	}
	out := slices.Clone(disks)
	for i, name := range disks {
		if !short(name) {
			continue
		}
		var found []*sharedDisk
		for _, d := range list {
			if d.called(name) {
				found = append(found, d)
			}
		}
		switch {
		case len(found) == 0:
			return nil, exit.Fail(exit.NotFound, "%s: no node has a disk %s (clmgr query physical_volume lists them); nothing was done", what, console.Printable(name))
		case len(found) > 1:
			var each []string
			for _, d := range found {
				each = append(each, fmt.Sprintf("%s on %s", d.ID, console.Join(d.nodes)))
			}
			return nil, exit.Fail(exit.Incorrect, "%s: %s is not the same disk on each node: %s. Use the identifier of the disk; nothing was done", what, name, strings.Join(each, ", "))
		case found[0].ID == "":
			return nil, exit.Fail(exit.Failed, "%s: disk %s has no identifier that is the same on all nodes. On AIX, run chdev -l %s -a pv=yes on "+
				"each node; nothing was done", what, name, name)
		}
		out[i] = found[0].ID
	}
	return out, nil
}
