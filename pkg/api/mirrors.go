package api

// PathFormatMirror takes a POST of a FormatMirror, and answers with a MirrorFormatting.
const PathFormatMirror = "/v1/mirrors/format"

// A FormatMirror asks to prepare both disks of a mirrored disk.
type FormatMirror struct {
	Name string `json:"name"`
	// From is the node whose data is kept. Without it, both disks are erased.
	From string `json:"from,omitempty"`
	// Look only checks both nodes, and returns the plan.
	Look bool `json:"look,omitempty"`
	// Confirm repeats Name, and Plan is that of the answer to Look. Both are required without Look.
	Confirm string `json:"confirm,omitempty"`
	Plan    string `json:"plan,omitempty"`
}

// Record describes the request for the audit log.
func (r *FormatMirror) Record() string {
	text := "format mirrored_disk " + bounded(r.Name, 64)
	if r.From != "" {
		text += " from " + bounded(r.From, 64)
	}
	if r.Look {
		return "check whether to " + text
	}
	return text
}

// A MirrorFormatting says what formatting a mirrored disk does, or has done.
type MirrorFormatting struct {
	Group string `json:"group"`
	// Source is the node whose copy is current afterwards.
	Source string `json:"source"`
	// Steps are sentences about what is erased, kept and created.
	Steps []string `json:"steps"`
	// Plan identifies the steps. The request is refused if they have changed.
	Plan string `json:"plan"`
	// Index is that of the log's entry; 0 after Look.
	Index uint64 `json:"index,omitempty"`
}
