package monitor

import "errors"

// A Load is a node's spare capacity at one moment, for dynamic node priority.
type Load struct {
	IdleCPU    float64 // percentage of all processors' time since the previous reading
	FreeMemory float64 // MiB that new processes could have
	BusyDisk   float64 // percentage of time that the busiest disk was busy since the previous reading
}

// ErrNoLoad means that the system does not report its load, or that this is the first reading and has nothing to
// compare with.
var ErrNoLoad = errors.New("the load of this node is unknown")
