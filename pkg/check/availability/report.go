package availability

import (
	"math"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Report adds up the times of groups.
func (rd *Reading) Report(groups []string) []api.GroupAvailability {
	out := make([]api.GroupAvailability, 0, len(groups))
	var list []period
	for _, group := range groups {
		list = rd.periods(group, list)
		out = append(out, rd.sum(group, list))
	}
	return out
}

func (rd *Reading) sum(group string, list []period) api.GroupAvailability {
	g := api.GroupAvailability{Group: group, Since: rd.to.Time()}
	var served, unplanned, planned, unknown, longest, recovered time.Duration
	begun, ended := false, 0
	rd.runs(list, func(state api.SpanState, first, end int) {
		from, to := max(list[first].from, rd.from), min(list[end-1].to, rd.to)
		// Before its first start a group has no clients. Any other stop follows an earlier period.
		if g.Deleted = state == Deleted; g.Deleted || state == api.SpanStopped && (first == 0 || list[first-1].state == Deleted) || from >= to {
			return
		}
		if !begun {
			begun, g.Since = true, from.Time()
		}
		switch length := to.Sub(from); state {
		case api.SpanOnline:
			served += length
		case api.SpanPlanned, api.SpanStopped:
			planned += length
		case api.SpanOutage:
			if unplanned, g.Outages = unplanned+length, g.Outages+1; length > longest {
				longest, g.LongestAt = length, new(from.Time())
			}
			if end < len(list) {
				recovered, ended = recovered+length, ended+1
			}
		default:
			unknown += length
		}
	})
	g.ServedSeconds, g.UnplannedSeconds, g.PlannedSeconds, g.UnknownSeconds = seconds(served), seconds(unplanned), seconds(planned), seconds(unknown)
	g.LongestSeconds, g.MeanRecoverySeconds = seconds(longest), seconds(recovered/time.Duration(max(ended, 1)))
	g.Percent, g.PercentWithoutPlanned = percent(served, unplanned+unknown+planned), percent(served, unplanned+unknown)
	return g
}

func seconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

// percent rounds down, so that only a time without any interruption has 100.
func percent(served, other time.Duration) *float64 {
	if served+other == 0 {
		return nil
	}
	const steps = 10000 // in one percent
	return new(math.Floor(float64(served)/float64(served+other)*100*steps) / steps)
}
