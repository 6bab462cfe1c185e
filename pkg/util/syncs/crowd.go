package syncs

import "slices"

// This file shares a limited number of places among unauthenticated callers. Nobody is refused: a newcomer takes
// the oldest place of the address that holds the most, so one address cannot lock another out.

// A Room holds the places. It is not safe for concurrent use.
type Room[K comparable] struct {
	Places     int // in all
	PerAddress int

	guests []guest[K] // oldest first
}

type guest[K comparable] struct {
	address string
	key     K
}

// Enter gives key a place. If that evicts another key, Enter returns the evicted key.
func (r *Room[K]) Enter(address string, key K) (displaced K, full bool) {
	r.guests = append(r.guests, guest[K]{address, key})
	held, most := map[string]int{}, 0
	for _, g := range r.guests {
		held[g.address]++
		most = max(most, held[g.address])
	}
	if most <= r.PerAddress && len(r.guests) <= r.Places {
		return displaced, false
	}
	i := slices.IndexFunc(r.guests, func(g guest[K]) bool { return held[g.address] == most })
	displaced = r.guests[i].key
	r.guests = slices.Delete(r.guests, i, i+1)
	return displaced, true
}

// Leave frees the place of key, if it still has one.
func (r *Room[K]) Leave(key K) {
	r.guests = slices.DeleteFunc(r.guests, func(g guest[K]) bool { return g.key == key })
}
