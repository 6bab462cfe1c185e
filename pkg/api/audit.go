package api

import "time"

// An AuditRecord is one attempt to change something: the caller, the node, the request and the result.
type AuditRecord struct {
	Time time.Time `json:"time"` // of the node's clock
	Node string    `json:"node"` // that received the call
	User string    `json:"user"` // with "via NODE" if another node forwarded the call
	UID  int       `json:"uid"`
	Role Role      `json:"role"`
	// Person is who had logged in and then become User, as with sudo.
	Person string `json:"person,omitempty"`
	Reason string `json:"reason,omitempty"`
	Ticket string `json:"ticket,omitempty"` // the id of clmgr -T
	Order  uint64 `json:"order,omitempty"`  // the order for later that has made the call
	// Certificate is the subject of a network client's certificate, and From its address.
	Certificate string `json:"certificate,omitempty"`
	From        string `json:"from,omitempty"`
	Call        string `json:"call"`   // method and path
	What        string `json:"what"`   // the request in words, without secrets
	Result      string `json:"result"` // done, refused, or the error code
	Detail      string `json:"detail,omitempty"`
	// Index is the log index of the change, or 0 if nothing was changed in the log.
	Index uint64 `json:"index,omitempty"`
	// LeftOut is how many refused calls of the same caller this record stands for, because they have no records of
	// their own.
	LeftOut int `json:"left_out,omitempty"`
}

// Signature says who has made the call, and why.
func (r *AuditRecord) Signature() string {
	return Caller{User: r.User, Person: r.Person, Purpose: Purpose{r.Reason, r.Ticket}, Order: r.Order}.Signature()
}

// An AuditList is the newest records of all nodes, oldest first.
type AuditList struct {
	Records []AuditRecord     `json:"records"`
	Silent  map[string]string `json:"silent,omitempty"` // nodes that could not be asked
}

// MaxAudit is how many records one answer holds.
const MaxAudit = 2000
