package executor

import (
	"context"
	"errors"
)

// ErrUnusable is in a Watcher's result if the resource is present but unusable on this node, such as a file system that
// is no longer writable. Restarting it here would not help, but another node may be able to use it.
var ErrUnusable = errors.New("it cannot be used on this node")

// An Alarm is an Executor that the system notifies when a resource of its kind may have changed. Each value on the
// channel means "probe again". Several changes may be coalesced into one, and spurious values do not continue for long.
// The channel is closed when the context is done.
type Alarm interface {
	Changes(ctx context.Context) (<-chan struct{}, error)
}

// A Witness is an Executor of resources that a foreign host can take without asking the cluster. Others returns who
// else has a resource that this node holds or could take, or "" if nobody answers.
type Witness interface {
	Others(ctx context.Context, r Resource) (string, error)
}
