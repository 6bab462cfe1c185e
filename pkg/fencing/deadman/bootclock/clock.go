// Package bootclock reads the clock that leases are measured with: the time since this machine booted, which never
// follows the wall clock. All processes on one machine read the same values. Values from different machines or boots
// are not comparable.
package bootclock
