//go:build !linux

package iostall

import "os"

// systemDirs are in rootvg, like the root directory, where no file should appear even for a moment.
var systemDirs = []string{"/tmp", "/var/tmp"}

func unnamedFile(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, ".holdfast-test-*")
	if err == nil {
		_ = os.Remove(f.Name())
	}
	return f, err
}

// On AIX only writes are tested. A path failover stops writes just as it stops reads.
func forget(*os.File)    {}
func readProgram(string) {}
