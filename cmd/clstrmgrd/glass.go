package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/startup"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
)

// runGlass implements `clstrmgrd break-glass start|stop`. clmgr runs it because the executors are in this program, not
// in clmgr.
func runGlass(args []string, stderr io.Writer) int {
	fs := flag.NewFlagSet("clstrmgrd break-glass", flag.ContinueOnError)
	fs.SetOutput(stderr)
	file := fs.String("config", config.NodeFile, "the node file")
	group := fs.String("group", "", "the resource group")
	definition := fs.String("file", "", "cluster file to use instead of the definition that this node has stored")
	confirm := fs.String("confirm", "", "confirmation for scripts: the group and each other node of the cluster")
	terminal := fs.Bool("terminal", false, "read the answers to questions from standard input")
	bad := func(format string, args ...any) int {
		fmt.Fprintf(stderr, "clstrmgrd break-glass: "+format+"\n", args...)
		return exitUsage
	}
	if len(args) == 0 || args[0] != "start" && args[0] != "stop" {
		return bad("use start or stop; this command is run by: clmgr start|stop resource_group NAME --break-glass")
	}
	if err := fs.Parse(args[1:]); err != nil {
		return exitUsage
	}
	if fs.NArg() > 0 || *group == "" {
		return bad("set --group and remove unknown arguments: %q", fs.Args())
	}
	if os.Geteuid() != 0 {
		fmt.Fprintln(stderr, "clstrmgrd break-glass: only root may start or stop a group without the cluster")
		return exitError
	}
	node, err := config.LoadNode(*file)
	if err != nil {
		return bad("%v", err)
	}
	startup.UseSystem(node)
	log, err := openLog(node, "break-glass.debug", stderr)
	if err != nil {
		fmt.Fprintf(stderr, "clstrmgrd break-glass: %v\n", err)
		return exitError
	}
	defer log.flush(flushLimit)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer stop()
	o := daemon.GlassOptions{Node: node, NodeFile: *file, Version: buildinfo.Version(version), Logger: log.Logger, Group: *group, File: *definition,
		Confirm: *confirm, Out: os.Stdout, By: operator()}
	if *terminal {
		o.Ask = os.Stdin
	}
	do := daemon.BreakGlassStart
	if args[0] == "stop" {
		do = daemon.BreakGlassStop
	}
	if err := do(ctx, o); err != nil {
		fmt.Fprintf(stderr, "break-glass %s of resource group %s: %v\n", args[0], *group, err)
		if errors.Is(err, daemon.ErrGlassRefused) {
			return exitFinal
		}
		return exitError
	}
	return exitOK
}

// operator returns the name of the calling user, for the record.
func operator() string {
	name := users.Current()
	if via := os.Getenv("SUDO_USER"); via != "" {
		return via + " via " + name
	}
	return name
}
