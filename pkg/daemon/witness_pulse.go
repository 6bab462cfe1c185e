package daemon

import (
	"context"
	"crypto/rand"
	"time"

	base "github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Pulse makes a witness's lease requests, as the deadman does on other nodes. The leader takes them as signs of life,
// and the grants show the witness that its view is current. They permit nothing, because a witness never arms.
type Pulse struct {
	*base.Member
	requests chan deadman.Request
	next     chan time.Duration
}

// newPulse returns a Pulse. It makes no request before Run.
func newPulse(own *base.Member) *Pulse {
	return &Pulse{Member: own, requests: make(chan deadman.Request), next: make(chan time.Duration, 1)}
}

// Run makes requests until ctx is done.
func (p *Pulse) Run(ctx context.Context) {
	due := time.NewTimer(0)
	defer due.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case wait := <-p.next:
			due.Reset(wait)
		case <-due.C:
			due.Reset(p.Params().Renew)
			r := deadman.Request{At: p.Now()}
			_, _ = rand.Read(r.Nonce[:]) // it never fails
			select {
			case p.requests <- r:
			case <-ctx.Done():
			}
		}
	}
}

// Requests implements grants.Deadman.
func (p *Pulse) Requests() <-chan deadman.Request { return p.requests }

// Done implements grants.Deadman.
func (p *Pulse) Done() <-chan struct{} { return p.Context().Done() }

// Grant implements grants.Deadman. It keeps in step with the other nodes, so that one round serves all requests.
func (p *Pulse) Grant(_ lease.Nonce, _ string, _ lease.Instant, next time.Duration) error {
	if next > 0 && next < p.Params().Renew {
		select {
		case p.next <- next:
		default:
		}
	}
	return nil
}
