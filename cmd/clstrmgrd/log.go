package main

import (
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/logfile"
)

// The structured log's size, and how many old ones are kept.
const (
	logSize = 16 << 20
	logKeep = 7
)

// How long the exiting process waits for a stalled log disk, or for a journal that is not reading.
const (
	flushLimit = 500 * time.Millisecond
	exitLimit  = 50 * time.Millisecond // when it must exit at once
)

// logs holds the structured log and standard error of a process that holds or confirms leases. Writes to them never
// block.
type logs struct {
	*slog.Logger
	file          *logfile.File
	queue, stderr *logfile.Queue
}

// openLog writes the structured log to log/NAME below the log directory.
func openLog(node *config.Node, name string, stderr io.Writer) (*logs, error) {
	var level slog.Level
	if node.LogLevel != "" {
		if err := level.UnmarshalText([]byte(node.LogLevel)); err != nil {
			return nil, fmt.Errorf("log_level: %w", err)
		}
	}
	f, err := logfile.Open(filepath.Join(node.LogDir, "log", name), logSize, logKeep)
	if err != nil {
		return nil, err
	}
	l := &logs{file: f, queue: &logfile.Queue{To: f, Gap: logfile.TextGap}, stderr: &logfile.Queue{To: stderr, Gap: logfile.PlainGap}}
	l.Logger = slog.New(slog.NewTextHandler(l.queue, &slog.HandlerOptions{Level: level}))
	return l, nil
}

// flush writes queued entries to disk, waiting at most limit.
func (l *logs) flush(limit time.Duration) {
	end := time.Now().Add(limit)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if l.queue.Flush(limit) {
			_ = l.file.Sync() // there is nowhere to report it
		}
	}()
	l.stderr.Flush(limit)
	select {
	case <-done:
	case <-time.After(time.Until(end)):
	}
}
