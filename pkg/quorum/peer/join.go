package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// maxJoinFrame limits the size of a join request and of its answer.
	maxJoinFrame = 256 << 10
	// joinReadTimeout limits the wait for an unauthenticated peer's request, and joinTimeout limits the time to handle
	// it.
	joinReadTimeout = 3 * time.Second
	joinTimeout     = 30 * time.Second
	// Rate limit for joins: the burst, and the rate per second.
	joinBurst = 8
	joinRate  = 2
	// maxJoining limits the number of connections from unauthenticated peers that are open at once.
	maxJoining = 32
	// joinPatience is how long a new node keeps retrying busy members, once per joinPause; some thirty nodes may be
	// ahead of it. Retrying does not spend the token, because a deferred request was not served.
	joinPatience = 20 * time.Second
	joinPause    = 500 * time.Millisecond
)

var errPutOff = errors.New("too many nodes are joining at once; try again in some seconds")

// serveJoin serves the single request of a node that has no certificate.
func (p *Peer) serveJoin(c *tls.Conn) {
	defer closeNow(c)
	remote := c.RemoteAddr().String()
	w := writer{conn: c}
	defer p.joining.Add(-1)
	if p.joining.Add(1) > maxJoining {
		return
	}
	c.SetReadDeadline(time.Now().Add(joinReadTimeout))
	f, _, err := readFrame(bufio.NewReaderSize(c, readBuffer), nil, maxJoinFrame)
	if err != nil || f.kind != kindRequest {
		p.log.Debug("a join sent no request", "remote", remote, "error", err)
		return
	}
	// Check only after reading. Closing with unread data sends a reset, which would overtake the answer.
	if !p.joins.take(time.Now()) {
		_ = send(&w, kindBusy, 0, 0, "", "")
		if kept, ok := p.joinLines.tell(time.Now()); ok {
			p.log.Warn("a node must wait to join because too many ask at once", "remote", remote, "not_told_before", kept)
		}
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, joinTimeout)
	defer cancel()
	answer, err := p.cfg.Join(ctx, remote, f.body)
	if err == nil && len(answer) > maxJoinFrame-headSize {
		err = ErrTooLarge
	}
	if err != nil {
		if kept, ok := p.joinLines.tell(time.Now()); ok {
			p.log.Warn("a join was refused", "remote", remote, "error", err, "not_told_before", kept)
		}
		_ = send(&w, kindFailure, 0, 0, "", err.Error())
		sendCode(&w, 0, err)
		return
	}
	_ = send(&w, kindReply, 0, 0, "", answer)
	c.CloseWrite()
}

// A bucket is a token bucket that allows bursts of joinBurst events and joinRate events per second.
type bucket struct {
	mu   sync.Mutex
	used float64
	at   time.Time
}

func (b *bucket) take(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used = max(0, b.used-now.Sub(b.at).Seconds()*joinRate)
	b.at = now
	if b.used > joinBurst-1 {
		return false
	}
	b.used++
	return true
}

// AskToJoin sends a join request to the token's addresses, one after another, and returns the first answer from a
// member. A refusal by the cluster is a *RemoteError, and no further address is tried. Members that are busy with other
// joins are retried for up to joinPatience. If dial is not nil, it is used instead of TCP.
func AskToJoin(ctx context.Context, t *identity.Token, request []byte,
	dial func(ctx context.Context, address string) (net.Conn, error)) ([]byte, error) {
	if dial == nil {
		dial = dialTCP
	}
	for until := time.Now().Add(joinPatience); ; {
		answer, putOff, err := askAll(ctx, t, request, dial)
		if err == nil {
			return answer, nil
		}
		if !putOff || time.Now().After(until) {
			return nil, fmt.Errorf("join cluster %s: %w", t.ClusterName, err)
		}
		if sleep.For(ctx, joinPause) != nil {
			return nil, fmt.Errorf("join cluster %s: %w", t.ClusterName, errors.Join(err, context.Cause(ctx)))
		}
	}
}

// askAll tries each address once. putOff reports that no member accepted the request, but one may later.
func askAll(ctx context.Context, t *identity.Token, request []byte,
	dial func(context.Context, string) (net.Conn, error)) (answer []byte, putOff bool, err error) {
	var errs []error
	for _, a := range t.Addresses {
		a = withPort(a)
		answer, sent, err := askToJoin(ctx, t, a, request, dial)
		if err == nil {
			return answer, false, nil
		}
		errs = append(errs, fmt.Errorf("ask the member at %s: %w", a, err))
		if sent { // the token may be spent
			return nil, false, errors.Join(errs...)
		}
		putOff = putOff || errors.Is(err, errPutOff)
	}
	return nil, putOff, errors.Join(errs...)
}

func askToJoin(ctx context.Context, t *identity.Token, address string, request []byte,
	dial func(context.Context, string) (net.Conn, error)) (answer []byte, sent bool, err error) {
	dctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	raw, err := dial(dctx, address)
	if err != nil {
		return nil, false, err
	}
	defer raw.Close()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	cfg := identity.VerifyServerByFingerprint(t)
	cfg.NextProtos = []string{ProtoJoin}
	c := tls.Client(raw, cfg)
	c.SetDeadline(time.Now().Add(joinTimeout + joinReadTimeout))
	if err := c.HandshakeContext(dctx); err != nil {
		return nil, false, fmt.Errorf("TLS handshake: %w", err)
	}
	if _, err := c.Write(appendFrame(nil, kindRequest, 0, 0, "join", request)); err != nil {
		return nil, true, fmt.Errorf("send the request: %w", err)
	}
	r := bufio.NewReaderSize(c, readBuffer)
	f, _, err := readFrame(r, nil, maxJoinFrame)
	switch {
	case err != nil:
		return nil, true, fmt.Errorf("read the answer; whether the cluster has admitted the node is unknown: %w", err)
	case f.kind == kindReply:
		return append([]byte(nil), f.body...), true, nil
	case f.kind == kindBusy:
		return nil, false, errPutOff
	case f.kind == kindFailure:
		return nil, true, readRefusal(r, f, address, "join")
	}
	return nil, true, fmt.Errorf("%w: kind %d", errFrame, f.kind)
}
