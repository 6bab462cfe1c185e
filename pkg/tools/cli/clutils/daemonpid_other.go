//go:build !linux

package clutils

// daemonPID returns "" here; AIX's own lssrc reports the PID.
func (t *ToolCall) daemonPID() string { return "" }
