package record

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Calls between nodes.
const (
	rpcTimeline     = "record-timeline"
	rpcAvailability = "record-availability"
	rpcOutage       = "record-outage"
	rpcEvents       = "record-events"
)

const (
	timelineAge   = 7*24*time.Hour + time.Hour
	defaultPeriod = 30 * 24 * time.Hour
	leaderLimit   = 4 * askLimit
)

func (r *Recorder) serve() {
	member.Serve(r.Member, rpcRecord, func(ctx context.Context, _ string, from availability.Moment) (part, error) {
		if err := r.await(ctx); err != nil {
			return part{}, err
		}
		return r.part(from), nil
	})
	member.Serve(r.Member, rpcEvents, func(_ context.Context, _ string, q around) ([]api.Event, error) { return r.eventsAround(q), nil })
	member.Serve(r.Member, rpcTimeline, r.timeline)
	member.Serve(r.Member, rpcAvailability, r.availability)
	member.Serve(r.Member, rpcOutage, r.outage)
}

func (r *Recorder) await(ctx context.Context) error {
	select {
	case <-r.loaded:
		return nil
	case <-ctx.Done():
		return api.Errorf(api.CodeUnavailable, "node %s is still reading its record of availability; try again", r.Name())
	}
}

// ofLeader returns the leader's answer, or this node's own if that fails.
func ofLeader[Q, A any](ctx context.Context, r *Recorder, method string, q Q, own func(context.Context, string, Q) (A, error)) (A, error) {
	if r.Term() == nil {
		ask, cancel := context.WithTimeout(ctx, leaderLimit)
		defer cancel()
		if _, a, err := member.AskLeader[A](ask, r.Member, method, q); err == nil {
			return a, nil
		}
	}
	return own(ctx, r.Name(), q)
}

// merging fills the record's gaps, and then calls f, which may read it.
func (r *Recorder) merging(ctx context.Context, f func(now availability.Moment) error) error {
	if err := r.await(ctx); err != nil {
		return err
	}
	r.merge(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	return f(r.now())
}

// Timeline answers api.CallTimeline.
func (r *Recorder) Timeline(ctx context.Context, _ api.Caller, q api.Nothing) (api.Timeline, error) {
	return ofLeader(ctx, r, rpcTimeline, q, r.timeline)
}

func (r *Recorder) timeline(ctx context.Context, _ string, _ api.Nothing) (out api.Timeline, err error) {
	err = r.merging(ctx, func(now availability.Moment) error {
		out = api.Timeline{Until: now.Time(), Groups: map[string][]api.Span{}, Takeovers: r.record.Read(now.Add(-Keep), now, now).Takeovers()}
		for i := range out.Takeovers {
			out.Takeovers[i].Leader = r.Name()
		}
		out.Takeovers = withOthers(out.Takeovers, r.inherited)
		week := r.record.Read(now.Add(-timelineAge), now, now)
		for _, group := range r.View().GroupNames() {
			out.Groups[group] = week.Spans(group)
		}
		return nil
	})
	return out, err
}

// Availability answers api.CallAvailability.
func (r *Recorder) Availability(ctx context.Context, _ api.Caller, q api.AvailabilityQuery) (api.Availability, error) {
	return ofLeader(ctx, r, rpcAvailability, q, r.availability)
}

func (r *Recorder) availability(ctx context.Context, _ string, q api.AvailabilityQuery) (out api.Availability, err error) {
	err = r.merging(ctx, func(now availability.Moment) error {
		until := min(availability.MomentOf(cmp.Or(q.Until, now.Time())), now)
		since := availability.MomentOf(cmp.Or(q.Since, until.Add(-defaultPeriod).Time()))
		if since >= until {
			return api.Errorf(api.CodeInvalid, "the period is empty: it begins at %s, and ends at %s", since.Time().Format(time.RFC3339), until.Time().Format(time.RFC3339))
		}
		since = max(since, 0)
		defined, groups := r.View().GroupNames(), r.groups()
		if q.Groups != "" {
			groups = slices.Compact(slices.Sorted(strings.SplitSeq(q.Groups, ",")))
		}
		if err := r.knows(groups...); err != nil {
			return err
		}
		out = api.Availability{Since: since.Time(), Until: until.Time(), Groups: r.record.Read(since, until, now).Report(groups)}
		out.Groups = slices.DeleteFunc(out.Groups, func(g api.GroupAvailability) bool {
			return q.Groups == "" && g.Percent == nil && !slices.Contains(defined, g.Group)
		})
		return nil
	})
	return out, err
}

// groups lists the groups of the definition, and those that the record still has. The caller holds mu.
func (r *Recorder) groups() []string {
	return slices.Compact(slices.Sorted(slices.Values(append(r.record.Groups(), r.View().GroupNames()...))))
}

func (r *Recorder) knows(groups ...string) error {
	all := r.groups()
	for _, group := range groups {
		if _, found := slices.BinarySearch(all, group); !found {
			return api.Errorf(api.CodeNotFound, "there is no resource group %q%s; clmgr view report availability lists all", cluster.Shortened(group), cluster.DidYouMean(group, all))
		}
	}
	return nil
}

// Outage answers api.CallOutage.
func (r *Recorder) Outage(ctx context.Context, who api.Caller, q api.OutageQuery) (api.Outage, error) {
	o, err := ofLeader(ctx, r, rpcOutage, q, r.outage)
	if err != nil || !who.Role.Allows(api.CallAudit.Role) {
		return o, err
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	audit, err := r.needs.Audit(ctx, api.MaxAudit)
	listsDisks := (&api.RemoteRequest{Disks: &api.DiskQuery{}}).Record() // forms ask for that, and it changes nothing
	o.Commands = slices.DeleteFunc(audit.Records, func(c api.AuditRecord) bool {
		return c.What == listsDisks || c.Time.Before(o.From.Add(-availability.ChangesBefore)) || c.Time.After(o.To) || c.Index == 0 && c.Call != api.CallRemote.String()
	})
	return o, err
}

func (r *Recorder) outage(ctx context.Context, _ string, q api.OutageQuery) (api.Outage, error) {
	var story availability.Story
	err := r.merging(ctx, func(now availability.Moment) error {
		at, found := availability.Moment(0), false
		if !q.At.IsZero() {
			at = max(1, availability.MomentOf(q.At))
		}
		if story, found = r.record.Read(0, now, now).Story(q.Group, at); found {
			return nil
		}
		return cmp.Or(r.knows(q.Group), error(api.Errorf(api.CodeNotFound,
			"the record has no outage of %s; clmgr view report availability %[1]s shows since when it has served", q.Group)))
	})
	if err != nil {
		return api.Outage{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	lists, silent := member.AskAll[[]api.Event](ctx, r.Member, r.View().NodeNames(), rpcEvents, around{story.From, story.To})
	o := story.Tell(inOrder(slices.Concat(slices.Collect(maps.Values(lists))...)))
	o.Silent = silent
	return o, nil
}
