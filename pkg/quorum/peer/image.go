package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// ProtoImage delivers a node's image to that node's rescue system, which has no certificate. After a single request,
// the image is streamed until the connection closes. The server checks the secret in the request.
const ProtoImage = "holdfast-image/1"

const (
	maxImages  = 4               // streams at once
	imageStall = 2 * time.Minute // for a side that neither sends nor takes anything
)

func (p *Peer) serveImage(c *tls.Conn) {
	defer closeNow(c)
	remote := c.RemoteAddr().String()
	f, err := p.readStranger(c)
	if err != nil || f.kind != kindRequest {
		return
	}
	c.SetDeadline(time.Time{})
	defer p.images.Add(-1)
	if p.images.Add(1) > maxImages || !p.joins.take(time.Now()) {
		c.SetWriteDeadline(time.Now().Add(imageStall))
		_, _ = c.Write(appendFrame(nil, kindBusy, 0, 0, "", ""))
		return
	}
	allowPauses(c)
	out := &patient{c: c}
	stop := context.AfterFunc(p.ctx, func() { closeNow(c) })
	defer stop()
	err = p.cfg.Image(p.ctx, remote, f.body, out)
	switch {
	case err != nil && !out.begun:
		p.log.Warn("an image was refused", "remote", remote, "error", err)
		c.SetWriteDeadline(time.Now().Add(imageStall))
		_, _ = c.Write(appendFrame(nil, kindFailure, 0, 0, "", err.Error()))
		sendCode(&writer{conn: c}, 0, err)
	case err != nil: // the missing TLS close tells the other side that the image is incomplete
		p.log.Warn("an image was sent only in part", "remote", remote, "error", err)
		return
	}
	c.CloseWrite()
	c.SetReadDeadline(time.Now().Add(imageStall)) // wait until the other side has read everything and closes; a reset would overtake the remaining data
	_, _ = io.Copy(io.Discard, c)
}

// readStranger reads the request of an unauthenticated caller, with the same connection and memory limits as for joins.
func (p *Peer) readStranger(c *tls.Conn) (frame, error) {
	defer p.joining.Add(-1)
	if p.joining.Add(1) > maxJoining {
		return frame{}, errPutOff
	}
	c.SetReadDeadline(time.Now().Add(joinReadTimeout))
	f, _, err := readFrame(bufio.NewReaderSize(c, readBuffer), nil, maxJoinFrame)
	return f, err
}

// A patient writer starts with the acceptance frame, and gives up only when there is no progress.
type patient struct {
	c     *tls.Conn
	begun bool
}

func (w *patient) Write(b []byte) (int, error) {
	w.c.SetWriteDeadline(time.Now().Add(imageStall))
	if !w.begun {
		w.begun = true
		if _, err := w.c.Write(appendFrame(nil, kindReply, 0, 0, "", "")); err != nil {
			return 0, err
		}
	}
	return w.c.Write(b)
}

// OpenImage asks the members at the token's addresses, one after another, for the image of the token's node. The reader
// returns io.EOF only if the whole image was sent. If dial is not nil, it is used instead of TCP.
func OpenImage(ctx context.Context, t *identity.Token, request []byte, dial func(context.Context, string) (net.Conn, error)) (io.ReadCloser, error) {
	if dial == nil {
		dial = dialTCP
	}
	errs := []error{errors.New("no member has sent the image")}
	for _, a := range t.Addresses {
		r, err := openImage(ctx, t, withPort(a), request, dial)
		if err == nil {
			return r, nil
		}
		errs = append(errs, fmt.Errorf("ask the member at %s: %w", a, err))
	}
	return nil, errors.Join(errs...)
}

func openImage(ctx context.Context, t *identity.Token, address string, request []byte, dial func(context.Context, string) (net.Conn, error)) (_ io.ReadCloser, err error) {
	dctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	raw, err := dial(dctx, address)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			raw.Close()
		}
	}()
	cfg := identity.VerifyServerByFingerprint(t)
	cfg.NextProtos = []string{ProtoImage}
	c := tls.Client(raw, cfg)
	if err := c.HandshakeContext(dctx); err != nil {
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	c.SetDeadline(time.Now().Add(imageStall))
	if _, err := c.Write(appendFrame(nil, kindRequest, 0, 0, "image", request)); err != nil {
		return nil, fmt.Errorf("send the request: %w", err)
	}
	r := bufio.NewReaderSize(c, readBuffer)
	f, _, err := readFrame(r, nil, maxJoinFrame)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the answer: %w", err)
	case f.kind == kindBusy:
		return nil, errPutOff
	case f.kind == kindFailure:
		return nil, readRefusal(r, f, address, "image")
	case f.kind != kindReply:
		return nil, fmt.Errorf("%w: kind %d", errFrame, f.kind)
	}
	allowPauses(c)
	return &imageReader{c: c, r: r}, nil
}

type imageReader struct {
	c *tls.Conn
	r *bufio.Reader
}

func (i *imageReader) Read(b []byte) (int, error) {
	i.c.SetReadDeadline(time.Now().Add(imageStall))
	return i.r.Read(b)
}

func (i *imageReader) Close() error { return i.c.Close() }
