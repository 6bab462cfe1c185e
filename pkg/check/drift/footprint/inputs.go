package footprint

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// An input is a local file that the start has read, or that a process has open, and that the application does not write.
// Its name does not matter. Where it lies says only how it is compared.

var (
	// systemTable matches what the system keeps for each node. Accounts, libraries, hosts and ports are compared by
	// those entries that the group uses.
	systemTable = regexp.MustCompile(`^/etc/(passwd|g?shadow|group|sub[ug]id|ld\.so\.cache|hosts|hostname|machine-id|resolv\.conf|services|` +
		`fstab|mtab|adjtime|[\w-]*[-_](release|version)|issue|motd)$|^/etc/(ssl/certs/(ca-|java/)|pki/ca-trust/extracted/)|` +
		`^/usr/lib[^/]*/(locale/locale-archive$|.*\.(cache|jsa)$)`)
	// ofNoApplication matches what no start depends on: what is made again, and the books of the system and the cluster.
	ofNoApplication = regexp.MustCompile(`^/(run|dev|proc|sys|var/(run|log|cache|db/nscd))(/|$)|/(__pycache__|\.?cache)(/|$)|/\.\w*history$|` +
		`^/var/lib/(dpkg|apt|rpm|dnf|ucf|sss|systemd|dbus)(/|$)|^/(etc|var/lib)/holdfast(/|$)`)
	// ownOutput matches what a program, or a script around it, writes as it runs.
	ownOutput = regexp.MustCompile(`(?i)/logs?/|[/._-](pid|log|out|err|lock|state|status|stats|seed|history|dump|rdb|aof)([._-][^/]*)?$`)
	// document matches what people leave beside a configuration.
	document = regexp.MustCompile(`(?i)/(readme|notes?|todo)[^/.]*$|\.(txt|md|tar|tgz|gz|zip)$`)
	// ofOneNode matches the keys that are made for each host, beside those in PEM form.
	ofOneNode = regexp.MustCompile(`/\.?ssh/|\.(keytab|jks|p12|pfx|der|pub)$`)
)

// likeOutput reports whether a file is named like one that a program writes, unlike status.conf or log.yaml.
func likeOutput(path string) bool {
	return ownOutput.MatchString(path) && !settingsName.MatchString(path)
}

// holdsState reports whether a path lies where programs keep what they write.
func holdsState(path string) bool {
	return (below(path, "/var") || temporary(path)) && !below(path, "/var/opt") && !below(path, "/var/www")
}

func temporary(path string) bool { return below(path, "/tmp") || below(path, "/var/tmp") }

// inputs adds what the start has read, and what the processes have open.
func (d *describer) inputs(ctx context.Context, a *drift.Application, user string) {
	read := map[string]bool{}
	for _, path := range slices.Concat(a.Read, a.Running.Reading) {
		read[path] = true
	}
	var libraries []string // last, because there may be too many to compare
	for _, path := range slices.Concat(a.Running.Reading, a.Read) {
		if shellscript.OfSystem(path) {
			libraries = append(libraries, path)
		} else if d.at(path).is(unix.S_IFDIR) {
			d.listing(ctx, a, path, read, user)
		} else {
			d.input(ctx, a, path, user)
		}
	}
	for _, path := range a.Running.Libraries {
		if e := d.at(path); d.comparable(e) && !temporary(e.real) { // a program may unpack its own code
			d.add(ctx, d.soname(path), drift.Input, user, func(f *drift.File) { f.Optional = d.selfMade(a, path) })
		}
	}
	for _, path := range libraries {
		d.input(ctx, a, d.soname(path), user)
	}
}

func (d *describer) comparable(e *entry) bool {
	return e.place == onSystem && e.is(unix.S_IFREG) && !ofNoApplication.MatchString(e.real) && !d.written[d.identity(e)]
}

// input adds one file. The packages below /usr may have another version on each node, and so may programs and keys.
func (d *describer) input(ctx context.Context, a *drift.Application, path, user string) {
	e := d.at(path)
	if f := d.files[path]; f.Role == drift.Output && f.Own && d.comparable(e) { // a listing has only seen its name
		delete(d.files, path)
	}
	if _, known := d.files[path]; known || !d.comparable(e) {
		return
	}
	own := d.mayBeOwn(a, e)
	if own && e.size > maxText || slices.ContainsFunc(d.outside, func(dir string) bool { return below(e.real, dir) }) {
		return
	}
	role := drift.Config
	if shellscript.OfSystem(e.real) || systemTable.MatchString(e.real) {
		role = drift.Input
	} else if form := d.content(e).form; form == formProgram || form == formPEM || form == formBinary && !below(e.real, "/etc") {
		role = drift.Input
	}
	d.add(ctx, path, role, user, func(f *drift.File) { f.Own, f.Optional = own, own })
}

// mayBeOwn reports whether the application may have written a file that it has read. One that a process keeps open, and
// that is older than the start, was put there for it.
func (d *describer) mayBeOwn(a *drift.Application, e *entry) bool {
	switch {
	case !slices.Contains(a.Running.Users, e.uid), below(e.real, "/etc") && e.uid == 0, shellscript.OfSystem(e.real):
		return false
	case e.changed < a.Running.Began.UnixNano() && slices.Contains(a.Running.Reading, e.real):
		return false
	}
	return holdsState(e.real) && e.mode&0o111 == 0 || e.is(unix.S_IFREG) && likeOutput("/"+filepath.Base(e.real)) ||
		e.is(unix.S_IFDIR) && (holdsState(e.real) || !a.Started.IsZero() && bornAfter(d.m.Root+e.real, a.Started))
}

// listing adds a directory that the start has listed. If it has read most of the files there, it would read a new one
// too. Otherwise it has only searched the directory.
func (d *describer) listing(ctx context.Context, a *drift.Application, dir string, read map[string]bool, user string) {
	e := d.at(dir)
	if e.place != onSystem || dir == "/" || temporary(dir) || ofNoApplication.MatchString(dir) || ofTheSystem.MatchString(dir+"/") {
		return
	}
	own := d.mayBeOwn(a, e)
	d.add(ctx, dir, drift.Input, user, func(f *drift.File) { f.Optional = own })
	names := d.names(e)
	var entries []string
	unread := 0
	for _, name := range names {
		path := filepath.Join(dir, name)
		switch x := d.at(path); {
		case isLeftover(name), x.is(unix.S_IFDIR):
			continue
		case read[x.real]:
			unread--
		case !document.MatchString(path) && x.changed < a.Started.UnixNano():
			unread++
		}
		entries = append(entries, path)
	}
	if own || unread > 0 || len(names) > maxTreeFiles || d.files[dir].Role != drift.Input {
		return
	}
	d.lists[dir] = true
	for _, path := range entries {
		x := d.at(path)
		fresh := max(x.changed, x.linked) >= a.Started.UnixNano() && !document.MatchString(path) && !likeOutput("/"+filepath.Base(path))
		if read[x.real] || fresh {
			d.input(ctx, a, path, user)
		}
		if _, known := d.files[path]; !known { // so that it is not taken for a file that only the standby has
			d.add(ctx, path, drift.Output, "", func(f *drift.File) { f.Optional, f.Own = true, true })
		}
	}
}

// aliases adds the links through which the application has found its files, as far as a text or a command line shows
// them. The kernel names only where they lead.
func (d *describer) aliases(ctx context.Context, names []string) {
	for _, name := range names {
		e := d.at(name)
		if !filepath.IsAbs(name) || e.real == filepath.Clean(name) || e.place != onSystem || !e.exists || shellscript.OfSystem(name) {
			continue
		}
		for path, f := range d.files {
			if !f.Optional && f.Role != drift.Output && (path == e.real || strings.HasPrefix(path, e.real+"/")) {
				d.add(ctx, filepath.Clean(name), drift.Input, "", func(*drift.File) {})
				break
			}
		}
	}
}
