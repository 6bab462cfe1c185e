package catalog

import (
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// Retention returns the facts about an image that the retention rules need.
func (i Image) Retention(used bool) backup.Image {
	f := backup.Image{Number: i.Number, State: i.State, Keep: i.Keep, Accepted: i.Accepted, Used: used, Idle: i.Idle, Begun: i.Begun,
		Files: i.Sum.Files, Bytes: i.Sum.Bytes, Baseline: i.Baseline, Unread: i.Sum.Entries == 0,
		Torn: int64(i.Sum.Report.Changed), Stored: i.Sum.Size, Packing: string(i.Compression), Compared: i.Before > 0, Sudden: backup.Sudden(i.Before, i.Changes)}
	if i.Baseline == nil && f.Bytes == 0 && f.Files > 0 {
		// Older versions recorded only the archive's length. tar pads its last record, and writes headers for each
		// entry.
		f.Bytes, f.Overhead = i.Sum.Length, 64<<10+i.Sum.Entries*5*listing.TarBlock
	}
	return f
}

// Facts returns the facts about one subject's images that the retention rules need. Of several copies, only the best
// counts.
func Facts(all []Image, subject Subject) []backup.Image {
	var out []backup.Image
	index := map[uint64]int{}
	for _, i := range all {
		if i.Subject != subject {
			continue
		}
		f := i.Retention(i.Used)
		k, seen := index[i.Number]
		if !seen {
			index[i.Number], out = len(out), append(out, f)
			continue
		}
		if other := out[k]; f.State.Counts() && other.State != backup.Proven || other.State == backup.Incomplete {
			out[k], f = f, other
		}
		out[k].Keep, out[k].Accepted = out[k].Keep || f.Keep, out[k].Accepted || f.Accepted
	}
	return out
}

// Doubt returns the reason why an administrator must review the image, judging by its own record, or "" if there is
// none. backup.Judge also considers what has been accepted since.
func (i Image) Doubt() string {
	if i.Baseline == nil {
		return ""
	}
	return backup.Judge([]backup.Image{i.Retention(false)}).Doubt(i.Number)
}

// Sudden reports whether Doubt returns a reason.
func (i Image) Sudden() bool { return i.Doubt() != "" }

// Collapsed reports whether so much is missing from the image that it should not be used for a rebuild unless
// explicitly requested.
func (i Image) Collapsed() bool {
	return i.Baseline != nil && i.Baseline.Collapse(i.Retention(false)) != ""
}
