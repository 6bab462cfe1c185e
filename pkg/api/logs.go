package api

// LogsRequest asks for a part of one node's diagnostics: logs, state and system facts, without secrets. With Offset 0
// the node puts all of them into an archive (tar, gzip), which it keeps for a few minutes for later parts with the same
// ID.
type LogsRequest struct {
	ID     string `json:"id"`             // as Request.ID
	Node   string `json:"node,omitempty"` // empty for the answering node
	Offset int64  `json:"offset"`
}

// A LogsPart is a part of the archive.
type LogsPart struct {
	Node   string `json:"node"`
	Size   int64  `json:"size"` // of the whole, in bytes
	Offset int64  `json:"offset"`
	Data   []byte `json:"data"` // at most LogsChunk bytes; the last part ends at Size
}

// Bounds of a node's archive.
const (
	LogsChunk   = 256 << 10
	MaxLogsFile = 4 << 20  // bytes taken from the end of one file
	MaxLogs     = 48 << 20 // bytes of all files of one node, before they are compressed
)

// A LogsIndex is the last file of a node's archive. It lists what was included and what was not.
type LogsIndex struct {
	Node    string      `json:"node"`
	Made    string      `json:"made"` // RFC 3339, by the node's clock
	Version string      `json:"version"`
	System  string      `json:"system"`
	Entries []LogsEntry `json:"entries"`
	// LeftOut describes the data that is never collected.
	LeftOut []string `json:"left_out"`
	Masked  int      `json:"masked"` // places in which a secret was replaced by ***
}

// A LogsEntry describes a file of the archive, or why it is missing.
type LogsEntry struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`           // in the archive
	Of    int64  `json:"of,omitempty"`    // size of the whole file, if only its end was taken
	Error string `json:"error,omitempty"` // why it is not there: its content is UNKNOWN
}
