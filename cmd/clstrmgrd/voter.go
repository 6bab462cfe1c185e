package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/startup"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// runVoter is `clstrmgrd voter`: the repository voter's process, which the agent starts. It takes its orders from standard input
// and reports on standard output.
func runVoter(args []string, stderr io.Writer) int {
	fs := flag.NewFlagSet("clstrmgrd voter", flag.ContinueOnError)
	fs.SetOutput(stderr)
	file := fs.String("config", config.NodeFile, "the node file")
	device := fs.String("device", "", "the repository volume")
	uuid := fs.String("uuid", "", "the id of its format")
	timings := fs.String("timings", "", "the log's timings, as JSON")
	if err := fs.Parse(args); err != nil {
		return exitUsage
	}
	o := voter.Options{Device: *device, UUID: *uuid, Orders: os.Stdin, Report: os.Stdout}
	if err := json.Unmarshal([]byte(*timings), &o.Params); err != nil || *device == "" || *uuid == "" || fs.NArg() > 0 {
		fmt.Fprintln(stderr, "clstrmgrd voter: only clstrmgrd starts this command, with --config, --device, --uuid and --timings")
		return exitUsage
	}
	var err error
	if o.Node, err = config.LoadNode(*file); err != nil {
		o.Node = loadLastGood(*file) // the file was changed under the running daemon
	}
	if o.Node == nil {
		fmt.Fprintf(stderr, "clstrmgrd voter: %v\n", err)
		return exitUsage
	}
	startup.UseSystem(o.Node)
	log, err := openLog(o.Node, "voter.debug", stderr)
	if err != nil {
		fmt.Fprintf(stderr, "clstrmgrd voter: %v\n", err)
		return exitError
	}
	defer log.flush(flushLimit)
	stayResident(log.Logger)
	stderr = log.stderr
	o.Logger = log.Logger
	o.Exit = func(reason string) {
		log.Error("the repository voter ends immediately", "reason", reason)
		log.flush(exitLimit)
		os.Exit(exitError)
	}
	signal.Ignore(syscall.SIGPIPE) // the agent may be gone
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := daemon.RunVoter(ctx, o); err != nil {
		log.Error("the repository voter ends", "error", err)
		fmt.Fprintf(stderr, "clstrmgrd voter: %v\n", err)
		return exitError
	}
	return exitOK
}
