package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// Forcing a cluster's configuration starts a new epoch, in which the remains of the old one must not take part. They
// may have a granting leader and valid votes, in a configuration whose majority does not overlap the new one's (attack
// A12). So the epoch is part of every connection's handshake, and thereby of every message. Protocol names carry the
// epoch number after the first epoch, so members of different epochs share only one protocol, which reports the epoch.
// A connection stays in one epoch throughout, because a member changes its epoch only by creating a new Peer.

// protoEpoch is the only protocol common to all epochs: the called member sends its epoch in one line and closes.
// Anyone may ask (see serverTLS), but the caller trusts only a certificate of the cluster.
const protoEpoch = "holdfast-epoch/1"

const (
	maxEpochLine = 32
	epochTimeout = time.Second // for the question, connection included
)

// ErrOtherEpoch means that a member belongs to another epoch of the cluster than this node. An *EpochError says which.
var ErrOtherEpoch = errors.New("it belongs to another epoch of the cluster")

// An EpochError carries the epoch that an authenticated member reported.
type EpochError struct {
	Node       string
	Epoch, Own uint64
}

func (e *EpochError) Error() string {
	return fmt.Sprintf("node %s belongs to epoch %d of the cluster, but this node to epoch %d, because the configuration was forced in between", e.Node, e.Epoch, e.Own)
}

// Is makes errors.Is(err, ErrOtherEpoch) hold.
func (e *EpochError) Is(target error) bool { return target == ErrOtherEpoch }

// epoch returns this node's epoch. A cluster that was never forced is in its first epoch.
func (p *Peer) epoch() uint64 { return max(p.cfg.Epoch, 1) }

// named returns the protocol as the handshake names it in this node's epoch. Daemons of versions without epochs are in
// the first.
func (p *Peer) named(proto string) string {
	if p.epoch() == 1 {
		return proto
	}
	return proto + ";epoch=" + strconv.FormatUint(p.epoch(), 10)
}

// unnamed returns the protocol without its epoch, which the handshake has compared.
func unnamed(proto string) string {
	name, _, _ := strings.Cut(proto, ";")
	return name
}

// tellEpoch answers a protoEpoch query.
func (p *Peer) tellEpoch(c net.Conn) {
	defer closeNow(c)
	_ = c.SetDeadline(time.Now().Add(epochTimeout))
	_, _ = fmt.Fprintf(c, "%d\n", p.epoch())
}

// noProtocol reports whether the handshake failed because the other side does not support the protocol, which it
// signals immediately. The alert has no error type to check for, so a test pins its text.
func noProtocol(err error) bool {
	return err != nil && strings.Contains(err.Error(), "tls: no application protocol")
}

// otherEpoch checks whether a member refused the handshake because it is in another epoch. It returns nil if not, or if
// the member does not say.
func (p *Peer) otherEpoch(ctx context.Context, node, address string) error {
	ctx, cancel := context.WithTimeout(ctx, epochTimeout)
	defer cancel()
	c, err := p.connect(ctx, node, protoEpoch, address)
	if err != nil {
		return nil
	}
	defer closeNow(c)
	_ = c.SetDeadline(time.Now().Add(epochTimeout))
	line, err := bufio.NewReader(io.LimitReader(c, maxEpochLine)).ReadString('\n')
	if err != nil {
		return nil
	}
	epoch, err := strconv.ParseUint(strings.TrimSpace(line), 10, 64)
	if err != nil || epoch == p.epoch() {
		return nil
	}
	if epoch > p.epoch() && p.cfg.OnNewerEpoch != nil {
		p.cfg.OnNewerEpoch(node, epoch)
	}
	return &EpochError{Node: node, Epoch: epoch, Own: p.epoch()}
}
