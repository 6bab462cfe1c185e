package pgserver

import (
	"context"
	"errors"
	"slices"
)

// A Lack is something that the databases use, that is not in the WAL, and that this machine does not have.
type Lack struct {
	Kind LackKind `json:"kind"`
	Name string   `json:"name"`
}

// A LackKind is the noun for what is missing.
type LackKind string

// The kinds that have a meaning beyond their noun.
const (
	LacksLocale LackKind = "locale"
	// LacksFiles means that a database cannot be opened.
	LacksFiles LackKind = "files of the database"
	// LacksOrder means that a collation is there, but in another version than the indexes were built with.
	LacksOrder LackKind = "sort order of"
)

func (l Lack) String() string { return string(l.Kind) + " " + l.Name }

// A stock is the server's answer. The locales and the files of the libraries have yet to be tried.
type stock struct {
	Databases []Database `json:"databases"`
	Locales   []string   `json:"locales"`
	Libraries []string   `json:"libraries"`
	Lacks     []Lack     `json:"lacks"`
}

// located finds the files for a relation wanted(library). It loads none, because that runs the library's code. It looks
// in more places than some versions do, and so rather misses a lack than invents one.
const located = `located as (select library, (select path from pg_config c,
			unnest(string_to_array(current_setting('dynamic_library_path') || ':$libdir:$libdir/plugins', ':')) with ordinality d(directory, n),
			unnest('{"",.so}'::text[]) suffix, concat(replace(case when library like '/%' then library
				else directory || '/' || regexp_replace(library, '^\$libdir/', '') end, '$libdir', c.setting), suffix) path
		where c.name = 'PKGLIBDIR' and not (pg_stat_file(path, true)).isdir order by n, suffix limit 1) from wanted where library <> '')`

const (
	missingLibraries = `select 'library' kind, library as name from located where path is null`
	foundLibraries   = `'libraries', array(select distinct path from located where path is not null order by 1)`
)

// The configuration's libraries are those of the next start. Profile.Fault names a shared one that is missing.
const serverStockQuery = `with wanted as (select distinct library from (
			select substring(c from '^(?:session|local)_preload_libraries=(.*)') from pg_db_role_setting, unnest(setconfig) c
			union (select distinct on (name) setting from pg_file_settings where name ~ '_preload_libraries$' and name !~ '\.'
				order by name, seqno desc)) s(list),
			regexp_split_to_table(list, '\s*,\s*') item, btrim(item, '" ') library), ` + located + `
	select json_build_object('databases', ` + databasesQuery + `, ` + foundLibraries + `,
	'locales', array(select distinct substring(c from '^lc_\w+=(.+)') from pg_db_role_setting, unnest(setconfig) c where c ~ '^lc_\w+=.'),
	'lacks', (select json_agg(l) from (` + missingLibraries + `
		and not exists (select from pg_file_settings where name = 'shared_preload_libraries' and library = any(regexp_split_to_array(setting, '[\s,"]+')))
		union select 'tablespace', spcname::text from pg_tablespace where spcname not in ('pg_default', 'pg_global')
			and not exists (select from pg_ls_dir('pg_tblspc/' || oid, true, false) entry where entry like 'PG\_%') order by 1, 2) l))`

// Objects from 16384 on were made after initdb. Of the collations only those count that something uses. The files of text
// search are not loaded either, because a large dictionary takes a second.
const databaseStockQuery = `with wanted as (select distinct probin library from pg_proc where oid >= 16384 and prolang = 13), ` + located + `,
	used as (select * from pg_collation where collprovider <> 'd' and oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass))
	select json_build_object(` + foundLibraries + `,
	'locales', array(select distinct unnest(array[collcollate, collctype]::text[]) from used where collprovider = 'c'),
	'lacks', (select json_agg(l) from (` + missingLibraries + `
		union select 'text search file', file from pg_ts_dict d join pg_ts_template t on t.oid = dicttemplate,
			regexp_matches(dictinitoption, '(\w+) = ''?(\w+)', 'g') m,
			(values ('ispell', 'dictfile', '.dict'), ('ispell', 'afffile', '.affix'), ('ispell', 'stopwords', '.stop'),
				('simple', 'stopwords', '.stop'), ('snowball', 'stopwords', '.stop'), ('synonym', 'synonyms', '.syn'),
				('thesaurus', 'dictfile', '.ths'), ('unaccent', 'rules', '.rules'), ('xsyn_template', 'rules', '.rules')) k(template, key, suffix),
			pg_config c, concat(c.setting, '/tsearch_data/', m[2], suffix) file
		where d.oid >= 16384 and tmplname = template and m[1] = key and c.name = 'SHAREDIR' and (pg_stat_file(file, true)).size is null
		order by 1, 2) l))`

// This fails for a locale that is missing, so it is a query of its own. Databases have a version since PostgreSQL 15.
const (
	collationOrderQuery = `select json_build_object('lacks', (select json_agg(json_build_object('kind', 'sort order of',
			'name', 'the collation ' || collname) order by collname) from pg_collation
		where case when oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass) and collprovider <> 'd'
			then collversion <> pg_collation_actual_version(oid) end))`
	databaseOrderQuery = `select json_build_object('lacks', (select json_agg(json_build_object('kind', 'sort order of',
			'name', 'the database ' || datname)) from pg_database
		where case when datname = current_database() then datcollversion <> pg_database_collation_actual_version(oid) end))`
)

// ServerLacks lists the databases, and what the server lacks for them and for its roles. It takes a new connection,
// because an old one keeps the locales that it has loaded.
func (s Server) ServerLacks(ctx context.Context) ([]Database, []Lack, error) {
	s.Session = NewSession()
	defer s.Session.closeSoon(ctx)
	found, err := queryObject[stock](ctx, s, serverStockQuery)
	if err != nil {
		return nil, nil, err
	}
	for _, db := range found.Databases {
		found.Locales = append(found.Locales, db.Locales...)
	}
	lacks, err := s.tryStock(ctx, found)
	return found.Databases, lacks, err
}

// LacksIn logs in to a database, and lists what the server lacks for the objects in it.
func (s Server) LacksIn(ctx context.Context, db Database) ([]Lack, error) {
	lasting := s
	s.Session, s.database = NewSession(), db.Name
	defer s.Session.closeSoon(ctx)
	found, err := queryObject[stock](ctx, s, databaseStockQuery)
	if errors.Is(err, ErrNoLogin) {
		if damage := s.damageIn(ctx, db); damage != nil && !damage.InMemory {
			if c, ok := errors.AsType[*complaint](damage.Why); ok && c.ofLocale() { // ServerLacks names it
				return nil, nil
			}
			if !slices.ContainsFunc(lasting.databases(ctx), func(now Database) bool { return now.Directory == db.Directory }) {
				return nil, nil // it was dropped or moved after it was listed
			}
			return []Lack{{LacksFiles, db.Name}}, nil
		}
	}
	if err != nil {
		return nil, err
	}
	const withDatabaseVersions = "15"
	queries := []string{collationOrderQuery}
	if s.Version() >= withDatabaseVersions {
		queries = append(queries, databaseOrderQuery)
	}
	for _, query := range queries {
		order, _ := queryObject[stock](ctx, s, query) // a locale that is missing is named below
		found.Lacks = append(found.Lacks, order.Lacks...)
	}
	return s.tryStock(ctx, found)
}

// tryStock adds the locales and the libraries that the server cannot load to the lacks.
func (s Server) tryStock(ctx context.Context, found stock) ([]Lack, error) {
	slices.Sort(found.Locales)
	for _, locale := range slices.Compact(found.Locales) {
		_, err := s.query(ctx, queryLimit, "select set_config('lc_monetary', "+literal(locale)+", true)")
		if c, ok := errors.AsType[*complaint](err); ok && c.state == invalidValue {
			found.Lacks = append(found.Lacks, Lack{LacksLocale, locale})
		} else if err != nil {
			return nil, err
		}
	}
	needed, err := s.tryLibraries(ctx, found.Libraries)
	return append(found.Lacks, needed...), err
}
