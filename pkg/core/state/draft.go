package state

// A Draft applies a series of entries like Apply, but copies the map of the groups only once. So only its newest state
// is valid, and the state that it began with.
type Draft struct {
	State *State
	owns  bool // the map of the groups
}

// Apply applies the entry, unless it is refused.
func (d *Draft) Apply(e Entry) Result {
	next, res, copied := applyTo(d.State, e, d.owns)
	if res.Refused == "" {
		d.State, d.owns = next, d.owns || copied
	}
	return res
}
