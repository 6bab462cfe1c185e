package executor

import (
	"context"
	"errors"
)

// ErrUnusable is in a Watcher's result when the resource is there and of no use on this node: a file system that cannot be written any
// more. To start it again here would not help, another node may be able to use it.
var ErrUnusable = errors.New("it cannot be used on this node")

// An Alarm is an Executor whose system tells it that something of its kind may have changed. Each token means: look again. Several
// changes may make one token, and none is made of nothing for long. The channel is closed when the context ends.
type Alarm interface {
	Changes(ctx context.Context) (<-chan struct{}, error)
}

// A Witness is an Executor of resources that a stranger may take without asking the cluster. Others says who else has a resource that
// this node holds or could take; empty: nobody who answers.
type Witness interface {
	Others(ctx context.Context, r Resource) (string, error)
}
