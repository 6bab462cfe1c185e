package voting

import "slices"

// Cuts lists the pairs of members that have no direct connection.
type Cuts [][2]string

func (c Cuts) parts(a, b string) bool {
	return slices.Contains(c, [2]string{a, b}) || slices.Contains(c, [2]string{b, a})
}

// Reached returns those of the members that one of them reaches. Messages pass through one other member at most.
func (c Cuts) Reached(from string, members []string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(to string) bool {
		return !slices.ContainsFunc(members, func(via string) bool { return !c.parts(from, via) && !c.parts(via, to) })
	})
}
