package aix

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Exports is the executor of NFS exports. It uses exportfs -i, so that the exports are not in /etc/exports and a reboot
// exports nothing.
type Exports struct{ sys *System }

var _ executor.Executor = (*Exports)(nil)

// Exports returns the executor of NFS exports.
func (s *System) Exports() *Exports { return &Exports{s} }

// Kind returns executor.KindNFSExport.
func (x *Exports) Kind() executor.Kind { return executor.KindNFSExport }

// Validate checks the directory's syntax and that the command exists. The directory itself is in one of the group's
// file systems.
func (x *Exports) Validate(_ context.Context, r executor.Resource) error {
	e := r.Export
	if e == nil {
		return errMissing("NFS export")
	}
	errs := []error{x.sys.need("exportfs")}
	if !filepath.IsAbs(e.Directory) || filepath.Clean(e.Directory) != e.Directory || e.Directory == "/" {
		errs = append(errs, fmt.Errorf("directory %q of export %s must be an absolute path without . and .., but not /", e.Directory, e.Name))
	}
	if _, err := safepath.Resolve(e.Directory); err != nil {
		errs = append(errs, fmt.Errorf("directory of export %s: %w", e.Name, err))
	}
	return errors.Join(errs...)
}

func exportOptions(r executor.Resource) string {
	e := r.Export
	options := e.Options
	if options == "" {
		options = "rw"
	}
	if len(e.Clients) > 0 && !slices.Contains(e.Clients, cluster.AllClients) { // AIX has no word for every host
		options += ",access=" + strings.Join(e.Clients, ":")
	}
	return options
}

// Probe looks for the directory among the exports. AIX displays options in its own format, so each expected option is
// checked separately.
func (x *Exports) Probe(ctx context.Context, r executor.Resource) executor.Result {
	e := r.Export
	if e == nil {
		return unknown(errMissing("NFS export"))
	}
	if err := x.sys.atWork(r); err != nil {
		return unknown(err)
	}
	o := x.sys.ask(ctx, r, "exportfs")
	if o.Err != nil {
		return unknown(fmt.Errorf("list the exported directories: %w", failed(o)))
	}
	all := parseExports(o.Output)
	dir, err := executor.ExportedAs(x.sys.exports, e.Directory, func(dir string) bool { _, ok := all[dir]; return ok }, behind)
	if err != nil {
		return unknown(err)
	}
	have, ok := all[dir]
	if !ok {
		return say(executor.Stopped, "directory %s is not exported", e.Directory)
	}
	shown := strings.Split(have, ",")
	var lacks []string
	for want := range strings.SplitSeq(exportOptions(r), ",") {
		if want != "rw" && !contains(shown, want) { // rw is the default, and not every AIX level shows it
			lacks = append(lacks, want)
		}
	}
	if len(lacks) > 0 {
		sort.Strings(lacks)
		return say(executor.Degraded, "directory %s is exported with %q, but without %s", e.Directory, have, strings.Join(lacks, ", "))
	}
	return say(executor.Running, "directory %s is exported", e.Directory)
}

// Start exports the directory, and then starts the NFS server, which would otherwise refuse the clients that wait.
func (x *Exports) Start(ctx context.Context, r executor.Resource) executor.Result {
	res := x.export(ctx, r)
	if res.Status != executor.Running || res.Err != nil {
		return res
	}
	if err := x.startServer(ctx, r); err != nil {
		return because(say(executor.Degraded, "%s", err), err)
	}
	return res
}

// export exports the directory. If it is exported with other options, it is exported again.
func (x *Exports) export(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Running || before.Status == executor.Unknown {
		return before
	}
	e := r.Export
	if _, err := safepath.Resolve(e.Directory); err != nil {
		return because(before, fmt.Errorf("export %s: %w", e.Name, err))
	}
	if before.Status == executor.Degraded {
		if o := x.sys.do(ctx, r, "exportfs", "exportfs", "-u", x.directory(r)); o.Err != nil {
			return because(x.Probe(ctx, r), fmt.Errorf("unexport %s before exporting it with other options: %w", e.Directory, failed(o)))
		}
	}
	if o := x.sys.do(ctx, r, "exportfs", "exportfs", "-i", "-o", exportOptions(r), e.Directory); o.Err != nil {
		return because(x.Probe(context.WithoutCancel(ctx), r), fmt.Errorf("export %s: %w", e.Directory, failed(o)))
	}
	res := x.Probe(ctx, r)
	if res.Status != executor.Running {
		return because(res, fmt.Errorf("directory %s was exported but cannot be used: %s", e.Directory, res.Detail))
	}
	return res
}

// Stop unexports the directory.
func (x *Exports) Stop(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	o := x.sys.do(ctx, r, "exportfs", "exportfs", "-u", x.directory(r))
	res := x.Probe(context.WithoutCancel(ctx), r)
	if res.Status == executor.Stopped {
		return res
	}
	err := fmt.Errorf("unexport %s: %s", r.Export.Directory, res.Detail)
	if o.Err != nil {
		err = fmt.Errorf("unexport %s: %w", r.Export.Directory, failed(o))
	}
	return because(res, err)
}
