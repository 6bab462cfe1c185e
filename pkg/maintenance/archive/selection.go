package archive

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// A selection is the set of requested files. Listing, checks and extraction all use it.
type selection struct {
	exact    []string // with everything below them
	patterns []string
}

func rooted(name string) string { return path.Clean("/" + name) }

// below reports whether a rooted name is dir or is inside it.
func below(name, dir string) bool {
	rest, ok := strings.CutPrefix(name, dir)
	return ok && (rest == "" || rest[0] == '/' || dir == "/")
}

// choose rejects a name that matches nothing. A name that exists in the image is not treated as a pattern, so /a[1]
// never replaces /a1.
func choose(c *catalogue, only []string) (selection, error) {
	if len(only) == 0 {
		return selection{exact: []string{"/"}}, nil
	}
	exact, matched, hint := make([]bool, len(only)), make([]bool, len(only)), ""
	asked := make([]string, len(only))
	for i := range only {
		asked[i] = rooted(only[i])
	}
	err := c.each(func(_ int, e *listing.Entry) error {
		name := rooted(e.Name)
		for i, p := range asked {
			exact[i] = exact[i] || below(name, p)
			matched[i] = matched[i] || backup.IsPattern(p) && backup.Covers(p, name)
			if e.Kind == listing.Symlink && name != p && below(p, name) {
				hint = fmt.Sprintf("; %s is a symbolic link to %s there", name, e.Link)
			}
		}
		return nil
	})
	var s selection
	var missing []string
	for i, p := range asked {
		switch {
		case exact[i]:
			s.exact = append(s.exact, p)
		case matched[i]:
			s.patterns = append(s.patterns, p)
		default:
			missing = append(missing, only[i])
		}
	}
	if err == nil && len(missing) > 0 {
		err = fmt.Errorf("%w: %s%s", ErrNoMatch, strings.Join(missing, ", "), hint)
	}
	return s, err
}

func (s selection) has(name string) bool {
	name = rooted(name)
	return slices.ContainsFunc(s.exact, func(p string) bool { return below(name, p) }) ||
		slices.ContainsFunc(s.patterns, func(p string) bool { return backup.Covers(p, name) })
}
