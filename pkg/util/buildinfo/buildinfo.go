// Package buildinfo tells a program its version, whether make or the go command alone has built it.
package buildinfo

import "runtime/debug"

// Version returns linked, which make sets, or else the version of the module that the go command has recorded.
func Version(linked string) string {
	if linked != "" {
		return linked
	}
	if b, ok := debug.ReadBuildInfo(); ok && b.Main.Version != "" && b.Main.Version != "(devel)" {
		return b.Main.Version
	}
	return "unknown"
}

// Asked reports whether a program's arguments ask only for its version.
func Asked(args []string) bool {
	return len(args) == 1 && (args[0] == "--version" || args[0] == "-version")
}
