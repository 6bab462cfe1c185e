// Package blockdev knows a block device of Linux by what it is, whatever it is called now.
package blockdev
