package webconsole

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A Cluster is a cluster that the console shows.
type Cluster struct {
	Name   string // used until the cluster reports its own
	Client *client.Client
}

// A Config says what to show, and where.
type Config struct {
	Clusters []Cluster
	Port     int            // on this machine's loopback address; 0: a free one
	Location *time.Location // of the times shown, until a browser has told its own zone
	// Address is called with the address of the pages. Each address opens them in one browser; once it is used, Address
	// is called with the next one.
	Address func(url string, next bool)
	// Track evaluates each status that arrives after an operation was accepted. If it is nil, operations are not
	// followed.
	Track func(r api.Request, before *api.Status, reply api.Reply) func(*api.Status) Progress
	// Env is that of the commands which change the definition. A shared console has none, and so has no forms.
	Env *session.Env

	patience time.Duration // silentAfter, or more in a test
}

// Run serves the pages until the context ends.
func Run(ctx context.Context, cfg Config) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(cfg.Port)))
	if err != nil {
		return fmt.Errorf("cannot serve the console on port %d: %w", cfg.Port, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := newConsole(ctx, cfg)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer c.dispatcher.end()
	defer cancel()
	for i := range cfg.Clusters {
		wg.Go(func() { c.follow(ctx, i) })
	}
	g := newGate("http://"+l.Addr().String(), cfg.Address, c.handler())
	g.announce(false)
	return servePages(ctx, l, g)
}

// servePages answers browsers until the context ends.
func servePages(ctx context.Context, l net.Listener, h http.Handler) error {
	s := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 15 * time.Second,
		WriteTimeout: time.Minute, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
		BaseContext: func(net.Listener) context.Context { return ctx }}
	stop := context.AfterFunc(ctx, func() { _ = s.Close() }) // pages that are open have nothing to lose
	defer stop()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the console: %w", err)
	}
	return nil
}
