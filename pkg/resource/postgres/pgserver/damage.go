package pgserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// maintenance is the database in which the cluster works.
const maintenance = "postgres"

// A Damage is something of its own that a running server has lost.
type Damage struct {
	Why error
	// InMemory means that a restart mends it. Otherwise files or a locale are lost, or cannot be read.
	InMemory bool
}

// A Database is one that takes connections, and is no template.
type Database struct {
	Name      string   `json:"name"`
	Directory string   `json:"directory"` // a pattern below the data directory
	Locales   []string `json:"locales"`
}

const databasesQuery = `(select json_agg(json_build_object('name', datname, 'locales', array[datcollate, datctype]::text[],
		'directory', case dattablespace when 1663 then 'base/' else 'pg_tblspc/' || dattablespace || '/*/' end || oid) order by oid)
	from pg_database where datallowconn and not datistemplate and datconnlimit <> -2)`

// Broken returns the damage for which the server can let nobody in, or nil if that is not proven. A server that only
// turns the cluster away, or that can still open one database, is not broken.
func (s Server) Broken(ctx context.Context) *Damage {
	first := s.knock(ctx, maintenance)
	if c, ok := errors.AsType[*complaint](first); ok && c.early && c.damage() {
		return damageOf(c)
	}
	if first == nil || ctx.Err() != nil {
		return nil
	}
	if s.Dir().lacksDatabases() {
		return &Damage{Why: fmt.Errorf("the files of all databases in %s are gone", s.Data)}
	}
	var found *Damage
	for _, db := range s.databases(ctx) {
		if found = s.damageIn(ctx, db); found == nil {
			break
		}
	}
	return found
}

// databases asks the lasting session, which may outlive the damage. It returns nil if there is no answer.
func (s Server) databases(ctx context.Context) []Database {
	list, _ := queryObject[stock](ctx, s, "select json_build_object('databases', "+databasesQuery+")")
	return list.Databases
}

func damageOf(c *complaint) *Damage {
	return &Damage{Why: c, InMemory: slices.Contains(memorySources, c.source)}
}

// damageIn returns what keeps everybody out of a database, or nil. The server has the same code for a database that was
// dropped and one whose directory is gone.
func (l Layout) damageIn(ctx context.Context, db Database) *Damage {
	err := l.knock(ctx, db.Name)
	if c, ok := errors.AsType[*complaint](err); ok && c.damage() {
		return damageOf(c)
	}
	if err != nil && l.Dir().lacks(db.Directory+"/PG_VERSION") {
		return &Damage{Why: fmt.Errorf("the files of the database %s in %s are gone", db.Name, l.Data)}
	}
	return nil
}

func (d Directory) lacksDatabases() bool {
	return d.lacks("base/*/PG_VERSION") && d.lacks("pg_tblspc/*/*/*/PG_VERSION")
}

// lacks reports whether certainly no file matches a pattern. filepath.Glob takes each error for a missing file.
func (d Directory) lacks(pattern string) bool {
	for i := range len(pattern) {
		if pattern[i] != '*' {
			continue
		}
		parent := d.file(pattern[:i])
		entries, err := os.ReadDir(parent)
		if err != nil {
			return errors.Is(err, fs.ErrNotExist)
		}
		return !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
			return !e.Type().IsRegular() && !Directory(filepath.Join(parent, e.Name())).lacks(pattern[i+1:])
		})
	}
	_, err := os.Stat(d.file(pattern))
	return errors.Is(err, fs.ErrNotExist)
}
