package gossip

import (
	"errors"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

// Send sends one packet to a member on each network that both use, also if the member counts as down. It reports
// whether one of them can carry it.
func (g *Gossip) Send(node string, message []byte) (known bool) {
	for _, r := range *g.running.Load() {
		if tried, err := r.send(node, message); tried {
			if err != nil {
				r.warnOfSend(node, len(message), err)
			}
			known = known || !errors.Is(err, syscall.EMSGSIZE) // after other errors, the next try may succeed
		}
	}
	return known
}

// SendOn is like Send, for one network. A message that cannot be sent is lost.
func (g *Gossip) SendOn(network, node string, message []byte) {
	for _, r := range *g.running.Load() {
		if r.network == network {
			_, _ = r.send(node, message)
		}
	}
}

func (r *ring) send(node string, message []byte) (tried bool, err error) {
	to, err := addrPort(r.g.cfg.Members(r.network)[node])
	r.mu.Lock()
	list := r.list
	r.mu.Unlock()
	if err != nil || list == nil {
		return false, err
	}
	return true, list.SendToAddress(memberlist.Address{Addr: to.String(), Name: node}, message)
}

// warnOfSend logs at most once a minute, because callers repeat their messages many times a second.
func (r *ring) warnOfSend(node string, bytes int, err error) {
	r.mu.Lock()
	due := time.Since(r.warned) >= time.Minute
	if due {
		r.warned = time.Now()
	}
	r.mu.Unlock()
	if due {
		r.g.log.Warn("cannot send a datagram", "network", r.network, "to", node, "bytes", bytes, "error", err)
	}
}

// A receiver is a memberlist.Delegate that only takes messages.
type receiver func(message []byte)

func (r receiver) NotifyMsg(message []byte)      { r(message) }
func (receiver) NodeMeta(int) []byte             { return nil }
func (receiver) GetBroadcasts(_, _ int) [][]byte { return nil }
func (receiver) LocalState(bool) []byte          { return nil }
func (receiver) MergeRemoteState([]byte, bool)   {}
