package executor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// relayEvery is how often the relay asks which files are in use, and how often it reads those that nothing watches.
const relayEvery = time.Second

// An outputRelay follows the output files that somebody renames or removes, as logrotate does. Nothing can make an
// application open its output again, so it would go on writing where nobody looks and no limit applies. The relay keeps
// each file open while another process does, and copies what is written after such a change to a new file of the old
// name.
type outputRelay struct {
	dir   string
	held  []*heldOutput
	asked time.Time // when it last asked which files are in use
}

// A heldOutput is an output file that an application has open.
type heldOutput struct {
	*os.File
	info  os.FileInfo
	moved bool  // its name no longer leads to it
	size  int64 // when it was last seen under its name; the rotated file keeps this much
	done  int64 // how far it has been copied
}

// look copies new output. It reports whether it must be called again after relayEvery, even if no write is noticed.
func (r *outputRelay) look(now time.Time) (again bool, err error) {
	ask := now.Sub(r.asked) >= relayEvery
	if ask {
		r.asked = now
		r.holdNew()
	}
	r.held = slices.DeleteFunc(r.held, func(h *heldOutput) bool {
		unused := ask && !on().sharedWithOthers(h.File) // asked first, so that the last output is still copied
		if failed := h.follow(); failed != nil {
			err = errors.Join(err, fmt.Errorf("continue the rotated output file %s: %w", h.Name(), failed))
		}
		if unused {
			_ = h.Close()
		}
		again = again || h.moved
		return unused
	})
	return again || !ask, err
}

// holdNew opens the output files that are not held yet. look closes those that nobody else uses.
func (r *outputRelay) holdNew() {
	paths, _ := filepath.Glob(filepath.Join(escapeGlob(r.dir), "*"+outputName))
	for _, path := range paths {
		info, err := os.Lstat(path)
		if err != nil || !info.Mode().IsRegular() || slices.ContainsFunc(r.held, func(h *heldOutput) bool { return os.SameFile(h.info, info) }) {
			continue
		}
		if f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW, 0); err == nil {
			r.held = append(r.held, &heldOutput{File: f, info: info, size: info.Size(), done: info.Size()})
		}
	}
}

func (h *heldOutput) follow() error {
	named, err := os.Lstat(h.Name())
	if h.moved = err != nil || !os.SameFile(named, h.info); !h.moved {
		h.size, h.done = named.Size(), named.Size()
		return nil
	}
	info, err := h.Stat()
	if err != nil {
		return err
	}
	end := info.Size()
	if end < h.done { // it was emptied
		h.size, h.done = 0, 0
	}
	if from := max(h.done, end-OutputFileLimit); from < end {
		err = h.copyFrom(from, end)
	}
	// Output that could not be copied is lost like that of any file that is truncated. The disk must not fill up.
	if h.done = end; end-h.size > OutputFileLimit/outputTail {
		h.done, err = h.size, errors.Join(err, h.Truncate(h.size))
	}
	return err
}

func (h *heldOutput) copyFrom(from, end int64) error {
	to, err := appendOutput(h.Name())
	if err != nil {
		return err
	}
	_, err = io.Copy(to, io.NewSectionReader(h, from, end-from))
	return errors.Join(err, to.Close())
}

// finish returns when no application writes to a rotated file any more. The process that takes over cannot open these.
func (r *outputRelay) finish(ctx context.Context) {
	for {
		r.held = slices.DeleteFunc(r.held, func(h *heldOutput) bool {
			used := on().sharedWithOthers(h.File)
			_ = h.follow() // it is tried again, and the daemon that would be told may be gone
			over := !used || !h.moved || ctx.Err() != nil
			if over {
				_ = h.Close()
			}
			return over
		})
		if len(r.held) == 0 {
			return
		}
		_, _ = CutOutputs(r.dir) // the other process may end first
		_ = sleep.For(ctx, relayEvery)
	}
}
