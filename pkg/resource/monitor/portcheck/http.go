package portcheck

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

const (
	// maxAnswer bounds what is read of an answer, with its headers.
	maxAnswer = 256 << 10
	// bodyLimit is how long the body is read, only so that the server logs no broken connection.
	bodyLimit = 200 * time.Millisecond
)

// askURL sends one GET over the connection, and closes it. Any status from 200 to 399 is a success.
func askURL(ctx context.Context, tcp net.Conn, u endpoint.URL, shown string) Result {
	defer tcp.Close()
	defer context.AfterFunc(ctx, func() { tcp.Close() })()
	conn := tcp
	if u.TLS {
		// The certificate is not checked. It seldom names the address that is asked, and no restart or move renews it.
		secure := tls.Client(tcp, &tls.Config{ServerName: u.Host, InsecureSkipVerify: true}) //nolint:gosec // see above
		defer secure.Close()
		if err := secure.HandshakeContext(ctx); err != nil {
			return failed(ctx, shown, err, "did not complete a TLS handshake; if it has no TLS, use http://")
		}
		conn = secure
	}
	answer, err := exchange(conn, u)
	if err != nil {
		return failed(ctx, shown, err, "did not answer with HTTP")
	}
	_ = conn.SetDeadline(time.Now().Add(bodyLimit)) // the status has decided
	_, _ = io.Copy(io.Discard, answer.Body)
	status := strings.TrimSpace(strconv.Itoa(answer.StatusCode) + " " + http.StatusText(answer.StatusCode))
	r := result(Well, "%s answers %s", shown, status)
	switch r.status = answer.StatusCode; {
	case r.status < http.StatusOK || r.status >= http.StatusBadRequest:
		r.State = Wrong
	case r.status >= http.StatusMultipleChoices && !u.TLS:
		next, err := endpoint.ParseURL(answer.Header.Get("Location"))
		if err == nil && next.TLS && strings.EqualFold(next.Host, u.Host) && next.Target == u.Target {
			r.securePort = next.Port
		}
	}
	return r
}

// follow asks for the URL with https. Only silence or a server's error counts, because another machine may provide the
// TLS, and the server may want a client's certificate.
func follow(ctx context.Context, at netip.AddrPort, u endpoint.URL, shown string) (_ Result, from netip.AddrPort, counts bool) {
	conn, err := connect(ctx, at, false, false)
	if err != nil {
		return Result{}, from, false
	}
	u.TLS, u.Authority = true, strings.TrimSuffix(net.JoinHostPort(u.Host, strconv.Itoa(int(at.Port()))), ":443")
	from = conn.LocalAddr().(*net.TCPAddr).AddrPort()
	r := askURL(ctx, conn, u, shown+" redirects to https, which")
	return r, from, r.State == Silent || r.status >= http.StatusInternalServerError
}

// exchange sends the request, and reads the head of the final answer. The body ends with the connection.
func exchange(conn net.Conn, u endpoint.URL) (*http.Response, error) {
	request := "GET " + u.Target + " HTTP/1.1\r\nHost: " + u.Authority +
		"\r\nUser-Agent: holdfast\r\nAccept: */*\r\nConnection: close\r\n"
	if u.HasUser {
		request += "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(u.User+":"+u.Password)) + "\r\n"
	}
	if _, err := io.WriteString(conn, request+"\r\n"); err != nil {
		return nil, err
	}
	for in := bufio.NewReader(io.LimitReader(conn, maxAnswer)); ; {
		answer, err := http.ReadResponse(in, nil)
		if err != nil || answer.StatusCode >= http.StatusOK || answer.StatusCode == http.StatusSwitchingProtocols {
			return answer, err
		}
	}
}

// failed explains an exchange that did not end. It quotes no error, because those repeat what the server has sent.
func failed(ctx context.Context, shown string, err error, otherwise string) Result {
	switch {
	case ctx.Err() != nil:
		return result(Silent, "%s did not answer in time", shown)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET),
		errors.Is(err, syscall.EPIPE):
		return result(Wrong, "%s closed the connection without an answer", shown)
	}
	return result(Wrong, "%s %s", shown, otherwise)
}
