package postgres

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// A Need is what a copy needs before it can follow the primary.
type Need int

// The needs of a copy.
const (
	Nothing Need = iota // as far as can be seen
	Rewind
	NewCopy
	Foreign // it is another database
)

// A Diagnosis is a need with its reason.
type Diagnosis struct {
	Need Need
	Why  string
}

// A position is the end of a copy's WAL.
type position struct {
	timeline uint64
	end      LSN
	primary  bool // it was last shut down as a primary
	segment  LSN  // the size of a WAL file
}

// Reach returns nil if the primary accepts this node's replication connections.
func (s Server) Reach(ctx context.Context) error {
	_, _, err := s.identify(ctx)
	return err
}

func (s Server) identify(ctx context.Context) (system string, timeline uint64, err error) {
	out, err := s.askPrimary(ctx, true, "IDENTIFY_SYSTEM")
	if err != nil {
		return "", 0, err
	}
	system, rest, _ := strings.Cut(lastLine(out), "|")
	number, _, _ := strings.Cut(rest, "|")
	timeline, err = strconv.ParseUint(number, 10, 32)
	return system, timeline, err
}

// Diagnose compares this node's copy with the primary's. replayed is the position of a running standby, or 0. The
// timeline of a running standby is not known for certain, so its diagnosis must be confirmed once it is stopped.
func (s Server) Diagnose(ctx context.Context, replayed LSN) (Diagnosis, error) {
	system, timeline, err := s.identify(ctx)
	if err != nil {
		return Diagnosis{}, err
	}
	at, err := s.position(ctx)
	switch {
	case err != nil:
		return Diagnosis{}, err
	case system != s.Dir().SystemID():
		return Diagnosis{Foreign, s.Data + " holds another database than the primary"}, nil
	case s.Dir().fresh():
		return Diagnosis{}, nil
	}
	at.end = max(at.end, replayed)
	history := ""
	if at.timeline < timeline {
		if history, err = s.askPrimary(ctx, true, fmt.Sprintf("TIMELINE_HISTORY %d", timeline)); err != nil {
			return Diagnosis{}, err
		}
	}
	// This needs more rights than replication does. Without them, missing WAL shows as a standby that does not follow.
	oldest, _ := s.askPrimary(ctx, false, "select min(substr(name, 9)) from pg_ls_dir('pg_wal', false, false) name where name ~ '^[0-9A-F]{24}$'")
	return diagnose(at, timeline, history, lastLine(oldest)), nil
}

// diagnose takes the primary's timeline, its history, and the name of its oldest WAL file without the timeline.
func diagnose(at position, timeline uint64, history, oldest string) Diagnosis {
	var d Diagnosis
	fork, shared := forkOf(history, at.timeline)
	switch {
	case at.timeline == timeline && !at.primary: // each promotion begins a timeline
	case !shared:
		return Diagnosis{NewCopy, fmt.Sprintf("its timeline %d is not part of the primary's history", at.timeline)}
	case at.end > fork:
		d, at.end = Diagnosis{Rewind, "it went on after the point at which the primary took over"}, fork
	}
	var high, number LSN
	if _, err := fmt.Sscanf(oldest, "%08X%08X", &high, &number); err == nil && at.end < high<<32+number*at.segment {
		return Diagnosis{NewCopy, "the primary no longer has the WAL that it needs"}
	}
	return d
}

// forkOf returns the position at which a history left a timeline.
func forkOf(history string, timeline uint64) (LSN, bool) {
	_, history, _ = strings.Cut(history, "|") // the file's name comes first
	for line := range strings.Lines(history) {
		if words := strings.Fields(line); len(words) >= 2 && words[0] == strconv.FormatUint(timeline, 10) {
			fork, err := parseLSN(words[1])
			return fork, err == nil
		}
	}
	return 0, false
}

// controlData returns the fields of pg_control by their labels.
func (s Server) controlData(ctx context.Context) (map[string]string, error) {
	out, err := s.run(ctx, executor.Command{Op: "controldata", Path: filepath.Join(s.Bin, "pg_controldata"), Args: []string{s.Data},
		Timeout: queryLimit, Unrecorded: true})
	fields := map[string]string{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = strings.TrimSpace(value)
	}
	return fields, err
}

func (s Server) position(ctx context.Context) (position, error) {
	fields, err := s.controlData(ctx)
	if err != nil {
		return position{}, err
	}
	checkpoint, err1 := parseLSN(fields["Latest checkpoint location"])
	recovered, err2 := parseLSN(fields["Minimum recovery ending location"])
	timeline, err3 := strconv.ParseUint(fields["Latest checkpoint's TimeLineID"], 10, 32)
	recoveredTimeline, err4 := strconv.ParseUint(fields["Min recovery ending loc's timeline"], 10, 32)
	segment, err5 := strconv.ParseUint(fields["Bytes per WAL segment"], 10, 32)
	if err := errors.Join(err1, err2, err3, err4, err5); err != nil {
		return position{}, fmt.Errorf("read the output of pg_controldata: %w", err)
	}
	// The checkpoint's record begins at its location, so the WAL ends after it.
	return position{timeline: max(timeline, recoveredTimeline), end: max(checkpoint+1, recovered), primary: s.Dir().state() == shutDown,
		segment: LSN(segment)}, nil
}
