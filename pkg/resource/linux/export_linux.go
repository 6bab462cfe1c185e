package linux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// exportQuery is the timeout for querying exportfs, which may have to resolve host names.
const exportQuery = 20 * time.Second

// exportTable is the file in which exportfs lists the exports.
const exportTable = "/var/lib/nfs/etab"

// Exports is the executor of NFSv3 and NFSv4 exports. It uses exportfs, so that the exports are not in /etc/exports and
// a boot exports nothing. The NFS server itself belongs to the node, and runs on every node all the time
// (nfs-server.service).
//
// exportfs exits with 0 for an unresolvable host and for a missing directory, so the exports are checked after each
// step. NFSv3 clients' locks are dropped when the directory is unexported, so that its file system can be unmounted,
// and the clients are not notified. NFSv4 clients' state stays with the server, which drops it if it blocks the unmount
// (expireNFSClients). They cannot reclaim their locks elsewhere unless the server's client records move with the group.
// docs/tasks/nfs.md describes the effect on clients.
type Exports struct {
	run    *executor.Runner
	server *NFSServer
	ask    time.Duration              // timeout for querying exportfs
	held   *executor.Holdings[string] // the directory, as exportfs lists it
	log    *slog.Logger
}

var _ executor.Executor = (*Exports)(nil)

// NewExport returns the executor of NFS exports.
func NewExport(o ExportOptions) *Exports {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	server := &NFSServer{Dir: cmp.Or(o.ServerDir, nfsServerDir), Proc: cmp.Or(o.ProcDir, "/proc")}
	return &Exports{run: o.Runner, server: server, ask: exportQuery,
		held: executor.NewHoldings[string](o.Runner, executor.KindNFSExport, o.Logger), log: o.Logger.With("component", "export")}
}

// Kind returns executor.KindNFSExport.
func (x *Exports) Kind() executor.Kind { return executor.KindNFSExport }

var errNoExport = errors.New("internal error: the resource has no export")

// Validate checks the directory's syntax, that exportfs exists and that the NFS server runs. The directory is in one of
// the group's file systems, and appears with it.
func (x *Exports) Validate(_ context.Context, r executor.Resource) error {
	e := r.Export
	if e == nil {
		return errNoExport
	}
	_, err := findTool("exportfs")
	errs := []error{err, x.server.Check()}
	if !filepath.IsAbs(e.Directory) || filepath.Clean(e.Directory) != e.Directory || e.Directory == "/" {
		errs = append(errs, fmt.Errorf("directory %q of export %s must be an absolute path without . and .., but not /", e.Directory, e.Name))
	}
	if _, err := safepath.Resolve(e.Directory); err != nil {
		errs = append(errs, fmt.Errorf("directory of export %s: %w", e.Name, err))
	}
	return errors.Join(errs...)
}

// shown lists the current exports of the directory.
func (x *Exports) shown(ctx context.Context, r executor.Resource) ([]exportEntry, error) {
	tool, err := findTool("exportfs")
	if err != nil {
		return nil, err
	}
	var o executor.Outcome
	for try := 0; ; try++ {
		o = x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "look", Path: tool, Args: []string{"-s"}, Trusted: true, Unrecorded: true,
			Timeout: x.ask, OutputLimit: reportLimit})
		if o.Err != nil {
			return nil, fmt.Errorf("list the exported directories: %w", lastSaid(o))
		}
		if !strings.Contains(o.Output, "can't open "+exportTable) {
			break
		}
		if _, err := os.Stat(exportTable); errors.Is(err, os.ErrNotExist) {
			return nil, nil // nothing was ever exported here
		}
		if try == 2 { // it was not just created
			return nil, fmt.Errorf("list the exported directories: %s cannot be read", exportTable)
		}
	}
	all, err := parseExports(o.Output)
	if err != nil {
		return nil, err
	}
	dir, err := executor.ExportedAs(x.held, r.Export.Directory, func(dir string) bool {
		return slices.ContainsFunc(all, func(e exportEntry) bool { return e.Directory == dir })
	}, resolved)
	return slices.DeleteFunc(all, func(e exportEntry) bool { return e.Directory != dir }), err
}

// resolved returns the path with all symbolic links resolved, which is the path that exportfs exports.
func resolved(path string) string {
	mounts, _ := mtab.Read("self") // without it, mount points are checked for being links
	return placeOf(path, mounts)
}

// directory returns the directory that is, or would be, exported for the resource.
func (x *Exports) directory(r executor.Resource) string {
	if dir, held, _ := x.held.Load(r.Export.Directory); held {
		return dir
	}
	return resolved(r.Export.Directory)
}

// Strayed reports that the export's path no longer leads to the exported directory.
func (x *Exports) Strayed(_ context.Context, r executor.Resource) []string {
	if _, err := safepath.Resolve(r.Export.Directory); err != nil {
		return []string{err.Error()}
	}
	if dir, now := x.directory(r), resolved(r.Export.Directory); dir != now {
		return []string{fmt.Sprintf("%s is exported, but the path %s now leads to %s", dir, r.Export.Directory, now)}
	}
	return nil
}

// Probe looks for the directory among the exports.
func (x *Exports) Probe(ctx context.Context, r executor.Resource) executor.Result {
	e := r.Export
	if e == nil {
		return unknown(errNoExport)
	}
	if err := x.atWork(r); err != nil {
		return unknown(err)
	}
	have, err := x.shown(ctx, r)
	if err != nil {
		return unknown(err)
	}
	if len(have) == 0 {
		return say(executor.Stopped, "directory %s is not exported", e.Directory)
	}
	if missing := missingClients(clientsOf(e), have); len(missing) > 0 {
		return say(executor.Degraded, "directory %s is not exported to %s", e.Directory, strings.Join(missing, ", "))
	}
	for _, h := range have {
		if lacks := h.Lacks(exportOptions(e)); len(lacks) > 0 {
			return say(executor.Degraded, "directory %s is exported to %s without %s", e.Directory, h.Client, strings.Join(lacks, ", "))
		}
	}
	if err := x.server.Check(); err != nil {
		return say(executor.Degraded, "directory %s is exported, but %v", e.Directory, err)
	}
	return say(executor.Running, "directory %s is exported", e.Directory)
}

func (x *Exports) atWork(r executor.Resource) error {
	return checkIdle(x.run, r, executor.ScopeOf(r).String())
}

// Start exports the directory to each client. If it is exported differently, it is exported again.
func (x *Exports) Start(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Running || before.Status == executor.Unknown {
		return before
	}
	err := x.export(ctx, r)
	after, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), x.ask)
	defer cancel()
	res := x.Probe(after, r)
	switch {
	case res.Status == executor.Running && ctx.Err() == nil: // a machine's very first export reports failure but still takes effect
		return res
	case err != nil:
		return because(res, err)
	}
	return because(res, fmt.Errorf("directory %s was exported but cannot be used: %s", r.Export.Directory, res.Detail))
}

func (x *Exports) export(ctx context.Context, r executor.Resource) error {
	e := r.Export
	if err := x.server.Check(); err != nil {
		return err
	}
	dir := x.directory(r)
	if _, err := safepath.Resolve(dir); err != nil {
		return fmt.Errorf("export %s: %w", e.Name, err)
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return fmt.Errorf("export %s: %s is not a directory on this node; check that its file system belongs to the group and is mounted", e.Name, e.Directory)
	}
	defer x.held.Save(e.Directory, dir) // a watcher that probed too early has dropped it
	x.held.Save(e.Directory, dir)
	var errs []error
	for _, c := range clientsOf(e) {
		if o := x.exportfs(ctx, r, "export", "-o", strings.Join(exportOptions(e), ","), clientArg(c)+":"+dir); o.Err != nil {
			errs = append(errs, fmt.Errorf("export %s to %s: %w", e.Directory, c, lastSaid(o)))
		}
	}
	return errors.Join(errs...)
}

func (x *Exports) exportfs(ctx context.Context, r executor.Resource, op string, args ...string) executor.Outcome {
	tool, err := findTool("exportfs")
	if err != nil {
		return executor.Outcome{Exit: -1, Err: err}
	}
	return x.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: op, Path: tool, Args: args, Trusted: true})
}

// Stop unexports the directory from all clients, including manually added ones, because each would keep the file system
// busy.
func (x *Exports) Stop(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	dir := x.directory(r)
	err := x.unexport(ctx, r)
	after, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), x.ask)
	defer cancel()
	res := x.Probe(after, r)
	if res.Status == executor.Stopped {
		x.unlock(dir)
		return res
	}
	if err == nil {
		err = errors.New(res.Detail)
	}
	return because(res, fmt.Errorf("unexport %s: %w", r.Export.Directory, err))
}

func (x *Exports) unexport(ctx context.Context, r executor.Resource) error {
	have, err := x.shown(ctx, r)
	if err != nil {
		return err
	}
	for _, h := range have {
		if o := x.exportfs(ctx, r, "unexport", "-u", clientArg(h.Client)+":"+h.Directory); o.Err != nil {
			return lastSaid(o)
		}
	}
	return nil
}

// asWord escapes a path for the kernel's server, which reads it as a terminated word without spaces.
var asWord = strings.NewReplacer(`\`, `\134`, " ", `\040`, "\t", `\011`, "\n", `\012`)

// unlock makes the server drop clients' locks in the file system and, since Linux 6.9, the files that NFSv4 clients
// have open there.
func (x *Exports) unlock(directory string) {
	f, err := os.OpenFile(filepath.Join(x.server.Dir, "unlock_filesystem"), os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString(asWord.Replace(directory) + "\n")
		err = errors.Join(err, f.Close())
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		x.log.Warn("the locks of NFS clients could not be released; the file system may be too busy to unmount", "directory", directory, "error", err)
	}
}
