package main

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// A servicesScript makes cluster services follow the daemon, where the service manager only sends a signal, as AIX's
// SRC does. The empty one does nothing.
type servicesScript string

func (s servicesScript) run(ctx context.Context, action string, log *slog.Logger) {
	if s == "" {
		return
	}
	c := exec.CommandContext(ctx, string(s), action)
	c.Stdout, c.Stderr = os.Stderr, os.Stderr
	host.DropPriority(c)
	if err := c.Run(); err != nil && ctx.Err() == nil {
		log.Error("the services script has failed", "script", s, "action", action, "error", err)
	}
}

// untilStopped returns a context that ends at SIGINT, or when the script has handed the groups over after SIGTERM.
func (s servicesScript) untilStopped(log *slog.Logger) (context.Context, context.CancelFunc) {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT)
	term := make(chan os.Signal, 1)
	signal.Notify(term, syscall.SIGTERM)
	go func() {
		select {
		case <-term:
			s.run(ctx, "daemon-stop", log)
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(term)
		cancel()
	}
}
