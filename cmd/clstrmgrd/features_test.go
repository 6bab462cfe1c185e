package main

import (
	"log/slog"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// A daemon does not start if its server lacks a handler for a call.
func TestEveryCallHasHandler(t *testing.T) {
	node := &config.Node{Name: "n1", StateDir: t.TempDir(), RunDir: t.TempDir(), LogDir: t.TempDir()}
	a, err := daemon.New(daemon.Options{Node: node, BootID: "boot", Features: features})
	if err != nil {
		t.Fatal(err)
	}
	s, err := apiserver.New(apiserver.Config{Backend: a, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	s.Close()
}
