// Command clmgr is the administrator's command. Called by another name (clRGinfo, clRGmove, cltopinfo, cllsif,
// clshowres, clshowsrv, cldump, cldisp, clverify, clsnapshot, lscluster, clsmit) it is that tool. For promotable
// agents it also stands in for Pacemaker's commands.
package main

import (
	"os"
	"runtime/debug"

	"golang.org/x/term"

	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/smit"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// version is set when a release is linked.
var version string

func main() {
	debug.SetGCPercent(300) // reading a large definition makes much garbage, and the process soon ends
	host.UseTimeZone()
	os.Exit(run())
}

func run() int {
	ctx, stop := interrupt.Context()
	defer stop()
	return cli.Main(ctx, session.Env{
		Name:     os.Args[0],
		Terminal: term.IsTerminal(int(os.Stderr.Fd())),
		Width:    width(os.Stderr),
		Columns:  width(os.Stdout),
		Version:  buildinfo.Version(version),
		Simulate: runSimulation,

		Witnesses: client.WitnessSockets,

		Drill: drill,
		Smit:  smit.Main,
	}, os.Args[1:])
}

// width returns the width of a terminal, or 0 if the file is not one.
func width(f *os.File) int {
	w, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return w
}
