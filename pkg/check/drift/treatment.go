package drift

// A Treatment says what the rules do with the clients of one service.
type Treatment struct {
	// Accepts and Drops mean that a rule does so, and names its port or its address. A rule for single senders, or with
	// another condition such as a rate, does not count as dropping.
	Accepts bool `json:"accepts,omitempty"`
	Drops   bool `json:"drops,omitempty"`
	// DropsRest means that clients reach a rule or policy that drops whatever comes.
	DropsRest bool `json:"drops_rest,omitempty"`
	// AcceptsSome means that some clients get through by a rule that does not name the service.
	AcceptsSome bool `json:"accepts_some,omitempty"`
	// Unknown means that the packet was not followed to its end, as when it is passed on to a container.
	Unknown bool `json:"unknown,omitempty"`
}

// Open reports whether no rule drops the clients.
func (t Treatment) Open() bool { return !t.Drops && !t.DropsRest }

// Stricter reports whether these rules probably lock out clients that the others let in.
func (t Treatment) Stricter(than Treatment) bool {
	switch {
	case t.Open(), t.Unknown, than.Unknown:
		return false
	case than.Accepts:
		return !t.Accepts
	}
	return than.Open() && (t.Drops || !t.Accepts && !t.AcceptsSome)
}
