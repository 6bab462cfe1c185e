package session

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/moment"
)

// TakeTimes takes AT= and UNTIL=, for the command's request. UNTIL counts from AT.
func (s *Session) TakeTimes() error {
	from := time.Now().In(s.Env.Location)
	for _, x := range []struct {
		name string
		into *time.Time
	}{{"AT", &s.At}, {"UNTIL", &s.Until}} {
		if text, given := s.Take(x.name); given {
			t, err := moment.Future(text, from)
			if err != nil {
				return exit.Fail(exit.Incorrect, "%s=%s: %v; nothing was done", x.name, console.Printable(text), err)
			}
			*x.into, from = t, t
		}
	}
	return nil
}

// Sign makes the command's changes say who makes them, and why.
func (s *Session) Sign(reason string) error {
	why := api.Purpose{Reason: strings.TrimSpace(reason), Ticket: s.Trace}
	if err := why.Check(); err != nil {
		return exit.Fail(exit.Incorrect, "%v", err)
	}
	if s.Client != nil { // a command that is only read has none
		s.Client = s.Client.For(why, s.Env.Getenv("SUDO_USER"))
	}
	return nil
}

// Ordered completes a command that has given an order for later.
func (s *Session) Ordered(what string, reply api.Reply) error {
	for _, w := range reply.Warnings {
		s.Warn("%s", w)
	}
	if reply.Refused != "" {
		return exit.Refused(what, reply.Refused)
	}
	return s.Say(Result{What: what, Result: "ordered", Index: reply.Index, Changed: !reply.Already, Order: reply.Order,
		Sentence: fmt.Sprintf("order %d: %s is due on %s. To cancel it: clmgr delete order %[1]d", reply.Order, what, s.At.Format(moment.Shown))})
}
