package gossip

import "github.com/hashicorp/memberlist"

// Send sends one packet to a member on each network that both use, also if the member counts as down. It reports
// whether there is such a network. An older daemon ignores the message.
func (g *Gossip) Send(node string, message []byte) (known bool) {
	for _, r := range *g.running.Load() {
		to, err := addrPort(g.cfg.Members(r.network)[node])
		r.mu.Lock()
		list := r.list
		r.mu.Unlock()
		if err == nil && list != nil {
			known = true
			_ = list.SendToAddress(memberlist.Address{Addr: to.String(), Name: node}, message) // as good as lost on the way
		}
	}
	return known
}

// A receiver is a memberlist.Delegate that only takes messages.
type receiver func(message []byte)

func (r receiver) NotifyMsg(message []byte)      { r(message) }
func (receiver) NodeMeta(int) []byte             { return nil }
func (receiver) GetBroadcasts(_, _ int) [][]byte { return nil }
func (receiver) LocalState(bool) []byte          { return nil }
func (receiver) MergeRemoteState([]byte, bool)   {}
