package footprint

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

const (
	maxWays           = 16 // links and mounts that lead outside
	directoriesBehind = 20 // each of them
	maxOpenFiles      = 64
	// A database closes its files when its clients leave, so one that was open counts for this long.
	openCounts = 10 * time.Minute
)

var (
	// noData matches what is dispensable, and the places for copies. A table may lie in one of those too.
	noData = regexp.MustCompile(dispensable.String() + `|(^|[/._-])(backups?|dumps|archives?|archivelog)[0-9]*([/._-]|$)`)
	// dispensable matches what a program can do without or make again, what configures it, and the files that are copies.
	dispensable = regexp.MustCompile(`(?i)^/(run|dev|proc|sys)(/|$)|^/(home/[^/]+|root)/\.|` +
		`(^|[/._-])(te?mp(dir|files?)?|scratch|caches?|pid|locks?|lck|sock(et)?|sessions?)[0-9]*([/._-]|$)|cache(/|\.|$)|` +
		`/(etc|conf|config|ssl|tls|certs?|keys|secrets|wallet|diag|[abcu]dump|lost\+found)(/|$)|/dbs/(hc_|lk|snapcf_|orapw)|` +
		`/(ibtmp[0-9]+|t[0-9]+_[0-9][^/]*|core(\.[0-9]+)?|[wbu]tmp|(last|fail|tally)log)$|` +
		`\.(conf|cnf|cfg|ini|ora|env|properties|toml|ya?ml|pem|crt|key|jks|p12|sql|dump|dmp|bak|bkp|arc|tar|t?gz|bz2|xz|zst|zip|hprof|jfr|shm)$`)
	// logLike matches logs, but also the files in which databases keep their transactions.
	logLike = regexp.MustCompile(`(?i)(^|[/._-])(logs?|trace|audit)([/._-]|$)|\.(out|err|trc|trm|aud)$`)
	// code shows that a directory is an installation, whose files change with each release.
	code = regexp.MustCompile(`\.(so|jar|war|class|php|pyc?|rb|pl|sh|m?js|html?|css)$`)
	// database matches the files that are data by their name.
	database = regexp.MustCompile(`\.(rdb|aof|db|dbf|sqlite3?|ibd)$`)
	// A journal's files are counted, as in bin.000001, while those of exports and captures are dated.
	counted, dated = regexp.MustCompile(`(^|[._-])0[0-9a-f]{5,}(\.[a-z]+)?$`), regexp.MustCompile(`(^|[^0-9])20[0-9]{2}[._-]?[01][0-9]`)
)

// Sightings remember, from one look to the next, where a run of a group had data open outside its storage.
type Sightings map[string]sighting

type sighting struct {
	File        string
	First, Last time.Time
	// A copy is closed once it is written. So in a place for copies, a file is data only if it stays open unchanged.
	Stamp string
	Data  bool
}

// Outside finds the places in which the group keeps data that would not move with it. It adds to the sightings.
func (s *Storage) Outside(seen Sightings) []drift.Difference {
	found := map[string]drift.Difference{}
	add := func(place, fault string) {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(found)), func(known string) bool { return below(place, known) }) {
			found[place] = drift.Difference{Subject: place, Fault: fault, Weight: drift.Likely}
		}
	}
	for _, way := range s.waysOut() {
		if file := s.dataBehind(s.at(way), nil); file != "" && s.at(way).link {
			add(s.at(way).real, "is where the link "+way+" leads")
		} else if file != "" {
			add(way, "is a mount that does not belong to the group")
		}
	}
	for _, a := range s.applications() {
		if file := s.savedIn(a); file != "" {
			add(filepath.Dir(file), "is where the application saves "+filepath.Base(file))
		}
		s.noteOpen(a, seen)
	}
	for _, dir := range slices.Sorted(maps.Keys(seen)) {
		switch x := seen[dir]; {
		case s.look.now.Sub(x.Last) > openCounts || !s.staysHere(s.at(x.File)):
			delete(seen, dir)
		case x.Data && x.Last.After(x.First):
			add(dir, "has tables or journals that the application keeps open for writing")
		}
	}
	return sortedByKey(found)
}

// outside reports whether something stays on this node, and may be data by its name.
func (s *Storage) outside(e *entry) bool { return !noData.MatchString(e.real) && s.staysHere(e) }

// staysHere reports whether a takeover would miss something. A disk that a script may have mounted does not count.
func (s *Storage) staysHere(e *entry) bool {
	return e.exists && !temporary(e.real) && !dispensable.MatchString(e.real) && (e.place == onSystem || e.place == onLocalDisk && !s.scriptMounts())
}

func (s *Storage) scriptMounts() (yes bool) {
	for i := range s.group.Applications {
		if s.atRest() {
			s.look.walkScripts(s.group.Applications[i].Scripts, func(_, _ string, x *shellscript.Script) { yes = yes || x.Uses("mount", "umount") })
		}
	}
	return yes
}

// waysOut lists the links and the mounts on the group's file systems that lead to a disk of this node.
func (s *Storage) waysOut() (ways []string) {
	var working []string
	for _, a := range s.applications() {
		if e := s.at(a.Running.Directory); e.place == onStorage {
			working = append(working, e.real)
		}
	}
	tops := slices.DeleteFunc(slices.Clone(s.group.MountPoints), func(point string) bool { return s.at(point).place != onStorage })
	links := 0
	for _, roots := range [][]string{working, tops} {
		s.walk(roots, maxDirectories/2, func(path string, kind fs.FileMode) bool {
			if place, mounted := s.look.places[path]; kind&fs.ModeSymlink == 0 && (!mounted || place == onStorage) {
				return true
			}
			if name := "/" + filepath.Base(path); name[1] != '.' && !noData.MatchString(name) && !logLike.MatchString(name) {
				if links++; links <= maxListed && len(ways) < maxWays && !slices.Contains(ways, path) && s.outside(s.at(path)) {
					ways = append(ways, path)
				}
			}
			return false
		})
	}
	slices.Sort(ways)
	return ways
}

// dataBehind returns a file of the application at the end of a way out. It must have changed during this run, or be closed
// to other users, as the files of a database are. busy, if set, may vouch for another file.
func (s *Storage) dataBehind(end *entry, busy func(*drift.Application, *entry) bool) (file string) {
	installation := false
	visit := func(path string, kind fs.FileMode) bool {
		log := below(path, "/var/log") || logLike.MatchString(strings.TrimPrefix(path, filepath.Dir(end.real)))
		if installation = installation || code.MatchString(path); installation || log || noData.MatchString(path) {
			return false
		}
		if file != "" || !kind.IsRegular() {
			return kind.IsDir()
		}
		e := s.at(path)
		if e.is(unix.S_IFREG) && slices.ContainsFunc(s.applications(), func(a *drift.Application) bool {
			closed := e.mode&end.mode&mayRead == 0
			return owns(a, e) && (e.uid != 0 && (closed || changedDuring(a, e)) || changedDuring(a, e) && database.MatchString(path) ||
				busy != nil && busy(a, e))
		}) {
			file = path
		}
		return false
	}
	if end.is(unix.S_IFREG) {
		visit(end.real, 0)
	} else {
		s.walk([]string{end.real}, directoriesBehind, visit)
	}
	if installation {
		return ""
	}
	return file
}

func owns(a *drift.Application, e *entry) bool { return slices.Contains(a.Running.Users, e.uid) }

func changedDuring(a *drift.Application, e *entry) bool {
	return !a.Running.Began.IsZero() && e.modified > a.Running.Began.UnixNano()
}

// savedIn returns a database in the working directory, for a program that writes it anew each time and keeps nothing open.
func (s *Storage) savedIn(a *drift.Application) string {
	dir := s.at(a.Running.Directory)
	if dir.real == "/" || !s.outside(dir) {
		return ""
	}
	for _, name := range s.list(dir) {
		if !database.MatchString(name.Name()) {
			continue
		}
		e := s.at(filepath.Join(dir.real, name.Name()))
		if e.is(unix.S_IFREG) && s.outside(e) && owns(a, e) && e.uid != 0 && changedDuring(a, e) {
			return e.real
		}
	}
	return ""
}

// noteOpen notes the files that the application has open as a database has, with content that is no text: to read and write
// them, or to write one of a numbered series. A log is text, and an export is only written.
func (s *Storage) noteOpen(a *drift.Application, seen Sightings) {
	read := 0
	journals := slices.DeleteFunc(slices.Clone(a.Running.Written), func(path string) bool {
		name := filepath.Base(path)
		return !strings.HasSuffix(name, ".aof") && (!counted.MatchString(name) || dated.MatchString(name))
	})
	for _, path := range slices.Concat(journals, a.Running.Rewritten) {
		dir := filepath.Dir(path)
		if seen[dir].Last.Equal(s.look.now) || s.at(dir).place == onStorage || read >= maxOpenFiles {
			continue
		}
		if e := s.at(path); e.is(unix.S_IFREG) && s.staysHere(e) {
			if read++; strings.HasSuffix(path, ".aof") || s.binary(e) {
				x, known := seen[dir]
				x.Data = x.Data || !noData.MatchString(e.real) || x.Stamp == fmt.Sprint(e.stamp) && slices.Contains(a.Running.Rewritten, path)
				if x.File, x.Stamp, x.Last = path, fmt.Sprint(e.stamp), s.look.now; !known {
					x.First = x.Last
				}
				seen[dir] = x
			}
		}
	}
}

// binary counts zeros, which a new table has until its first checkpoint. But so has a log that was emptied under its writer.
func (s *Storage) binary(e *entry) bool {
	f, err := safepath.Open(s.look.m.Root+e.real, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, headSize)) // what cannot be read is not known to be data
	return binaryHead(head, e.real)
}

func binaryHead(head []byte, path string) bool {
	text := bytes.Trim(head, "\x00")
	return formOf(head) == formBinary && (formOf(text) == formBinary || len(text) == 0 && !logLike.MatchString(path))
}
