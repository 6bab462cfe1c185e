package shipped

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

// The assistant for PostgreSQL needs no login: it asks "postgres -C", and reads the data directory and the processes' titles.

// altered is the file that ALTER SYSTEM writes. It is read last.
const altered = "postgresql.auto.conf"

// The states in pg_control.
const (
	crashRecovery   = 4
	archiveRecovery = 5
	inProduction    = 6
)

// A control is the beginning of pg_control. Redo and Timeline are at these places since version 11.
type control struct {
	System           uint64
	Version, Catalog uint32
	State, _         uint32
	Time, Checkpoint uint64
	Redo             uint64
	Timeline         uint32
}

func controlIn(dir string) (c control) {
	_, _ = binary.Decode(read(dir+"/global/pg_control", headSize), binary.NativeEndian, &c) // without the file, it has no state
	return c
}

var (
	// startupTitle matches the process that recovers, but no session of a user with the name "startup".
	startupTitle = regexp.MustCompile(`^postgres: (\S+: )?startup( +recovering [0-9A-F]{24})?[ \x00]*$`)
	// sessionTitle is "user database host activity", as the manual's chapter on monitoring has it.
	sessionTitle = regexp.MustCompile(`^postgres: (\S+: )?(\S+) \S+ (\[local\]|\S+\([0-9]+\))`)
	tableName    = regexp.MustCompile(`/(global|(base|PG_[0-9.]+_[0-9]+)/[0-9]+)/[0-9]+(\.[0-9]+)?$`)
	// logPrefix is what the server writes before a message.
	logPrefix = regexp.MustCompile(`^.*?\b[A-Z]{3,}:  `)
)

// setting asks for the value that the next start would have.
func (r *run) setting(name string) (value, complaint string, ok bool) {
	args := []string{"-C", name, "-D", r.Server.Directory}
	for words := r.arguments(); len(words) > 0; words = words[1:] {
		if words[0] == "-D" && len(words) > 1 && !filepath.IsAbs(words[1]) { // the server has left the directory that it began in
			words = words[1:]
		} else if dir, attached := strings.CutPrefix(words[0], "-D"); !attached || dir == "" || filepath.IsAbs(dir) {
			args = append(args, words[0])
		}
	}
	value, complaint, ok = r.tool(r.Server.Program, args...)
	return strings.TrimSpace(value), logPrefix.ReplaceAllString(firstLine(complaint), ""), ok
}

func (r *run) value(name string) string {
	value, _, _ := r.setting(name) // postgresSettings reports a configuration that is refused
	return value
}

func postgresSettings(r *run) {
	main, complaint, ok := r.setting("config_file")
	if complaint != "" {
		r.warn(problem.StartInDoubt, "refused", "its configuration", "is refused by postgres -C: "+complaint)
	}
	if !ok {
		return
	}
	files := slices.Concat([]string{main}, withEnding(r.Files, ".conf"), []string{filepath.Join(r.Server.Directory, altered)})
	r.say(assistant.ConfigWord, main)
	r.say(assistant.UsesWord, "/usr/lib/locale/locale-archive") // each database has a locale of its own
	rules := r.value("hba_file")
	for _, path := range []string{main, rules, r.value("ident_file")} {
		r.say(assistant.UsesWord, path)
	}
	if r.Config = main; len(r.MountPoints) > 0 {
		postgresData(r)
		for _, name := range []string{"fsync", "synchronous_commit"} {
			if r.value(name) == "off" {
				r.warn(problem.CommitsUnflushed, name, setter(name, files), "sets "+name+" to off")
			}
		}
	}
	if r.value("huge_pages") == "on" && lacksHugePages() {
		r.warn(problem.StartInDoubt, "huge_pages", setter("huge_pages", files), "sets huge_pages to on, but the node has no huge pages")
	}
	r.preloads(files)
	if text := read(rules, maxFile); len(r.Addresses) > 0 && text != nil && !admitsOtherHosts(string(text)) {
		r.warn(problem.ClientsRefused, "rules", rules, "has no line that admits a client from another host")
	}
}

// postgresData works without the data directory, unless the configuration lies in it.
func postgresData(r *run) {
	if dir, _, ok := r.tool(r.Server.Program, "-C", "data_directory", "-D", filepath.Dir(r.Config), "-c", "config_file="+r.Config); ok && !r.onStorage(r.Config) {
		r.say(assistant.ChoiceWord, "data_directory", r.Config, resolved(strings.TrimSpace(dir)))
	}
}

// preloads names the libraries that a start loads, and warns of one that is not installed.
func (r *run) preloads(files []string) {
	var dir string
	for _, name := range []string{"lib", "lib/postgresql", "lib64/pgsql"} {
		if try := filepath.Join(r.Server.Program, "../..", name); exists(try + "/plpgsql.so") {
			dir = try
		}
	}
	if dir == "" || r.value("dynamic_library_path") != "$libdir" {
		return // it is not known where the server looks
	}
	for _, key := range []string{"shared_preload_libraries", "session_preload_libraries"} {
		for _, name := range libraryName.FindAllString(r.value(key), -1) {
			name = strings.TrimPrefix(strings.Trim(name, `"`), "$libdir/")
			path := strings.TrimSuffix(name, ".so") + ".so"
			if !filepath.IsAbs(path) {
				path = filepath.Join(dir, path)
			}
			if exists(path) {
				r.say(assistant.UsesWord, path)
			} else if key == "shared_preload_libraries" && !strings.Contains(name, "/") {
				r.warn(problem.StartInDoubt, key, setter(key, files), fmt.Sprintf("preloads the library %q, which is not installed", name))
				break
			}
		}
	}
}

var (
	libraryName = regexp.MustCompile(`"[^"]+"|[^\s,"]+`)
	noHugePages = regexp.MustCompile(`(?m)^Hugetlb: +0 kB$`) // the sum of all sizes
)

// lacksHugePages reports whether the kernel has none, and makes none on demand.
func lacksHugePages() bool {
	return noHugePages.Match(read("/proc/meminfo", maxFile)) && strings.TrimSpace(string(read("/proc/sys/vm/nr_overcommit_hugepages", headSize))) == "0"
}

// admitsOtherHosts reads pg_hba.conf. The first line that fits a client decides.
func admitsOtherHosts(rules string) bool {
	for line := range strings.Lines(rules) {
		line, _, _ = strings.Cut(line, "#")
		f := strings.Fields(line)
		switch {
		case len(f) == 0 || f[0] == "local":
		case !strings.HasPrefix(f[0], "host") || len(f) < 5:
			return true // an included file, or a line that goes on
		case slices.Contains(f[4:], "reject"):
			if f[0] == "host" && f[1] == "all" && f[2] == "all" && (f[3] == "all" || f[3] == "0.0.0.0/0") {
				return false
			}
		default:
			address, _, _ := strings.Cut(f[3], "/")
			if a, err := netip.ParseAddr(address); address != "localhost" && (err != nil || !a.IsLoopback()) {
				return true
			}
		}
	}
	return false
}

func postgresService(r *run) {
	titles := map[int]string{}
	for _, pid := range r.PIDs {
		titles[pid] = proc.System.CommandLine(pid)
	}
	if dir := r.Server.Directory; r.onStorage(dir) {
		r.recovery(dir, titles)
		r.missingWAL(dir, titles)
		for _, file := range r.Deleted {
			// The server may keep a change in memory until the next checkpoint, but it empties a table before it removes it.
			if remains, _, ok := proc.RemainsOf(file.Descriptor); ok && remains.Size > 0 && tableName.MatchString(file.Path) && exists(filepath.Dir(file.Path)) {
				r.warn(problem.StartLosesData, problem.TopicTable, file.Path, stillWritten)
			}
		}
	}
	sessions := 0
	for _, title := range titles {
		if m := sessionTitle.FindStringSubmatch(title); m != nil && m[2] != "walsender" {
			sessions++
		}
	}
	if sessions == 0 {
		return
	}
	most, err := strconv.Atoi(r.value("max_connections"))
	const usuallyReserved = 20
	if err != nil || sessions < min(most-usuallyReserved, most/2) {
		return
	}
	forRoles, _ := strconv.Atoi(r.value("reserved_connections")) // it came with version 16
	if reserved, err := strconv.Atoi(r.value("superuser_reserved_connections")); err == nil && sessions >= most-reserved-forRoles && sessions <= most {
		r.warn(problem.ClientsRefused, "full", "max_connections", "is reached, so only superusers can still connect")
	}
}

// recovery finds a server that turns all clients away, because it starts or recovers. It spares a standby server.
func (r *run) recovery(dir string, titles map[int]string) {
	const statusLine = 7
	lines := strings.Split(string(read(dir+"/postmaster.pid", headSize)), "\n")
	if len(lines) <= statusLine || exists(dir+"/standby.signal") || exists(dir+"/recovery.conf") {
		return
	}
	recovers := slices.ContainsFunc(r.PIDs, func(pid int) bool { return startupTitle.MatchString(titles[pid]) })
	// After the crash of one of its processes the server stays "ready", and pg_control changes only when all files are flushed.
	switch status, state := strings.TrimSpace(lines[statusLine]), controlIn(dir).State; {
	case status == "starting":
		r.warn(problem.RejectsClients, "", dir, "has a server that is still starting up")
	case status == "ready" && state != archiveRecovery && (state == crashRecovery || recovers):
		r.warn(problem.RejectsClients, "", dir, "has a server that recovers from the crash of one of its processes")
	}
}
