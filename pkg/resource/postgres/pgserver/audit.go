package pgserver

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A position in the WAL says what a copy has been sent, not what it still has. A server misses a file only when it opens
// it, and a replay makes it anew with empty pages. So the files themselves are looked at.

const (
	// secondLook is the pause before a loss is believed. A statement that drops something may be half done.
	secondLook = 2 * time.Second
	// fullAudit is how often directories are looked at that seem unchanged, because emptying a file leaves no trace there.
	fullAudit = 15 * time.Minute
	mostLost  = 16 // the files that are named
)

// Losses are what a running server's copy lacks. Paths are relative to the data directory.
type Losses struct {
	Files []string // of relations and databases that the catalog names
	WAL   string   // the first missing file that a start would need, without its timeline
	// Unreadable is a file that the database's user cannot read, which fails every copy from this server.
	Unreadable string
}

// An Audit remembers what was found in order in one run of a server, so that an idle one costs no process.
type Audit struct {
	since  time.Time
	passed map[string]string // the stamps of the directories, by database
	top    string
}

// Audit looks for lost files. It leaves out what it cannot find out: refused logins are reported elsewhere.
func (s Server) Audit(ctx context.Context, a *Audit) Losses {
	if time.Since(a.since) >= fullAudit {
		*a = Audit{since: time.Now(), passed: map[string]string{}}
	}
	found := Losses{Unreadable: s.unreadable(ctx, a), WAL: s.lostWAL(ctx)}
	if first := s.lostFiles(ctx, a); len(first) > 0 && sleep.For(ctx, secondLook) == nil {
		found.Files = slices.DeleteFunc(s.lostFiles(ctx, a), func(path string) bool { return !slices.Contains(first, path) })
		found.Files = found.Files[:min(len(found.Files), mostLost)]
	}
	return found
}

type database struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	Home string `json:"home"` // the directory of its catalog
	// Open is false for a template too, because a session there would fail CREATE DATABASE.
	Open    bool `json:"open"`
	Standby bool `json:"standby"`
}

// A database that is being dropped has the limit -2.
const homesQuery = `select json_agg(json_build_object('id', oid::text, 'name', datname, 'open', datallowconn and not datistemplate,
	'standby', pg_is_in_recovery(), 'home', case dattablespace when 1663 then 'base/' else 'pg_tblspc/' || dattablespace || '/PG_'
		|| current_setting('server_version_num')::int / 10000 || '_' || (pg_control_system()).catalog_version_no || '/' end || oid))
	from pg_database where datconnlimit <> -2`

// Unlogged and temporary relations have no files on a standby.
var missingQuery = `select 'lost ' || path from (select pg_relation_filepath(oid) path from pg_class where relpersistence = 'p' offset 0) r
	where path is not null and (pg_stat_file(path, true)).size is null order by 1 limit ` + strconv.Itoa(mostLost)

// relationPath finds a relation's file in an answer or in an error, whatever the server's language is.
var relationPath = regexp.MustCompile(`\b(global|base/\d+|pg_tblspc/\d+/PG_\w+/\d+)/\d+\b`)

func (s Server) lostFiles(ctx context.Context, a *Audit) (lost []string) {
	var all []database
	if out, err := s.query(ctx, queryLimit, homesQuery); err != nil {
		return s.Dir().absent(relationPath.FindAllString(err.Error(), -1))
	} else if _, list, _ := strings.Cut(out, "["); json.Unmarshal([]byte("["+list), &all) != nil {
		return nil
	}
	for _, db := range all {
		dirs := s.Dir().directoriesOf(db)
		stamp := s.Dir().stamp(dirs)
		if a.passed[db.ID] == stamp || ctx.Err() != nil {
			continue
		}
		found, err := s.lostIn(ctx, db, dirs)
		switch lost = append(lost, found...); {
		case len(found) > 0:
			delete(a.passed, db.ID)
		case err != nil && a.passed[db.ID] != "failed "+stamp: // a lasting refusal must not fill the server's log
			a.passed[db.ID] = "failed " + stamp
		default:
			a.passed[db.ID] = stamp
		}
	}
	slices.Sort(lost)
	return slices.Compact(lost)
}

func (s Server) lostIn(ctx context.Context, db database, dirs []string) (lost []string, err error) {
	if lost = s.Dir().absent([]string{db.Home + "/PG_VERSION", db.Home + "/pg_filenode.map"}); len(lost) > 0 || !db.Open {
		return lost, nil
	}
	out, err := s.queryDatabase(ctx, db.Name, missingQuery)
	if err != nil { // the catalog's own files may be the ones
		out = err.Error()
	}
	if lost = s.Dir().absent(relationPath.FindAllString(out, -1)); len(lost) > 0 || !db.Standby {
		return lost, err
	}
	lost, unasked := s.hollow(ctx, dirs)
	return lost, cmp.Or(err, unasked)
}

// queryDatabase asks one of the server's databases, over a connection of its own.
func (l Layout) queryDatabase(ctx context.Context, name, statements string) (_ string, first error) {
	sight, _ := l.Dir().Look()
	for _, route := range l.routes(sight) {
		k, err := l.startLink(ctx, append(route, "PGDATABASE="+name))
		if err != nil {
			return "", err
		}
		out, err := k.exchange(queryLimit, sessionSetup+"; "+statements)
		if k.close(); err == nil {
			return out, nil
		}
		first = cmp.Or(first, err)
	}
	return "", first
}

// absent returns those of the paths that certainly do not exist.
func (d Directory) absent(paths []string) []string {
	return slices.DeleteFunc(paths, func(path string) bool {
		_, err := os.Lstat(d.file(path))
		return !os.IsNotExist(err)
	})
}

// directoriesOf lists the directories in which a database has relations.
func (d Directory) directoriesOf(db database) []string {
	version, _ := readFile(d.file("PG_VERSION"))
	others, _ := filepath.Glob(d.file("pg_tblspc/*/PG_" + strings.TrimSpace(version) + "_*/" + db.ID))
	dirs := []string{"global", "base/" + db.ID}
	for _, dir := range others {
		dirs = append(dirs, strings.TrimPrefix(dir, string(d)+"/"))
	}
	return dirs
}

// stamp changes when a file is made or removed in one of the directories.
func (d Directory) stamp(dirs []string) (stamp string) {
	for _, dir := range dirs {
		if info, err := os.Stat(d.file(dir)); err == nil {
			stamp += fmt.Sprint(dir, " ", info.ModTime().UnixNano(), " ")
		}
	}
	return stamp + "."
}

// unreadable searches the whole data directory whenever its first level has changed, where people leave their files.
func (s Server) unreadable(ctx context.Context, a *Audit) string {
	var stamp strings.Builder
	entries, _ := os.ReadDir(s.Data)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			fmt.Fprintln(&stamp, e.Name(), info.Mode(), info.Sys().(*syscall.Stat_t).Uid)
		}
	}
	if a.top == stamp.String() {
		return ""
	}
	c := s.shell(filesScript, nil, []string{"unreadable"})
	c.Unrecorded, c.Once = true, true
	out, err := s.run(ctx, c)
	if path, found := strings.CutPrefix(lastLine(out), "./"); found && err == nil {
		a.top = ""
		return path
	}
	a.top = stamp.String()
	return ""
}

// redo returns where the copy's next start would begin to read its WAL.
func (d Directory) redo() LSN { return LSN(binary.NativeEndian.Uint64(d.control()[40:])) }

const walEndQuery = `select (select setting from pg_settings where name = 'wal_segment_size'), case when pg_is_in_recovery()
	then greatest(pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn()) else pg_current_wal_flush_lsn() end`

func (s Server) lostWAL(ctx context.Context) string {
	out, _ := s.query(ctx, queryLimit, walEndQuery)
	size, position, _ := strings.Cut(lastLine(out), "|")
	segment, _ := strconv.ParseUint(size, 10, 32)
	end, err := parseLSN(position)
	if err != nil || segment == 0 {
		return ""
	}
	have, err := s.Dir().segments()
	if err != nil {
		return ""
	}
	w := WAL{segment: LSN(segment)}
	from := s.Dir().redo() // after the listing, because a checkpoint moves it before it removes files
	for at := from - from%w.segment; from != 0 && at < end; at += w.segment {
		if name := w.fileName(0, at)[8:]; !have[name] {
			return name
		}
	}
	return ""
}

// segments returns the names of the WAL files without their timelines.
func (d Directory) segments() (map[string]bool, error) {
	entries, err := os.ReadDir(d.file("pg_wal"))
	have := map[string]bool{}
	for _, e := range entries {
		if segmentName.MatchString(e.Name()) {
			have[e.Name()[8:]] = true
		}
	}
	return have, err
}

// CheckEnd returns an error if the file is gone in which the replay has ended. A promotion would die of that.
func (w WAL) CheckEnd(replayed LSN) error {
	have, err := w.dir.segments()
	if err != nil || replayed == 0 || w.segment != 0 && have[w.fileName(0, replayed-1)[8:]] {
		return err
	}
	return fmt.Errorf("its WAL file with the position %s has been removed from %s, so it cannot be promoted; "+
		"put that file back, or start the node that was the primary", replayed, w.dir.file("pg_wal"))
}
