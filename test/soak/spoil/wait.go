//go:build linux

package main

import (
	"context"
	"time"
)

// pause waits for d, and reports whether the run goes on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// within tests a condition once a second, and reports whether it became true in time.
func within(ctx context.Context, limit time.Duration, condition func() bool) bool {
	for end := time.Now().Add(limit); ctx.Err() == nil; pause(ctx, time.Second) {
		if condition() {
			return true
		}
		if time.Now().After(end) {
			break
		}
	}
	return false
}

// send reports whether the value was sent before the run ended.
func send[T any](ctx context.Context, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-ctx.Done():
		return false
	}
}

// receive returns false if the channel is closed or the run has ended.
func receive[T any](ctx context.Context, from <-chan T) (value T, ok bool) {
	select {
	case value, ok = <-from:
	case <-ctx.Done():
	}
	return value, ok && ctx.Err() == nil
}
