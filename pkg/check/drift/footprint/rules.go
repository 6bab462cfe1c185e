package footprint

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

const (
	rulesKept, rulesKeptAfterFault = 15 * time.Second, time.Second
	rulesLimit                     = 5 * time.Second
)

// Rules say what a firewall does with clients. firewall.Rules implements it.
type Rules interface {
	Of(port uint16, addresses, members []netip.Addr) drift.Treatment
}

// ruleCache lets all groups share one run of nft.
type ruleCache struct {
	mu    sync.Mutex
	rules Rules
	err   error
	read  time.Time
}

func (m *Machine) treatments(ctx context.Context, q drift.Clients) (map[uint16]drift.Treatment, error) {
	if m.Firewall == nil {
		return nil, errors.New("this system has none that can be read")
	}
	c, kept := &m.rules, rulesKept
	if q.Fresh {
		kept = rulesKeptAfterFault
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.read) > kept {
		ctx, cancel := context.WithTimeout(ctx, rulesLimit)
		defer cancel()
		if c.rules, c.err = m.Firewall(ctx); errors.Is(c.err, fs.ErrNotExist) {
			c.err = errors.New("nft is not installed")
		}
		c.read = time.Now()
	}
	if c.err != nil {
		return nil, c.err
	}
	out := map[uint16]drift.Treatment{}
	for _, port := range q.Ports {
		out[port] = c.rules.Of(port, q.Addresses, q.Members)
	}
	return out, nil
}
