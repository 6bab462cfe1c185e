package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// StartRun starts a run now. It is called only on the leader.
func (b *Backups) StartRun(ctx context.Context, _ api.Caller, r api.Request) (api.Reply, error) {
	return b.order(ctx, r.Backup, func(j *cluster.Backup, active *rules.Run) (rules.Run, api.Reply) {
		switch {
		case active != nil && active.Stop:
			return rules.Run{}, api.Reply{Refused: "the backup " + j.Name + " is being stopped at this moment; try again in a few seconds"}
		case active != nil:
			return rules.Run{}, api.Reply{Already: true, Run: active.ID, Sentence: "the backup " + j.Name + " runs since " + moment(active.Begun)}
		}
		now := b.Wall()
		run := rules.NewRun(j.Name, now, subjects(b.View().Definition, j), now)
		if _, known := b.records.Runs[run.ID]; known {
			return rules.Run{}, api.Reply{Refused: "the backup " + j.Name + " has just ended; try again in a second"}
		}
		return run, api.Reply{Run: run.ID}
	})
}

// StopRun stops a job's run. It is called only on the leader.
func (b *Backups) StopRun(ctx context.Context, _ api.Caller, r api.Request) (api.Reply, error) {
	return b.order(ctx, r.Backup, func(j *cluster.Backup, active *rules.Run) (rules.Run, api.Reply) {
		if active == nil {
			return rules.Run{}, api.Reply{Already: true, Sentence: "the backup " + j.Name + " does not run"}
		}
		active.Stop = true
		return *active, api.Reply{Run: active.ID}
	})
}

// order applies an operator's change to a job's run. It publishes before it answers, so the next leader cannot undo it.
func (b *Backups) order(ctx context.Context, name string, change func(j *cluster.Backup, active *rules.Run) (rules.Run, api.Reply)) (api.Reply, error) {
	view, term := b.View(), b.Term()
	j, err := b.job(view.Definition, name)
	if err != nil {
		return api.Reply{}, err
	}
	if term == nil {
		return api.Reply{}, api.Errorf(api.CodeUnavailable, "the leader has just changed; try again in a few seconds")
	}
	b.gather(ctx, term.Number) // it may not know yet that the backup runs
	b.mu.Lock()
	run, reply := change(j, b.records.active(j.Name))
	if run.ID != "" {
		b.records.Runs[run.ID] = run
	}
	b.mu.Unlock()
	if run.ID != "" {
		b.keep(ctx)
		b.Wake()
	}
	reply.Index = view.Index
	return reply, nil
}

// Wake triggers a pass. It does not block.
func (b *Backups) Wake() { syncs.Wake(b.wake) }

func (b *Backups) job(d *cluster.Definition, name string) (*cluster.Backup, error) {
	if d == nil {
		return nil, api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	}
	if j := d.Backup(name); j != nil {
		return j, nil
	}
	return nil, api.Errorf(api.CodeNotFound, "no backup %q; there are: %s", name, phrase.ListOr(jobNames(d), "none"))
}

// List returns the leader's list of backups, or this node's copy of it.
func (b *Backups) List(ctx context.Context) (api.BackupList, error) {
	r, err := b.ledger.Read(ctx)
	if err != nil {
		return api.BackupList{}, err
	}
	kept := newRecords(b.needs.ClusterID)
	if err := json.Unmarshal(r.Raw, kept); err != nil {
		return api.BackupList{}, fmt.Errorf("cannot read the leader's list of backups: %w", err)
	}
	kept.fill()
	out := kept.list(b.View().Definition, b.Wall())
	out.Node, out.Copy = r.Node, !r.OfLeader
	return out, nil
}

func (rec *records) list(d *cluster.Definition, now time.Time) api.BackupList {
	out := api.BackupList{Subjects: []api.BackupSubject{}, Runs: []api.BackupRun{}}
	if d == nil {
		return out
	}
	for i := range d.Backups {
		j := &d.Backups[i]
		runs := rec.of(j.Name)
		for _, r := range runs {
			out.Runs = append(out.Runs, runToAPI(r))
		}
		next, overdue := unset.TimeOrNil(j.Schedule().Next(now)), map[time.Time]bool{}
		for _, of := range subjects(d, j) {
			key := j.Name + "/" + of
			s := api.BackupSubject{Job: j.Name, Of: of, Next: next}
			if next != nil && j.TimeZone != "" {
				z := timezone.Of(j.TimeZone)
				s.NextLocal = z.Reading(*next).Format("15:04 ") + z.String()
			}
			if g := rec.Good[key]; !g.Ended.IsZero() {
				s.Node, s.Last, s.Image, s.Size, s.Kept = g.Node, &g.Ended, g.Image, g.Size, g.Kept
			}
			last := rec.lastGood(j, of)
			if _, known := overdue[last]; !known {
				overdue[last] = j.Schedule().Overdue(last, now, j.MaxAge)
			}
			s.Overdue = overdue[last] && !last.IsZero()
			if len(runs) > 0 {
				for _, p := range runs[len(runs)-1].Parts {
					if p.Of == of {
						s.State, s.Sentence = string(p.State), sentence(p)
						if p.State == rules.Success && p.Image != 0 && p.Image == rec.Good[key].Damaged {
							s.Sentence = fmt.Sprintf("its image %d was found damaged since", p.Image)
						}
						if g := rec.Good[key]; p.State == rules.Success && g.Lost != (loss{}) {
							s.Sentence = g.Lost.sentence(key, g.Image)
						}
					}
				}
			}
			out.Subjects = append(out.Subjects, s)
		}
	}
	return out
}

func runToAPI(r rules.Run) api.BackupRun {
	out := api.BackupRun{ID: r.ID, Job: r.Job, Planned: r.Planned, State: string(r.State()), Parts: []api.BackupPart{}}
	for _, p := range r.Parts {
		out.Parts = append(out.Parts, api.BackupPart{Of: p.Of, Node: p.Node, State: string(p.State), Done: p.Done(), Try: p.Try, Begun: unset.TimeOrNil(p.Begun), Ended: unset.TimeOrNil(p.Ended),
			Read: p.Read, Files: p.Files, Checked: p.Checked, Changed: p.Changed, Size: p.Size, Image: p.Image, Sentence: sentence(p)})
	}
	return out
}

// sentence returns the remark shown next to a part's state.
func sentence(p rules.Part) string {
	switch {
	case p.State == rules.Success && p.Changed > 0:
		text := fmt.Sprintf("%d files changed while they were read", p.Changed)
		if p.Changed == 1 {
			text = "1 file changed while it was read"
		}
		if p.Reason != "" {
			text += "; " + p.Reason
		}
		return text
	case p.State == rules.Success && p.Reason == "" && p.Try > 1:
		return fmt.Sprintf("at try %d", p.Try)
	}
	return p.Reason
}
