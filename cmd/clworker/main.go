// Command clworker does the work that the daemon keeps out of its own process. See package worker.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant/shipped"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/footprint"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/backupjob"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify/deliver"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild/rescue"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/update/install"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

var version string // set by make

const usage = `clworker compares standbys, makes backups and rescue systems, updates AIX, sends mail and webhooks,
and answers on probe ports.
clstrmgrd starts it when there is work. To manage the cluster, use clmgr.
  clworker --version         print the version
  clworker --order-version   print the newest version of orders that it takes
`

func main() {
	host.UseTimeZone()
	host.LiftFileSizeLimit()
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

func run(args []string, in io.Reader, stdout, stderr io.Writer) int {
	if len(args) == 0 {
		fmt.Fprint(stderr, usage)
		return 2
	}
	switch args[0] {
	case "backup":
		return backupjob.Work(in, stdout, stderr)
	case "rescue":
		return rescue.Work(args[1:], in, stdout, stderr)
	case "update":
		return install.Work(args[1:], stderr)
	case "survey", "choose-disk":
		return untilSignal(stderr, func(ctx context.Context) error { return install.Inspect(ctx, args[0], in, stdout) })
	case "notify":
		return untilSignal(stderr, func(ctx context.Context) error { return deliver.Work(ctx, in, stdout) })
	case "look":
		drift.Confine()
		if err := drift.Serve(context.Background(), footprint.System(), in, stdout); err != nil {
			fmt.Fprintln(stderr, "clworker:", err)
			return 1
		}
	case worker.ProbePort:
		if err := openProbePort(args[1:]); err != nil {
			fmt.Fprintln(stderr, err)
			return 1
		}
	case "assist":
		return assist(args[1:], in, stdout)
	case "--version", "-version":
		fmt.Fprintln(stdout, worker.Name, buildinfo.Version(version))
	case "--order-version":
		fmt.Fprintln(stdout, worker.Version)
	case "--help", "-help", "-h":
		fmt.Fprint(stdout, usage)
	default:
		fmt.Fprintf(stderr, "clworker: unknown command %q. If Holdfast was just downgraded, restart the daemon\n", args[0])
		return 2
	}
	return 0
}

// assist is a shipped assistant, or becomes the one that follows "--".
func assist(args []string, in io.Reader, stdout io.Writer) int {
	if len(args) > 0 && args[0] == "--" {
		fmt.Fprintln(stdout, assistant.Exec(args[1:]))
		return assistant.Unknown
	}
	drift.Unconfine()
	return shipped.Main(context.Background(), strings.Join(args, " "), in, stdout)
}

// untilSignal runs a command that SIGTERM cancels, and returns its exit status.
func untilSignal(stderr io.Writer, command func(context.Context) error) int {
	ctx, stop := interrupt.Context()
	defer stop()
	if err := command(ctx); err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	return 0
}
