package backupjob

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// Machines outside the cluster (HOSTS) are read over SSH: GNU tar runs there, and this node writes its output to the
// store. Nothing is written on the remote machine, except the mksysb of a whole AIX machine.

// sshCommand never prompts, and exits when the machine has been silent for a minute. Users, keys and ports come from
// root's SSH configuration. A LocalCommand there would write into the image.
var sshCommand = []string{"ssh", "-oBatchMode=yes", "-oStrictHostKeyChecking=yes", "-oConnectTimeout=20", "-oServerAliveInterval=15", "-oServerAliveCountMax=4",
	"-oClearAllForwardings=yes", "-oPermitLocalCommand=no"}

// outside returns the origin for a machine outside the cluster.
func (o *task) outside(ctx context.Context) (origin, error) {
	files, list := archive.Files{Exclude: o.Exclude, Skipped: o.found.skipped.add}, o.listOutside(ctx)
	if len(o.Files) > 0 {
		var err error
		if files.Names, err = o.names(list); err != nil {
			return origin{}, err
		}
	} else {
		kind, table, err := o.ask(ctx)
		if err != nil {
			return origin{}, err
		}
		if kind == "AIX" {
			return o.aixImage("")
		}
		own := disksOf(table)
		if len(own) == 0 {
			return origin{}, finalError{fmt.Errorf("node %s can only read FILES of %s: let a Linux node read the whole machine (NODES)", o.About.Node, o.Host)}
		}
		files.Names, files.OneFS = own, true
		files.Exclude = append(slices.Clip(files.Exclude), transient...)
	}
	o.explainExcludes(list)
	// tar's command line is built for this machine. An empty root keeps local files from affecting it.
	empty, err := os.MkdirTemp("", "holdfast-outside-")
	if err != nil {
		return origin{}, err
	}
	defer os.Remove(empty)
	files.Root = empty
	tar, err := files.Command()
	if err != nil {
		return origin{}, finalError{err}
	}
	line := "TAR_OPTIONS= LC_ALL=C PATH=/opt/freeware/bin:$PATH tar" // on AIX, GNU tar is in the first directory
	for _, a := range tar.Args {
		line += " " + archive.Quote(strings.Replace(a, "--directory="+empty, "--directory=/", 1))
	}
	return origin{stream: o.over(archive.Watched(line), tar.Judge), root: "/"}, nil
}

// listOutside lists directories on the remote machine. Its shell's own patterns would skip names that begin with a dot.
func (o *task) listOutside(ctx context.Context) lister {
	return func(dirs []string) ([]string, error) {
		line := "for d in"
		for _, dir := range dirs {
			line += " " + archive.Quote(strings.TrimSuffix(dir, "/"))
		}
		line += `; do for f in "$d"/* "$d"/.[!.]* "$d"/..?*; do if [ -e "$f" ] || [ -L "$f" ]; then printf '%s\000' "$f"; fi; done; done`
		var out strings.Builder
		_, err := o.over(line, nil).Stream(ctx, &limited{&out, 16 << 20})
		return strings.FieldsFunc(out.String(), func(r rune) bool { return r == 0 }), err
	}
}

// ask returns the machine's operating system and, for Linux, its mount table.
func (o *task) ask(ctx context.Context) (kind, table string, err error) {
	var out strings.Builder
	const system = "uname -s; cat /proc/self/mountinfo 2>/dev/null; true"
	if _, err := o.over(system, nil).Stream(ctx, &limited{&out, 4 << 20}); err != nil {
		return "", "", err
	}
	kind, table, _ = strings.Cut(out.String(), "\n")
	if kind != "AIX" && (kind != "Linux" || table == "") {
		return "", "", finalError{fmt.Errorf("%s runs %s, and only Linux and AIX can be backed up as a whole over SSH: use FILES", o.Host, kind)}
	}
	return kind, table, nil
}

// limited fails when more than a given number of bytes are written.
type limited struct {
	to   io.Writer
	left int
}

func (l *limited) Write(p []byte) (int, error) {
	if l.left -= len(p); l.left < 0 {
		return 0, fmt.Errorf("the answer is too long")
	}
	return l.to.Write(p)
}

// over runs a shell command on the remote machine.
func (o *task) over(line string, judge func(int, *archive.Output) (catalog.Report, error)) archive.Command {
	args := append(slices.Clone(sshCommand[1:]), "-T", "-n", "--", o.Host, line)
	return archive.Command{Path: sshCommand[0], Args: args, Judge: func(status int, output *archive.Output) (catalog.Report, error) {
		switch {
		case status == 255:
			return catalog.Report{}, fmt.Errorf("node %s cannot back up %s over SSH%s%s", o.About.Node, o.Host, output.Tail(), o.remedy(output.Tail()))
		case status == 127:
			return catalog.Report{}, finalError{fmt.Errorf("%s lacks a program that the backup needs%s", o.Host, output.Tail())}
		case judge != nil:
			r, err := judge(status, output)
			if err != nil {
				err = fmt.Errorf("on %s: %w", o.Host, err)
			}
			return r, err
		case status != 0:
			return catalog.Report{}, fmt.Errorf("%s does not answer as expected (exit status %d)%s", o.Host, status, output.Tail())
		}
		return catalog.Report{}, nil
	}}
}

// remedy returns advice for the common errors of ssh.
func (o *task) remedy(said string) string {
	for text, do := range map[string]string{
		"Host key verification failed": "Its host key is not known there. Run \"ssh " + o.Host + "\" on node " + o.About.Node + " as root, compare the fingerprint, and accept it",
		"Permission denied":            "Run \"ssh-copy-id " + o.Host + "\" on node " + o.About.Node + " as root",
		"Could not resolve hostname":   "Check the name in HOSTS, and the name service of node " + o.About.Node,
	} {
		if strings.Contains(said, text) {
			return ". " + do
		}
	}
	return ""
}
