// Package backupjob implements `clworker backup`: it creates, lists, checks and restores images, and serves a keeper's
// store. The daemon's side, which does the scheduling, is pkg/daemon/feature/backup.
package backupjob

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// A task is an order, with the state gathered while it is carried out.
type task struct {
	orders.Backup
	watched []string // the job's parts that used to have content
	found   survey
}

const (
	reportEvery = 500 * time.Millisecond
	idleLimit   = 2 * time.Minute // for a stalled source or store
)

// Work implements `clworker backup`. The exit status is 0 if a report was written.
func Work(in io.Reader, stdout, stderr io.Writer) int {
	debug.SetGCPercent(50)
	ctx, stop := interrupt.Context()
	defer stop()
	var o task
	input := json.NewDecoder(in)
	err := worker.Decode(input, &o.Backup)
	if err != nil {
		if o.Do == "serve" {
			_ = catalog.Refuse(stdout, err) // the requesting node sees only this stream
		}
		fmt.Fprintln(stderr, err)
		return 1
	}
	defer interrupt.Protect()() // it resumes applications, and removes snapshots and incomplete images
	switch o.Do {
	case "serve":
		signal.Ignore(syscall.SIGPIPE) // if the other node is gone, the incomplete image is still removed
		keeper := stores.Keeper{From: o.From, Open: func() (*archive.Store, error) { return o.ownStore(ctx) }, Yield: yieldToOthers}
		err = keeper.Serve(ctx, io.MultiReader(input.Buffered(), in), stdout)
	case "take", "check":
		yieldToOthers()
		err = work(ctx, o)
	default:
		err = work(ctx, o)
	}
	if err != nil {
		fmt.Fprintf(stderr, "clworker backup: %v\n", err)
		return 1
	}
	return 0
}

// work carries out an order. It returns an error only if the report cannot be written.
func work(ctx context.Context, o task) error {
	progress := &archive.Progress{}
	done := make(chan orders.Report, 1)
	silent := make(chan struct{})
	limit, ask := silenceLimit, askStore
	watch := func(ask func()) { go watchStore(ctx, ask, limit, silent) }
	if o.mounted() {
		watch(func() { ask(o.Store) })
	}
	go func() {
		var r orders.Report
		if err := o.run(ctx, progress, &r, watch); err != nil {
			r.Error, r.Missing = err.Error(), errors.Is(err, catalog.ErrNoImage) || errors.Is(err, archive.ErrNoMatch)
			r.Cause, r.Full = problem.CodeOf(err), errors.Is(err, catalog.ErrFull)
			r.Final = r.Full || errors.Is(err, catalog.ErrNoStore) || errors.Is(err, errFinal)
		}
		r.Done = true
		done <- r
	}()
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	for {
		select {
		case r := <-done:
			return writeReport(r, o.Report, progress)
		case <-silent:
			r := orders.Report{Done: true, Error: fmt.Sprintf("the store %s has not answered for %s", o.Store, silenceLimit), Final: true}
			return writeReport(r, o.Report, progress)
		case <-tick.C:
			if err := writeReport(orders.Report{}, o.Report, progress); err != nil {
				return err
			}
		}
	}
}

// silenceLimit is how long a store may take to report its free space. Tests override it.
var silenceLimit = 2 * time.Minute

// watchStore closes silent when a mounted store stops responding. Threads that are reading or writing there cannot be
// interrupted, so the process exits without them. A store on an SFTP server watches its own connection.
func watchStore(ctx context.Context, ask func(), limit time.Duration, silent chan<- struct{}) {
	for ctx.Err() == nil {
		answered := make(chan struct{})
		go func() {
			ask()
			close(answered)
		}()
		select {
		case <-answered:
		case <-time.After(limit):
			close(silent)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(limit / 8):
		}
	}
}

// askStore makes a cheap call to a store; any answer will do. Tests replace it.
var askStore = func(dir string) { _, _ = archive.Free(dir) }

func writeReport(r orders.Report, path string, p *archive.Progress) error {
	r.PID, r.Read, r.Files, r.Checked = os.Getpid(), p.Read.Load(), p.Files.Load(), p.Checked.Load()
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return durable.Replace(path, data)
}

// errFinal marks errors that a retry would hit again.
var errFinal = errors.New("another try would fail too")

type finalError struct{ error }

func (finalError) Is(target error) bool { return target == errFinal }

func (o *task) run(ctx context.Context, p *archive.Progress, r *orders.Report, watch func(ask func())) error {
	switch o.Do {
	case "look":
		return o.look(ctx)
	case "list":
		return o.list(ctx, r)
	case "create":
		if err := o.look(ctx); err != nil {
			return err
		}
		s, err := archive.Create(ctx, o.Store, o.Owner, o.SSH()...)
		if err != nil {
			return err
		}
		return s.Close()
	case "take":
		if o.Command != "" {
			left, err := archive.Command{Path: o.Command, Dir: "/", Env: o.Env}.Run(ctx)
			if left {
				r.Notes = o.Command + " left a process running, and the backup did not wait for it"
			}
			return err
		}
	}
	s, err := stores.Open(context.WithoutCancel(ctx), o.Address) // a cancelled backup still removes its incomplete image
	if err != nil {
		return err
	}
	defer s.Close()
	s.SignWith(o.Signer)
	if export, ok := s.(*archive.Store); ok && strings.HasPrefix(o.Store, "nfs:") {
		watch(func() { // even on a soft mount, the flush of an image can wait for many minutes
			for _, err := export.Free(); err != nil && ctx.Err() == nil; _, err = export.Free() {
				time.Sleep(time.Second)
			}
		})
	}
	switch o.Do {
	case "take":
		return o.take(ctx, s, p, r)
	case "room":
		for _, subject := range o.Subjects {
			if err := s.CheckRoom(subject); err != nil {
				return err
			}
		}
		return nil
	}
	return o.onImage(ctx, s, p, r)
}
