package executor

import (
	"cmp"
	"context"
	"fmt"
)

// An Identifier is an Executor of resources whose data has an identity, such as a UUID. Its Start calls SameData before
// it writes anything.
type Identifier interface {
	// Identify returns the identity of the data that this node has acquired, and never goes by the name alone. It
	// returns "" if the resource is not here, or if the identity is unknown.
	Identify(ctx context.Context, r Resource) string
}

// Expected is the data that a start must find.
type Expected struct {
	ID string
	// Accept is the command that accepts other data.
	Accept string
}

type expectedKey struct{}

// WithExpected passes the data that last served to the start of one resource.
func WithExpected(ctx context.Context, e Expected) context.Context {
	return context.WithValue(ctx, expectedKey{}, e)
}

// An OtherDataError refuses a start on data that did not serve last.
type OtherDataError struct {
	Place, Found string
	Expected
}

func (e *OtherDataError) Error() string {
	return fmt.Sprintf("%s has %s, not the data that last served. To accept: %s", e.Place, cmp.Or(e.Found, "no UUID"), e.Accept)
}

// SameData returns an OtherDataError if the start has found other data at a place than it must. It calls read only if
// something is expected. An identity that cannot be read refuses nothing, because that is no fact about the data.
func SameData(ctx context.Context, place string, read func() (id string, err error)) error {
	want, _ := ctx.Value(expectedKey{}).(Expected)
	if want.ID == "" {
		return nil
	}
	if found, err := read(); err == nil && found != want.ID {
		return &OtherDataError{Place: place, Found: found, Expected: want}
	}
	return ctx.Err()
}
