//go:build !linux

package fileattr

import "os"

var programs = aixPrograms{"/usr/bin", "/usr/sbin"}

// ListAt returns nil, because only a program can read the access lists of AIX.
func ListAt(string) *List { return nil }

func readMore(f *os.File, a *Attributes) error  { return programs.read(f, a) }
func applyMore(f *os.File, a *Attributes) error { return programs.apply(f, a) }
