package powerha

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func newGroupAttrs() []grammar.Argument {
	return append([]grammar.Argument{
		{"NODES", "node[,node]", "AIX: create it from the unused PHYSICAL_VOLUMES, and import it on these nodes"},
		{"TYPE", "scalable|big|original|legacy", "AIX: the format of a new one (default scalable)"},
		{"RESOURCE_GROUP", "group", "add it to this group, which is created if it does not exist"},
	}, groupFlags.arguments()...)
}

// addVolumeGroup creates a volume group if the command has a word that only a new one can use.
func addVolumeGroup(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	group, _ := s.Take("RESOURCE_GROUP")
	creates := t.Name() != "" && (has(s, "NODES", "TYPE") || groupFlags.given(s))
	if !creates && group == "" {
		return own(ctx, s, t)
	}
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	typed, _ := s.Take("NODES")
	nodes := cluster.SplitList(typed)
	s.Amend = func(d *cluster.Definition, add func(*cluster.Definition) error) error {
		if err := add(d); err != nil || group == "" {
			return err
		}
		return attach(s, d, t.Name(), group, nodes, st.Cluster.OnAIX)
	}
	if !creates {
		return own(ctx, s, t)
	}
	if err := createVolumeGroup(ctx, s, t, nodes); err != nil {
		return err
	}
	if err := own(ctx, s, t); err != nil {
		return fmt.Errorf("%w\nThe volume group was created on the disks. To use it: clmgr modify resource_group GROUP VOLUME_GROUP+=%s", err, t.Name())
	}
	return nil
}

// attach gives a volume group to a resource group.
func attach(s *session.Session, d *cluster.Definition, volumes, group string, nodes []string, onAIX bool) error {
	if d.Group(group) == nil {
		if len(nodes) == 0 {
			nodes = d.ServingNodes()
		}
		if err := grammar.ClassNamed("resource_group").Add(d, group, []attribute.Assignment{{Attribute: "NODES", Value: strings.Join(nodes, ",")}}); err != nil {
			return err
		}
	}
	g := d.Group(group)
	if g.VolumeGroups = append(g.VolumeGroups, volumes); onAIX && len(g.FileSystems) == 0 && !g.AllFileSystems {
		g.AllFileSystems = true
		tellOfAll(s, group)
	}
	return nil
}

// createVolumeGroup creates nothing that the definition would refuse.
func createVolumeGroup(ctx context.Context, s *session.Session, t *grammar.Target, nodes []string) error {
	c := &lvm.VolumeChange{Op: lvm.AddGroup, VolumeGroup: t.Name(), Nodes: nodes}
	kind, _ := s.Take("TYPE")
	letter, ok := map[string]string{"scalable": "S", "big": "B", "legacy": "I", "original": ""}[strings.ToLower(cmp.Or(kind, "scalable"))]
	if !ok {
		return exit.Fail(exit.Incorrect, "TYPE=%s: use scalable, big, original or legacy; nothing was done", console.Printable(kind))
	}
	flags, err := groupFlags.take(s)
	if err != nil {
		return err
	}
	if c.Flags = flags; letter != "" {
		c.Flags = slices.Insert(flags, 0, lvm.VolumeFlag{Letter: letter})
	}
	x, err := openStorage(ctx, s, t.WhatOf(""))
	if err != nil {
		return err
	}
	disks := valueOf(s, t, "PHYSICAL_VOLUMES")
	switch {
	case x.taken[c.VolumeGroup]:
		return exit.Fail(exit.Failed, "%s: a node uses that name already; nothing was done. An existing volume group needs only: "+
			"clmgr modify resource_group GROUP VOLUME_GROUP+=%s", x.what, c.VolumeGroup)
	case disks == nil:
		return exit.Fail(exit.Missing, "%s: PHYSICAL_VOLUMES is missing; clmgr query physical_volume TYPE=available lists the unused disks", x.what)
	case len(nodes) == 0:
		c.Nodes = x.def.ServingNodes()
	}
	if _, err := s.Look(ctx, nil, c.Nodes); err != nil {
		return err
	}
	if c.Disks, err = cspoc.SameDisks(ctx, s, x.what, cluster.SplitList(disks.Value)); err != nil {
		return err
	}
	disks.Value = strings.Join(c.Disks, ",")
	trial := x.def.Clone()
	if err := s.Amend(trial, func(d *cluster.Definition) error { return t.Class.Add(d, t.Name(), s.Set) }); err != nil {
		return err
	}
	if err := session.Problems(trial); err != nil {
		return err
	}
	c.Major = trial.VolumeGroup(c.VolumeGroup).MajorNumber
	node := c.Nodes[0]
	if slices.Contains(c.Nodes, x.st.Cluster.LocalNode) {
		node = x.st.Cluster.LocalNode
	}
	if _, err = x.change(ctx, node, c); err == nil {
		s.Notice("volume group %s was created on %s. To see which nodes know it: clmgr -a NODES query volume_group %[1]s", c.VolumeGroup,
			console.Count(len(c.Disks), "disk"))
	}
	s.Began = time.Now()
	return err
}

func modifyVolumeGroup(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	disks, adds := s.Take("ADD")
	if !adds {
		return own(ctx, s, t)
	}
	if len(s.Set) > 0 || s.PlanOnly || s.Stage {
		return exit.Fail(exit.Incorrect, "%s: ADD changes the disks at once, so it takes no other attribute, no --plan and no --stage; nothing was done", t.WhatOf(""))
	}
	set(s, "PHYSICAL_VOLUMES", disks)
	return define.ExtendVolumeGroup(ctx, s, t)
}

// takeDestroy returns the value of DESTROY, and whether it was given.
func takeDestroy(s *session.Session) (destroy, given bool, err error) {
	value, given := s.Take("DESTROY")
	if !given {
		return false, false, nil
	}
	if destroy, err = cluster.ParseBool(value); err != nil {
		return false, true, exit.Fail(exit.Incorrect, "DESTROY=%s: use yes or no", console.Printable(value))
	}
	return destroy, true, nil
}

// deleteVolumeGroups loses no data: a volume group that has any is only exported.
func deleteVolumeGroups(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	destroy, given, err := takeDestroy(s)
	if err != nil {
		return err
	}
	if !given {
		d, err := editable(ctx, s)
		if err != nil {
			return err
		}
		if destroy = speaksPowerHA(d) && !s.PlanOnly && !s.Stage && !d.Settings.Staged(); destroy {
			st, err := s.Look(ctx, nil, nil)
			destroy = err == nil && st.Cluster.OnAIX
		}
	}
	if !destroy || len(t.Names) == 0 {
		return own(ctx, s, t)
	}
	x, err := openStorage(ctx, s, t.WhatOf(""))
	if err != nil {
		return err
	}
	for _, name := range t.Names {
		if _, err := x.group(name); err != nil && (x.def.VolumeGroup(name) == nil || x.groups[name] != nil) {
			return err
		}
	}
	if err := change(ctx, s.Quiet(), x.what, "", func(d *cluster.Definition) (err error) {
		for _, name := range t.Names {
			if t.Class.Has(d, name) && err == nil {
				if g := ownerOf(d, name); g != nil && len(g.VolumeGroups) == 1 && s.Force {
					g.AllFileSystems = false
				}
				err = t.Class.Delete(d, name, s.Force)
			}
		}
		x.def = d
		return err
	}); err != nil {
		return err
	}
	return x.deleteGroups(ctx, t.Names)
}

func (x *storage) deleteGroups(ctx context.Context, names []string) error {
	var done []string
	for _, name := range names {
		sentence := "volume group " + name + " is removed on all nodes"
		if g := x.groups[name]; g != nil {
			res, err := x.change(ctx, g.best, &lvm.VolumeChange{Op: lvm.DeleteGroup, VolumeGroup: name})
			if err != nil {
				return fmt.Errorf("%w\nThe definition does not have volume group %s any more, but AIX still does", err, name)
			}
			if len(res.VolumeGroups) > 0 {
				sentence += ". Its data is still on " + strings.Join(g.Disks, ", ") + ", and importvg brings it back"
			}
		}
		done = append(done, sentence)
	}
	return x.say(strings.Join(done, "\n"))
}
