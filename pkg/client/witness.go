package client

import (
	"path/filepath"
	"strings"
)

// witnessRunDir has the run directory of each instance of the unit holdfast-witness@.
const witnessRunDir = "/run/holdfast-witness"

// enabledWitnesses matches the links that systemctl enable makes for that unit.
const enabledWitnesses = "/etc/systemd/system/*.wants/holdfast-witness@*.service"

// WitnessSocket returns the socket of an instance of holdfast-witness@.
func WitnessSocket(instance string) string {
	return filepath.Join(witnessRunDir, instance, "clstrmgrd.sock")
}

// WitnessSockets returns the sockets of the witnesses that run on this machine.
func WitnessSockets() []string {
	sockets, _ := filepath.Glob(WitnessSocket("*")) // fails only for a bad pattern
	return sockets
}

// witnessHint tells how to reach or start the witnesses of this machine, if there are any. They are never used in place
// of the usual daemon: that one may only be restarting, and belong to another cluster.
func witnessHint() string {
	sockets := WitnessSockets()
	if len(sockets) == 0 {
		if enabled, _ := filepath.Glob(enabledWitnesses); len(enabled) > 0 {
			return ". To start the witness on this machine, run systemctl start " + filepath.Base(enabled[0])
		}
		return ""
	}
	return ". To ask a witness on this machine, add --socket " + strings.Join(sockets, " or --socket ")
}
