package notify

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A Failure says that the messages of a method do not reach one of its contacts.
type Failure struct {
	Method  string
	Contact string // for mail; empty otherwise
	Why     string
	Retried bool // a message still waits, so the failure ends by itself when the receiver works again
}

// failures lists the contacts for which a failed message waits, or whose last message was given up.
func (q *Queue) failures(def *cluster.Definition) []Failure {
	var out []Failure
	for i := range def.Methods {
		m := &def.Methods[i]
		if m.Type != cluster.MethodNotify {
			continue
		}
		for _, contact := range contactsOf(m) {
			if f := q.failure(m.Name, contact); f.Why != "" {
				out = append(out, f)
			}
		}
	}
	return out
}

func (q *Queue) failure(method, contact string) Failure {
	f := Failure{Method: method, Contact: contact}
	for i := range q.Items {
		if x := &q.Items[i]; x.Method == method && x.Contact == contact && x.Last != "" {
			f.Why, f.Retried = x.Last, true
			return f
		}
	}
	known := false
	for _, r := range slices.Backward(q.Records) {
		known = known || r.Method == method
		if r.Method != method || r.Contact != contact || problem.IsRecipientRemoved(r.Detail) {
			continue
		}
		if r.State == GivenUp {
			f.Why = cmp.Or(r.Detail, GivenUp)
		}
		return f
	}
	if c := q.Counts[method]; !known && c != nil && c.ErrorAt.After(c.Last) { // newer records have replaced its own
		f.Why = c.Error
	}
	return f
}
