package nim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A System is this machine's AIX installation, which is to be copied and updated.
type System struct{ *Machine }

// NewSystem returns a System.
func NewSystem(o Options) System { return System{New(o)} }

// CheckSource reports whether this machine can be updated from an lpp_source, or from a directory (an absolute path).
func (m System) CheckSource(ctx context.Context, source string) error {
	_, _, err := m.locate(ctx, source)
	return err
}

// locate finds the directory with the updates, and the host that serves it. host is empty if the directory is local.
func (m System) locate(ctx context.Context, source string) (host, dir string, err error) {
	if m.find("install_all_updates") == "" {
		return "", "", bad("LPP_SOURCE= needs AIX and its command install_all_updates. Use COMMAND= instead")
	}
	if filepath.IsAbs(source) {
		if files, err := os.ReadDir(source); err != nil || len(files) == 0 {
			return "", "", bad("%s is not a directory with updates. Mount it or copy it there first", source)
		}
		return "", source, nil
	}
	o, err := m.Resource(ctx, source, TypeSource)
	if errors.Is(err, ErrNoNIM) {
		err = bad("it is not a NIM client. Make it one with niminit, or set LPP_SOURCE= to a directory")
	}
	if err == nil {
		err = usable(o)
	}
	if err != nil {
		return "", "", err
	}
	server := o.Get("server")
	if m.IsMaster() {
		if server != "master" {
			return "", "", bad("%s is on the server %s. Mount it, and set LPP_SOURCE= to the directory", source, server)
		}
		return "", o.Get("location"), nil
	}
	s, err := m.object(ctx, server)
	if err != nil {
		return "", "", err
	}
	if s == nil || s.Host() == "" {
		return "", "", fmt.Errorf("NIM does not show the host that serves %s. Run clmgr verify nim", source)
	}
	return s.Host(), o.Get("location"), nil
}

// withSource calls f with a directory that holds the updates. NIM exports a resource while it is allocated (IBM:
// allocate).
func (m System) withSource(ctx context.Context, source string, f func(dir string) error) error {
	host, dir, err := m.locate(ctx, source)
	if err != nil {
		return err
	}
	if host == "" {
		return f(dir)
	}
	undo := func(name string, args ...string) { // a failure here does not fail an installed update
		end, cancel := cleanup(ctx)
		defer cancel()
		if _, err := m.query(end, name, args...); err != nil {
			m.o.Tell(err.Error())
		}
	}
	attr := TypeSource + "=" + source
	if err := m.patiently(ctx, "nimclient", "-o", "allocate", "-a", attr); err != nil {
		return advised(err, "If an earlier try has left it allocated, run nimclient -o deallocate -a "+attr)
	}
	defer undo("nimclient", "-o", "deallocate", "-a", attr)
	point, err := os.MkdirTemp("", "holdfast-lpp-")
	if err != nil {
		return err
	}
	defer os.Remove(point) // removes the directory only if it is empty
	if _, err := m.query(ctx, "mount", "-o", "ro", host+":"+dir, point); err != nil {
		return err
	}
	defer undo("umount", point)
	return f(point)
}

// UpdateAll installs all updates of a source on this machine. They are applied but not committed, so that they can be
// rejected (IBM: install_all_updates). before is called after a successful preview, before anything is installed.
func (m System) UpdateAll(ctx context.Context, source string, before func() error) error {
	return m.withSource(ctx, source, func(dir string) error {
		m.o.Tell("previewing the updates")
		if err := m.installAll(ctx, "-p", "-Y", "-d", dir); err != nil {
			return err
		}
		if err := before(); err != nil {
			return err
		}
		m.o.Tell("installing the updates")
		if err := m.installAll(ctx, "-Y", "-d", dir); err != nil {
			return err
		}
		_, err := m.work(ctx, "lppchk", "-v")
		return advised(err, "Some filesets do not fit together. Add the missing updates to "+source)
	})
}

// installAll requires the line that reports success, not only a status of 0 (powercampus: preview of the update).
func (m System) installAll(ctx context.Context, args ...string) error {
	const name, advice = "install_all_updates", "Read /var/adm/ras/install_all_updates.log"
	text, err := m.work(ctx, name, args...)
	if err == nil && !strings.Contains(text, name+": Result = SUCCESS") {
		return &Trouble{Command: typed(name, args), Text: name + " does not report success", Advice: advice}
	}
	return advised(err, advice)
}

// InterimFixes returns the labels of the interim fixes on this machine. emgr -l has the columns ID, STATE, LABEL and
// more (powercampus).
func (m System) InterimFixes(ctx context.Context) ([]string, error) {
	text, err := m.query(ctx, "emgr", "-l")
	var labels []string
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 2 && strings.Trim(f[0], "0123456789") == "" {
			labels = append(labels, f[2])
		}
	}
	return labels, advised(err, tryAgain)
}
