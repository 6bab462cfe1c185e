# Changes to the files around a server. This runs as the database's user, who controls every path here, with the
# variables of copy.sh. agent is the tmpdir of the agent pgsql, if that has run here.
set -eu
umask 077
altered=$data/postgresql.auto.conf

# configure NAME [VALUE] does what ALTER SYSTEM does. Without a value it removes the setting.
configure() {
	pattern="^[[:space:]]*$1[[:space:]=]"
	[ $# = 2 ] || grep -qsi "$pattern" "$altered" || return 0
	{
		[ ! -e "$altered" ] || grep -avi "$pattern" "$altered" || [ $? = 1 ]
		[ $# = 1 ] || printf "%s = '%s'\n" "$1" "$2"
	} >"$altered.holdfast"
	chmod --reference="$data/PG_VERSION" "$altered.holdfast"
	sync "$altered.holdfast"
	mv -f "$altered.holdfast" "$altered"
}

# secure [SETTING] makes a server that is down come up as a standby. The number in a crashed postmaster's lock file may
# belong to another process by now.
secure() {
	rm -f "$data/postmaster.pid"
	if [ ! -e "$data/standby.signal" ]; then
		: >"$data/standby.signal"
		chmod --reference="$data/PG_VERSION" "$data/standby.signal"
	fi
	[ $# = 0 ] || configure "$1"
}

# prepare LOG DIRECTORY... creates what a start needs.
prepare() {
	mkdir -p "$data" "$work"
	: >>"$work/tail"
	: >>"$1"
	shift
	[ $# = 0 ] || (umask 022 && mkdir -p "$@")
	if [ -n "$agent" ]; then # the agent pgsql has made the configuration include these
		mkdir -p "$agent"
		rm -f "$agent/PGSQL.lock" "$agent/recovery.conf" "$agent/rep_mode.conf"
		touch "$agent/recovery.conf" "$agent/rep_mode.conf"
	fi
	[ ! -e "$data/backup_label" ] || rm -f "$work/unrecovered" "$work/unsound" # somebody has replaced the copy
	rm -f "$work/passfile"
	[ -z "${PGPASSWORD:-}" ] || printf '%s\n' "$PGPASSWORD" | sed 's/[\\:]/\\&/g; s/^/*:*:*:*:/' >"$work/passfile"
}

# commands configures the parameters that are commands. They may hold secrets, so they come as variables.
commands() {
	[ -z "$restore_command" ] || configure restore_command "$restore_command"
	[ -z "$recovery_end_command" ] || configure recovery_end_command "$recovery_end_command"
	[ -z "$archive_cleanup_command" ] || configure archive_cleanup_command "$archive_cleanup_command"
}

# store PATH TEXT writes a file durably.
store() {
	mkdir -p "${1%/*}"
	printf '%s\n' "$2" >"$1"
	sync "$1" "${1%/*}"
}

note_own() {
	store "$work/own" "$1"
}

remove() {
	rm -f "$1"
}

# unreadable prints a file or directory at which a base backup would fail.
unreadable() {
	cd "$data"
	find . -regextype posix-extended -regex '\./pg_(wal|dynshmem|notify|replslot|serial|snapshots|stat_tmp|subtrans)|.*/pgsql_tmp[^/]*' -prune \
		-o \( -type f -o -type d \) ! -readable -exec test -e {} \; -print -quit 2>/dev/null || :
}

# save_wal NAME POSITION saves a WAL file that ends there.
save_wal() {
	drop_wal
	mkdir "$work/lastwal"
	cp "$data/pg_wal/$1" "$work/lastwal"
	sync "$work/lastwal/$1"
	store "$work/lastwal/position" "$2"
}

drop_wal() {
	rm -rf "$work/lastwal"
}

# restore_wal NAME puts it back, and keeps what was there.
restore_wal() {
	cp "$data/pg_wal/$1" "$work/lastwal/replaced"
	cp "$work/lastwal/$1" "$data/pg_wal/$1"
	sync "$data/pg_wal/$1"
}

# owe notes the WAL files that this node has written as the primary, and has not archived.
owe() {
	mkdir -p "$work/unarchived"
	for status in "$data"/pg_wal/archive_status/*.ready; do
		name=${status##*/}
		[ ! -e "$status" ] || : >"$work/unarchived/${name%.ready}"
	done
}

# disown leaves the files that are still there to the archiver of a server that is about to be promoted.
disown() {
	for note in "$work"/unarchived/*; do
		[ ! -e "$data/pg_wal/archive_status/${note##*/}.ready" ] || rm "$note"
	done
}

# archive NAME runs the variable command for one of those files.
archive() {
	cd "$data"
	sh -c "$command"
	[ ! -e "pg_wal/archive_status/$1.ready" ] || mv "pg_wal/archive_status/$1.ready" "pg_wal/archive_status/$1.done"
	rm "$work/unarchived/$1"
}

"$@" </dev/null
