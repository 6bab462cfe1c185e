package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A typed is what came of a command line.
type typed struct {
	status      int
	out, errors string
}

// clmgr runs the real command against the real server of a daemon, in fake time. Its user answers each question with yes.
func (r *rig) clmgr(ctx context.Context, a *daemon.Agent, args ...string) typed {
	s, err := apiserver.New(apiserver.Config{Backend: a, Log: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
		Client: func(tls.ConnectionState, string) (api.Caller, error) {
			return api.Caller{User: "root", Role: api.RoleAdmin}, nil
		}})
	if err != nil {
		return typed{status: -1, errors: err.Error()}
	}
	defer s.Close()
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	go func() { _ = s.ServeClients(l) }() // the command reports a server that does not answer
	var out, errs strings.Builder
	status := cli.Main(ctx, session.Env{Name: "clmgr", Stdin: strings.NewReader(""), Stdout: &out, Stderr: &errs, Location: time.UTC, Dial: l.dial,
		Getenv: func(string) string { return "" }, LogDir: r.machines[r.names[0]].dir, Confirm: func(string) bool { return true }}, args)
	return typed{status, out.String(), errs.String()}
}

// A pipeListener stands in for the socket, which would stop fake time.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) dial(ctx context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- certified{far}:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// certified is a connection whose client counts as checked.
type certified struct{ net.Conn }

func (certified) ConnectionState() tls.ConnectionState {
	return tls.ConnectionState{HandshakeComplete: true, PeerCertificates: []*x509.Certificate{{}}}
}
