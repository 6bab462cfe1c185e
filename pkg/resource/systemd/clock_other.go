//go:build !linux

package systemd

import "time"

func timeOf(time.Duration) time.Time { return time.Time{} }
