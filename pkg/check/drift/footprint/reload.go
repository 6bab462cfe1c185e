package footprint

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// An application that runs on the standbys too has read its files, and looked up its names, at some time. Equal files then
// prove nothing. Some programs load them without a new process, so a node needs one only if another node has got one.

const (
	// restartedWithin is how soon after a change a whole restart still counts as its consequence.
	restartedWithin = time.Hour
	// promptWithin is the same for a change that no daemon has seen, and that may have been one of a comment.
	promptWithin = 5 * time.Minute
	maxVersions  = 16
)

var (
	// renewsWorkers matches the programs whose reload is known to start new processes.
	renewsWorkers = regexp.MustCompile(`^(haproxy|nginx|apache2|httpd)$`)
	// readEachTime matches what a server does not keep in its memory.
	readEachTime = regexp.MustCompile(`passwd[^/]*$|\.html?$`)
)

// A history has the contents that this daemon has seen, without comments. The first stands for all earlier times.
type history struct {
	versions []version
	seen     time.Time
}

type version struct {
	digest string
	since  time.Time
}

func (h *history) note(digest string, changed, now time.Time) {
	if n := len(h.versions); n == 0 || h.versions[n-1].digest != digest {
		if changed.Before(h.seen) { // it has changed while it was read, or an older file has taken its place
			changed = h.seen
		}
		h.versions = append(h.versions[max(0, n+1-maxVersions):], version{digest, changed})
	}
	h.seen = now
}

// outdates reports whether a process that began at that time has read another content.
func (h *history) outdates(began time.Time) bool {
	read := h.versions[0]
	for _, v := range h.versions {
		if !began.Before(v.since) {
			read = v
		}
	}
	return read.digest != h.versions[len(h.versions)-1].digest
}

// Standing returns when the oldest and the newest of the processes with these names, with commas, were started.
type Standing func(names string) (oldest, newest time.Time)

// Standing reads the processes of each list of names only once.
func (l *Look) Standing(pids map[string][]int) Standing {
	known := map[string][2]time.Time{}
	return func(names string) (oldest, newest time.Time) {
		t, ok := known[names]
		if !ok {
			t[0], t[1] = l.m.Began(pids[names])
			known[names] = t
		}
		return t[0], t[1]
	}
}

// load follows a file by its path, because a certificate is often renewed by changing a link.
func (l *Look) load(subject, processes string, began Standing) drift.Load {
	x, e := drift.Load{Subject: subject, Processes: processes}, l.at(hostsFile)
	if !filepath.IsAbs(subject) {
		h := l.host(subject, l.ownHosts()[subject])
		x.Digest, x.Anonymous = h.Digest, h.Anonymous
	} else if e = l.at(subject); e.is(unix.S_IFREG) || e.is(unix.S_IFDIR) {
		c := l.content(e)
		x.Digest, x.Anonymous = c.lines, c.anonymous
	}
	oldest, newest := began(processes)
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	h := l.m.histories[subject]
	if h == nil {
		h = &history{}
		l.m.histories[subject] = h
	}
	h.note(x.Digest, time.Unix(0, max(e.changed, e.linked)), l.now)
	since, edited := h.versions[len(h.versions)-1].since, len(h.versions) > 1
	x.Changed, x.Prompt = since.UnixNano(), newest.After(since) && newest.Sub(since) < promptWithin
	switch {
	case newest.IsZero():
	case h.outdates(newest):
		x.State = drift.Outdated
	case !newest.After(since) && !edited && !e.is(unix.S_IFDIR): // each editor touches a directory
		x.State = drift.Touched
	case !newest.After(since):
	case renewsWorkers.MatchString(processes), (edited || x.Prompt) && oldest.Before(since):
		x.State = drift.Reloaded
	case edited && oldest.Sub(since) < restartedWithin:
		x.State = drift.Restarted
	}
	return x
}

// loads lists what the processes of conditions have read: their configuration, and the files and hosts that it names.
func (d *describer) loads(g drift.Group) (list []drift.Load) {
	for i := range g.Applications {
		a := &g.Applications[i]
		if len(a.Standing) == 0 {
			continue
		}
		names := strings.Join(a.Standing, ",")
		began := d.Standing(map[string][]int{names: a.PIDs})
		var settings []content
		for _, path := range slices.Sorted(maps.Keys(d.files)) {
			f := d.files[path]
			if d.usedBy[path] != i || f.Optional || readEachTime.MatchString(path) {
				continue
			}
			if f.Role == drift.Config && f.Form == formText {
				settings = append(settings, d.content(d.at(path)))
			}
			if f.Role == drift.Config && (f.Form == formText || f.Form == formPEM || f.Form == formDirectory) ||
				f.Role == drift.Input && (f.Form == formPEM || f.Form == formText && !d.content(d.at(path)).runnable && !ownOutput.MatchString(path)) {
				list = append(list, d.load(path, names, began))
			}
		}
		for _, h := range d.out.Hosts {
			if slices.ContainsFunc(settings, func(c content) bool { return c.words.has("@" + h.Name) }) {
				list = append(list, d.load(h.Name, names, began))
			}
		}
	}
	return list
}

// Missed compares with the loads of another node, and returns those that only this node has missed, and only the other.
func (l *Look) Missed(theirs []drift.Load, began Standing) (here, there []drift.Load) {
	for _, other := range theirs {
		own := l.load(other.Subject, other.Processes, began)
		alike := own.Digest == other.Digest || own.Anonymous != "" && own.Anonymous == other.Anonymous
		// Each node may have a certificate of its own.
		together := time.Duration(own.Changed-other.Changed).Abs() < restartedWithin
		switch {
		case !alike && !together:
		case lags(own, other) && (other.State == drift.Reloaded || other.State == drift.Restarted):
			here = append(here, own)
		case own.State == drift.Reloaded && lags(other, own): // a standby is restarted for many other reasons
			there = append(there, own)
		}
	}
	return here, there
}

func lags(x, other drift.Load) bool {
	return x.State == drift.Outdated || x.State == drift.Touched && other.Prompt
}

// StillMissed reports whether a missed load is still due. An earlier daemon may have found it.
func (l *Look) StillMissed(x drift.Load, began Standing) bool {
	now := l.load(x.Subject, x.Processes, began)
	_, newest := began(x.Processes)
	return now.State == drift.Outdated || now.Digest == x.Digest && !newest.IsZero() && newest.UnixNano() < x.Changed
}

// Stray finds a process that shares a port with a newer server, and that began before a change of one of the loads. sockets
// has the holders of each socket that listens at one address. Processes of one server have a socket, or a parent with all
// of them, in common. An old worker that only finishes its connections does not listen.
func (l *Look) Stray(loads []drift.Load, sockets [][]int) (pid int, missed drift.Load) {
	none := func(string) (oldest, newest time.Time) { return oldest, newest }
	for _, old := range sockets {
		_, began := l.m.Began(old)
		superseded := !began.IsZero() && slices.ContainsFunc(sockets, func(holders []int) bool {
			_, newest := l.m.Began(holders)
			return newest.After(began) && !slices.ContainsFunc(holders, func(pid int) bool { return slices.Contains(old, pid) })
		})
		for i := 0; superseded && i < len(loads); i++ {
			if x := l.load(loads[i].Subject, loads[i].Processes, none); x.Changed > began.UnixNano() &&
				filepath.IsAbs(x.Subject) && l.at(x.Subject).is(unix.S_IFREG) {
				return old[0], x
			}
		}
	}
	return 0, missed
}
