package drift

import (
	"path/filepath"
	"time"
)

// An Outline lets two nodes compare a text more closely than by one digest, and still without its content. It travels
// between daemons, so its JSON must stay compatible.
type Outline struct {
	// Frame is the digest without the members' names and addresses. Members has a word for each place of one: "s" for the
	// node itself or "o" for another, and a digest. Both are empty if there are none, or too many.
	Frame   string `json:"frame,omitempty"`
	Members string `json:"members,omitempty"`
	// Sum adds up the digests of the lines. The difference of two sums stays if both texts get the same change.
	Sum uint64 `json:"sum,omitempty"`
}

// A Host is a name that the group's configuration has, and that the holder knows from its own table.
type Host struct {
	Name string `json:"name"`
	// Digest is that of its addresses. Anonymous leaves out which member they belong to.
	Digest    string `json:"digest"`
	Anonymous string `json:"anonymous"`
}

// A PortName is a line of the holder's table of services that the group may use.
type PortName struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"`
	Port     uint16 `json:"port"`
}

// A Variable is one of the service manager's that a start uses. One that is not set counts as empty.
type Variable struct {
	Name      string `json:"name"`
	Digest    string `json:"digest"`
	Anonymous string `json:"anonymous"`
}

// A Load says whether a node's processes have loaded a file, or a name from the table of hosts, as it is now. It travels
// between daemons and is stored, so its JSON must stay compatible.
type Load struct {
	Subject   string    `json:"subject"`   // an absolute path, or else the name of a host
	Processes string    `json:"processes"` // their names, with commas
	Digest    string    `json:"digest"`
	Anonymous string    `json:"anonymous,omitempty"`
	Changed   int64     `json:"changed,omitempty"` // in nanoseconds
	State     LoadState `json:"state,omitempty"`
	Prompt    bool      `json:"prompt,omitempty"` // the newest process began right after the change
}

// What names the subject for people.
func (x Load) What() string {
	if filepath.IsAbs(x.Subject) {
		return x.Subject
	}
	return "the name " + x.Subject + " in /etc/hosts"
}

// A LoadState is empty if nothing is known.
type LoadState string

const (
	Outdated  LoadState = "outdated"  // it had another content when the newest process began
	Touched   LoadState = "touched"   // it was written after that, but before this daemon first saw it
	Reloaded  LoadState = "reloaded"  // a reload gives new processes, and these have today's content
	Restarted LoadState = "restarted" // all processes began soon after the change, perhaps because of it
)

// An Expiry is the end of a certificate or a login whose renewal is overdue.
type Expiry struct {
	Path     string
	At       time.Time
	Past     bool
	List     bool // it is a revocation list
	Password bool // and not the account
}
