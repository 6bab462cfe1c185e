// Package server is the daemon's front door: HTTP with JSON on a local unix socket, whose callers are known by the
// kernel's word, and over TLS for clients that are no nodes, whose callers are known by their certificates.
//
// It finds out who asks, checks the role, bounds what it reads, writes one audit line for each attempted write, and
// hands the call to a Backend. It decides nothing about the cluster, keeps no state of it, and forwards nothing: a
// backend that is not on the leader passes a write on by itself. It promises that no caller without the needed role
// reaches the backend, and that nothing a caller sends can name another caller.
package server

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Backend implements the calls that the server serves. It must be safe for concurrent use. An *api.Error is passed on
// unchanged; any other error becomes api.CodeInternal with its text. A context is cancelled when the caller disconnects
// or the server stops.
type Backend interface {
	// Answers has a function for each call of api.Calls but those that the server answers from the methods below. The
	// server has checked the caller's right to ask. Answers are the caller's: the backend does not change them
	// afterwards. Secrets of a definition are in them; the server masks those for all but administrators.
	//
	// A write returns when the change is committed and applied here, or refused (in the reply), or not possible (an
	// error). The same id twice is one change, with the first reply. A write whose context ended after it was handed to
	// the log returns api.CodeUncertain.
	Answers() []api.Answer

	// Status is this node's knowledge of the cluster, and says how old it is. Before there is a cluster it has the
	// state api.ClusterNotConfigured.
	Status() api.Status
	// Version is the version that Status would have now, and the run of the daemon that it counts in. It is cheap.
	Version() (instance string, version uint64)
	// Wait returns when the status has another version than since, or when the context ends; the version then current.
	Wait(ctx context.Context, since uint64) uint64
	// Confirm returns once this node's next answers will include everything acknowledged on any node before the call.
	// It fails with api.CodeUnavailable if there is no quorum. Without Confirm, an answer may be as old as the status
	// says.
	Confirm(ctx context.Context) error
	// Events lists up to limit events with an id above since, oldest first. since = 0 with a limit lists the newest
	// ones.
	Events(since uint64, limit int) (api.EventList, error)
	// AccessNews is what clients should know of the cluster now, and its version. It must not block.
	AccessNews() (news api.AccessNews, version string, err error)
}
