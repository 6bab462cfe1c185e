package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/voters"
)

// openVoters wires up package voters.
func (m *member) openVoters() {
	m.voters = voters.New(m.Member, voters.Needs{RaftID: m.id.RaftID, Log: &m.raft, Links: &m.links,
		Volume: &m.volume, Recovery: m.recovery})
}
