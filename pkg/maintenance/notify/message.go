package notify

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// An Event is one line of the cluster's history.
type Event struct {
	ID          uint64
	At          time.Time
	Name        string
	Node, Group string
	Sentence    string
	// Planned means that it is the silence of a node whose cluster services an operator has stopped.
	Planned bool
}

// TestEvent is the event name of test messages. It never appears in the history.
const TestEvent = "notification_test"

// A Message is the notification about one event.
type Message struct {
	ID        string           `json:"id"` // the same in every attempt
	Cluster   string           `json:"cluster"`
	ClusterID string           `json:"cluster_id"`
	Event     string           `json:"event"`
	EventID   uint64           `json:"event_id,omitempty"` // in the history; 0 for a test
	At        time.Time        `json:"at"`
	Severity  cluster.Severity `json:"severity"`
	Node      string           `json:"node,omitempty"`
	Group     string           `json:"group,omitempty"`
	Reason    string           `json:"reason"`           // as worded in the history
	Advice    string           `json:"advice,omitempty"` // what to do
	Note      string           `json:"note,omitempty"`   // TEXT of the method
	Method    string           `json:"method"`
	By        string           `json:"by"` // the node that sends it
}

const maxSubject = 160

// Subject returns the message on one line.
func (m *Message) Subject() string {
	where := strings.Join(strings.Fields(m.Node+" "+m.Group), " ")
	if where != "" {
		where = " " + where
	}
	subject := fmt.Sprintf("[%s] %s %s%s: %s", m.Cluster, strings.ToUpper(string(m.Severity)), m.Event, where, line(m.Reason))
	if len(subject) <= maxSubject {
		return subject
	}
	// A pager shows only the beginning, and the text has the rest.
	const more = " ..."
	head := strings.ToValidUTF8(subject[:maxSubject-len(more)], "")
	if end := strings.LastIndexByte(head, ' '); end > maxSubject/2 {
		head = head[:end]
	}
	return head + more
}

// Text returns the message in human-readable form.
func (m *Message) Text() string {
	var b strings.Builder
	row := func(what, text string) {
		if text != "" {
			fmt.Fprintf(&b, "%-10s %s\n", what+":", line(text))
		}
	}
	row("What", m.Event)
	row("Severity", string(m.Severity))
	row("Node", m.Node)
	row("Group", m.Group)
	row("When", m.At.UTC().Format("2006-01-02 15:04:05 UTC"))
	row("Why", m.Reason)
	row("To do", m.Advice)
	row("Note", m.Note)
	fmt.Fprintf(&b, "\nCluster %s (%s). ", m.Cluster, m.ClusterID)
	if m.EventID != 0 {
		fmt.Fprintf(&b, "Event %d of its history; clmgr query events SINCE=%d shows the later ones. ", m.EventID, m.EventID-1)
	}
	fmt.Fprintf(&b, "Sent by node %s, method %s.\n", m.By, m.Method)
	return b.String()
}

// line joins a text into one line, without control characters.
func line(s string) string {
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, s)), " ")
}

// cut truncates a text to n bytes, at a character boundary.
func cut(s string, n int) string {
	return phrase.ShortenMiddle(s, n)
}
