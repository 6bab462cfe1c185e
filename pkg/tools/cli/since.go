package cli

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// eventBefore returns the id after which the events of SINCE= begin. A plain number is such an id.
func eventBefore(ctx context.Context, s *session.Session, text string) (uint64, error) {
	if id, err := strconv.ParseUint(text, 10, 64); err == nil {
		return id, nil
	}
	from, ok := momentOf(text, time.Now().In(s.Env.Location))
	if !ok {
		return 0, exit.Fail(exit.Incorrect, "SINCE=%s: use an age (2h), a time (14:30, 2027-01-31, \"2027-01-31 14:30\") or the id of an event",
			console.Printable(text))
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	list, err := s.Client.Events(ctx, 0, api.MaxEvents)
	var id uint64
	for _, e := range list.Events {
		if !e.Time.Before(from) {
			break
		}
		id = e.ID
	}
	return id, err
}

// momentOf reads a past moment, in the zone of now unless it names one.
func momentOf(text string, now time.Time) (time.Time, bool) {
	text = strings.TrimSpace(text)
	year, month, day := now.Date()
	if back, ok := map[string]int{"today": 0, "yesterday": 1}[strings.ToLower(text)]; ok {
		return time.Date(year, month, day-back, 0, 0, 0, 0, now.Location()), true
	}
	if age, err := cluster.ParseDuration(strings.TrimSuffix(strings.TrimPrefix(text, "-"), " ago")); err == nil {
		return now.Add(-age), true
	}
	for _, form := range []string{time.TimeOnly, "15:04"} {
		if t, err := time.Parse(form, text); err == nil {
			if t = time.Date(year, month, day, t.Hour(), t.Minute(), t.Second(), 0, now.Location()); t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
			return t, true
		}
	}
	for _, form := range []string{time.DateTime + "Z07:00", time.DateTime, "2006-01-02 15:04Z07:00", "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(form, strings.Replace(text, "T", " ", 1), now.Location()); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
