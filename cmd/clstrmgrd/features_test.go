package main

import (
	"log/slog"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/agent"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/server"
)

// A daemon does not start if its server lacks a handler for a call.
func TestEveryCallHasHandler(t *testing.T) {
	node := &config.Node{Name: "n1", StateDir: t.TempDir(), RunDir: t.TempDir(), LogDir: t.TempDir()}
	a, err := agent.New(agent.Options{Node: node, BootID: "boot", Features: features})
	if err != nil {
		t.Fatal(err)
	}
	s, err := server.New(server.Config{Backend: a, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	s.Close()
}
