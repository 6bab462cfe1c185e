package webconsole

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// glanceWait is how long the first page waits for backups and the verification, which must not delay the groups.
const glanceWait = 300 * time.Millisecond

// safeguards summarises the Protection page for the first page.
func (c *console) safeguards(r *http.Request, o *one) []row {
	if len(o.status.Nodes) == 0 {
		return nil
	}
	rows := append([]row{o.votesRow()}, o.siteRows()...)
	if repo := o.status.Cluster.Repository; repo != nil {
		f := o.repositoryRow(repo)
		f.Name, f.Note, f.Settings = "Repository disk", "", nil
		rows = append(rows, f)
	}
	rows = append(rows, o.backupsRow(c.backupList(r, o, glanceWait)), o.verificationRow(c.lastVerification(r, o, glanceWait)))
	for i := range rows {
		rows[i].Link = "protection"
	}
	return rows
}

// protection shows what the cluster relies on: votes, the repository disk, fence devices, backups and verification.
func (c *console) protection(r *http.Request, o *one) (*page, error) {
	cl := &o.status.Cluster
	votes := table{Heading: "Quorum", Rows: []row{o.votesRow()}, Details: []api.Setting{
		{Name: "Leader", Value: cmp.Or(cl.Leader, "none")}, {Name: "Term", Value: fmt.Sprint(cl.Term)},
		{Name: "Log index", Value: fmt.Sprint(cl.AppliedIndex)}, {Name: "Definition version", Value: fmt.Sprint(cl.DefinitionVersion)}}}
	for i := range o.status.Nodes {
		if n := &o.status.Nodes[i]; n.Voter {
			votes.Rows = append(votes.Rows, o.voterRow(n))
		}
	}
	disks := table{Heading: "Repository disk"}
	if cl.Repository != nil {
		disks.Rows = []row{o.repositoryRow(cl.Repository)}
	} else if len(o.status.Nodes) > 0 {
		disks.Note = "None is in use."
	}
	for _, b := range cl.Backups {
		s := map[string]sign{api.BackupUsable: well, api.BackupUnusable: warning, api.BackupLost: off}[b.State]
		disks.Rows = append(disks.Rows, o.aged(row{Sign: cmp.Or(s, unknown), Name: b.Name, State: "spare, " + b.State, Note: b.Sentence,
			Settings: []api.Setting{{Name: "DEVICE", Value: b.Device}}}))
	}
	fences := table{Heading: "Fence devices"}
	for _, f := range o.status.Fences {
		s := map[string]sign{api.FenceAnswers: well, api.FenceDown: warning}[f.State]
		fences.Rows = append(fences.Rows, o.aged(row{Sign: cmp.Or(s, unknown), Name: f.Name, State: f.State, Note: f.Sentence}))
	}
	tables := slices.Concat([]table{votes}, o.siteTables(), []table{c.evidenceTable(r, o, ""), disks, fences,
		o.backupsTable(c.backupList(r, o, pageWait)), o.verificationTable(c.lastVerification(r, o, pageWait))})
	return o.page("protection").addAll("title", "Protection", "seen", o.seenBy(), "tables", tables)
}

func (o *one) votesRow() row {
	q := &o.status.Cluster.Quorum
	f := row{Sign: well, Name: "Votes", State: fmt.Sprintf("%d of %d answer, %d needed", q.Alive, q.Voters, q.Needed)}
	switch {
	case o.old || !q.Have:
		f.Sign, f.State = unknown, fmt.Sprintf("not known, %d of %d needed", q.Needed, q.Voters)
	case q.Alive < q.Voters || q.Warning() != "":
		f.Sign = warning
	}
	return f
}

// voterRow differs from nodeRow, because a node votes also while its cluster services are stopped.
func (o *one) voterRow(n *api.Node) row {
	if n.Witness {
		return o.nodeRow(n)
	}
	switch n.State {
	case api.NodeDead, api.NodeSilent, api.NodeIsolated, api.Unknown:
		return o.nodeRow(n)
	}
	f := row{Sign: well, Page: "node", Name: n.Name, State: "votes"}
	if n.Leader {
		f.State = "votes, and is the leader"
	}
	return o.aged(f)
}

func (o *one) repositoryRow(repo *api.Repository) row {
	f := row{Sign: warning, Name: repo.Name, Note: repo.Sentence, Settings: []api.Setting{{Name: "DEVICE", Value: repo.Device}}}
	switch {
	case repo.Voter && repo.Alive:
		f.Sign, f.State = well, "votes"
	case repo.Voter:
		f.State = "does not answer"
	case len(o.status.Nodes) == 2:
		f.State = "does not vote yet"
	default:
		f.Sign, f.State = off, "has no vote"
	}
	if repo.Alive && repo.Host != "" {
		f.State += ", hosted by " + repo.Host
		f.Note = strings.TrimPrefix(strings.TrimPrefix(f.Note, "the repository voter runs on "+repo.Host), "; ")
	}
	return o.aged(f)
}

func (c *console) backupList(r *http.Request, o *one, wait time.Duration) (api.BackupList, error) {
	return c.backups.get(r, o, wait, question[api.BackupList]{maxAge: detailsAge, version: o.lastEvent(),
		ask: func(ctx context.Context, c *client.Client) (api.BackupList, error) { return c.Backups(ctx) }})
}

// lastEvent returns the cache version for answers that change together with an event.
func (o *one) lastEvent() string {
	if len(o.events) == 0 {
		return ""
	}
	return fmt.Sprint(o.events[len(o.events)-1].ID)
}

// backupSign is unknown if the list is the copy of a node that could not ask the leader.
func backupSign(list *api.BackupList, s *api.BackupSubject) sign {
	switch {
	case s.Overdue || s.State == "failed" || s.State == "lost":
		return warning
	case list.Copy:
		return unknown
	case s.Last == nil:
		return off
	}
	return well
}

func (o *one) backupsRow(list api.BackupList, err error) row {
	f := row{Sign: off, Name: "Backups", State: "none are defined"}
	count := map[sign]int{}
	var oldest time.Time
	for i := range list.Subjects {
		s := &list.Subjects[i]
		count[backupSign(&list, s)]++
		if s.Last != nil && (oldest.IsZero() || s.Last.Before(oldest)) {
			oldest = *s.Last
		}
	}
	switch all := len(list.Subjects); {
	case err != nil || count[unknown] > 0 && count[warning] == 0:
		f.Sign, f.State = unknown, "not known"
	case count[warning] > 0:
		f.Sign, f.State = warning, fmt.Sprintf("%d of %d failed or overdue", count[warning], all)
	case count[off] > 0:
		f.State = fmt.Sprintf("%d of %d without an image yet", count[off], all)
	case all > 0:
		f.Sign, f.State = well, "up to date as of "+o.clock(oldest)
	}
	return o.aged(f)
}

func (o *one) backupsTable(list api.BackupList, err error) table {
	t := table{Heading: "Backups"}
	switch {
	case err != nil:
		t.Note = "Not known: " + whyUnknown(err) + "."
		return t
	case len(list.Subjects) == 0:
		t.Note = "None are defined."
	case list.Copy:
		t.Note = "The leader could not be asked, so this is the copy of " + list.Node + ". It may be out of date."
	}
	for i := range list.Subjects {
		s := &list.Subjects[i]
		f := row{Sign: backupSign(&list, s), Name: s.Job + " of " + s.Of, State: "no good image yet"}
		if s.Last != nil {
			f.State = fmt.Sprintf("last good image %s, %d kept", o.clock(*s.Last), s.Kept)
		}
		var notes []string
		if s.Overdue {
			notes = append(notes, "overdue")
		}
		if s.State != "" && s.State != "success" {
			notes = append(notes, strings.TrimSuffix("newest run: "+s.State+", "+s.Sentence, ", "))
		}
		if s.Next != nil {
			notes = append(notes, "next run "+o.clock(*s.Next))
		}
		f.Note = strings.Join(notes, "; ")
		t.Rows = append(t.Rows, o.aged(f))
	}
	return t
}

func (c *console) lastVerification(r *http.Request, o *one, wait time.Duration) (api.LastVerification, error) {
	return c.verifications.get(r, o, wait, question[api.LastVerification]{maxAge: detailsAge,
		ask: func(ctx context.Context, c *client.Client) (api.LastVerification, error) {
			return c.LastVerification(ctx)
		}})
}

func (o *one) verificationRow(v api.LastVerification, err error) row {
	f := row{Sign: unknown, Name: "Verification", State: "not known"}
	switch at := o.clock(v.Time); {
	case err != nil:
		return f
	case v.Time.IsZero():
		f.State = "no running node remembers one"
		return f
	case v.Errors > 0:
		f.Sign, f.State = bad, "failed at "+at+" with "+phrase.Count(v.Errors, "error")
	case v.Warnings > 0:
		f.Sign, f.State = well, "passed at "+at+" with "+phrase.Count(v.Warnings, "warning")
	default:
		f.Sign, f.State = well, "passed at "+at
	}
	if v.DefinitionVersion < o.status.Cluster.DefinitionVersion {
		f.Note = "the definition has changed since"
		if f.Sign == well {
			f.Sign = unknown
		}
	}
	if o.old {
		f.Sign = unknown
	}
	return f
}

func (o *one) verificationTable(v api.LastVerification, err error) table {
	t := table{Heading: "Last verification", Note: "To verify now: clmgr verify cluster"}
	if err != nil {
		t.Note = "Not known: " + whyUnknown(err) + "."
		return t
	}
	t.Rows = []row{o.verificationRow(v, nil)}
	for _, f := range v.Findings {
		where := f.Object
		if f.Node != "" {
			where += " on " + f.Node
		}
		t.Rows = append(t.Rows, row{Sign: signOf(f.Severity), Name: f.Check, State: strings.TrimPrefix(strings.TrimSpace(where)+": "+f.Saw, ": "), Note: f.Fix})
	}
	if v.Errors+v.Warnings > len(v.Findings) {
		t.Note = "The findings need the role operate."
	}
	if v.Checks > 0 {
		t.Details = []api.Setting{{Name: "Checks", Value: fmt.Sprint(v.Checks)}}
	}
	for _, what := range v.NotChecked {
		t.Details = append(t.Details, api.Setting{Name: "Not checked", Value: what})
	}
	return t
}
