package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// An AIXImage is written by AIX's own programs: mksysb for the root volume group, or savevg for any other. Only AIX can
// read it. Pass its Write method to Store.TakeFile, with Format "mksysb" or "savevg".
//
// An exit status of 0 does not prove that such an image can be restored. So Write also requires the success message,
// lists the image, and restores one file from it: the description of the volume group, which is new in each backup.
//
// The code follows IBM's public documentation and published outputs, and has never run on AIX.
type AIXImage struct {
	VolumeGroup string // empty for the root volume group
	// Shell runs a shell command on the machine being backed up. If nil, commands run locally.
	Shell func(line string, judge func(int, *Output) (catalog.Report, error)) Command
	Root  string // location of the system's files; / if empty
}

const (
	aixSuccess  = "0512-038" // Backup Completed Successfully
	aixLeftOut  = "0512-003" // may not have been able to archive some files
	aixListHead = "VOLUME GROUP:"
)

// Program returns the name of the program that writes the image.
func (a AIXImage) Program() string {
	if a.VolumeGroup == "" {
		return "mksysb"
	}
	return "savevg"
}

func (a AIXImage) group() string { return cmp.Or(a.VolumeGroup, "rootvg") }

// Write creates the image. It skips the files listed in /etc/exclude.rootvg or /etc/exclude.VG.
func (a AIXImage) Write(ctx context.Context, path string) (catalog.Report, error) {
	if err := errors.Join(a.checkLimit(ctx), a.outside(ctx, path)); err != nil {
		return catalog.Report{}, err
	}
	// -p: no packing. A file that changes while it is packed can spoil the image, with exit status 0 (APAR IZ77870).
	// -X: enlarge /tmp if the program's own files do not fit there.
	program, args, data, kind := a.Program(), []string{"-i", "-p", "-X"}, "image.data", []string{}
	if _, err := a.output(ctx, "test", "-f", filepath.Join("/", a.Root, "etc/exclude."+a.group())); err == nil {
		args = append(args, "-e")
	}
	if vg := a.VolumeGroup; vg != "" {
		args, data, kind = append(args, "-f", path, vg), "tmp/vgdata/"+vg+"/"+vg+".data", []string{"-s"}
	} else {
		args = append(args, path)
	}
	report, err := a.command(program, judgeAIX(program), args...).run(ctx, bytes.NewReader(nil))
	if err != nil {
		return catalog.Report{}, err
	}
	listed := func(status int, output *Output) (catalog.Report, error) {
		if first, _ := output.Lines(); status != 0 || !slices.ContainsFunc(first, func(l string) bool { return strings.HasPrefix(l, aixListHead) }) {
			return catalog.Report{}, fmt.Errorf("the image cannot be listed (lsmksysb has exit status %d)%s", status, output.Tail())
		}
		return catalog.Report{}, nil
	}
	if _, err := a.command("lsmksysb", listed, append(slices.Clone(kind), "-l", "-f", path)...).run(ctx, bytes.NewReader(nil)); err != nil {
		return catalog.Report{}, err
	}
	return report, a.restoreOne(ctx, path, data, kind)
}

// outside refuses an image that would contain itself, because its path is in the volume group being backed up.
func (a AIXImage) outside(ctx context.Context, path string) error {
	inside, err := a.output(ctx, "lsvgfs", a.group())
	if err != nil {
		return err
	}
	free, err := a.output(ctx, "df", "-P", filepath.Dir(path)) // POSIX: the line ends with the mount point
	if err != nil {
		return err
	}
	for point := range strings.SplitSeq(inside, "\n") {
		if strings.HasSuffix(free, " "+point) {
			return fmt.Errorf("%s lies in %s (%s): use a directory outside the volume group that is backed up", path, a.group(), point)
		}
	}
	return nil
}

// restoreOne restores the description of the volume group and compares it.
func (a AIXImage) restoreOne(ctx context.Context, path, data string, kind []string) error {
	dir := path + ".restored"
	if _, err := a.output(ctx, "mkdir", "-m", "700", dir); err != nil {
		return err
	}
	defer a.remove(ctx, dir)
	restore := a.command("restorevgfiles", nil, append(slices.Clone(kind), "-f", path, "-d", dir, "./"+data)...)
	if _, err := restore.run(ctx, bytes.NewReader(nil)); err != nil {
		return fmt.Errorf("no file can be restored from the image: %w", err)
	}
	if _, err := a.output(ctx, "cmp", filepath.Join("/", a.Root, data), filepath.Join(dir, data)); err != nil {
		return fmt.Errorf("/%s in the image is not the one of this backup: %w", data, err)
	}
	return nil
}

// command runs a program with no file size limit. On AIX the default limit is 1 GiB.
func (a AIXImage) command(name string, judge func(int, *Output) (catalog.Report, error), args ...string) Command {
	line := "ulimit -f unlimited 2>/dev/null; export LC_ALL=C PATH=$PATH:/usr/sbin; " + name
	for _, arg := range args {
		line += " " + Quote(arg)
	}
	if judge == nil {
		judge = func(status int, output *Output) (catalog.Report, error) {
			if status != 0 {
				return catalog.Report{}, fmt.Errorf("%s has failed with exit status %d%s", name, status, output.Tail())
			}
			return catalog.Report{}, nil
		}
	}
	if a.Shell != nil {
		return a.Shell(line, judge)
	}
	return Command{Path: "sh", Args: []string{"-c", line}, Judge: judge}
}

// output runs a program and returns its output.
func (a AIXImage) output(ctx context.Context, name string, args ...string) (string, error) {
	var out strings.Builder
	_, err := a.command(name, nil, args...).Stream(ctx, &out)
	return strings.TrimSpace(out.String()), err
}

// remove removes a directory, even if the backup was cancelled. The next backup removes any leftovers.
func (a AIXImage) remove(ctx context.Context, dir string) {
	_, _ = a.output(context.WithoutCancel(ctx), "rm", "-rf", dir)
}

// judgeAIX checks both the message and the exit status. Whenever a temporary file has vanished, a warning that some
// files were not archived replaces the success message. Write then still lists the image and restores from it.
func judgeAIX(program string) func(int, *Output) (catalog.Report, error) {
	return func(status int, output *Output) (catalog.Report, error) {
		_, last := output.Lines()
		said := func(id string) bool {
			return slices.ContainsFunc(last, func(l string) bool { return strings.Contains(l, id) })
		}
		switch {
		case said(aixLeftOut) && status <= 1:
			return catalog.Report{Messages: last, Changed: 1}, nil // it does not say how many
		case said(aixSuccess) && status == 0:
			return catalog.Report{Messages: last}, nil
		case said(aixSuccess):
			return catalog.Report{}, fmt.Errorf("%s has failed with exit status %d, but reports success%s", program, status, output.Tail())
		}
		return catalog.Report{}, fmt.Errorf("%s has failed with exit status %d, and does not report success%s", program, status, output.Tail())
	}
}

// checkLimit refuses a machine on which the image would be truncated.
func (a AIXImage) checkLimit(ctx context.Context) error {
	limit, err := a.output(ctx, "ulimit", "-f")
	if err == nil && limit != "unlimited" {
		err = fmt.Errorf("%s may only write files of %s blocks: set fsize = -1 for root in /etc/security/limits, "+
			"and on a node also fsize_hard = -1, which takes a reboot", a.Program(), limit)
	}
	return err
}

// A Staged image waits on its machine to be transferred to a store. It is a Source.
type Staged struct {
	by     AIXImage
	dir    string
	report catalog.Report
}

// Stage writes the image into its own directory, replacing anything that an earlier backup left there.
func (a AIXImage) Stage(ctx context.Context, dir string) (Staged, error) {
	a.remove(ctx, dir)
	if _, err := a.output(ctx, "mkdir", "-m", "700", dir); err != nil {
		return Staged{}, err
	}
	report, err := a.Write(ctx, dir+"/image")
	if err != nil {
		a.remove(ctx, dir)
	}
	return Staged{a, dir, report}, err
}

// Stream writes the image.
func (s Staged) Stream(ctx context.Context, w io.Writer) (catalog.Report, error) {
	_, err := s.by.command("cat", nil, s.dir+"/image").Stream(ctx, w)
	return s.report, err
}

// Remove frees the space on the machine.
func (s Staged) Remove(ctx context.Context) { s.by.remove(ctx, s.dir) }
