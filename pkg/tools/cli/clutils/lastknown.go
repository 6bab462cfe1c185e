package clutils

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// The tools that show the definition work even if the daemon is down or has no leader, because scripts that start an
// application by hand in an emergency ask them for addresses, disks and nodes. They then show the definition that this
// node last applied, and its age. The daemon keeps it next to its state for a break-glass start. Only root can read it.

// A LastKnown is the displayed part of last-known.json. Package daemon writes the file and documents the rest.
type LastKnown struct {
	Format     int                 `json:"format"`
	Written    time.Time           `json:"written"`
	Version    uint64              `json:"definition_version"`
	Definition *cluster.Definition `json:"definition"`
}

const lastKnownFormat = 1

func readLastKnown(stateDir string) (*LastKnown, error) {
	path := filepath.Join(stateDir, "last-known.json")
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	k := &LastKnown{}
	if err := json.Unmarshal(b, k); err != nil {
		return nil, fmt.Errorf("could not read %s: %w", path, err)
	}
	if k.Format != lastKnownFormat || k.Definition == nil {
		return nil, fmt.Errorf("%s has the format %d; this clmgr knows %d", path, k.Format, lastKnownFormat)
	}
	return k, nil
}

// WithoutDaemon falls back to the last known definition if err shows that this node's daemon is not running. On failure
// it returns err, extended with the reason why the definition is unavailable.
func (t *ToolCall) WithoutDaemon(err error, nodeFile string) error {
	away, ok := errors.AsType[*client.UnreachableError](err)
	if !ok || errors.Is(err, fs.ErrPermission) {
		return err
	}
	return t.takeLastKnown(err, nodeFile, away.Socket, "the cluster manager does not run on this node")
}

// WithoutLeader asks the daemon for the definition. A daemon that has not heard from a leader since it started has
// none; the last known one is used then.
func (t *ToolCall) WithoutLeader(ctx context.Context, nodeFile string) error {
	_, err := t.definitionOf(ctx)
	if err == nil || api.CodeOf(err) != api.CodeUnavailable {
		return err
	}
	socket := cmp.Or(t.Env.Getenv(api.SocketEnv), client.Socket())
	return t.takeLastKnown(err, nodeFile, socket, "this node has not heard from the cluster's leader since its cluster manager started")
}

// takeLastKnown uses the stored definition because the daemon at socket did not provide one; why gives the reason.
func (t *ToolCall) takeLastKnown(err error, nodeFile, socket, why string) error {
	if t.Client.OverNetwork() {
		return err
	}
	node, wrong := config.LoadNode(nodeFile)
	if wrong != nil {
		return fmt.Errorf("%w\nclmgr could not find out where this node stores its definition: %w", err, wrong)
	}
	if !samePlace(filepath.Dir(socket), node.RunDir) {
		return err // another daemon was asked, which may belong to another cluster
	}
	k, missing := readLastKnown(node.StateDir)
	switch {
	case errors.Is(missing, fs.ErrPermission):
		return fmt.Errorf("%w\nTo see the last known definition of this node, run %s as root", err, t.Name)
	case errors.Is(missing, fs.ErrNotExist):
		return fmt.Errorf("%w\nThis node has no stored definition either, because it does not belong to a cluster", err)
	case missing != nil:
		return fmt.Errorf("%w\nThe last known definition of this node cannot be shown: %w", err, missing)
	}
	t.Def = k.Definition
	t.Warn("%s. This is the definition that the node stored at %s, %s ago (version %d). It may have changed since then",
		why, k.Written.In(t.Env.Location).Format(time.DateTime), age(time.Since(k.Written)), k.Version)
	return nil
}

// samePlace reports whether two paths lead to one directory: /var/run is often a link to /run.
func samePlace(a, b string) bool {
	if a == b {
		return true
	}
	x, err := os.Stat(a)
	if err != nil {
		return false
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}

// age formats an elapsed time in its two largest significant units.
func age(d time.Duration) string {
	d = max(0, d)
	day := 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	case d >= time.Hour:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	case d >= time.Minute:
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", d/time.Second)
}
