package pgserver

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// loaderComplaint matches what the GNU loader misses: a library, a version of one, or the sense in a file.
var loaderComplaint = regexp.MustCompile(`(?m)^\s*(\S+) => not found|(\S+): version \x60(\S+)' not found|object '(\S+)' from LD_PRELOAD cannot|` +
	`error while loading shared libraries: (\S+):`)

// tryLibraries asks the system's loader what the server's program would lack with those libraries. In that mode the
// loader lists the files and exits, as for ldd, so no code of theirs runs, and the running server takes no part.
func (s Server) tryLibraries(ctx context.Context, paths []string) (lacks []Lack, _ error) {
	if paths = slices.DeleteFunc(paths, func(p string) bool { return strings.ContainsAny(p, " :$") }); len(paths) == 0 {
		return nil, nil
	}
	o := s.outcome(ctx, executor.Command{Op: "libraries", Path: "/usr/bin/env", Timeout: queryLimit, Unrecorded: true, OutputLimit: maxFileSize,
		Args: []string{"LD_TRACE_LOADED_OBJECTS=1", "LD_PRELOAD=" + strings.Join(paths, ":"), filepath.Join(s.Bin, "postgres"), "--version"}})
	if o.Err != nil && o.Exit <= 0 {
		return nil, o.Err
	}
	for _, m := range loaderComplaint.FindAllStringSubmatch(o.Output, -1) {
		lack := Lack{"library", m[1] + m[2] + m[4] + m[5]}
		if m[3] != "" {
			lack.Name += " in the version " + m[3]
		} else if m[1] == "" {
			lack.Kind = "intact library"
		}
		if !slices.Contains(lacks, lack) {
			lacks = append(lacks, lack)
		}
	}
	return lacks, nil
}
