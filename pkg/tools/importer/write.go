package importer

import (
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// maxComments limits the elements that are named above one entry. The report has them all.
const maxComments = 6

// write returns the cluster file, with a comment above each entry that says where it came from.
func (b *Builder) write(r *Result) string {
	origins, remarks := map[Object][]string{}, map[Object][]string{}
	for _, f := range r.Findings {
		if f.Within == "" {
			origins[f.Into] = append(origins[f.Into], f.Element.String())
		}
	}
	for _, blank := range r.Blanks {
		remarks[blank.Object] = append(remarks[blank.Object], "Fill in "+blank.What+".")
	}
	for _, s := range b.helpers {
		remarks[s.helper] = append(remarks[s.helper], clean(s.helper.Name+" "+s.purpose+"."))
	}
	file := config.EncodeDraft(b.Def, func(key string, index int) []string {
		o := objectAt(b.Def, key, index)
		var lines []string
		for i, origin := range origins[o] {
			if i == maxComments {
				lines = append(lines, fmt.Sprintf("and from %d more; see the report", len(origins[o])-i))
				break
			}
			lines = append(lines, "from "+origin)
		}
		delete(origins, o) // The cluster has two places: its name and its settings.
		return append(lines, remarks[o]...)
	})
	return header(r) + string(file)
}

func header(r *Result) string {
	lines := []string{"Imported from " + r.Source + " by clmgr import. Its report says what was changed."}
	if !r.Complete {
		lines = append(lines, "INCOMPLETE: parts of the source were refused, and are not in this file.")
	}
	if len(r.Blanks) > 0 {
		lines = append(lines, "Replace each marked place with the real value. Until then the file can be simulated, but not applied.")
	}
	return "# " + strings.Join(lines, "\n# ") + "\n\n"
}
