package cli

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// queryNotifications shows the notifications about events.
func queryNotifications(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	tail, state := 100, ""
	if v, ok := s.Take("TAIL"); ok {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 {
			return exit.Fail(exit.Incorrect, "TAIL=%s: use a number from 1", v)
		}
		tail = n
	}
	if v, ok := s.Take("STATE"); ok {
		state = strings.ReplaceAll(strings.ToLower(v), "_", " ")
		if !slices.Contains([]string{api.NotificationWaiting, api.NotificationDelivered, api.NotificationGivenUp}, state) {
			return exit.Fail(exit.Incorrect, "STATE=%s: use waiting, delivered or given_up", v)
		}
	}
	list, err := s.Client.Notifications(ctx)
	if err != nil {
		return err
	}
	if list.Copy {
		s.Warn("no node sends notifications at this moment. This is the copy of node %s, which may be old", list.Node)
	}
	if list.Missed > 0 {
		s.Warn("there were no notifications for %d events, because they had already left the history", list.Missed)
	}
	if err := chooseMethods(&list, t.Names); err != nil {
		return err
	}
	list.Records = slices.DeleteFunc(list.Records, func(n api.Notification) bool { return state != "" && n.State != state })
	list.Waiting = slices.DeleteFunc(list.Waiting, func(n api.Notification) bool { return state != "" && n.State != state })
	list.Records = list.Records[max(0, len(list.Records)-tail):]
	list.Waiting = list.Waiting[max(0, len(list.Waiting)-tail):]
	switch {
	case s.Form == session.FormJSON:
		return console.WriteJSON(s.Out, list)
	case s.Form != session.FormText || len(s.Attrs) > 0:
		var records []session.Record
		for _, n := range slices.Concat(list.Records, list.Waiting) {
			records = append(records, session.Record{{"METHOD", n.Method}, {"CONTACT", n.Contact}, {"ID", n.ID}, {"EVENT", n.Event}, {"NODE", n.Node}, {"GROUP", n.Group},
				{"TIME", shortTime(s, &n.Time)}, {"STATE", n.State}, {"TRIES", strconv.Itoa(n.Tries)}, {"ENDED", shortTime(s, n.Ended)}, {"BY", n.By}, {"DETAIL", n.Detail}})
		}
		return s.PrintChosen("notification", records)
	}
	printNotifications(s, &list)
	return nil
}

func chooseMethods(list *api.NotificationList, names []string) error {
	if len(names) == 0 {
		return nil
	}
	var all []string
	for _, m := range list.Methods {
		all = append(all, m.Name)
	}
	for _, n := range names {
		if !slices.Contains(all, n) {
			return exit.Fail(exit.NotFound, "there is no method %q of TYPE=notify%s", n, cluster.DidYouMean(n, all))
		}
	}
	other := func(n api.Notification) bool { return !slices.Contains(names, n.Method) }
	list.Methods = slices.DeleteFunc(list.Methods, func(m api.NotificationMethod) bool { return !slices.Contains(names, m.Name) })
	list.Records, list.Waiting = slices.DeleteFunc(list.Records, other), slices.DeleteFunc(list.Waiting, other)
	return nil
}

func printNotifications(s *session.Session, list *api.NotificationList) {
	for _, m := range list.Methods {
		text := fmt.Sprintf("%s (%s): %d delivered, %d given up, %d waiting", m.Name, m.Via, m.Delivered, m.GivenUp, m.Waiting)
		if m.Last != nil {
			text += ", last delivery " + shortTime(s, m.Last)
		}
		if m.Error != "" {
			text += fmt.Sprintf("; %d tries failed, the last %s: %s", m.Failed, shortTime(s, m.ErrorAt), m.Error)
		}
		fmt.Fprintln(s.Out, console.Printable(text))
	}
	for _, n := range slices.Concat(list.Records, list.Waiting) {
		fmt.Fprintln(s.Out, console.Printable(notificationLine(s, n)))
	}
}

func notificationLine(s *session.Session, n api.Notification) string {
	text := fmt.Sprintf("%s %-9s %s", shortTime(s, &n.Time), n.State, n.Method)
	if n.Contact != "" {
		text += " " + n.Contact
	}
	text += ": " + strings.Join(strings.Fields(n.Event+" "+n.Node+" "+n.Group), " ")
	if n.Tries > 1 {
		text += fmt.Sprintf(", %d tries", n.Tries)
	}
	if n.Ended != nil {
		text += fmt.Sprintf(", %s by %s", shortTime(s, n.Ended), n.By)
	}
	if n.Detail != "" {
		text += ": " + n.Detail
	}
	return text
}

func shortTime(s *session.Session, t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.In(s.Env.Location).Format("2006-01-02 15:04:05")
}

// testPace is how often the outcome of a test is polled, and testUnseen is how many polls may miss it before it counts
// as lost.
const (
	testPace   = 200 * time.Millisecond
	testUnseen = 15
)

// testMethod requests a test message and waits until each contact has been notified or has failed once.
func testMethod(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	c := grammar.ClassNamed("method")
	if !c.Has(d, t.Name()) {
		return exit.Fail(exit.NotFound, "there is no method %q%s", t.Name(), cluster.DidYouMean(t.Name(), c.Names(d)))
	}
	if d.Method(t.Name()).Type != cluster.MethodNotify {
		return exit.Fail(exit.Incorrect, "the method %s does not send notifications, because it does not have TYPE=%s", t.Name(), cluster.MethodNotify)
	}
	id := "test-" + strings.ToLower(rand.Text())
	reply, err := s.Client.Do(ctx, api.Request{ID: id, Op: api.OpTestMethod, Method: t.Name()})
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.Fail(exit.Failed, "%s: %s", t.WhatOf(""), reply.Refused)
	}
	tick := time.NewTicker(testPace)
	defer tick.Stop()
	for unseen := 0; unseen < testUnseen; {
		list, err := s.Client.Notifications(ctx)
		if err == nil {
			of := slices.DeleteFunc(slices.Concat(list.Records, list.Waiting), func(n api.Notification) bool { return n.ID != id || n.Method != t.Name() })
			open := slices.ContainsFunc(of, func(n api.Notification) bool { return n.State == api.NotificationWaiting && n.Tries == 0 })
			switch {
			case len(of) == 0:
				unseen++ // another node leads now, and has never heard of it
			case !open:
				return testVerdict(s, of)
			}
		}
		select {
		case <-ctx.Done():
			return exit.Fail(exit.Failed, "%s: there is no result of the test yet; see later: clmgr query notification %s", t.WhatOf(""), t.Name())
		case <-tick.C:
		}
	}
	return exit.Fail(exit.Failed, "%s: the test was lost because the leader changed; run it again", t.WhatOf(""))
}

func testVerdict(s *session.Session, of []api.Notification) error {
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, of); err != nil {
			return err
		}
	}
	bad := 0
	for _, n := range of {
		to := n.Method
		if n.Contact != "" {
			to += " " + n.Contact
		}
		if n.State != api.NotificationDelivered {
			bad++
		}
		if s.Form == session.FormJSON {
			continue
		}
		switch n.State {
		case api.NotificationDelivered:
			fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%s: delivered by %s", to, n.By)))
		case api.NotificationWaiting:
			fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%s: failed, trying again: %s", to, n.Detail)))
		default:
			fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%s: given up: %s", to, n.Detail)))
		}
	}
	if bad > 0 {
		return exit.Fail(exit.Failed, "%d of %d messages of the test were not delivered", bad, len(of))
	}
	return nil
}

// triggerEvent triggers a user-defined event.
func triggerEvent(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	node, _ := s.Take("NODE")
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	if c := grammar.ClassNamed("user_event"); !c.Has(d, t.Name()) {
		return exit.Fail(exit.NotFound, "there is no user event %q%s", t.Name(), cluster.DidYouMean(t.Name(), c.Names(d)))
	}
	if c := grammar.ClassNamed("node"); node != "" && !c.Has(d, node) {
		return exit.Fail(exit.NotFound, "there is no node %q%s", node, cluster.DidYouMean(node, c.Names(d)))
	}
	if node == "" {
		st, err := s.Client.Status(ctx)
		if err != nil {
			return err
		}
		node = st.Cluster.LocalNode
	}
	reply, err := s.Client.Do(ctx, api.Request{ID: "trigger-" + strings.ToLower(rand.Text()), Op: api.OpTriggerEvent, Event: t.Name(), Node: node})
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.Fail(exit.Failed, "%s: %s", t.WhatOf(""), reply.Refused)
	}
	return nil
}
