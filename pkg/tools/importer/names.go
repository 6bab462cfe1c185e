package importer

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// maxName leaves room for a number within the length that cluster.CheckName allows.
const maxName = 58

// Name returns our name for an object that the source calls name, and the same one when it is asked again. A name that
// is not allowed, or that is taken, is replaced, and the report says so. Nodes and groups share their names, so ask
// for the nodes first.
func (b *Builder) Name(class, name string) string {
	key := Object{class, name}
	if ours, known := b.names[key]; known {
		return ours
	}
	ours := b.NewName(class, name)
	b.names[key] = ours
	if ours != name {
		why := "another object has that name"
		if err := cluster.CheckName(name); err != nil {
			why = err.Error()
		}
		b.renamed = append(b.renamed, Finding{Element{Kind: "name", ID: name}, Changed, Object{class, ours}, why})
	}
	return ours
}

// NewName returns an unused name like wish, for an object that has no name in the source.
func (b *Builder) NewName(class, wish string) string {
	base := wish
	if cluster.CheckName(base) != nil {
		base = cmp.Or(strings.Trim(strings.Map(nameRune, wish), "_-."), class)
		base = base[:min(len(base), maxName)]
	}
	if class == classGroup {
		class = "node"
	}
	name, first := base, Object{class, base}
	for b.taken[Object{class, name}] > 0 {
		b.taken[first]++
		name = base[:min(len(base), maxName)] + "_" + strconv.Itoa(b.taken[first])
	}
	b.taken[Object{class, name}] = 1
	return name
}

func nameRune(r rune) rune {
	if r < 128 && cluster.CheckName("a"+string(r)) == nil {
		return r
	}
	return '_'
}
