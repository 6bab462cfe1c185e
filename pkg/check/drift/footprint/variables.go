package footprint

import "github.com/holdfast-ha/holdfast/pkg/check/drift"

// Variable describes one with its value on this node.
func (l *Look) Variable(name, value string) drift.Variable {
	return drift.Variable{Name: name, Digest: l.digest([]byte(value)), Anonymous: l.digest(l.anonymous([]byte(value)))}
}

// SameVariable reports whether this node's value is the holder's, apart from the nodes' own names.
func (l *Look) SameVariable(want drift.Variable, value string) bool {
	here := l.Variable(want.Name, value)
	return here.Digest == want.Digest || here.Anonymous == want.Anonymous
}
