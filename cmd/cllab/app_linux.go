package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab/demo"
)

func appCommand() *cobra.Command {
	a := &demo.App{}
	cmd := &cobra.Command{Use: "app", Short: "A small application to run in a lab: start, stop, status, run",
		Long: `A small application for labs, with start, stop and status commands as a cluster needs them. It answers each line (TCP) or
datagram (UDP) with "node=NAME pid=N count=N echo=WHAT WAS SENT". The counter lives in the data directory and goes on where the
last copy stopped.`}
	f := cmd.PersistentFlags()
	f.StringVar(&a.Name, "app", "app", "name of the application")
	f.StringVar(&a.Listen, "listen", ":8080", "address and port to answer on")
	f.StringVar(&a.Data, "data", "", "data directory (default /shared/APP)")
	f.StringVar(&a.PIDFile, "pid-file", "", "file with the process id (default /run/APP.pid)")
	f.StringVar(&a.Log, "log", "", "file for messages (default /run/APP.log)")
	f.DurationVar(&a.Wait, "wait", 10*time.Second, "start: how long until it must answer; stop: until it is killed")
	add := func(use, short string, run func(context.Context) error) {
		cmd.AddCommand(&cobra.Command{Use: use, Short: short, Args: args(0, 0), RunE: func(c *cobra.Command, _ []string) error {
			a.SetDefaults()
			return run(c.Context())
		}})
	}
	add("run", "Run in the foreground", a.Run)
	add("start", "Start in the background; return when it answers", a.Start)
	add("stop", "Stop it; return when it has ended", a.Stop)
	add("status", "Exit status 0 if it runs, 3 if not", func(context.Context) error { return appStatus(a) })
	return cmd
}

func appStatus(a *demo.App) error {
	if pid := a.PID(); pid != 0 {
		fmt.Printf("%s runs, process %d\n", a.Name, pid)
		return nil
	}
	return &exitError{code: 3, err: fmt.Errorf("%s does not run", a.Name)}
}
