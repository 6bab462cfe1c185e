package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// writeEvery is the time between two lines. A write that takes longer than slow is reported.
const (
	writeEvery = 100 * time.Millisecond
	slow       = time.Second
)

// appendLines writes 1, 2, 3, ... to a file, one per line, until it is told to stop. Each line is on the server's disk
// before the next is written. If lock is set, it holds a lock on the file from the start. The report lists each slow
// write, the last acknowledged one, and why it stopped.
func appendLines(path, report string, lock bool) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	told, err := os.Create(report)
	if err != nil {
		return err
	}
	defer told.Close()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND|os.O_SYNC, 0o644)
	if err != nil {
		return err
	}
	if lock {
		if err := syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}); err != nil {
			return fmt.Errorf("lock %s: %w", path, err)
		}
	}
	acked := 0
	for ctx.Err() == nil {
		began := time.Now()
		if _, err = fmt.Fprintln(f, acked+1); err != nil {
			break
		}
		acked++
		if took := time.Since(began); took > slow {
			fmt.Fprintf(told, "slow %d %.1f\n", acked, took.Seconds())
		}
		time.Sleep(writeEvery)
	}
	fmt.Fprintf(told, "acknowledged %d\n", acked)
	if err != nil {
		fmt.Fprintf(told, "failed %v\n", err)
	}
	return err
}
