// Package rescue implements `clworker rescue`. On a node it builds rescue ISOs, serves network boots and sends images.
// In a rescue system it chooses the disks and restores the files. The cluster's side is pkg/daemon/feature/rebuild.
package rescue

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

const usage = `clworker rescue is for the rescue system that clmgr add rescue_iso makes. There, ReaR calls it:
  clworker rescue disk      choose the disks of the system, and have the rebuild admitted by the cluster
  clworker rescue restore   restore the files
`

// Work implements `clworker rescue`.
func Work(args []string, in io.Reader, out, stderr io.Writer) int {
	ctx, stop := interrupt.Context()
	defer stop()
	fs := flag.NewFlagSet("clworker rescue", flag.ContinueOnError)
	fs.SetOutput(stderr)
	fs.Usage = func() { fmt.Fprint(stderr, usage) }
	root := fs.String("root", "/", "")
	if err := fs.Parse(args); err != nil {
		return 2
	}
	var err error
	switch do := fs.Arg(0); {
	case (do == "disk" || do == "restore") && fs.NArg() == 1:
		var r *session
		if r, err = openRescue(*root, out); err != nil {
			break
		}
		defer interrupt.Protect()() // no program that writes to the disks may be left behind
		if do == "disk" {
			err = r.disk(ctx)
		} else {
			err = r.restore(ctx)
		}
	case do == "make" && fs.NArg() == 1: // for the daemon
		err = makeISO(ctx, machine{*root}, in, out)
	case do == "boot" && fs.NArg() == 1: // likewise
		var o bootTask
		if err = worker.Decode(json.NewDecoder(in), &o.Boot); err == nil {
			err = o.boot(ctx, out)
		}
	case do == "send" && fs.NArg() == 3: // likewise
		err = send(ctx, fs.Arg(1), fs.Arg(2), out)
	default:
		fs.Usage()
		return 2
	}
	if err != nil {
		worker.PrintFailure(stderr, err)
		return 1
	}
	return 0
}

func makeISO(ctx context.Context, m machine, in io.Reader, out io.Writer) error {
	var o isoTask
	if err := worker.Decode(json.NewDecoder(in), &o.ISO); err != nil {
		return err
	}
	defer interrupt.Protect()() // ReaR removes its mounts
	yieldToOthers()
	iso, err := o.make(ctx, m)
	if err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(iso)
}

// yieldToOthers gives this process and its children the lowest CPU priority.
func yieldToOthers() { _ = syscall.Setpriority(syscall.PRIO_PGRP, 0, 19) }
