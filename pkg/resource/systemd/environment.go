package systemd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var (
	_ executor.Environment = (*Units)(nil)

	usedVariable = regexp.MustCompile(`\$\{?([A-Za-z_]\w*)`)
	// Older units of MariaDB pass a value from one command to the next in this way.
	passedVariable = regexp.MustCompile(`set-environment +([A-Za-z_]\w*)`)
)

// variables returns those that the commands of a start use, and do not set themselves.
func (u *unit) variables() (names []string) {
	for _, m := range usedVariable.FindAllStringSubmatch(u.commands, -1) {
		names = append(names, m[1])
	}
	for _, m := range passedVariable.FindAllStringSubmatch(u.commands, -1) {
		names = slices.DeleteFunc(names, func(name string) bool { return name == m[1] })
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Environment implements executor.Environment. Only some versions of systemd quote a value, so the quotes are left out.
func (x *Units) Environment(ctx context.Context) (map[string]string, error) {
	c := x.command(surveyScope, "show-environment", askTimeout, nil)
	c.Unrecorded = true
	o := x.runQuery(ctx, c)
	if o.Err != nil {
		return nil, fmt.Errorf("query systemd for its environment: %w", o.Err)
	}
	values := map[string]string{}
	for line := range strings.SplitSeq(o.Output, "\n") {
		if name, value, ok := strings.Cut(line, "="); ok {
			if quoted, is := strings.CutPrefix(value, "$'"); is {
				value = strings.TrimSuffix(quoted, "'")
			}
			values[name] = value
		}
	}
	return values, nil
}
