// Command clstrmgrd is the Holdfast daemon of one node: flags, signals, and the exit status.
package main

import (
	"crypto/fips140"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/startup"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/diskprobe"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
)

var version string // set by make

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
	host.LiftFileSizeLimit()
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
	if len(args) == 1 && args[0] == "disks" {
		return runDisks()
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
	script := fs.String("services-script", "", "run `PROGRAM` with daemon-stop before SIGTERM ends the daemon, and with daemon-start after its start")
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
		fmt.Println("clstrmgrd", buildinfo.Version(version))
		return exitOK
	}
	node, err := loadNode(fs, file, *instance)
	if !*check {
		reread := func() error {
			path := *file // loadNode writes to it, and verifications may overlap
			_, err := loadNode(fs, &path, *instance)
			return err
		}
		return runDaemon(launch{file: *file, node: node, reread: reread, script: servicesScript(*script)}, err, stderr)
	}
	if err != nil {
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
		return exitUsage
	}
	startup.UseSystem(node)
	return runCheck(node, *volume, os.Stdout)
}

const strictFIPS = "the daemon cannot run with GODEBUG=fips140=only, because heartbeats and the repository's keys use AES-GCM with nonces " +
	"that this mode refuses. Use fips140=on. To see where it is set: systemctl show-environment; systemctl cat holdfast"

// A launch is one attempt to start the daemon.
type launch struct {
	file   string
	node   *config.Node
	script servicesScript
	reread func() error // checks the administrator's node file, also while the copy is in use
	// refusal is why the administrator's node file is not in use. file is then the last good copy.
	refusal error
	ready   bool
}

// runDaemon runs the daemon with its node file, or with the last good copy if that saves the node from a reset. unusable
// is the error from reading the file.
func runDaemon(l launch, unusable error, stderr io.Writer) int {
	last, status := loadLastGood(l.file), exitUsage
	if fips140.Enforced() && (last == nil || !holdsGroups(last)) { // a node that holds groups would be reset
		fmt.Fprintln(stderr, "clstrmgrd: "+strictFIPS)
		return exitUsage
	}
	if unusable == nil && last != nil {
		if err := checkSameMember(last, l.node); err != nil && holdsGroups(last) {
			unusable = err
		}
	}
	if unusable != nil {
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", unusable)
	} else {
		unusable = l.serve(stderr)
		if status = statusOf(unusable); unusable == nil || l.ready || status == exitFinal && reflect.DeepEqual(last, l.node) {
			return status
		}
	}
	if last == nil || !holdsGroups(last) {
		return status
	}
	fmt.Fprintln(stderr, "clstrmgrd: this node holds groups, so the daemon runs with its previous settings")
	l.file, l.node, l.refusal = lastGoodPath(l.file), last, unusable
	return statusOf(l.serve(stderr))
}

func statusOf(err error) int {
	switch {
	case err == nil:
		return exitOK
	case daemon.NeedsAdministrator(err):
		return exitFinal
	}
	return exitError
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

// serve runs the daemon to its end. It has printed the error that it returns.
func (l *launch) serve(stderr io.Writer) error {
	file, node := l.file, l.node
	text, _ := os.ReadFile(file) // a missing file means the defaults, and so does an empty copy
	startup.UseSystem(node)
	log, err := openLog(node, "clstrmgr.debug", stderr)
	if err != nil && l.refusal != nil { // no log is worth a reset
		node.LogDir = filepath.Join(node.RunDir, "logs")
		log, err = openLog(node, "clstrmgr.debug", stderr)
	}
	if err != nil {
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
		return err
	}
	defer log.flush(flushLimit)
	stderr = log.stderr
	if node.Witness {
		restrictWitness(log.Logger)
	} else {
		// The live heap is only a few MiB, so more frequent collections would cost more than they save.
		debug.SetGCPercent(200)
		stayResident(log.Logger)
		iostall.WatchOwnTime()
		iostall.Watch(iostall.New(iostall.NodeLimit, func() { iostall.TouchNode(node.StateDir, node.LogDir) }))
		diskprobe.UseHelper(disksCommand)
		iostall.Delegate(diskprobe.Touch)
	}
	ctx, stop := l.script.untilStopped(log.Logger)
	defer stop()
	release, err := daemon.HoldMachine(node)
	if err != nil {
		log.Error("clstrmgrd cannot start", "error", err)
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
		return err
	}
	defer release()
	err = daemon.Serve(ctx, daemon.Options{Node: node, NodeFile: file, Version: buildinfo.Version(version), Logger: log.Logger, FlushLog: func() { log.flush(flushLimit) },
		Metrics: metrics.New(buildinfo.Version(version)), Features: features, FindWorker: worker.Path, NodeFileRefusal: l.refusal, CheckNodeFile: l.reread,
		Armed: func() bool { return isArmed(node) }, Busy: tightenTimers, Runnable: runnable,
		Ready: func() {
			l.ready = true
			if l.refusal == nil && !node.Witness {
				if err := saveLastGood(file, text); err != nil {
					log.Warn("cannot keep a copy of the node file, so a mistake in it would prevent a restart", "error", err)
				}
			}
			tellReady()
			go l.script.run(ctx, "daemon-start", log.Logger)
		},
		Abandon: func() {
			log.Warn("the daemon leaves its unfinished work to the next one, because the lease would run out")
			log.flush(exitLimit)
			os.Exit(exitOK)
		},
		Exit: func(reason string) {
			log.Error("the daemon ends immediately", "reason", reason)
			fmt.Fprintf(stderr, "clstrmgrd: %s\n", reason)
			log.flush(exitLimit)
			os.Exit(exitError)
		}})
	if err != nil {
		log.Error("clstrmgrd ends", "error", err)
		fmt.Fprintf(stderr, "clstrmgrd: %v\n", err)
	}
	return err
}

// stayResident locks the process in memory if it is permitted to.
func stayResident(log *slog.Logger) {
	if err := host.StayResident(); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		log.Warn("the process is not locked in memory, so a stall of the disk with the program or the swap space can cost this node its lease",
			"error", err)
	}
}
