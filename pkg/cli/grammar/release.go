package grammar

import "slices"

// A Release says when a word was added. An abbreviation means the oldest word that it fits, so new words never change
// what a script does: "res" stays "resume", although "restart" and "restore" came later.
type Release int

const (
	Release1 Release = iota
	Release2
	Release3
	Release4
	Release5
	Release6
	Release7 // not released yet, so new words belong here

	NewestRelease = Release7
)

// laterClasses are the classes of the definition that Release1 did not have.
var laterClasses = map[string]Release{"store": Release2, "backup": Release2, "condition": Release3,
	"mirrored_disk": Release3, "site": Release5}

// oldest keeps the candidates of the earliest release among them.
func oldest[T any](candidates []T, since func(T) Release) []T {
	first := NewestRelease
	for _, c := range candidates {
		first = min(first, since(c))
	}
	return slices.DeleteFunc(slices.Clone(candidates), func(c T) bool { return since(c) > first })
}

// classSince returns the release since which the action takes the class.
func (a *Action) classSince(class string) Release {
	if a.AnyClass != nil && ClassNamed(class) != nil {
		return max(a.Since, laterClasses[class])
	}
	i := slices.IndexFunc(a.Operations, func(o Operation) bool { return o.Class == class })
	return max(a.Since, a.Operations[i].Since)
}
