package preflight

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/verify/collect"
)

// processUsing names a process that has a file open below dir, or works there.
func processUsing(dir string) string {
	processes, _ := filepath.Glob("/proc/[0-9]*") // fails only for a bad pattern
	for _, p := range processes {
		links, _ := filepath.Glob(p + "/fd/*")
		if collect.FileAt(p).UID != 0 { // root's is probably the administrator's shell
			links = append(links, p+"/cwd")
		}
		for _, link := range links {
			if target, err := os.Readlink(link); err == nil && strings.HasPrefix(target+"/", dir+"/") {
				name, _ := os.ReadFile(p + "/comm") // the pid is enough
				return fmt.Sprintf("%s (pid %s)", strings.TrimSpace(string(name)), filepath.Base(p))
			}
		}
	}
	return ""
}
