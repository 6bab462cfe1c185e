package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/fdstore"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/lastword"
	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
)

// version is set when a release is linked.
var version string

// options holds the command-line options.
type options struct {
	socket  string
	backend string
	device  string
	timeout time.Duration
	holder  string
	cgroup  string
	fires   int
}

// holderIdle is how long a holder process waits to be given a descriptor.
const holderIdle = 30 * time.Second

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "cldeadman:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if buildinfo.Asked(args) {
		fmt.Println("cldeadman", buildinfo.Version(version))
		return nil
	}
	if len(args) > 0 && args[0] == "hold" {
		return hold(args[1:])
	}
	if len(args) > 0 && args[0] == "rest" {
		return rest(args[1:])
	}
	if len(args) == 2 && args[0] == "scribe" {
		ignoreSignals() // it ends with its deadman
		return lastword.Scribe(os.Stdin, args[1])
	}
	o, err := parse(args)
	if err != nil {
		return err
	}
	warnings, err := becomeRealtime(o) // the first call does not return: it re-executes this program
	if err != nil {
		return err
	}
	return serve(o, warnings)
}

func parse(args []string) (options, error) {
	o := options{}
	f := flag.NewFlagSet("cldeadman", flag.ExitOnError)
	f.StringVar(&o.socket, "socket", defaultSocket, "unix socket for the agent")
	f.StringVar(&o.backend, "backend", defaultBackend, "device that resets the node: watchdog, reboot, lab or halt")
	f.StringVar(&o.device, "device", "", "the watchdog device, or the lab's socket (default for the backend watchdog: "+watchdog.DefaultPath(watchdog.Kernel)+")")
	f.DurationVar(&o.timeout, "watchdog-timeout", 0, "timeout to set on the device at the start; 0 keeps the device's own")
	f.StringVar(&o.holder, "holder-socket", "", "unix socket of the second process that holds the watchdog's descriptor; it is started if it does not run; "+
		"empty: use systemd's descriptor store if there is one; without either, the timeout counts twice")
	f.StringVar(&o.cgroup, "cgroup", "leave", "leave: leave the caller's cgroup unless systemd made it for this service; stay: stay in it")
	f.IntVar(&o.fires, "fires-after", 0, "number of timeouts after which the watchdog resets this machine, as you have measured it: 1 or 2; 0: not measured")
	_ = f.Parse(args) // exits on errors
	if o.fires < 0 || o.fires > 2 {
		return o, fmt.Errorf("--fires-after is %d; use 1, 2, or 0 for not measured", o.fires)
	}
	if f.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	if o.timeout < 0 || o.timeout > time.Hour {
		return o, fmt.Errorf("--watchdog-timeout %v must be between 0 and 1h", o.timeout)
	}
	if o.cgroup != "leave" && o.cgroup != "stay" {
		return o, fmt.Errorf("--cgroup is %q; use leave or stay", o.cgroup)
	}
	if o.device == "" {
		o.device = watchdog.DefaultPath(o.backend)
	}
	return o, nil
}

// label names the device for a successor that finds its descriptor.
func (o options) label() string { return strings.TrimSuffix(o.backend+" "+o.device, " ") }

func hold(args []string) error {
	f := flag.NewFlagSet("cldeadman hold", flag.ExitOnError)
	socket := f.String("socket", "", "unix socket to serve")
	_ = f.Parse(args) // exits on errors
	if *socket == "" {
		return fmt.Errorf("hold needs --socket")
	}
	ignoreSignals() // it exits when its deadman tells it to
	return fdstore.Run(*socket, holderIdle)
}
