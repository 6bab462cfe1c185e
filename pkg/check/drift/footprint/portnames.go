package footprint

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/pkgdb"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// Db2 and SAP take their ports from /etc/services, to which their installers add lines on one node only.

const (
	servicesFile    = "/etc/services"
	maxLacking      = 8    // in one message
	firstUserPort   = 1024 // a lower number in a script is rarely a port
	shortestAccount = 5    // a shorter name is a part of too many others
)

// A serviceTable may have ten thousand lines, so it is not read as other texts are.
type serviceTable struct {
	stamp
	digest        string
	lines         []serviceLine
	asked, intact atomic.Bool // the package manager, and its answer
}

type serviceLine struct {
	drift.PortName
	name, port uint32 // as words has them
	alias      bool
}

func servicesIn(text []byte) (lines []serviceLine) {
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		digits, protocol, _ := strings.Cut(f[1], "/")
		if port, err := strconv.ParseUint(digits, 10, 16); err == nil && (protocol == "tcp" || protocol == "udp") {
			for i, name := range slices.Delete(f, 1, 2) {
				lines = append(lines, serviceLine{drift.PortName{Name: strings.Clone(name), Protocol: strings.Clone(protocol), Port: uint16(port)},
					crc32.ChecksumIEEE([]byte(name)), crc32.ChecksumIEEE([]byte(digits)), i > 0})
			}
		}
	}
	return lines
}

// services returns nil if the table cannot be read.
func (l *Look) services() *serviceTable {
	e := l.at(servicesFile)
	if old := l.m.services.Load(); old != nil && old.stamp == e.stamp {
		return old
	}
	if !e.is(unix.S_IFREG) || e.size > 2*maxText {
		return nil
	}
	f, err := safepath.Open(l.m.Root+e.real, os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 2*maxText))
	if err != nil {
		return nil
	}
	t := &serviceTable{stamp: e.stamp, digest: l.digest(withoutComments(text)), lines: servicesIn(text)}
	if l.now.Sub(time.Unix(0, e.changed)).Abs() > settled {
		l.m.services.Store(t)
	}
	return t
}

// portNames adds the lines whose name or port the compared texts have, that are named after one of the group's users, or at
// whose port it listens. A table that is as its package brought it has only lines that differ with the system's version.
func (d *describer) portNames(ctx context.Context, g drift.Group) {
	t := d.services()
	if t == nil || len(d.files) == 0 || d.files[servicesFile].Role == drift.Config {
		return
	}
	var known words
	for path, f := range d.files {
		if f.Form == formText && !f.Optional && f.Role == drift.Config {
			known = append(known, d.content(d.at(path)).words...)
		}
	}
	slices.Sort(known)
	has := func(word uint32) bool { _, found := slices.BinarySearch(known, word); return found }
	var owners []string
	for _, a := range d.accounts {
		if !a.Group && len(a.Name) >= shortestAccount {
			owners = append(owners, "_"+a.Name)
		}
	}
	var used []drift.PortName
	for _, x := range t.lines {
		byPort := !x.alias && x.Protocol == "tcp" && (x.Port >= firstUserPort && has(x.port) || slices.Contains(g.Ports, x.Port))
		if len(used) < maxMentions && (has(x.name) || byPort || slices.ContainsFunc(owners, func(o string) bool { return strings.Contains(x.Name, o) })) {
			used = append(used, x.PortName)
		}
	}
	if d.out.Services = t.digest; len(used) > 0 {
		if !t.asked.Load() { // if the package manager does not answer, the table counts as changed
			path := d.at(servicesFile).real
			origins, _ := d.m.Origins(ctx, []string{path})
			t.intact.Store(origins[path] == pkgdb.Intact)
			t.asked.Store(ctx.Err() == nil)
		}
		if !t.intact.Load() {
			d.out.PortNames = used
		}
	}
}

func (c *comparison) portNames(d *drift.Description) {
	if d.Services == "" {
		return
	}
	t := c.services()
	if t == nil || t.digest == d.Services {
		return
	}
	var lacking []string
	for _, want := range d.PortNames {
		if !slices.ContainsFunc(t.lines, func(x serviceLine) bool { return x.PortName == want }) {
			lacking = append(lacking, fmt.Sprintf("%s %d/%s", want.Name, want.Port, want.Protocol))
		}
	}
	if len(lacking) == 0 {
		c.add(drift.Difference{Subject: servicesFile, Weight: drift.Note, Fault: "differs from the one on " + c.holder + ", but in no line that the group is known to use"})
		return
	}
	c.add(drift.Difference{Subject: servicesFile, Weight: drift.Likely, Aspect: "lines " + strings.Join(lacking, " "),
		Fault: fmt.Sprintf("lacks what %s has there: %s", c.holder, strings.Join(lacking[:min(len(lacking), maxLacking)], ", "))})
}
