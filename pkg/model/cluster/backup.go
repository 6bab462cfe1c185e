package cluster

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// Store is a location for backup images. Package backup has its rules.
type Store = backup.Store

// Backup is a job that creates images.
type Backup = backup.Job

// Store finds a backup store by name. An empty name selects the store if there is only one.
func (d *Definition) Store(name string) *Store {
	if name == "" && len(d.Stores) == 1 {
		return &d.Stores[0]
	}
	return find(d.Stores, name, func(s *Store) string { return s.Name })
}

// StoreNames lists the stores in the order of the definition.
func (d *Definition) StoreNames() (names []string) {
	for i := range d.Stores {
		names = append(names, d.Stores[i].Name)
	}
	return names
}

// Backup finds a backup job by name.
func (d *Definition) Backup(name string) *Backup {
	return find(d.Backups, name, func(j *Backup) string { return j.Name })
}

func (v resourceRules) backups() {
	for i := range v.d.Stores {
		v.d.Stores[i].Check(func(key, want, text string, a ...any) { v.add(fmt.Sprint("stores[", i, "].", key), want, text, a...) })
	}
	for i := range v.d.Backups {
		j, p := &v.d.Backups[i], fmt.Sprintf("backups[%d].", i)
		j.Check(v.d.Store(j.Store), func(key, want, format string, args ...any) { v.add(p+key, want, format, args...) },
			func(name string) bool {
				return v.d.VolumeGroup(name) == nil || slices.ContainsFunc(v.d.ResourceGroups, func(g ResourceGroup) bool { return slices.Contains(g.VolumeGroups, name) })
			})
		v.script(p+"command", j.Command, false)
		v.script(p+"before", j.Before, false)
		v.script(p+"after", j.After, false)
	}
}
