package state

import (
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// LeavesBadLinks reports whether addresses and groups leave a link that loses packets, or whether that is only advised.
func LeavesBadLinks(s *State) bool {
	return s.Definition != nil && s.Definition.Settings.BadLink != cluster.BadLinkAdvise
}
