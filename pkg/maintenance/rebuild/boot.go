package rebuild

import (
	"slices"
	"strings"
)

// BootFiles are the paths in a rescue ISO that a boot over the network needs.
type BootFiles struct{ Kernel, Initrd, Menu string }

// FindBootFiles picks the boot files from the output of xorriso -find, which has one quoted path per line. ReaR names
// the RAM disk after its compression. An ISO for Power has no such files, and an ISO without isolinux's menu has no
// Menu.
func FindBootFiles(listing string) (files BootFiles, ok bool) {
	for line := range strings.Lines(listing) {
		file := strings.Trim(line, "' \r\n")
		switch name, inside := strings.CutPrefix(file, "/isolinux/"); {
		case !inside:
		case name == "kernel":
			files.Kernel = file
		case name == "isolinux.cfg":
			files.Menu = file
		case slices.Contains([]string{".cgz", ".xz", ".lz4", ".zst", ".img"}, strings.TrimPrefix(name, "initrd")):
			files.Initrd = file
		}
	}
	return files, files.Kernel != "" && files.Initrd != ""
}
