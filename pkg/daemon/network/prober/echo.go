package prober

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
)

// An echo is a probe that a member's daemon returns, so a slow daemon counts as a queue does. Gossip encrypts it. It is not
// signed, and so is no sign of life. Its words are "echo", whether it is returning, when it was sent
// by the prober's clock, the network, and the sender.

const echoWord = "echo"

// UseRings names the gossip that carries the echoes.
func (p *Prober) UseRings(g *gossip.Gossip) { p.rings.Store(g) }

func (p *Prober) sendEcho(network, node string, sent lease.Instant, returns bool) {
	if g := p.rings.Load(); g != nil {
		g.SendOn(network, node, fmt.Appendf(nil, "%s %t %d %s %s", echoWord, returns, sent, network, p.Name()))
	}
}

// Receive takes a datagram, and reports whether it was an echo. It does not block.
func (p *Prober) Receive(packet []byte) bool {
	f := strings.SplitN(string(packet), " ", 5)
	if len(f) != 5 || f[0] != echoWord {
		return false
	}
	sent, _ := strconv.ParseInt(f[2], 10, 64) // 0 names no probe
	if k := (linktable.Key{Network: f[3], Party: f[4], Kind: linktable.Echo}); f[1] == "true" {
		p.Table(func(t *linktable.Table, now lease.Instant) { t.Answer(k, lease.Instant(sent), now) })
	} else {
		p.sendEcho(k.Network, k.Party, lease.Instant(sent), true)
	}
	return true
}
