// Command clworker does the work that the daemon keeps out of its own process. See package worker.
package main

import (
	"fmt"
	"io"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/agent/backup"
	"github.com/holdfast-ha/holdfast/pkg/agent/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/agent/update"
	"github.com/holdfast-ha/holdfast/pkg/host"
	"github.com/holdfast-ha/holdfast/pkg/worker"
)

var version = "unknown" // set by the build

const usage = `clworker makes backups and rescue systems, updates AIX, and sends mail and webhooks.
clstrmgrd starts it when there is work. To manage the cluster, use clmgr.
  clworker --version         print the version
  clworker --order-version   print the newest version of orders that it takes
`

func main() {
	host.UseTimeZone()
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

func run(args []string, in io.Reader, stdout, stderr io.Writer) int {
	if len(args) == 0 {
		fmt.Fprint(stderr, usage)
		return 2
	}
	switch args[0] {
	case "backup":
		return backup.Work(in, stdout, stderr)
	case "rescue":
		return rebuild.Work(args[1:], in, stdout, stderr)
	case "update":
		return update.Work(args[1:], stderr)
	case "--version", "-version":
		fmt.Fprintln(stdout, worker.Name, version)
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
