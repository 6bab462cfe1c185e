// Package unset handles fields whose zero value means that nobody has set them.
package unset

import (
	"time"
)

// Default gives the field a value unless it has one. It does not write otherwise, because others may be reading.
func Default[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// TimeOrNil returns nil for the zero time, so that JSON leaves it out.
func TimeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
