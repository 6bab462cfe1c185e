package client

import (
	"path/filepath"
	"strings"
)

// witnessRunDir has the run directory of each instance of the unit holdfast-witness@.
const witnessRunDir = "/run/holdfast-witness"

// WitnessSocket returns the socket of an instance of holdfast-witness@.
func WitnessSocket(instance string) string {
	return filepath.Join(witnessRunDir, instance, "clstrmgrd.sock")
}

// WitnessSockets returns the sockets of the witnesses that run on this machine.
func WitnessSockets() []string {
	sockets, _ := filepath.Glob(WitnessSocket("*")) // fails only for a bad pattern
	return sockets
}

// witnessHint tells how to reach the witnesses that run on this machine, if there are any. They are never used in place
// of the usual daemon: that one may only be restarting, and belong to another cluster.
func witnessHint() string {
	sockets := WitnessSockets()
	if len(sockets) == 0 {
		return ""
	}
	return ". To ask a witness on this machine, add --socket " + strings.Join(sockets, " or --socket ")
}
