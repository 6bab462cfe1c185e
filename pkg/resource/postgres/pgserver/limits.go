package pgserver

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// A standby neither starts, nor replays, nor can be promoted while one of these settings is lower than on its last
// primary. Every server starts as a standby, so a lowered setting would keep the whole group offline.
var limits = []struct {
	name, label string // as a setting, and in pg_controldata
	standard    int
}{
	{"max_connections", "max_connections setting", 100},
	{"max_locks_per_transaction", "max_locks_per_xact setting", 64},
	{"max_prepared_transactions", "max_prepared_xacts setting", 0},
	{"max_wal_senders", "max_wal_senders setting", 10},
	{"max_worker_processes", "max_worker_processes setting", 8},
}

// Limits are values of those settings, by name.
type Limits map[string]int

// A Limit is one of them that is higher than it is elsewhere.
type Limit struct {
	Name         string
	Value, Lower int
}

func (l Limit) String() string { return fmt.Sprintf("%s = %d", l.Name, l.Value) }

// above lists the limits that are higher than the others.
func (l Limits) above(others Limits) (out []Limit) {
	for _, limit := range limits {
		if lower, known := others[limit.name]; known && l[limit.name] > lower {
			out = append(out, Limit{limit.name, l[limit.name], lower})
		}
	}
	return out
}

// limitsQuery returns a query for the limits in effect, of those rows of pg_settings that meet a condition.
func limitsQuery(condition string) string {
	var names []string
	for _, limit := range limits {
		names = append(names, "'"+limit.name+"'")
	}
	return "(select json_object_agg(name, setting::int) from pg_settings where name in (" + strings.Join(names, ", ") + ") and " + condition + ")"
}

// configuredLimits leaves out a value that it cannot read.
func (l Layout) configuredLimits() Limits {
	out := Limits{}
	for _, limit := range limits {
		if text, set := l.Settings[limit.name]; !set {
			out[limit.name] = limit.standard
		} else if n, err := strconv.ParseInt(strings.TrimSpace(text), 0, 32); err == nil {
			out[limit.name] = int(n)
		}
	}
	return out
}

// neededLimits returns those of the copy's last primary. If they cannot be read, the start says why.
func (s Server) neededLimits(ctx context.Context) Limits {
	fields, _ := s.controlData(ctx)
	out := Limits{}
	for _, limit := range limits {
		out[limit.name], _ = strconv.Atoi(fields[limit.label])
	}
	return out
}

// raisingOptions returns the options without which the server would not start as a standby.
func (s Server) raisingOptions(ctx context.Context) (options string) {
	for _, l := range s.neededLimits(ctx).above(s.configuredLimits()) {
		options += fmt.Sprintf(" -c %s=%d", l.Name, l.Value)
	}
	return options
}

// RaisedIn lists the limits among a server's options that the cluster has put there.
func (l Layout) RaisedIn(options Limits) []Limit { return options.above(l.configuredLimits()) }

// Outgrown lists the primary's limits for the lack of which a running standby has stopped its replay.
func (s Server) Outgrown(ctx context.Context, r Reception) []Limit {
	if !r.Paused {
		return nil
	}
	return s.neededLimits(ctx).above(r.Limits)
}
