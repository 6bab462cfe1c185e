package define

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// AddRepositories defines repository volumes: one with NAME DEVICE=..., or one for each path or AIX disk, as in
// PowerHA's clmgr. It adds all or none; formatting is a separate step.
func AddRepositories(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if err := t.KnownAttributes(s.Set); err != nil {
		return err
	}
	devices, err := repositoryDevices(t, s.Set)
	if err != nil {
		return err
	}
	if devices == nil {
		for i := range s.Set {
			if a := &s.Set[i]; strings.EqualFold(a.Attribute, "DEVICE") {
				if a.Value, err = sharedName(ctx, s, a.Value); err != nil {
					return err
				}
			}
		}
		return AddObject(ctx, s, t)
	}
	var names []string
	for i, d := range devices {
		names = append(names, volumeName(d))
		if devices[i], err = sharedName(ctx, s, d); err != nil {
			return err
		}
	}
	what := "add repository " + strings.Join(t.Names, ",")
	reply, err := s.Edit(ctx, what, func(d *cluster.Definition) error {
		for i, name := range names {
			if err := t.Class.Add(d, name, []attribute.Assignment{{Attribute: "DEVICE", Value: devices[i]}}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.Changed(ctx, what, reply, "repository "+console.Join(names)+" is defined and active on all nodes; clmgr format repository writes each, which makes it a "+
		"backup of the one in use, or the one in use if there is none")
}

// repositoryDevices returns the paths that were given instead of a name, or nil if a name was given.
func repositoryDevices(t *grammar.Target, set []attribute.Assignment) ([]string, error) {
	var out []string
	for _, name := range t.Names {
		switch {
		case strings.HasPrefix(name, "/"):
			out = append(out, name)
		case diskPath(name) != name && len(set) == 0:
			out = append(out, diskPath(name))
		}
	}
	switch {
	case len(out) == 0 && len(t.Names) == 1:
		return nil, nil
	case len(out) != len(t.Names):
		return nil, exit.Fail(exit.Incorrect, "%s: to add several volumes, use paths or AIX disks only; %s is something else; usage: %s", t.What(),
			strings.Join(t.Names, ","), t.Usage())
	case len(set) > 0:
		return nil, exit.Fail(exit.Incorrect, "%s: %s cannot be used together with a path; usage: %s", t.What(), set[0].Attribute, t.Usage())
	}
	for _, d := range out {
		if err := cluster.CheckName(volumeName(d)); err != nil {
			return nil, exit.Fail(exit.Incorrect, "%s: the last part of %s is not a valid name (%v); use NAME DEVICE=%s", t.What(), d, err, d)
		}
	}
	return out, nil
}
