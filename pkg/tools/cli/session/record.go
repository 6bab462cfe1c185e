package session

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Record logs the start of the call to clutils.log, if this user may write there, and returns a function that logs its
// end. An unwritable log never stops a command.
func (s *Session) Record() func(error) {
	path := filepath.Join(s.Env.LogDir, "log", "clutils.log")
	line := func(text string) {
		if err := appendLine(path, redact.Sentence(text)); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			s.Warn("could not record this call in clutils.log: %v", err)
		}
	}
	id := s.Trace
	if id == "" {
		id = strconv.Itoa(os.Getpid())
	}
	stamp := func() string { return time.Now().In(s.Env.Location).Format(time.RFC3339Nano) }
	call := console.Printable(s.masked())
	if s.Level == "error" {
		return func(err error) {
			if err != nil {
				line(fmt.Sprintf("%s [%s] %s: failed: clmgr %s: status %d\n", stamp(), id, UserName(), call, exit.StatusOf(err)))
			}
		}
	}
	line(fmt.Sprintf("%s [%s] %s: start: clmgr %s\n", stamp(), id, UserName(), call))
	return func(err error) {
		more := ""
		if slices.Contains([]string{"med", "high", "max"}, s.Level) {
			more = fmt.Sprintf(", %.3f s", time.Since(s.Began).Seconds())
			if err != nil && !errors.Is(err, exit.ErrSilent) {
				more += ": " + strings.ReplaceAll(console.Printable(err.Error()), "\n", " | ")
			}
		}
		line(fmt.Sprintf("%s [%s] %s: end: status %d%s\n", stamp(), id, UserName(), exit.StatusOf(err), more))
	}
}

// masked returns the command line without its secrets.
func (s *Session) masked() string {
	parts := append([]string(nil), s.Words...)
	for _, a := range s.Set {
		v := a.Value
		if cluster.Secret(a.Attribute) || slices.Contains([]string{"PARAMS", "PARAM", "ARGS"}, strings.ToUpper(a.Attribute)) {
			v = cluster.Hidden // ARGS come without their program, which says what its options mean
		} else if strings.EqualFold(a.Attribute, "URL") {
			v = endpoint.Masked(v)
		} else {
			v = cluster.MaskedValue(v)
		}
		parts = append(parts, a.Attribute+string(a.Op)+"="+v)
	}
	for _, k := range slices.Sorted(maps.Keys(s.Options)) {
		parts = append(parts, "-"+k+" "+s.Options[k])
	}
	return strings.ReplaceAll(strings.Join(parts, " "), "\n", " ")
}
