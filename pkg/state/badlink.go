package state

import "github.com/holdfast-ha/holdfast/pkg/cluster"

// LeavesBadLinks reports whether addresses and groups leave a link that loses packets, or whether that is only advised.
func LeavesBadLinks(s *State) bool {
	if s.Definition == nil {
		return false
	}
	choice := s.Definition.Settings.BadLink
	return choice == cluster.BadLinkMove || choice == "" && s.Founded >= 12
}
