package collect

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

// lookDatabases reads the configuration of the promotable applications that have a copy on this node.
func lookDatabases(_ context.Context, l *looker) error {
	d := l.o.Definition
	if d == nil {
		return nil
	}
	found := map[string]verify.Database{}
	for _, g := range d.ResourceGroups {
		for _, name := range g.Applications {
			if a := d.ApplicationController(name); a != nil && a.Promotable && g.Has(l.o.Node) {
				found[name] = databaseOf(a, l.o.Node)
			}
		}
	}
	if len(found) > 0 {
		l.set(func(f *verify.Facts) { f.Databases = found })
	}
	return nil
}

func databaseOf(a *cluster.ApplicationController, node string) verify.Database {
	layout := pgserver.Find(a, pgserver.Place{Self: node})
	db := verify.Database{Version: layout.Version(), Settings: map[string]string{}, Sources: map[string]string{}}
	db.BootStart, db.BootFix = layout.BootStart()
	db.Unlogged = layout.Dir().HasUnloggedRows()
	if on, known := layout.Dir().Checksums(); known {
		db.Checksums = &on
	}
	if layout.Unread != nil || len(layout.Settings) == 0 || !FileAt(layout.Config).Exists {
		return db
	}
	db.Config, db.Overridden, db.Overruled = layout.Config, layout.Overridden(), layout.Overruled()
	for _, name := range verify.DatabaseSettings {
		if value, ok := layout.Settings[name]; ok && !slices.Contains(db.Overruled, name) {
			db.Settings[name], db.Sources[name] = value, layout.SourceOf(name)
		}
	}
	return db
}
