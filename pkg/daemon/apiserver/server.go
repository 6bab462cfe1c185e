package apiserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Defaults of a Config.
const (
	DefaultMaxConns     = 2048             // per listener; one caller gets a quarter
	DefaultWriteTimeout = 60 * time.Second // for one write in the backend
	readHeaderTimeout   = 5 * time.Second
	bodyTimeout         = 15 * time.Second // for a caller to send its request's body
	answerTimeout       = 30 * time.Second // for a caller to take its answer
	idleTimeout         = 2 * time.Minute
	maxHeader           = 16 << 10
	metricsPause        = time.Second // between tries to listen
)

// A Config says what to serve. Backend and Log are required.
type Config struct {
	Backend Backend
	Log     *slog.Logger
	// Metrics serves the metrics call. If it is nil, there are no metrics.
	Metrics http.Handler
	// Audit receives one record for each attempted write. It defaults to Log.
	Audit *slog.Logger
	// Access gives local callers their roles.
	Access Access
	// Client returns the identity and role of a TLS peer whose certificate the handshake has checked; from is its
	// address. An error refuses the call. It is called for each call, so that revoking a role takes effect immediately.
	// If it is nil, all clients are refused.
	Client func(cs tls.ConnectionState, from string) (api.Caller, error)
	// Login looks up the person with that secret, on whose behalf a shared console calls. It too is consulted on each
	// call. If it is nil, all logins are refused.
	Login func(secret, from string) (name string, role api.Role, groups []string, ok bool)
	// MaxConns limits the connections of each listener. 0 means DefaultMaxConns.
	MaxConns int
	// WriteTimeout limits how long a write may take in the backend. 0 means DefaultWriteTimeout. On timeout, the
	// backend answers that the outcome is unknown or that nothing was done.
	WriteTimeout time.Duration
}

// A Server serves one backend on any number of listeners.
type Server struct {
	cfg    Config
	routes []route
	audit  *recorder
	body   time.Duration
	// patience is how long a stream's client may go without reading; beat is the keep-alive interval.
	patience, beat time.Duration
	watched        [2]watched // for administrators, and for all others
	screens        screens
	turnstile      *turnstile
	slow           seldom // a caller whose streams are closed

	mu      sync.Mutex
	closed  bool
	servers []*http.Server
	stop    context.CancelCauseFunc
	base    context.Context
}

// ErrClosed is the context cause for calls that are cancelled because the server is stopping, rather than because their
// caller has gone.
var ErrClosed = errors.New("the daemon is stopping")

// New creates a server. It starts nothing.
func New(cfg Config) (*Server, error) {
	if cfg.Backend == nil || cfg.Log == nil {
		return nil, errors.New("make the server: a backend and a logger are required")
	}
	if cfg.Client == nil {
		cfg.Client = func(tls.ConnectionState, string) (api.Caller, error) {
			return api.Caller{}, errors.New("clients are not accepted here")
		}
	}
	if cfg.MaxConns <= 0 {
		cfg.MaxConns = DefaultMaxConns
	}
	if cfg.WriteTimeout <= 0 {
		cfg.WriteTimeout = DefaultWriteTimeout
	}
	if cfg.Metrics == nil {
		cfg.Metrics = http.NotFoundHandler()
	}
	if cfg.Audit == nil {
		cfg.Audit = cfg.Log
	}
	routes, err := routesOf(cfg.Backend)
	if err != nil {
		return nil, err
	}
	base, stop := context.WithCancelCause(context.Background())
	return &Server{cfg: cfg, routes: routes, audit: &recorder{log: cfg.Audit, refused: map[string]*refusals{}}, turnstile: newTurnstile(), body: bodyTimeout, patience: streamPatience, beat: streamBeat, base: base, stop: stop}, nil
}

// ServeLocal serves the unix socket until Close, and then returns nil. Callers are identified by their peer
// credentials.
func (s *Server) ServeLocal(l net.Listener) error {
	return s.serve(l, s.handler(s.localCaller), func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, c)
	})
}

// ServeClients serves clients over TLS until Close. The listener must yield *tls.Conn connections whose handshake has
// verified a client certificate.
func (s *Server) ServeClients(l net.Listener) error {
	return s.serve(l, s.handler(s.clientCaller), nil)
}

// ServeMetrics serves handler at /metrics, and nothing else, on a plain listener until Close.
func (s *Server) ServeMetrics(l net.Listener, handler http.Handler) error {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", s.cfg.Access.forViewers(handler))
	return s.serve(l, mux, nil)
}

// ServeMetricsAt serves handler at /metrics on a TCP address until Close. If the address is in use, it logs a warning
// and retries until it is free, because the cluster needs the daemon but can do without its metrics.
func (s *Server) ServeMetricsAt(address string, handler http.Handler) error {
	for warned := false; ; {
		l, err := net.Listen("tcp", address)
		if err == nil {
			if warned {
				s.cfg.Log.Info("metrics are served now", "address", address)
			}
			return s.ServeMetrics(l, handler)
		}
		if !warned {
			s.cfg.Log.Warn("cannot serve metrics; trying again each second. Free the port, or set another address (metrics: in the node file)",
				"address", address, "error", err)
			warned = true
		}
		select {
		case <-time.After(metricsPause):
		case <-s.base.Done():
			return nil
		}
	}
}

// Close stops all listeners immediately. Long polls return, and the contexts of writes in the backend are cancelled. It
// is safe to call twice.
func (s *Server) Close() {
	defer s.audit.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.stop(ErrClosed)
	for _, h := range s.servers {
		_ = h.Close() // a close error is of no use at this point
	}
	s.servers = nil
}

func (s *Server) serve(l net.Listener, h http.Handler, conn func(context.Context, net.Conn) context.Context) error {
	// ReadTimeout limits the sending of a request, not the wait after it, because the HTTP server clears the deadline
	// once it has the body (a test checks this). There is no WriteTimeout, which would count from the start of the
	// request; each answer has its own deadline.
	srv := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       s.body,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		ErrorLog:          slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
		BaseContext:       func(net.Listener) context.Context { return s.base },
		ConnContext:       conn,
		ConnState:         newGate(s.cfg.MaxConns, s.cfg.Access).state,
	}
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		_ = l.Close()
		return nil
	}
	s.servers = append(s.servers, srv)
	s.mu.Unlock()
	err := srv.Serve(l)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve on %v: %w", l.Addr(), err)
}

type connKey struct{}

// localCaller returns the caller on a unix socket.
func (s *Server) localCaller(r *http.Request) (api.Caller, error) {
	c, ok := r.Context().Value(connKey{}).(net.Conn)
	if !ok {
		return api.Caller{}, errors.New("unknown connection")
	}
	return s.cfg.Access.caller(c)
}

// clientCaller returns the caller on a TLS listener.
func (s *Server) clientCaller(r *http.Request) (api.Caller, error) {
	if r.TLS == nil || !r.TLS.HandshakeComplete || len(r.TLS.PeerCertificates) == 0 {
		return api.Caller{}, errors.New("the connection has no verified client certificate")
	}
	who, err := s.cfg.Client(*r.TLS, r.RemoteAddr)
	if err != nil {
		return api.Caller{}, err
	}
	who.UID, who.Command, who.Node = -1, false, "" // not a local user, and only those may run arbitrary commands
	who.Certificate, who.From = r.TLS.PeerCertificates[0].Subject.String(), r.RemoteAddr
	return who, nil
}
