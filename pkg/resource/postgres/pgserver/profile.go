package pgserver

import (
	"context"
	"slices"
)

// A Profile is what a running server has outside its WAL, so that no standby gets it.
type Profile struct {
	// Settings has a digest of each value that should be the same on all nodes. Access and Maps are digests of
	// pg_hba.conf and pg_ident.conf.
	Settings map[string]string `json:"settings"`
	Access   string            `json:"access"`
	Maps     string            `json:"maps"`
	// Pending has a digest of the next value of each setting that waits for a restart.
	Pending map[string]string `json:"pending"`
	// NextListen is listen_addresses, if that is one of them.
	NextListen *string `json:"next_listen,omitempty"`
	// Fault is the first mistake in the configuration files, or "".
	Fault string `json:"fault"`
	Slots []Slot `json:"slots"`
	// Overdue is the oldest WAL file that has waited long for the archiver, or "".
	Overdue string `json:"overdue"`
	// Limits are those among the server's options.
	Limits Limits `json:"limits"`
	// Full means that all connections are in use.
	Full bool `json:"full"`
	// ReadOnly means that no database takes writes by default. The database postgres counts only if there is no other.
	ReadOnly bool `json:"read_only,omitempty"`
	// InTheWay means that somebody waits to drop, rename, move or clone the database of the cluster's session.
	InTheWay bool `json:"in_the_way,omitempty"`
}

// A Slot is a lasting replication slot.
type Slot struct {
	Name string `json:"slot_name"`
	PID  int    `json:"active_pid"`
}

// ownValues matches the settings that follow from a node's name, role or size, or that the cluster sets.
const ownValues = `^(listen_addresses|cluster_name|primary_.*|recovery_.*|restore_command|synchronous_standby_names|transaction_(iso|read|def).*|` +
	`.*_buffers|effective_cache_size|huge_page.*|max_stack_depth|.*_file|.*_directory|.*_directories)$`

// Reading pg_file_settings marks the valid changes that wait for a restart, so the first statement does only that.
// Rules for replication are left out, because they often name the other node. md5 is not used, because FIPS mode
// refuses it.
var profileQuery = `select count(*) from pg_file_settings;
	with pending as (select name, coalesce((select f.setting from pg_file_settings f where lower(f.name) = lower(s.name)
			order by seqno desc limit 1), boot_val) next, setting from pg_settings s where pending_restart and source <> 'command line')
	select json_build_object(
	'pending', coalesce((select json_object_agg(name, to_hex(hashtext(lower(next)))) from pending where next <> setting), '{}'),
	'next_listen', (select next from pending where name = 'listen_addresses' and next <> setting),
	'settings', (select json_object_agg(name, to_hex(hashtext(coalesce(reset_val, '')))) from pg_settings
		where name in ('port', 'default_transaction_read_only')
		or context <> 'internal' and source in ('default', 'configuration file', 'session') and name !~ '` + ownValues + `'
		and name not in (select name from pg_file_settings where sourcefile like '%local.conf' and name is not null)),
	'access', (select hashtext(string_agg(row(type, database, user_name, address, netmask, auth_method, options)::text, ''))::text
		from pg_hba_file_rules where error is null and database <> '{replication}'),
	'maps', hashtext(regexp_replace(encode(coalesce(pg_read_binary_file(current_setting('ident_file'), 0, 1000000, true), ''), 'escape'),
		'#[^\n]*|\s', '', 'g'))::text,
	'fault', coalesce(
		(select concat_ws(': ', sourcefile || ' line ' || sourceline, name, error) from pg_file_settings f where error is not null
			and (not exists (select from pg_file_settings where applied)
				or sourcefile is not null and not exists (select from pg_settings where lower(name) = lower(f.name) and pending_restart))
			order by seqno limit 1),
		(select current_setting('hba_file') || ' line ' || line_number || ': ' || error from pg_hba_file_rules
			where error is not null and type is null limit 1),
		(select sourcefile || ' line ' || sourceline || ': the library ' || library || ' is not installed'
			from (select * from pg_file_settings where name = 'shared_preload_libraries' order by seqno desc limit 1) f,
				regexp_split_to_table(f.setting, '[\s,"]+') library, pg_config c
			where c.name = 'PKGLIBDIR' and current_setting('dynamic_library_path') = '$libdir' and library ~ '^[\w-]+$'
				and (pg_stat_file(c.setting || '/' || library || '.so', true)).size is null limit 1)),
	'slots', (select json_agg(s order by slot_name) from (select slot_name, active_pid from pg_replication_slots where not temporary) s),
	'overdue', (select min(left(name, -6)) from pg_ls_archive_statusdir() where name like '%.ready' and current_setting('archive_mode') <> 'off'
		and (modification < now() - interval '30s' or left(name, -6) = (select last_failed_wal from pg_stat_archiver))),
	'full', (select count(*) from pg_stat_activity where backend_type = 'client backend') >= current_setting('max_connections')::int,
	'read_only', (select bool_and(coalesce(
			(select split_part(c, '=', 2)::bool from pg_db_role_setting, unnest(setconfig) c
				where setrole = 0 and setdatabase in (0, d.oid) and c like 'default_transaction_read_only=%' order by setdatabase desc limit 1),
			(select reset_val::bool and source in ('configuration file', 'command line') from pg_settings
				where name = 'default_transaction_read_only')))
		from pg_database d where datallowconn and not datistemplate and (datname <> 'postgres'
			or not exists (select from pg_database where datallowconn and not datistemplate and datname <> 'postgres'))),
	'in_the_way', exists (select from pg_locks join pg_database d on d.oid = objid where locktype = 'object' and granted
		and classid = 'pg_database'::regclass and datname = current_database() and mode in ('ShareLock', 'AccessExclusiveLock')),
	'limits', ` + limitsQuery("source = 'command line'") + `)`

// Profile asks the server on this node. It ends the session if that is in the way: such a statement waits five seconds
// for others to leave, and its lock holds up the next login until it is done.
func (s Server) Profile(ctx context.Context) (Profile, error) {
	p, err := queryObject[Profile](ctx, s, profileQuery)
	if p.InTheWay {
		s.Session.closeSoon(ctx)
	}
	return p, err
}

// Differences names the files and settings in which two servers differ, or will after their restarts.
func (p Profile) Differences(other Profile) (names []string) {
	raisable := Layout{}.configuredLimits() // a standby gets what it needs of these, and more does no harm
	for name, value := range p.Settings {
		_, isLimit := raisable[name]
		later := p.Pending != nil && other.Pending != nil && p.Pending[name] != other.Pending[name]
		if theirs, known := other.Settings[name]; known && (theirs != value || later) && !isLimit {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if p.Maps != other.Maps {
		names = slices.Insert(names, 0, "pg_ident.conf")
	}
	if p.Access != other.Access {
		names = slices.Insert(names, 0, "pg_hba.conf")
	}
	return names
}

// HasSlot reports whether the server has a slot of that name.
func (p Profile) HasSlot(name string) bool {
	return slices.ContainsFunc(p.Slots, func(s Slot) bool { return s.Name == name })
}
