package api

// TestMeasure makes a node measure its disks and its links to the other nodes for a few seconds. It changes nothing;
// the output is NodeMeasures.
const TestMeasure TestAction = "measure"

// NodeMeasures holds a node's measurements for `clmgr qualify`.
type NodeMeasures struct {
	Node string `json:"node"`
	// Flush is the latency of writing a small file in the state directory through to the disk.
	Flush Latency `json:"flush"`
	// Volume is the read latency of the repository volume in use, or nil if the cluster has none.
	Volume *Latency `json:"volume,omitempty"`
	Links  []Link   `json:"links,omitempty"`
	// Check is the output of the daemon's own check of the node (clstrmgrd --check), and CheckStatus its exit status,
	// or -1 if it could not be run.
	Check       string `json:"check,omitempty"`
	CheckStatus int    `json:"check_status"`
}

// A Latency summarises the durations of a repeated operation.
type Latency struct {
	Times  int     `json:"times"`
	Median float64 `json:"median_seconds"`
	Worst  float64 `json:"worst_seconds"`
	Error  string  `json:"error,omitempty"` // why the measurement could not start or continue
}

// A Link is the path from one node to another over one network, measured with heartbeat-like packets, including how
// many went unanswered.
type Link struct {
	Network string `json:"network"`
	To      string `json:"to"`
	Lost    int    `json:"lost"`
	Latency
}
