// Command clstrmgrd is the Holdfast daemon of one node: flags, signals, and the exit status.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfast-ha/holdfast/pkg/agent"
	"github.com/holdfast-ha/holdfast/pkg/agent/machine"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/host"
	"github.com/holdfast-ha/holdfast/pkg/metrics"
	"github.com/holdfast-ha/holdfast/pkg/stall"
	"github.com/holdfast-ha/holdfast/pkg/worker"
)

var version = "unknown" // set by the build

// Exit statuses.
const (
	exitOK    = 0
	exitError = 1
	exitUsage = 2 // flags or the node file cannot be used
	exitFinal = 3 // an administrator must act before the daemon can run; starting it again changes nothing
)

func main() {
	relaxTimers() // first: the thread that runs this now is the process's own, and few others are there
	host.UseTimeZone()
	os.Exit(run(os.Args[1:], os.Stderr))
}

func run(args []string, stderr io.Writer) int {
	if len(args) > 0 && args[0] == "voter" {
		return runVoter(args[1:], stderr)
	}
	if len(args) > 0 && args[0] == "break-glass" {
		return runGlass(args[1:], stderr)
	}
	if len(args) > 0 && args[0] == "outputs" {
		return runOutputs(args[1:], stderr)
	}
	// A daemon of a version without clworker starts its children like this, also after an upgrade has replaced its file.
	if len(args) > 0 && slices.Contains([]string{"backup", "rescue", "update"}, args[0]) {
		fmt.Fprintln(stderr, worker.Exec(args))
		return exitError
	}
	fs := flag.NewFlagSet("clstrmgrd", flag.ContinueOnError)
	fs.SetOutput(stderr)
	file := fs.String("config", config.NodeFile, "the node file")
	instance := fs.String("witness", "", "run as a witness, with the directories and the node file of the instance `NAME`, which is usually the cluster's name")
	show := fs.Bool("version", false, "print the version and exit")
	check := fs.Bool("check", false, "check this machine for everything that the daemon needs, report problems, and exit; the daemon may be running")
	volume := fs.String("repository", "", "with --check: check this disk, which is to become the repository volume")
	if err := fs.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return exitOK
		}
		return exitUsage
	}
	if fs.NArg() > 0 {
		fmt.Fprintf(stderr, "clstrmgrd: unknown argument %q\n", fs.Arg(0))
		return exitUsage
	}
	if *show {
		fmt.Println("clstrmgrd", version)
		return exitOK
	}
	node, err := loadNode(fs, file, *instance)
	if err != nil {
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
		return exitUsage
	}
	machine.UseSystem(node)
	if *check {
		return runCheck(node, *volume, os.Stdout)
	}
	log, err := openLog(node, "clstrmgr.debug", stderr)
	if err != nil {
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
		return exitError
	}
	defer log.flush(flushLimit)
	return serve(*file, node, log)
}

// loadNode reads the node file that the flags name, and sets file to its path.
func loadNode(fs *flag.FlagSet, file *string, instance string) (node *config.Node, err error) {
	given := map[string]bool{}
	fs.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if given["witness"] {
		if !given["config"] {
			*file = config.WitnessFile(instance)
		}
		node, err = config.LoadWitness(instance, *file)
	} else {
		node, err = config.LoadNode(*file)
	}
	if err != nil {
		return nil, err
	}
	return node, config.CheckNodeFile(*file)
}

func serve(file string, node *config.Node, log *logs) int {
	stderr := log.stderr
	if node.Witness {
		restrictWitness(log.Logger)
	} else {
		// The live heap is only a few MiB, so more frequent collections would cost more than they save.
		debug.SetGCPercent(200)
		stayResident(log.Logger)
		stall.Watch(stall.New(stall.NodeLimit, func() { stall.TouchNode(node.StateDir, node.LogDir) }))
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	release, err := agent.HoldMachine(node)
	if err != nil {
		log.Error("clstrmgrd cannot start", "error", err)
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
		return exitError
	}
	defer release()
	a, err := agent.New(agent.Options{Node: node, NodeFile: file, Version: version, Logger: log.Logger, FlushLog: func() { log.flush(flushLimit) },
		Metrics: metrics.New(version), Features: features, FindWorker: worker.Path,
		Ready: func() { _, _ = daemon.SdNotify(false, daemon.SdNotifyReady) },
		Exit: func(reason string) {
			log.Error("the daemon ends immediately", "reason", reason)
			fmt.Fprintf(stderr, "clstrmgrd: %s\n", reason)
			log.flush(exitLimit)
			os.Exit(exitError)
		}})
	if err == nil {
		err = a.Run(ctx)
	}
	if err != nil {
		log.Error("clstrmgrd ends", "error", err)
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
		if agent.NeedsAdministrator(err) {
			return exitFinal
		}
		return exitError
	}
	return exitOK
}

// stayResident locks the process in memory if it is permitted to.
func stayResident(log *slog.Logger) {
	if err := host.StayResident(); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		log.Warn("the process is not locked in memory, so a stall of the disk with the program or the swap space can cost this node its lease",
			"error", err)
	}
}
