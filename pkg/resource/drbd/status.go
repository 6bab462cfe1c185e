package drbd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The states of a disk that matter here, in DRBD's words.
const (
	upToDate     = "UpToDate"
	consistent   = "Consistent" // whole, but DRBD does not know whether the peer has newer data
	outdated     = "Outdated"
	inconsistent = "Inconsistent" // half copied
)

// A status is the kernel's state of one resource. The zero value means that the resource is down.
type status struct {
	exists, primary bool
	// frozen means that writes wait, because the connection was lost.
	frozen bool
	minor  int
	disk   string // empty if the resource has no device yet
	// connection is StandAlone, Connecting, Connected, or a passing state. replication is Off, Established, SyncSource,
	// and so on.
	connection, replication string
	peerPrimary             bool
	peerDisk                string
	peerNumber              int // only with version 9
	sizeKiB, outOfSyncKiB   int64
}

func (s status) connected() bool { return s.connection == "Connected" }

// alone reports whether the resource neither has a connection nor waits for one.
func (s status) alone() bool { return s.connection == "" || s.connection == "StandAlone" }

func (s status) whole() bool { return s.disk == upToDate || s.disk == consistent || s.disk == outdated }

func (s status) attached() bool { return s.whole() || s.disk == inconsistent }

// mirrored reports whether the peer has every write, and gets each new one.
func (s status) mirrored() bool {
	return s.connected() && !s.frozen && s.peerDisk == upToDate &&
		slices.Contains([]string{"Established", "VerifyS", "VerifyT"}, s.replication)
}

// differingKiB returns how much drbdadm verify has found to differ. DRBD leaves that until the next connection.
func (s status) differingKiB() int64 {
	if !s.mirrored() {
		return 0
	}
	return s.outOfSyncKiB
}

// copying reports whether one copy is being brought up to date from the other.
func (s status) copying() bool {
	return strings.Contains(s.replication, "Sync") || strings.HasPrefix(s.replication, "WFBitMap")
}

// toGo says how much is left to copy. It rounds up, so that it never says 0 % too early.
func (s status) toGo() string {
	size := max(s.sizeKiB, 1)
	return fmt.Sprintf("%d %% to go", min(max((s.outOfSyncKiB*100+size-1)/size, 1), 100))
}

// understood reports whether a line has the fields without which a resource would look secondary, alone or diskless.
func understood(object string, field map[string]string) bool {
	switch object {
	case "resource":
		return field["name"] != "" && (field["role"] == "Primary" || field["role"] == "Secondary")
	case "connection":
		return field["name"] != "" && field["connection"] != ""
	case "device":
		return field["name"] != "" && field["minor"] != "" && field["disk"] != ""
	}
	return true
}

// parseEvents reads the output of "drbdsetup events2 --now --statistics all", by resource.
func parseEvents(text string) (map[string]status, []int, error) {
	all, complete := map[string]status{}, false
	var minors []int
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < 2 || words[0] != "exists" {
			continue
		}
		if words[1] == "-" {
			complete = true
			continue
		}
		field := map[string]string{}
		for _, w := range words[2:] {
			key, value, _ := strings.Cut(w, ":")
			field[key] = value
		}
		number := func(key string) int64 {
			n, _ := strconv.ParseInt(field[key], 10, 64) // a device without a disk may have no statistics
			return n
		}
		if !understood(words[1], field) {
			return nil, nil, fmt.Errorf("the output of drbdsetup events2 is not understood: %.200q", line)
		}
		s := all[field["name"]]
		switch words[1] {
		case "resource":
			s.exists, s.primary, s.frozen = true, field["role"] == "Primary", strings.Contains(field["suspended"], "fencing")
		case "connection":
			s.connection, s.peerPrimary = field["connection"], field["role"] == "Primary"
			s.peerNumber = int(number("peer-node-id"))
		case "device":
			s.minor, s.disk, s.sizeKiB = int(number("minor")), field["disk"], number("size")
			minors = append(minors, s.minor)
		case "peer-device":
			s.replication, s.peerDisk, s.outOfSyncKiB = field["replication"], field["peer-disk"], number("out-of-sync")
		}
		all[field["name"]] = s
	}
	if !complete {
		return nil, nil, fmt.Errorf("the output of drbdsetup events2 is incomplete: %.200q", text)
	}
	return all, minors, nil
}
