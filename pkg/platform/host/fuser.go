package host

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

// filesAtOnce keeps a command line of long paths below AIX's limit.
const filesAtOnce = 100

// FileUsers lists the processes that have one of these files open, run it, or have it as their directory. After an
// error, such as a file that has just gone, the list may be incomplete.
func FileUsers(ctx context.Context, files []string) (pids []int, err error) {
	for some := range slices.Chunk(files, filesAtOnce) {
		out, failed := ask(ctx, "fuser", append([]string{"-fx"}, some...)...) // all but the numbers goes to its error output
		if failed != nil {
			err = failed
		}
		for word := range strings.FieldsSeq(string(out)) {
			if pid, bad := strconv.Atoi(word); bad == nil {
				pids = append(pids, pid)
			}
		}
	}
	return pids, err
}
