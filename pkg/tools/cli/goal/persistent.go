package goal

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// KeptAddresses describes the persistent addresses that a change has taken from absent nodes, which cannot know of it.
// before may be nil.
func KeptAddresses(before, st *api.Status) []string {
	if before == nil {
		return nil
	}
	var out []string
	for i := range before.Nodes {
		n := st.Node(before.Nodes[i].Name)
		if n == nil || !Away(n) {
			continue
		}
		for _, a := range before.Nodes[i].Addresses {
			if a.Kind == api.AddressPersistent && !slices.ContainsFunc(n.Addresses, func(b api.Address) bool { return b.Address == a.Address }) {
				out = append(out, fmt.Sprintf("node %s is away, and may use the address %s until it has joined again", n.Name, a.Address))
			}
		}
	}
	return out
}
