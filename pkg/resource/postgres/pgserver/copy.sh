# The shipped copy method. It runs as the database's user, while the server is down. It may be killed at any point, and
# the machine may crash: until $work/overwriting is gone, the daemon starts nothing and calls "backup" again.
#
# data, bin and options describe the server, and primary is the connection string of the primary. work is a
# directory that outlives the data. examined is the stamp of the copy that may be overwritten.
set -eu
umask 077

fail() {
	echo "error: $*" >&2
	exit 1
}

# Single-user mode has no clients. It keeps all WAL, because pg_rewind reads back to the last common checkpoint.
recover() {
	keep=wal_keep_size=1000000
	[ "$(cat "$data/PG_VERSION")" != 12 ] || keep=wal_keep_segments=60000
	trap 'touch "$data/standby.signal"' EXIT
	rm -f "$data/standby.signal" "$data/recovery.signal" # a primary has ended its recovery, so that one is a leftover
	eval "set -- $options"
	# A damaged copy can fail after its replay, and looks like one that was shut down then.
	touch "$work/unrecovered" && sync "$work" || :
	"$bin/postgres" --single -D "$data" "$@" -c $keep template1
	rm -f "$work/unrecovered"
}

# own lists this node's files in the data directory, which both ways of copying would replace with the primary's.
own() {
	(cd "$data" && find . -maxdepth 1 \( -name '*.conf' -o -name 'conf.d' -o -name '*.crt' -o -name '*.key' -o -name '*.crl' \
		-o -name '*.pem' -o -name '*.keytab' \))
}

# nested lists the entries of the data directory that lead to a tablespace or to the WAL.
nested() {
	cat "$work/tablespaces" "$work/waldir" | while IFS= read -r dir; do
		rest=${dir#"$data"/}
		[ "$rest" = "$dir" ] || printf './%s\n' "${rest%%/*}"
	done
}

# PostgreSQL's folders, and the names that it gives the files in them. A name that is missing here costs only a warning.
folders="base global pg_commit_ts pg_dynshmem pg_logical pg_multixact pg_notify pg_replslot pg_serial pg_snapshots pg_stat
	pg_stat_tmp pg_subtrans pg_tblspc pg_twophase pg_wal pg_xact"
names='(t[0-9]+_)?[0-9]+(_fsm|_vm|_init)?(\.[0-9]+)?|[0-9A-F]+([-.][0-9A-F]+)*(\.(backup|done|history|partial|ready|snap|summary))*'
names="$names|PG_VERSION|pg_control|pg_filenode\.map|pg_internal\.init[.0-9]*|pgsql_tmp[^/]*(/.*)?|state|replorigin_checkpoint"
names="$names|(map|xid)-[^/]*|mmap\.[0-9]+|xlogtemp\.[0-9]+|RECOVERY(XLOG|HISTORY)|[^/]*\.(stat|tmp)|temp\.summary"

# foreign lists what people or extensions have put into the data directory, other than this node's own files.
foreign() {
	own >"$work/known"
	printf './%s\n' PG_VERSION backup_label backup_label.old backup_manifest current_logfiles holdfast_lineage \
		lost+found postmaster.opts postmaster.pid recovery.signal standby.signal tablespace_map tablespace_map.old $folders >>"$work/known"
	nested >>"$work/known"
	(cd "$data" && find . -mindepth 1 -maxdepth 1 -print0) | grep -zvxFf "$work/known" || [ $? = 1 ]
	(cd "$data" && for dir in $folders pg_tblspc/*; do
		[ ! -d "$dir" ] || find "./$dir/" -name lost+found -prune -o -type f -print0
	done) | sort -zu | LC_ALL=C grep -zvE "/($names)\$" || [ $? = 1 ]
}

# spare moves the foreign files out of the way, which needs no room on one file system. It does that once for each
# overwrite, because later the directory has the primary's files.
spare() {
	[ ! -e "$work/spared" ] && [ -e "$data/global/pg_control" ] || return 0
	foreign >"$work/foreign"
	if [ -s "$work/foreign" ]; then
		mkdir -p "$work/aside"
		to=$(mktemp -d "$work/aside/files-$(date +%F)-XXXX")
		(cd "$data" && xargs -0 sh -ec 'for file; do mkdir -p "$0/${file%/*}"; mv "$file" "$0/$file"; done' "$to" <"$work/foreign") ||
			fail "move the files that are not PostgreSQL's out of $data"
		sync -f "$to"
	fi
	echo "${to:-}" >"$work/spared"
}

# return_logs DIRECTORY puts this node's spared logs in place of the primary's.
return_logs() {
	for logs in log pg_log; do
		if [ -n "$1" ] && [ -e "$1/$logs" ]; then
			rm -rf "${data:?}/$logs"
			mv "$1/$logs" "$data/"
		fi
	done
}

# drop_doubles removes the spared files that the new copy has too.
drop_doubles() {
	for dir in "$work"/aside/files-*; do
		[ -d "$dir" ] || continue
		(cd "$dir" && find . ! -type d -exec sh -c 'for file; do
			! diff -q --no-dereference "$file" "$0/$file" >/dev/null 2>&1 || rm -f "$file"
		done' "$data" {} +) || :
		find "$dir" -depth -type d -empty -delete || :
	done
}

# tablespaces lists the directories of this copy's tablespaces.
tablespaces() {
	for link in "$data"/pg_tblspc/*; do
		[ ! -L "$link" ] || readlink "$link"
	done
}

# stamp does what Directory.Stamp does.
stamp() {
	if [ -e "$data/global/pg_control" ]; then
		stat -Lc %i.%Y "$data/global/pg_control"
	elif [ -n "$(find "$data/" -type f -size +0c -print -quit)" ]; then
		echo other
	else
		echo empty
	fi
}

# unchanged comes before each step that destroys something. mv puts a directory inside one that exists.
unchanged() {
	inner=$(find "$data/" -mindepth 3 -maxdepth 4 -path '*/global/pg_control' -print -quit)
	[ -z "$inner" ] || fail "${inner%/global/pg_control} is another copy; move it out of $data"
	[ "$(stamp)" = "$examined" ] || fail "somebody has put other data into $data"
}

# mark says how a half-made copy is told from one that somebody puts there: by the inode of its pg_control, as "empty",
# or as "filling" with a base backup. Without a word, whatever is there counts as half made.
mark() {
	echo "$1" >"$work/overwriting"
	sync "$work/overwriting" "$work"
}

# begin saves what must outlive the copy. A second attempt keeps what the first has saved.
begin() {
	unchanged
	[ ! -e "$work/overwriting" ] || return 0
	own | tar -C "$data" -cf "$work/own.tar" -T -
	tablespaces >"$work/tablespaces"
	readlink "$data/pg_wal" >"$work/waldir" || :
	sync "$work/own.tar" "$work/tablespaces" "$work/waldir" "$work" "$work/.."
	ln -f "$data/global/pg_control" "$work/control" 2>/dev/null || : # no other file can get its inode then
	mark "${examined%.*}"
}

# hand_over comes before the administrator's own method, which may leave anything.
hand_over() {
	begin
	mark ""
}

# forget removes the notes about the old copy.
forget() {
	rm -rf "$work/tail" "$work/kept" "$work/lastwal" "$work/unrecovered" "$work/unsound" "$work/control" "$work/spared" "$work/foreign" "$work/known"
}

abandon() {
	forget
	rm -rf "$work/new" "$work/overwriting"
}

# set_aside NAME follows the links, so that the duplicate has its own WAL and tablespaces.
set_aside() {
	[ ! -e "$work/aside/$1" ] || return 0
	rm -rf "$work/new"
	[ "$(free)" -gt $(($(du -skL "$data/" | cut -f1) * 2)) ] || fail "$work has too little free space"
	cp -aL --reflink=auto "$data/" "$work/new" || { rm -rf "$work/new" && false; }
	mkdir -p "$work/aside"
	sync -f "$work/new"
	mv "$work/new" "$work/aside/$1"
	sync "$work/aside" "$work"
}

end() {
	tar -C "$data" -xpf "$work/own.tar"
	touch "$data/standby.signal"
	spared=$(cat "$work/spared" 2>/dev/null) || :
	forget # first, so that another attempt would spare the logs again
	return_logs "$spared"
	drop_doubles
	rm -f "$work/own"
	find "$data" -maxdepth 1 -type f -exec sync {} +
	[ ! -d "$data/conf.d" ] || find "$data/conf.d/" -exec sync {} +
	sync "$data"
	rm "$work/overwriting"
	sync "$work"
}

ask() {
	"$bin/psql" -XAtqw -d "$primary" -c "$1"
}

rewind() {
	# pg_rewind takes the primary's timeline from its last checkpoint.
	ask checkpoint || :
	begin
	spare
	if "$bin/pg_rewind" --target-pgdata="$data" --source-server="$primary" && [ -f "$data/backup_label" ]; then
		end
	else # it may have ruined the copy, or have found nothing to do
		[ "$(stamp | cut -d. -f1)" != "${examined%.*}" ] || examined=$(stamp)
		backup
	fi
}

# claim adds the primary's tablespaces to the list. It refuses a directory with files that this copy does not own.
claim() {
	ask "select pg_tablespace_location(oid) from pg_tablespace" >"$work/wanted" || :
	while IFS= read -r dir; do
		case $dir in /*) ;; *) continue ;; esac
		mkdir -p "$dir"
		if ! grep -qxF "$dir" "$work/tablespaces"; then
			[ -z "$(ls -A "$dir")" ] || fail "the primary has a tablespace in $dir, which is not empty here; move its files away"
			echo "$dir" >>"$work/tablespaces"
		fi
	done <"$work/wanted"
	sync "$work/tablespaces"
}

basebackup() {
	"$bin/pg_basebackup" --dbname="$primary" --wal-method=stream --checkpoint=fast --no-password "$@"
}

free() {
	df -Pk "$work" | awk 'NR == 2 { print $4 }'
}

one_device() {
	[ "$(stat -Lc %d "$data")" = "$(stat -Lc %d "$work")" ]
}

erase() {
	unchanged
	find "$data/" -mindepth 1 -delete
	examined=empty
	mark empty
}

move_in() {
	erase
	mark ""
	find "$work/new" -mindepth 1 -maxdepth 1 -exec mv -t "$data" {} +
	rmdir "$work/new"
}

# has_room succeeds if a copy in one directory can stay until a new one beside it is complete. Even after a failed
# rewind it has rows that can be saved.
has_room() {
	[ ! -e "$work/overwriting" ] || [ -z "$(cat "$work/waldir" "$work/tablespaces")" ] || return 1
	[ -f "$data/PG_VERSION" ] && [ ! -L "$data/pg_wal" ] && [ -z "$(tablespaces)" ] && one_device &&
		size=$(ask "select (sum(pg_database_size(oid)) / 1024)::bigint from pg_database having (select count(*) from pg_tablespace) = 2") &&
		[ -n "$size" ] && [ "$(free)" -gt $((size * 2)) ]
}

backup() {
	rm -rf "$work/new"
	if has_room; then # the primary may die meanwhile, and an old copy is better than none
		basebackup --pgdata="$work/new"
		begin
		spare
		move_in
		end
		return
	fi
	[ ! -e "$data/lost+found" ] || fail "pg_basebackup cannot copy into the root of a file system; use a directory below $data"
	begin
	spare
	claim
	# Other versions of PostgreSQL may have their directories beside ours.
	major=$("$bin/pg_ctl" --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/')
	while IFS= read -r dir; do
		rm -rf "$dir/PG_${major}_"*
	done <"$work/tablespaces"
	waldir=$(cat "$work/waldir")
	set --
	case $waldir in /*)
		[ ! -d "$waldir" ] || find "$waldir/" -mindepth 1 -delete
		set -- --waldir="$waldir"
		;;
	esac
	erase
	[ -z "$(find "$data/" -maxdepth 0 -perm /027)" ] || chmod 700 "$data"
	if one_device && [ -z "$(nested)" ]; then # a pg_basebackup that fails empties its directory, whoever has put something there
		basebackup --pgdata="$work/new" "$@"
		move_in
	else
		mark filling
		basebackup --pgdata="$data" "$@"
	fi
	end
}

"$@" </dev/null
