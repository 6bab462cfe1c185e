package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// queryTakeover shows where the seconds of the last takeover went.
func queryTakeover(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	line, err := s.Client.Timeline(ctx)
	if err != nil {
		return err
	}
	list := append([]api.Takeover{}, line.Takeovers...)
	if !s.Verbose {
		list = list[max(0, len(list)-1):]
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, list)
	}
	if s.Form != session.FormText || len(s.Attrs) > 0 {
		var records []session.Record
		for i := range list {
			records = append(records, takeoverRecord(&list[i], s.Env.Location))
		}
		return s.PrintChosen("takeover", records)
	}
	if len(list) == 0 {
		fmt.Fprintln(s.Out, "No takeover from a failed node is recorded. For moves and restarts: clmgr query timeline")
	}
	for i := range list {
		fmt.Fprint(s.Out, phrase.If(i > 0, "\n"))
		writeTakeover(s.Out, &list[i], s.Env.Location)
	}
	return nil
}

func takeoverRecord(t *api.Takeover, zone *time.Location) session.Record {
	seconds := map[api.PhaseName]string{}
	for _, p := range t.Phases {
		seconds[p.Name] = strconv.FormatFloat(p.Seconds, 'f', 3, 64)
	}
	return session.Record{{"NODE", t.Node}, {"AT", t.At.In(zone).Format(time.DateTime)}, {"GROUPS", strings.Join(t.Groups, ",")},
		{"LEFT", strings.Join(t.Left, ",")}, {"PROVEN_BY", t.Proof}, {"NOTICING", seconds[api.PhaseNoticing]},
		{"ELECTION", seconds[api.PhaseElection]}, {"PROOF", seconds[api.PhaseProof]}, {"COMMIT", seconds[api.PhaseCommit]},
		{"START", seconds[api.PhaseStart]}, {"WAITING", strings.Join(t.Waiting, ",")},
		{"UNSTEADY", strconv.FormatFloat(t.UnsteadySeconds, 'f', 3, 64)}, {"UNSEEN", strconv.FormatBool(t.Unseen)}}
}

func writeTakeover(w io.Writer, t *api.Takeover, zone *time.Location) {
	total := 0.0
	for _, p := range t.Phases {
		total += p.Seconds
	}
	when := t.At.In(zone).Format(time.DateTime)
	if t.Unseen {
		when += " or earlier. No daemon saw it happen"
	}
	fmt.Fprintln(w, console.Printable(t.Node+" fell silent at "+when+"."))
	if t.UnsteadySeconds > 0 {
		fmt.Fprintf(w, "%.1f s before that it was already missed, so the outage may have been longer.\n", t.UnsteadySeconds)
	}
	if len(t.Groups) > 0 {
		fmt.Fprintln(w, console.Printable(fmt.Sprintf("Online again after %s%.2f s: %s", phrase.If(t.Unseen, "at least "), total, someGroups(t.Groups))))
	}
	if len(t.Waiting) > 0 {
		fmt.Fprintln(w, console.Printable("Not online yet: "+someGroups(t.Waiting)+". To see the present: clmgr status"))
	}
	if len(t.Left) > 0 {
		fmt.Fprintln(w, console.Printable("Not taken over: "+someGroups(t.Left)+". To see why: clmgr explain outage "+t.Left[0]))
	}
	fmt.Fprintln(w)
	for _, p := range t.Phases {
		fmt.Fprintln(w, console.Printable(fmt.Sprintf("  %-9s %6.2f s  %s", p.Name, p.Seconds, phaseEnd(t, p))))
	}
}

func someGroups(names []string) string {
	const most = 4
	if len(names) > most {
		return fmt.Sprintf("%s and %d more groups", strings.Join(names[:most-1], ", "), len(names)-most+1)
	}
	return console.Join(names)
}

// phaseEnd says what ended a phase.
func phaseEnd(t *api.Takeover, p api.Phase) string {
	switch p.Name {
	case api.PhaseNoticing:
		return "until " + t.Leader + " missed it"
	case api.PhaseElection:
		if p.Seconds == 0 && t.Unseen {
			return "none was seen"
		}
		if p.Seconds == 0 {
			return "none was needed"
		}
		return "until " + t.Leader + " led the cluster"
	case api.PhaseProof:
		return "until " + availability.ProofWords(t.Proof)
	case api.PhaseCommit:
		return "until the log had given the " + phrase.If(len(t.Groups)+len(t.Left)+len(t.Waiting) > 1, "first ") + "group to a node"
	case api.PhaseStart:
		return "until " + phrase.If(len(t.Groups) > 1, "the last group") + phrase.If(len(t.Groups) == 1, strings.Join(t.Groups, "")) + " was online"
	}
	return ""
}
