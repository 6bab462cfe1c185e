package preflight

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

// processUsing names a process that has a file open below dir, or works there.
func processUsing(dir string) string {
	pids, _ := proc.System.PIDs() // without a table, no process can be named
	for _, pid := range pids {
		links, _ := filepath.Glob(proc.System.Path(pid, "fd/*"))
		if collect.FileAt(proc.System.Path(pid, "")).UID != 0 { // root's is probably the administrator's shell
			links = append(links, proc.System.Path(pid, "cwd"))
		}
		for _, link := range links {
			if target, err := os.Readlink(link); err == nil && strings.HasPrefix(target+"/", dir+"/") {
				return fmt.Sprintf("%s (pid %d)", proc.System.Command(pid), pid)
			}
		}
	}
	return ""
}
