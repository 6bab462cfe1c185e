package footprint

import (
	"bytes"
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// This file has the settings of particular databases that decide what becomes of their data.

var (
	redis    = regexp.MustCompile(`/(redis|valkey|keydb)-(server|check-)[^/]*$`) // Debian's server is a link to its checker
	postgres = regexp.MustCompile(`/(postgres|postmaster)$`)
	innoDB   = regexp.MustCompile(`/(mariadbd|mysqld)[^/]*$`)
)

// A decider is such a setting. It decides which data a start loads, or else has lax values, with which a crash loses commits.
type decider struct {
	program *regexp.Regexp
	usual   string // without the setting
	lax     []string
}

var deciders = map[string]decider{
	"data_directory":                 {program: postgres},
	"fsync":                          {postgres, "on", []string{"off", "false", "no", "0"}},
	"synchronous_commit":             {postgres, "on", []string{"off", "false", "no", "0"}},
	"datadir":                        {program: innoDB},
	"innodb_flush_log_at_trx_commit": {innoDB, "1", []string{"0", "2"}},
	"dir":                            {program: redis, usual: "."},
	"dbfilename":                     {program: redis, usual: "dump.rdb"},
	"appendonly":                     {program: redis, usual: "no"},
	"appenddirname":                  {program: redis, usual: "appendonlydir"},
	"appendfilename":                 {program: redis, usual: "appendonly.aof"},
	"replicaof":                      {program: redis, usual: "no"}, // as in "no one"
	"appendfsync":                    {redis, "everysec", []string{"no", "everysec"}},
	"no_appendfsync_on_rewrite":      {redis, "no", []string{"yes"}},
}

// A setting is a line of a configuration, with the first word of its value.
type setting struct{ name, value, file string }

var settingLine = regexp.MustCompile(`^(?:loose[-_])?([\w-]+)([ \t=]+)(?:"([^"]*)"|'([^']*)'|([^\s#]+))`)

// settingsIn returns the deciders of a text in their order, the two other lines that Redis's depend on, and huge_pages.
func settingsIn(lines []byte) (list []setting) {
	for line := range strings.Lines(string(lines)) {
		m := settingLine.FindStringSubmatch(line)
		if m == nil || len(list) >= maxMentions {
			continue
		}
		name, value := strings.ReplaceAll(strings.ToLower(m[1]), "-", "_"), m[3]+m[4]+m[5]
		if name == "slaveof" {
			name = "replicaof"
		}
		d, known := deciders[name]
		known = known || name == "huge_pages"
		if (!known || d.program == redis) && strings.Contains(m[2], "=") { // Redis also reads openssl.cnf, which has "dir = ..."
			continue
		}
		if d.lax != nil || d.usual == "no" {
			value = strings.ToLower(value)
		} else if value != "" {
			value = filepath.Clean(value)
		}
		if known || name == "include" || name == "save" {
			list = append(list, setting{name: strings.Clone(name), value: strings.Clone(value)})
		}
	}
	return list
}

var longOption = regexp.MustCompile(`(?m)(?:^|[\s"'=])--([\w-]+)[ \t=]+("[^"\n]*"|'[^'\n]*'|[^\s"']+)`)

// optionsIn returns the settings that a unit or a script gives on a command line, as in "--dir /data".
func optionsIn(lines []byte) []setting {
	var asLines []byte
	if bytes.Contains(lines, []byte("--")) { // most texts have none, and the pattern is slow
		for _, m := range longOption.FindAllSubmatch(lines, -1) {
			asLines = fmt.Appendf(asLines, "%s %s\n", m[1], m[2])
		}
	}
	return slices.DeleteFunc(settingsIn(asLines), func(x setting) bool { return deciders[x.name].program == nil })
}

func runs(a *Application, program *regexp.Regexp) bool {
	return slices.ContainsFunc(a.Running.Programs, program.MatchString)
}

// HasRedis reports whether one of the applications is a Redis.
func (s *Storage) HasRedis() bool {
	return slices.ContainsFunc(s.applications(), func(a *Application) bool { return runs(a, redis) })
}

// isRedisLog reports whether a file is one that Redis never keeps open without a name. Those of a rewrite begin with "temp-".
func isRedisLog(a *Application, path string) bool {
	return runs(a, redis) && strings.HasSuffix(path, ".aof") && !strings.HasPrefix(filepath.Base(path), "temp-")
}

// A redisStart has the settings that the next start of Redis would find.
type redisStart struct {
	main     string
	settings map[string]setting
	included []string
}

func (r *redisStart) get(name string) setting {
	return cmp.Or(r.settings[name], setting{name, deciders[name].usual, r.main})
}

// readRedis follows includes as Redis does: the last line counts.
func (s *Storage) readRedis(r *redisStart, path string) {
	e := s.at(path)
	if !e.is(unix.S_IFREG) || e.size > maxText || len(r.included) >= maxRemembered {
		return
	}
	r.included = append(r.included, e.real)
	for _, x := range s.look.content(e).settings {
		if x.file = path; deciders[x.name].program == redis || x.name == "save" {
			r.settings[x.name] = x
		} else if x.name == "include" {
			dir := filepath.Dir(x.value)
			var names []string
			for _, file := range s.list(s.at(dir)) {
				if matches, _ := filepath.Match(filepath.Base(x.value), file.Name()); matches { // a wrong pattern matches nothing
					names = append(names, file.Name())
				}
			}
			for _, name := range slices.Sorted(slices.Values(names)) {
				s.readRedis(r, filepath.Join(dir, name))
			}
		}
	}
}

// redisOf returns nil unless the application is a Redis on the group's disks, with one configuration. Redis overwrites its
// command line, so that is looked for among the files that its unit or its scripts name.
func (s *Storage) redisOf(a *Application) *redisStart {
	if !runs(a, redis) {
		return nil
	}
	paths := slices.Concat(a.Settings, a.Read, a.Hints, a.Running.Arguments, a.Declared)
	starters := slices.Clone(a.Scripts)
	if a.Started.IsZero() { // only the unit's own files are known
		for _, root := range slices.Concat(a.Read, a.Settings) {
			if s.at(root).place == onSystem {
				files, _ := s.look.tree(root) // of too many, the first are enough
				starters = append(starters, files...)
			}
		}
	}
	for _, path := range starters {
		if e := s.at(path); e.is(unix.S_IFREG) && e.size <= maxText {
			paths = append(paths, s.look.content(e).mentions...)
		}
	}
	var found []*redisStart
	for _, path := range paths {
		if !settingsName.MatchString(path) || slices.ContainsFunc(found, func(r *redisStart) bool { return slices.Contains(r.included, s.at(path).real) }) {
			continue
		}
		r := &redisStart{main: path, settings: map[string]setting{}}
		if s.readRedis(r, path); len(r.settings) > 0 {
			found = append(slices.DeleteFunc(found, func(part *redisStart) bool { return slices.Contains(r.included, part.included[0]) }), r)
		}
	}
	if len(found) != 1 || s.at(a.Running.Directory).place != onStorage && s.at(found[0].get("dir").value).place != onStorage {
		return nil
	}
	return found[0]
}

// logOf returns the log that the next start would load, and whether it is among the paths. Since version 7 it consists of
// several files, in a directory of its own.
func (s *Storage) logOf(a *Application, r *redisStart, paths []string) (log string, among bool) {
	dir, name := r.get("dir").value, r.get("appendfilename").value
	if !filepath.IsAbs(dir) {
		dir = a.Running.Directory
	}
	log = filepath.Join(s.at(filepath.Join(dir, r.get("appenddirname").value)).real, name)
	single := s.at(filepath.Join(dir, name))
	among = slices.ContainsFunc(paths, func(p string) bool { return p == single.real || strings.HasPrefix(p, log+".") })
	if single.exists {
		return single.real, among
	}
	return log, among
}

// OtherData finds the servers whose next start would not load the data that they have: stale are the logs that are no longer
// written, and copies the settings that fetch the data of another server.
func (s *Storage) OtherData() (stale, copies []Difference) {
	for _, a := range s.applications() {
		r := s.redisOf(a)
		if r == nil {
			continue
		}
		// A server that is still loading only reads its log.
		log, open := s.logOf(a, r, slices.Concat(a.Running.Written, a.Running.Reading))
		if x := r.get("replicaof"); x.value != "no" {
			copies = append(copies, Difference{Subject: "replicaof in " + x.file, Weight: Likely, Fault: "makes a start replace the data with that of " + x.value})
		} else if x := r.get("appendonly"); x.value == "yes" && !open && !a.Running.MoreOpen {
			stale = append(stale, Difference{Subject: log, Weight: Likely, Fault: "is not being written, but " + x.file + " makes a start load nothing else"})
		}
	}
	return stale, copies
}

// unflushedByRedis spares a cache, which is told to save nothing at all.
func (s *Storage) unflushedByRedis(a *Application) (found []Difference) {
	r := s.redisOf(a)
	if r == nil {
		return nil
	}
	if x := r.get("appendonly"); x.value != "yes" {
		_, logs := s.logOf(a, r, a.Running.Written)
		if save, set := r.settings["save"]; set && save.value == "" && !logs {
			return nil
		}
		return []Difference{{Subject: x.file, Weight: Likely, Fault: "does not set appendonly to yes"}}
	}
	for _, name := range []string{"appendfsync", "no-appendfsync-on-rewrite"} {
		if x := r.get(strings.ReplaceAll(name, "-", "_")); slices.Contains(deciders[x.name].lax, x.value) {
			found = append(found, Difference{Subject: x.file, Weight: Likely, Fault: "leaves " + name + " at " + x.value})
		}
	}
	return found
}
