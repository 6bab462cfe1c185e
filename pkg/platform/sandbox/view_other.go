//go:build !linux

package sandbox

import "context"

// RunInView fails with ErrNone.
func RunInView(context.Context, Program) (Result, error) { return Result{}, ErrNone }
