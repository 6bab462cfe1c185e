package collect

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor/ocf"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/verify"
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
	layout := postgres.Find(a, postgres.Place{Self: node})
	agent := filepath.Join(ocf.DefaultRoot, "resource.d", strings.ReplaceAll(strings.TrimPrefix(a.Agent, "ocf:"), ":", "/"))
	db := verify.Database{AgentDigest: FileAt(agent).Digest, Version: layout.Version(), Settings: map[string]string{}, Sources: map[string]string{}}
	db.BootStart, db.BootFix = layout.BootStart()
	if on, known := layout.Dir().Checksums(); known {
		db.Checksums = &on
	}
	if len(layout.Settings) == 0 || !FileAt(layout.Config).Exists {
		return db
	}
	db.Config, db.Overridden = layout.Config, layout.Overridden()
	for _, name := range verify.DatabaseSettings {
		if value, ok := layout.Settings[name]; ok {
			db.Settings[name], db.Sources[name] = value, layout.SourceOf(name)
		}
	}
	return db
}
