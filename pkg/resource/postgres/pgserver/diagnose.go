package pgserver

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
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

// WALRemoved is the diagnosis of every copy that has not followed a busy primary for long enough.
var WALRemoved = Diagnosis{NewCopy, "the primary no longer has the WAL that it needs"}

// A position is the end of a copy's WAL.
type position struct {
	timeline uint32
	end      LSN
	primary  bool // it was last shut down as a primary
	segment  LSN  // the size of a WAL file
}

// Reach returns nil if the primary accepts this node's replication connections.
func (s Server) Reach(ctx context.Context) error {
	_, err := s.identify(ctx)
	return err
}

// An identity is a primary's system identifier, and the end of its WAL.
type identity struct {
	system string
	Point
}

func (s Server) identify(ctx context.Context) (identity, error) {
	out, err := s.askPrimary(ctx, true, "IDENTIFY_SYSTEM")
	if err != nil {
		return identity{}, err
	}
	fields := append(strings.Split(lastLine(out), "|"), "", "")
	if end := ParsePoint(fields[2] + "@" + fields[1]); end.Timeline != 0 {
		return identity{fields[0], end}, nil
	}
	return identity{}, fmt.Errorf("the primary's answer to IDENTIFY_SYSTEM is not understood: %q", lastLine(out))
}

// historyOf asks the primary for the history of its timeline.
func (s Server) historyOf(ctx context.Context, timeline uint32) (History, error) {
	if timeline == 1 {
		return parseHistory(timeline, ""), nil
	}
	out, err := s.askPrimary(ctx, true, fmt.Sprintf("TIMELINE_HISTORY %d", timeline))
	_, text, _ := strings.Cut(out, "|") // the file's name comes first
	return parseHistory(timeline, text), err
}

// Diagnose compares this node's copy with the primary's. replayed is the position of a running standby, or 0. The
// timeline of a running standby is not known for certain, so its diagnosis must be confirmed once it is stopped.
func (s Server) Diagnose(ctx context.Context, replayed LSN) (Diagnosis, error) {
	primary, err := s.identify(ctx)
	if err != nil {
		return Diagnosis{}, err
	}
	at, err := s.position(ctx)
	switch {
	case err != nil:
		return Diagnosis{}, err
	case primary.system != s.Dir().SystemID():
		return Diagnosis{Foreign, s.Data + " holds another database than the primary"}, nil
	case s.Dir().fresh():
		return Diagnosis{}, nil
	}
	at.end = max(at.end, replayed)
	history, err := s.historyOf(ctx, primary.Timeline)
	if err != nil {
		return Diagnosis{}, err
	}
	// This needs more rights than replication does. Without them, missing WAL shows as a standby that does not follow.
	oldest, _ := s.askPrimary(ctx, false, "select min(substr(name, 9)) from pg_ls_dir('pg_wal', false, false) name where name ~ '^[0-9A-F]{24}$'")
	return s.distrust(diagnose(at, history, lastLine(oldest))), nil
}

// diagnose takes the primary's history, and the name of its oldest WAL file without the timeline.
func diagnose(at position, history History, oldest string) Diagnosis {
	var d Diagnosis
	fork := history.endOf(at.timeline)
	switch {
	case fork == endless && !at.primary: // each promotion begins a timeline
	case fork == endless, fork == 0:
		return Diagnosis{NewCopy, fmt.Sprintf("its timeline %d is not part of the primary's history", at.timeline)}
	case at.end > fork:
		d, at.end = Diagnosis{Rewind, "it went on after the point at which the primary took over"}, fork
	}
	var high, number LSN
	if _, err := fmt.Sscanf(oldest, "%08X%08X", &high, &number); err == nil && at.end < high<<32+number*at.segment {
		return WALRemoved
	}
	return d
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
	return position{timeline: uint32(max(timeline, recoveredTimeline)), end: max(checkpoint+1, recovered), primary: s.Dir().state() == shutDown,
		segment: LSN(segment)}, nil
}
