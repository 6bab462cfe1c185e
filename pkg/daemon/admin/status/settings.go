package status

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Settings answers api.CallSettings.
func (bd *Board) Settings(_ context.Context, _ api.Caller, q api.SettingsQuery) (api.Settings, error) {
	view := bd.View()
	if view.Definition == nil || view.Definition.Group(q.Group) == nil {
		return api.Settings{}, api.Errorf(api.CodeNotFound, "no resource group %q; there are: %s", q.Group,
			phrase.ListOr(view.GroupNames(), "none"))
	}
	return settingsOf(view.Definition, q.Group)
}

// settingsOf returns the same settings for all roles, because the answer may pass through a shared console.
func settingsOf(active *cluster.Definition, group string) (api.Settings, error) {
	d := active.Public()
	g := d.Group(group)
	var monitors []string
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil {
			monitors = append(monitors, a.Monitors...)
		}
	}
	slices.Sort(monitors)
	var out api.Settings
	for _, list := range []struct {
		class string
		names []string
	}{
		{"resource_group", []string{group}}, {"service_ip", g.ServiceIPs}, {"mirrored_disk", g.MirroredDisks}, {"volume_group", g.VolumeGroups},
		{"file_system", g.FileSystems}, {"raw_disk", g.RawDisks}, {"nfs_export", g.NFSExports},
		{"application_controller", g.Applications}, {"application_monitor", slices.Compact(monitors)},
	} {
		class, err := attribute.FindClass(list.class)
		if err != nil {
			return out, err
		}
		for i, name := range class.Names(d) {
			if slices.Contains(list.names, name) {
				out.Objects = append(out.Objects, objectSettings(class, name, class.Values(d, i, name)))
			}
		}
	}
	return out, nil
}

func objectSettings(class *attribute.Class, name string, values []string) api.ObjectSettings {
	out := api.ObjectSettings{Class: class.Name, Name: name, Attributes: []api.Setting{}}
	for k, value := range values {
		if a := &class.Attributes[k]; value != "" && a.Name != "NAME" {
			out.Attributes = append(out.Attributes, api.Setting{Name: a.Name, Value: value, Default: value == a.Default})
		}
	}
	return out
}
