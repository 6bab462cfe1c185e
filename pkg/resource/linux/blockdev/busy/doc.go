// Package busy finds what keeps a mount busy on Linux: processes, loop devices and swap files.
package busy
