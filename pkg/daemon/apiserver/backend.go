package apiserver

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Backend implements the calls that the server serves. It must be safe for concurrent use. An *api.Error is passed on
// unchanged; any other error becomes api.CodeInternal with its text. A context is cancelled when the caller disconnects
// or the server stops.
type Backend interface {
	// Answers returns a function for each call in api.Calls, except those that the server answers using the methods
	// below. The server has already checked the caller's permission. The caller owns the results; the backend does not
	// change them afterwards. They include arguments, parameters and the output of programs, which the server hides
	// from everyone but administrators.
	//
	// A write returns when the change is committed and applied on this node, is refused (stated in the reply), or is
	// not possible (an error). Repeating an ID makes no second change and returns the first reply. A write whose
	// context is done after it was handed to the log returns api.CodeUncertain.
	Answers() []api.Answer

	// Status returns this node's view of the cluster, including how old that view is. Until a cluster exists, its state
	// is api.ClusterNotConfigured.
	Status() api.Status
	// Version returns the version that Status would have now, and the run of the daemon that the version belongs to. It
	// is cheap.
	Version() (instance string, version uint64)
	// Wait blocks until the status version differs from since or the context is done, and returns the current version.
	Wait(ctx context.Context, since uint64) uint64
	// Confirm returns once this node's next answers will include everything acknowledged on any node before the call.
	// It fails with api.CodeUnavailable if there is no quorum. Without Confirm, an answer may be as old as the status
	// says.
	Confirm(ctx context.Context) error
	// Events lists up to limit events with an ID above since, oldest first. If since is 0 and there is a limit, it
	// lists the newest events.
	Events(since uint64, limit int) (api.EventList, error)
	// Definitions returns the active and the staged definition, as far as there are any. They never change, and it is
	// cheap.
	Definitions() []*cluster.Definition
	// AccessNews returns the information about the cluster that clients currently need, and its version. It must not
	// block.
	AccessNews() (news api.AccessNews, version string, err error)
}
