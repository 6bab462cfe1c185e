package aix

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A partitionMap says where the copies of each logical partition are.
type partitionMap map[logicalPartition][]partitionCopy

type logicalPartition struct {
	volume string
	number int
}

type partitionCopy struct {
	disk  string
	stale bool
}

// parsePartitions reads lsvg -M, whose lines are DISK:PP [VOLUME:LP[:COPY] [stale]] below the volume group's name. Any
// other line is an error, because a copy that is overlooked would pass for lost data.
func parsePartitions(text string) (partitionMap, error) {
	out, rows := partitionMap{}, 0
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) == 0 {
			continue
		}
		disk, physical, _ := strings.Cut(f[0], ":")
		if physical != "" {
			rows++
		}
		if len(f) == 1 && (physical != "" || rows == 0) { // free partitions, or the heading
			continue
		}
		logical := strings.Split(f[min(1, len(f)-1)], ":")
		if len(f) > 3 || number(physical) < 0 || len(logical) < 2 || number(logical[1]) < 0 {
			return nil, fmt.Errorf("lsvg -M has printed the unknown line %.80q", strings.TrimSpace(line))
		}
		p := logicalPartition{logical[0], number(logical[1])}
		out[p] = append(out[p], partitionCopy{disk, f[len(f)-1] == "stale"})
	}
	if rows == 0 {
		return nil, errors.New("lsvg -M lists no partitions")
	}
	return out, nil
}

func (m partitionMap) mirrored() bool {
	for _, copies := range m {
		if len(copies) > 1 {
			return true
		}
	}
	return false
}

// markStale marks the mirrored partitions on the disks as stale. An only copy cannot have missed a write.
func (m partitionMap) markStale(disks []string) {
	for _, copies := range m {
		for i, c := range copies {
			copies[i].stale = c.stale || len(copies) > 1 && slices.Contains(disks, c.disk)
		}
	}
}

// incomplete lists the logical volumes with a partition that is current on none of the disks.
func (m partitionMap) incomplete(disks []string) []string {
	volumes := map[string]bool{}
	for p, copies := range m {
		if !slices.ContainsFunc(copies, func(c partitionCopy) bool { return !c.stale && slices.Contains(disks, c.disk) }) {
			volumes[p.volume] = true
		}
	}
	return slices.Sorted(maps.Keys(volumes))
}

// staleAmong lists those of the disks that have stale partitions.
func (m partitionMap) staleAmong(disks []string) []string {
	stale := map[string]bool{}
	for _, copies := range m {
		for _, c := range copies {
			stale[c.disk] = stale[c.disk] || c.stale
		}
	}
	return slices.DeleteFunc(slices.Clone(disks), func(d string) bool { return !stale[d] })
}

// diskStates has a volume group's disks by their state. Those in other states, as after splitvg, are in no list.
type diskStates struct {
	active  []string
	missing []string // with the removed ones
	removed []string
}

// parseDiskStates reads lsvg -p.
func parseDiskStates(text string) (s diskStates) {
	for line := range strings.Lines(text) {
		switch f := strings.Fields(line); {
		case len(f) < 2:
		case f[1] == "active":
			s.active = append(s.active, f[0])
		case f[1] == "missing":
			s.missing = append(s.missing, f[0])
		case f[1] == "removed":
			s.missing, s.removed = append(s.missing, f[0]), append(s.removed, f[0])
		}
	}
	return s
}
