package monitor

import "errors"

// A Load is a node's spare capacity at one moment, for dynamic node priority.
type Load struct {
	IdleCPU    float64 // percent of all processors over the time since the reading before
	FreeMemory float64 // MiB that new processes could have
	BusyDisk   float64 // percent of the time that the busiest disk was busy since the reading before
}

// ErrNoLoad means that the system does not report its load, or that this is the first reading and has nothing to
// compare with.
var ErrNoLoad = errors.New("the load of this node is unknown")
