package executor

import (
	"context"
	"errors"
)

// A Reloader can make a running application read its configuration again.
type Reloader interface {
	// Reload returns ErrNoReload if this application cannot.
	Reload(ctx context.Context, r Resource) error
}

// ErrNoReload means that nothing was tried.
var ErrNoReload = errors.New("it has no reload")
