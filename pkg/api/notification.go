package api

import "time"

// A NotificationList has the notifications that wait for delivery, and the newest results.
type NotificationList struct {
	// Node has this list. Copy means that the leader could not be asked, so the list may be out of date.
	Node string `json:"node"`
	Copy bool   `json:"copy,omitempty"`
	// Missed counts events without notifications, because the history no longer had them when the leader looked.
	Missed  uint64               `json:"missed,omitempty"`
	Methods []NotificationMethod `json:"methods"`
	Waiting []Notification       `json:"waiting"` // oldest first
	Records []Notification       `json:"records"` // the newest that have ended, oldest first
}

// A NotificationMethod is one method of type notify, with its results so far.
type NotificationMethod struct {
	Name      string     `json:"name"`
	Via       string     `json:"via"` // mail, webhook or command
	Waiting   int        `json:"waiting"`
	Delivered uint64     `json:"delivered"`
	Failed    uint64     `json:"failed"` // failed attempts
	GivenUp   uint64     `json:"given_up"`
	Last      *time.Time `json:"last,omitempty"`  // the last delivery
	Error     string     `json:"error,omitempty"` // of the last failed attempt
	ErrorAt   *time.Time `json:"error_at,omitempty"`
}

// States of a Notification.
const (
	NotificationWaiting   = "waiting"
	NotificationDelivered = "delivered" // the receiving server has accepted it
	NotificationGivenUp   = "given up"
)

// A Notification is a message about one event to one contact of a method.
type Notification struct {
	Method  string     `json:"method"`
	Contact string     `json:"contact,omitempty"` // of mail
	ID      string     `json:"id"`                // the event's number in the history; for a test, the request's ID
	Event   string     `json:"event"`
	Node    string     `json:"node,omitempty"`
	Group   string     `json:"group,omitempty"`
	Time    time.Time  `json:"time"` // of the event
	Ended   *time.Time `json:"ended,omitempty"`
	State   string     `json:"state"`
	Tries   int        `json:"tries"`
	By      string     `json:"by,omitempty"`     // the node that sent it
	Detail  string     `json:"detail,omitempty"` // why it was given up, or the last failure
}
