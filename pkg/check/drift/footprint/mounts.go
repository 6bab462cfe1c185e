package footprint

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// diskTypes are the file systems that are mounted one by one, each from a disk of its own.
var diskTypes = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "jfs", "jfs2", "vxfs"}

// ForeignMounts finds the disks that are mounted for writing inside the group's file systems, and that no takeover would
// mount. It needs no more than the table, so it works where processes show nothing. managed are the mount points of all groups.
func (s *Storage) ForeignMounts(table []mtab.Mount, managed []string) []drift.Difference {
	found := map[string]drift.Difference{}
	for _, m := range table {
		at := slices.IndexFunc(s.group.MountPoints, func(point string) bool { return below(m.Point, point) })
		if at < 0 || slices.Contains(managed, m.Point) || !slices.Contains(diskTypes, m.Type) || slices.Contains(strings.Split(m.Options, ","), "ro") {
			continue
		}
		bound := slices.ContainsFunc(table, func(o mtab.Mount) bool { return o.Source == m.Source && o.Point != m.Point })
		name := strings.TrimPrefix(m.Point, s.group.MountPoints[at])
		// An archive has data that is nowhere else, unlike a backup.
		if !bound && !dispensable.MatchString("."+name) && !strings.Contains(name, "backup") && !s.scriptMounts() {
			found[m.Point] = drift.Difference{Subject: m.Point, Weight: drift.Likely, Fault: "is a mount of " + m.Source + ", which does not belong to the group"}
		}
	}
	return sortedByKey(found)
}

// systemWrites matches where root's files change without any application.
var systemWrites = regexp.MustCompile(`^/(etc|usr|var/(adm|spool|perf))/`)

// Links finds the data behind the links near the top of the group's file systems, on a system that shows only the users of
// the processes. The table tells the places. It replaces the sightings.
func (s *Storage) Links(table []mtab.Mount, seen Sightings) []drift.Difference {
	s.byName = true
	for _, m := range table {
		switch {
		case m.Point == "/":
		case !slices.Contains(diskTypes, m.Type):
			s.look.places[m.Point] = away
		case slices.Contains(s.group.MountPoints, m.Point):
			s.look.places[m.Point] = onStorage
		case !slices.Contains(s.look.site.Shared, m.Point):
			s.look.places[m.Point] = onLocalDisk
		}
	}
	before, now := maps.Clone(seen), s.look.now
	clear(seen)
	// Anybody may have written a file of root's. It counts if the application is root's alone, and the file keeps changing.
	busy := func(a *drift.Application, e *entry) bool {
		if !slices.Equal(a.Running.Users, []uint32{0}) || e.mode&0o111 != 0 || systemWrites.MatchString(e.real) || len(seen) >= maxListed {
			return false
		}
		x, known := before[e.real]
		if known && x.Stamp != fmt.Sprint(e.stamp) {
			x.Data, x.Last = x.Data || now.Sub(x.Last) < time.Minute, now
		}
		x.Stamp, x.Data = fmt.Sprint(e.stamp), x.Data && now.Sub(x.Last) < openCounts
		seen[e.real] = x
		return x.Data
	}
	found := map[string]drift.Difference{}
	for _, way := range s.waysOut() {
		if end := s.at(way); end.link && s.dataBehind(end, busy) != "" {
			found[end.real] = drift.Difference{Subject: end.real, Fault: "is where the link " + way + " leads", Weight: drift.Likely}
		}
	}
	return sortedByKey(found)
}
