//go:build !linux

package shipped

import (
	"context"
	"io"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
)

// For returns "", because this system has no shipped assistant.
func For(string, drift.Question) string { return "" }

// Main knows nothing on this system.
func Main(context.Context, string, io.Reader, io.Writer) int { return assistant.Unknown }

// HidesOptions reports whether the server of this assistant overwrites its command line.
func HidesOptions(string) bool { return false }
