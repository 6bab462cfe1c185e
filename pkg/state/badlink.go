package state

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// LeavesBadLinks reports whether addresses and groups leave a link that loses packets, or whether that is only advised.
func LeavesBadLinks(s *State) bool {
	if s.Definition == nil {
		return false
	}
	choice := s.Definition.Settings.BadLink
	return choice == cluster.BadLinkMove || choice == "" && hasNewDefaults(s.ClusterID)
}

// hasNewDefaults reports whether a cluster's UUID has version 8; those of the releases up to 0.1.2416 have version 4.
// The id carries this flag because every daemon keeps it unread. A key in the first entry of the log would keep an
// older daemon from joining, and one in the definition would vanish with the next cluster file.
func hasNewDefaults(clusterID string) bool {
	parts := strings.Split(clusterID, "-")
	return len(parts) == 5 && strings.HasPrefix(parts[2], "8")
}
