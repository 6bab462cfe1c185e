package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/moment"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// orderCommands show and cancel what AT= has ordered for later.
func orderCommands() commands {
	return commands{
		"query": {{Class: "order", Aliases: []string{"orders"}, Names: grammar.NamesNone, Run: queryOrders,
			Doc: "the commands that were ordered for later with AT=, and wait or were dropped"}},
		"delete": {{Class: "order", Usage: "NUMBER", Names: grammar.NamesOne, Run: cancelOrder, Attrs: []grammar.Argument{grammar.TimeoutAttr},
			Doc: "cancel an order that has not begun, or forget one that was dropped"}},
	}
}

func queryOrders(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, append([]api.Order{}, st.Orders...))
	}
	var records []session.Record
	rows := [][]string{{"ORDER", "DUE", "WHAT", "BY"}}
	for _, o := range st.Orders {
		number, due := strconv.FormatUint(o.Number, 10), o.Due.In(s.Env.Location).Format(moment.Shown)
		rows = append(rows, []string{number, due, console.Printable(o.What) + phrase.If(o.Dropped != "", " (dropped)"), console.Printable(o.By)})
		records = append(records, session.Record{{"NUMBER", number}, {"DUE", due}, {"WHAT", o.What}, {"BY", o.By}, {"DROPPED", o.Dropped}})
	}
	switch {
	case s.Form != session.FormText || len(s.Attrs) > 0:
		return s.PrintChosen("order", records)
	case len(records) == 0:
		_, err = fmt.Fprintln(s.Out, "no order waits")
	default:
		_, err = fmt.Fprint(s.Out, console.Columns(rows, s.Wrap))
	}
	return err
}

func cancelOrder(ctx context.Context, s *session.Session, t *grammar.Target) error {
	number, err := strconv.ParseUint(t.Name(), 10, 64)
	if err != nil || number == 0 {
		return exit.Fail(exit.Incorrect, "%s: %q is not the number of an order; clmgr query order lists them", t.What(), t.Name())
	}
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	reply, err := s.Request(ctx, t.WhatOf(""), api.Request{ID: client.NewID(), Op: api.OpCancelOrder, Order: number})
	if err != nil {
		return err
	} else if reply.Refused != "" {
		return exit.Refused(t.WhatOf(""), reply.Refused)
	}
	sentence := "order " + t.Name() + " is cancelled"
	if i := slices.IndexFunc(st.Orders, func(o api.Order) bool { return o.Number == number }); i >= 0 {
		sentence += ": " + console.Printable(st.Orders[i].What)
	}
	return s.Say(session.Result{What: t.WhatOf(""), Result: "done", Index: reply.Index, Sentence: sentence, Changed: true})
}
