package linux

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A vgReport is LVM's report on one volume group, read from its disks.
type vgReport struct {
	Name      string `json:"vg_name"`
	UUID      string `json:"vg_uuid"`
	SystemID  string `json:"vg_systemid"`
	Exported  string `json:"vg_exported"`
	LockType  string `json:"vg_lock_type"`
	Clustered string `json:"vg_clustered"`
	AutoOn    string `json:"vg_autoactivation"` // "enabled", or ""

	disks   []pvReport
	volumes []lvReport
}

// A pvReport is one disk of a volume group.
type pvReport struct {
	Name    string `json:"pv_name"` // "[unknown]" when it is missing
	UUID    string `json:"pv_uuid"`
	Missing string `json:"pv_missing"` // "missing", or ""
}

// An lvReport is one visible logical volume.
type lvReport struct {
	Name   string `json:"lv_name"`
	Active string `json:"lv_active"` // "active", "", or a note that it is unknown
	Open   string `json:"lv_device_open"`
	Health string `json:"lv_health_status"` // "", "partial", "refresh needed", ...
	Skip   string `json:"lv_skip_activation"`
	Tags   string `json:"lv_tags"` // comma-separated
}

// tagNew marks a logical volume until its file system has been created. Such a volume is not in use yet: a start skips
// it, and the next Make with its name resumes it.
const tagNew = "holdfast_new"

// ofBackup reports whether the volume is a snapshot that a backup reads.
func (l *lvReport) ofBackup() bool {
	return slices.Contains(strings.Split(l.Tags, ","), SnapshotTag)
}

// unfinished reports whether the volume's file system was never created.
func (l *lvReport) unfinished() bool { return slices.Contains(strings.Split(l.Tags, ","), tagNew) }

// autoField appeared in LVM 2.03.12. Older versions print no report at all if it is requested.
const autoField = "vg_autoactivation"

// reportArgs returns arguments that request everything at once. Foreign volume groups are included, because a group is
// inspected before this node owns it.
func reportArgs(group string, auto bool) []string {
	fields := "vg_name,vg_uuid,vg_systemid,vg_exported,vg_lock_type,vg_clustered"
	if auto {
		fields += "," + autoField
	}
	return []string{"fullreport", "--foreign", "--reportformat", "json",
		"--configreport", "vg", "-o", fields,
		"--configreport", "pv", "-o", "pv_name,pv_uuid,pv_missing",
		"--configreport", "lv", "-o", "lv_name,lv_active,lv_device_open,lv_health_status,lv_skip_activation,lv_tags",
		"--configreport", "seg", "-o", "lv_name", "--configreport", "pvseg", "-o", "pv_name", group}
}

// errNoReport means that LVM's output is not a report.
var errNoReport = errors.New("lvm printed no report")

// parseReport parses lvm fullreport, in which LVM's warnings from stderr may be interleaved. For a volume group that is
// not on the disks, it returns nil without an error only if LVM says that it was not found.
func parseReport(output, group string) (*vgReport, error) {
	var kept, said strings.Builder
	for line := range strings.Lines(output) {
		if text := strings.TrimSpace(line); text != "" && strings.ContainsRune(`{}[],"`, rune(text[0])) {
			kept.WriteString(line)
		} else {
			said.WriteString(line)
		}
	}
	var doc struct {
		Report []struct {
			VG []vgReport `json:"vg"`
			PV []pvReport `json:"pv"`
			LV []lvReport `json:"lv"`
		} `json:"report"`
	}
	missing := strings.Contains(said.String(), fmt.Sprintf("Volume group %q not found", group))
	if strings.TrimSpace(kept.String()) == "" && missing {
		return nil, nil
	}
	if err := json.NewDecoder(strings.NewReader(kept.String())).Decode(&doc); err != nil {
		return nil, fmt.Errorf("%w: %w", errNoReport, err)
	}
	var found *vgReport
	for _, r := range doc.Report {
		for i := range r.VG {
			if r.VG[i].Name != group {
				continue
			}
			if found != nil {
				return nil, fmt.Errorf("two volume groups have the name %s (%s and %s); rename one by its UUID (vgrename)", group, found.UUID, r.VG[i].UUID)
			}
			found = &r.VG[i]
			found.disks, found.volumes = r.PV, r.LV
		}
	}
	if found == nil && !missing {
		return nil, fmt.Errorf("%w of volume group %s", errNoReport, group)
	}
	if found != nil && (len(found.disks) == 0 || slices.ContainsFunc(found.disks, func(d pvReport) bool { return d.Missing != "" && d.Missing != "missing" })) {
		return nil, fmt.Errorf("the report of lvm on the disks of volume group %s is not understood: %+v", group, found.disks)
	}
	return found, nil
}

// lost lists the disks that LVM does not find.
func (v *vgReport) lost() []string {
	var out []string
	for _, d := range v.disks {
		if d.Missing != "" {
			out = append(out, d.UUID)
		}
	}
	return out
}

// quorum reports whether more than half of the disks are present, as AIX requires for a varyon.
func (v *vgReport) quorum() bool { return 2*len(v.lost()) < len(v.disks) }

// volume returns the named logical volume, or nil if there is none.
func (v *vgReport) volume(name string) *lvReport {
	for i := range v.volumes {
		if v.volumes[i].Name == name {
			return &v.volumes[i]
		}
	}
	return nil
}

// wanted lists the logical volumes that are activated with the volume group and may be needed.
func (v *vgReport) wanted() []lvReport {
	var out []lvReport
	for _, l := range v.volumes {
		if l.Skip == "" && !l.unfinished() && !l.ofBackup() {
			out = append(out, l)
		}
	}
	return out
}

// incomplete lists the logical volumes that would be activated but have lost data with a disk.
func (v *vgReport) incomplete() []string {
	var out []string
	for _, l := range v.wanted() {
		if l.Health == "partial" {
			out = append(out, l.Name)
		}
	}
	return out
}

// open lists the logical volumes that LVM says are open.
func (v *vgReport) open() []string {
	var out []string
	for _, l := range v.volumes {
		if l.Open == "open" {
			out = append(out, l.Name)
		}
	}
	return out
}

// mapperName returns the device-mapper name of a logical volume. Hyphens in either name are doubled.
func mapperName(group, volume string) string { return mangle(group) + "-" + mangle(volume) }

func mangle(s string) string { return strings.ReplaceAll(s, "-", "--") }

// ofGroup reports whether a device-mapper name belongs to a logical volume of the volume group, or to a part of one.
func ofGroup(name, group string) bool {
	rest, ok := strings.CutPrefix(name, mangle(group)+"-")
	return ok && rest != "" && rest[0] != '-' // a-b: volume b of group a; a--b-c: volume c of group a-b
}

// plural formats a count with the singular or plural noun.
func plural(n int, one, many string) string {
	return strconv.Itoa(n) + " " + phrase.Plural(n, one, many)
}
