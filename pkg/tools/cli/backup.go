package cli

import (
	"cmp"
	"context"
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

// backupCommands are the commands that run backups and show their results.
func backupCommands() commands {
	return commands{
		"online": {
			{Class: "backup", Usage: "NAME", Names: grammar.NamesOne, Run: startBackup, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "run a backup now, and wait for its end. If you interrupt clmgr, the backup goes on"},
		},
		"offline": {
			{Class: "backup", Usage: "NAME", Names: grammar.NamesOne, Run: stopBackup, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "stop a backup that runs now. Images that are complete are kept"},
		},
		"query": {
			{Class: "backup", Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: queryBackups, Sets: true,
				Doc: "the newest good backup of each node, the next one, and the result of the last. With -v, -a or a condition, show the attributes of the jobs instead"},
		},
	}
}

// patient applies the caller's timeout to the command, or no timeout if none was set.
func patient(ctx context.Context, s *session.Session) (context.Context, context.CancelFunc) {
	if s.Timeout == nil {
		return context.WithCancel(ctx)
	}
	return s.Limited(ctx)
}

// said names the operation as the documentation does: "start update", not "online update".
func said(what string) string {
	return strings.NewReplacer("online ", "start ", "offline ", "stop ").Replace(what)
}

const backupPace = 500 * time.Millisecond

// backupUnseen is how many consecutive polls may miss a run before it counts as lost.
const backupUnseen = 20

// knownBackup refuses a job that is not defined.
func knownBackup(ctx context.Context, s *session.Session, t *grammar.Target) error {
	d, _, err := s.Definition(ctx)
	if err == nil && !t.Class.Has(d, t.Name()) {
		err = exit.Fail(exit.NotFound, "there is no backup %q%s", t.Name(), cluster.DidYouMean(t.Name(), t.Class.Names(d)))
	}
	return err
}

func startBackup(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := patient(ctx, s)
	defer cancel()
	if err := knownBackup(ctx, s, t); err != nil {
		return err
	}
	reply, err := s.Client.Do(ctx, api.Request{Op: api.OpStartBackup, Backup: t.Name()})
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.Fail(exit.Failed, "%s: %s", said(t.WhatOf("")), reply.Refused)
	}
	if reply.Already {
		s.Warn("%s; waiting for its end", reply.Sentence)
	}
	if s.NoWait {
		return nil
	}
	p := s.Progress()
	defer p.End()
	tick := time.NewTicker(backupPace)
	defer tick.Stop()
	for unseen := 0; unseen < backupUnseen; {
		list, err := s.Client.Backups(ctx)
		i := slices.IndexFunc(list.Runs, func(r api.BackupRun) bool { return r.ID == reply.Run })
		switch {
		case err != nil || list.Copy: // another node is becoming leader
		case i < 0:
			unseen++
		case list.Runs[i].State != "running":
			p.End()
			return backupVerdict(s, t, &list.Runs[i])
		default:
			unseen = 0
			if s.Env.Terminal {
				p.Show(backupProgress(&list.Runs[i]))
			}
		}
		select {
		case <-ctx.Done():
			return exit.Fail(exit.Failed, "%s: the backup still runs; see clmgr query backup %s", said(t.WhatOf("")), t.Name())
		case <-tick.C:
		}
	}
	return exit.Fail(exit.Failed, "%s: the backup was lost because the leader changed; run it again", said(t.WhatOf("")))
}

func backupProgress(r *api.BackupRun) string {
	var out []string
	for _, p := range r.Parts {
		switch {
		case p.State != "running":
			out = append(out, p.Of+" "+p.State)
		case p.Checked > 0:
			out = append(out, fmt.Sprintf("%s reading back %s", p.Of, byteSize(p.Checked)))
		default:
			out = append(out, fmt.Sprintf("%s read %s", p.Of, byteSize(p.Read)))
		}
	}
	return strings.Join(out, ", ")
}

// backupVerdict prints one line for each part.
func backupVerdict(s *session.Session, t *grammar.Target, r *api.BackupRun) error {
	var bad []string
	for _, p := range r.Parts {
		if p.State != "success" {
			bad = append(bad, p.Of)
		}
	}
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, r); err != nil {
			return err
		}
	} else {
		for _, p := range r.Parts {
			fmt.Fprintln(s.Out, console.Printable(backupLine(&p)))
		}
	}
	if len(bad) > 0 {
		return exit.Fail(exit.Failed, "backup %s: not done for %d of %d: %s", t.Name(), len(bad), len(r.Parts), strings.Join(bad, ", "))
	}
	return nil
}

func backupLine(p *api.BackupPart) string {
	switch p.State {
	case "success":
	case "stopped":
		return "STOPPED " + p.Of + "  " + p.Sentence
	default:
		return "FAILED  " + p.Of + "  " + p.Sentence
	}
	text := "SUCCESS " + p.Of
	if p.Image > 0 {
		text += "  " + byteSize(p.Size)
	}
	if p.Begun != nil && p.Ended != nil {
		text += " in " + cluster.FormatDuration(max(time.Second, p.Ended.Sub(*p.Begun).Round(time.Second)))
	}
	if p.Image > 0 {
		text += ", read back: " + console.Count(int(p.Files), "file")
	}
	if p.Sentence != "" {
		text += "; " + p.Sentence
	}
	return text
}

// byteSize formats a size in human-readable units of 1024.
func byteSize(n int64) string {
	size, unit := float64(n), "B"
	for _, u := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if size < 1024 {
			break
		}
		size, unit = size/1024, u
	}
	if unit == "B" || size >= 100 {
		return fmt.Sprintf("%.0f %s", size, unit)
	}
	return fmt.Sprintf("%.1f %s", size, unit)
}

func stopBackup(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	if err := knownBackup(ctx, s, t); err != nil {
		return err
	}
	reply, err := s.Client.Do(ctx, api.Request{Op: api.OpStopBackup, Backup: t.Name()})
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.Fail(exit.Failed, "%s: %s", said(t.WhatOf("")), reply.Refused)
	}
	if reply.Already {
		s.Warn("%s", reply.Sentence)
	}
	return nil
}

func queryBackups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if s.Verbose || len(s.Attrs) > 0 || len(s.Set) > 0 || s.Form != session.FormText && s.Form != session.FormJSON {
		return queryObjects(ctx, s, t)
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	list, err := s.Client.Backups(ctx)
	if err != nil {
		return err
	}
	if list.Copy {
		s.Warn("no node leads the backups at this moment. This is the copy of node %s, which may be old", list.Node)
	}
	var jobs []string
	for _, b := range list.Subjects {
		jobs = append(jobs, b.Job)
	}
	for _, n := range t.Names {
		if !slices.Contains(jobs, n) {
			return exit.Fail(exit.NotFound, "there is no backup %q%s", n, cluster.DidYouMean(n, slices.Compact(jobs)))
		}
	}
	if len(t.Names) > 0 {
		list.Subjects = slices.DeleteFunc(list.Subjects, func(b api.BackupSubject) bool { return !slices.Contains(t.Names, b.Job) })
		list.Runs = slices.DeleteFunc(list.Runs, func(r api.BackupRun) bool { return !slices.Contains(t.Names, r.Job) })
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, list)
	}
	if len(list.Subjects) == 0 {
		return nil
	}
	rows := [][]string{{"JOB", "OF", "LAST GOOD (UTC)", "SIZE", "KEPT", "NEXT (UTC)", "STATE"}}
	for _, b := range list.Subjects {
		of, size := b.Of, "-"
		if b.Node != "" && b.Node != b.Of {
			of += " (" + b.Node + ")"
		}
		if b.Size > 0 {
			size = byteSize(b.Size)
		}
		next := utcTime(b.Next)
		if b.NextLocal != "" {
			next += " (" + b.NextLocal + ")"
		}
		rows = append(rows, []string{b.Job, of, utcTime(b.Last), size, strconv.Itoa(b.Kept), next, backupState(&b)})
	}
	fmt.Fprint(s.Out, console.Columns(rows, s.Wrap))
	return nil
}

func backupState(b *api.BackupSubject) string {
	state := cmp.Or(strings.ToUpper(b.State), "-")
	if b.Overdue {
		state = "OVERDUE, " + state
	}
	if b.Sentence != "" {
		state += ": " + b.Sentence
	}
	return state
}

func utcTime(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04")
}
