package verify

// alike finds the nodes on which something has another value than on the first node that has it. Its keys name the things.
type alike[V comparable] map[string]sighting[V]

type sighting[V comparable] struct {
	node  string
	value V
}

// differs notes a node's value, and returns the first one for the key.
func (a alike[V]) differs(key, node string, value V) (first sighting[V], differs bool) {
	first, known := a[key]
	if !known {
		a[key] = sighting[V]{node, value}
	}
	return first, known && first.value != value
}
