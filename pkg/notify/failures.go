package notify

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// A Failure says that the messages of a method do not reach one of its contacts.
type Failure struct {
	Method  string
	Contact string // of mail; empty otherwise
	Why     string
	Retried bool // a message still waits, so the failure ends by itself when the receiver works again
}

// failures lists the contacts for which a failed message waits, or whose last message was given up.
func (b *Book) failures(def *cluster.Definition) []Failure {
	var out []Failure
	for i := range def.Methods {
		m := &def.Methods[i]
		if m.Type != cluster.MethodNotify {
			continue
		}
		for _, contact := range contactsOf(m) {
			if f := b.failure(m.Name, contact); f.Why != "" {
				out = append(out, f)
			}
		}
	}
	return out
}

func (b *Book) failure(method, contact string) Failure {
	f := Failure{Method: method, Contact: contact}
	for i := range b.Items {
		if x := &b.Items[i]; x.Method == method && x.Contact == contact && x.Last != "" {
			f.Why, f.Retried = x.Last, true
			return f
		}
	}
	known := false
	for _, r := range slices.Backward(b.Records) {
		known = known || r.Method == method
		if r.Method != method || r.Contact != contact || r.Detail == methodRemoved || r.Detail == contactRemoved {
			continue
		}
		if r.State == GivenUp {
			f.Why = cmp.Or(r.Detail, GivenUp)
		}
		return f
	}
	if c := b.Counts[method]; !known && c != nil && c.ErrorAt.After(c.Last) { // newer records have replaced its own
		f.Why = c.Error
	}
	return f
}
