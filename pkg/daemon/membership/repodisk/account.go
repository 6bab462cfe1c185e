package repodisk

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A node that is cut off names its groups by its own definition. After a restore the leader's may be an older one, in
// which the same resources belong to other groups. So an account by mail says which resources it means, by a digest,
// because a mailbox has only one block.

// errOtherEra holds back an account that was asked for by mail once a network is back, because no digest would go with
// it.
var errOtherEra = errors.New("this node gives its account once its log has caught up")

// meaningOf returns a digest of the named groups' resources that only one node may have (cluster.Thing.Holds).
func meaningOf(d *cluster.Definition, a *state.Account) string {
	var holds []string
	for _, name := range a.Runs {
		if g := d.GroupOn(name, a.Node); g != nil {
			for _, t := range d.Things(g) {
				if t.Holds != "" {
					holds = append(holds, name+" "+t.Holds)
				}
			}
		}
	}
	h := fnv.New64a()
	fmt.Fprintf(h, "%q", slices.Sorted(slices.Values(holds)))
	return fmt.Sprintf("%016x", h.Sum64())
}

// understood reports whether an account's groups are the same in the leader's definition. If not, the node stays
// unaccounted for until it has stopped them, and sends a new account.
func understood(view *state.State, a *state.Account, meaning string) bool {
	return !slices.ContainsFunc(a.Runs, func(g string) bool { return view.Groups[g] == nil }) &&
		meaning == meaningOf(view.Definition, a)
}
