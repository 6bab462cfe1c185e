package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// queryAudit shows the audit records of all nodes.
func queryAudit(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	tail := 100
	if v, ok := s.Take("TAIL"); ok {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 || n > api.MaxAudit {
			return exit.Fail(exit.Incorrect, "TAIL=%s: use a number from 1 to %d", v, api.MaxAudit)
		}
		tail = n
	}
	keep := map[string]string{}
	for _, a := range []string{"USER", "NODE", "RESULT"} {
		if v, ok := s.Take(a); ok {
			keep[a] = v
		}
	}
	list, err := s.Client.Audit(ctx, api.MaxAudit)
	if err != nil {
		return err
	}
	for _, n := range slices.Sorted(maps.Keys(list.Silent)) {
		s.Warn("could not ask node %s: %s", n, list.Silent[n])
	}
	out := slices.DeleteFunc(list.Records, func(r api.AuditRecord) bool {
		return !wants(keep, "USER", r.User) && (r.Person == "" || !wants(keep, "USER", r.Person)) || !wants(keep, "NODE", r.Node) || !wants(keep, "RESULT", r.Result)
	})
	out = out[max(0, len(out)-tail):]
	if len(out) == 0 && len(keep) > 0 {
		return exit.Fail(exit.NoMatch, "no record matches the conditions")
	}
	switch {
	case s.Form == session.FormJSON:
		return console.WriteJSON(s.Out, out)
	case s.Form != session.FormText || len(s.Attrs) > 0:
		var list []session.Record
		for _, r := range out {
			list = append(list, session.Record{{"TIME", auditTime(s, r)}, {"NODE", r.Node}, {"USER", r.User}, {"ROLE", string(r.Role)}, {"CERTIFICATE", r.Certificate}, {"FROM", r.From}, {"WHAT", r.What}, {"RESULT", r.Result},
				{"INDEX", strconv.FormatUint(r.Index, 10)}, {"DETAIL", r.Detail}, {"PERSON", r.Person}, {"TICKET", r.Ticket}, {"REASON", r.Reason}})
		}
		return s.PrintChosen("audit", list)
	}
	for _, r := range out {
		at, why := "", ""
		if r.Index > 0 {
			at = fmt.Sprintf(" at %d", r.Index)
		}
		if r.Detail != "" {
			why = ": " + r.Detail
		}
		if r.Certificate != "" {
			why += fmt.Sprintf(" [%s from %s]", r.Certificate, r.From)
		}
		fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%s %-12s %-12s %-8s %s: %s%s%s", auditTime(s, r), r.Node, r.Signature(), r.Role, r.What, r.Result, at, why)))
	}
	return nil
}

func auditTime(s *session.Session, r api.AuditRecord) string {
	return r.Time.In(s.Env.Location).Format("2006-01-02 15:04:05.000")
}
