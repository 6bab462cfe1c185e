//go:build !linux

package repodisk

import "io/fs"

// layerBelow knows no layers on this system.
func layerBelow(fs.FileInfo) (extent, bool) { return extent{}, false }
