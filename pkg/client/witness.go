package client

import (
	"path/filepath"
	"strings"
)

// witnessRunDir has the run directory of each instance of the unit holdfast-witness@.
const witnessRunDir = "/run/holdfast-witness"

// WitnessInstance returns the name of the instance of holdfast-witness@ for a cluster. The unit makes a user's name of
// it, so it has no dots and at most 27 characters.
func WitnessInstance(cluster string) string {
	name := strings.ReplaceAll(cluster, ".", "_")
	return name[:min(len(name), 27)]
}

// WitnessSocket returns the socket of an instance of holdfast-witness@.
func WitnessSocket(instance string) string {
	return filepath.Join(witnessRunDir, instance, "clstrmgrd.sock")
}

// witnessHint tells how to reach the witnesses that run on this machine, if there are any. They are never used in place
// of the usual daemon: that one may only be restarting, and belong to another cluster.
func witnessHint() string {
	sockets, _ := filepath.Glob(WitnessSocket("*")) // fails only for a bad pattern
	if len(sockets) == 0 {
		return ""
	}
	return ". To ask a witness on this machine, add --socket " + strings.Join(sockets, " or --socket ")
}
