package drbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// The kernel calls drbdadm for its handlers, and gives up a copy if drbdadm does not know the device. So each mirror is
// described in DRBD's configuration. The descriptions are below /run, where nothing finds them at boot.
const (
	runDir      = "/run/holdfast-drbd"
	includeFile = "/etc/drbd.d/holdfast.res"
	// peerHost stands for the peer's host name, which only the peer needs to know.
	peerHost = "holdfast-peer"

	preamble = "# Written by Holdfast. Changes are overwritten; use clmgr modify mirrored_disk.\n"
)

func (k kernel) configFile() string { return k.host.path(runDir + "/" + k.Name + ".res") }

// bell is the FIFO through which the handlers wake the daemon.
func (k kernel) bell() string { return k.host.path(runDir + "/" + k.Name + ".bell") }

// config describes the mirror to drbdadm.
func (k kernel) config(minor int, ids numbers) ([]byte, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("read the host's name: %w", err)
	}
	var b strings.Builder
	section := func(name string, lists ...[]string) {
		fmt.Fprintf(&b, "  %s {\n", name)
		for _, option := range slices.Concat(lists...) {
			fmt.Fprintf(&b, "    %s;\n", strings.Replace(option, "=", " ", 1))
		}
		b.WriteString("  }\n")
	}
	fmt.Fprintf(&b, "%sresource %q {\n  device minor %d;\n  disk %q;\n  meta-disk internal;\n", preamble, k.resource(), minor, k.Disk)
	own, peer := k.endpoints()
	here, there := []string{"address=" + endpoint(own, " ")}, []string{"address=" + endpoint(peer, " ")}
	fencing := []string{"fencing=" + fencingOn}
	if k.host.nine() {
		here, there = append(here, "node-id="+strconv.Itoa(ids.own)), append(there, "node-id="+strconv.Itoa(ids.peer))
		section("options", resourceOptions9)
		section("net", netOptions, fencing)
		section("disk", diskOptions, rateOptions)
	} else {
		section("net", netOptions)
		section("disk", diskOptions, rateOptions, fencing)
	}
	// Opening the FIFO for reading and writing never blocks. Exit status 1 leaves the disk frozen.
	section("handlers", []string{fmt.Sprintf(`fence-peer="test -p '%s' && echo 1<>'%[1]s'; exit 1"`, k.bell())})
	section("on "+strconv.Quote(hostname), here)
	section("on "+peerHost, there)
	b.WriteString("}\n")
	return []byte(b.String()), nil
}

// publish adds the mirror to DRBD's configuration.
func (k kernel) publish(minor int, ids numbers) error {
	text, err := k.config(minor, ids)
	if err != nil {
		return err
	}
	include := fmt.Appendf(nil, "%sinclude %q;\n", preamble, k.host.path(runDir)+"/*.res")
	if err := setForeignAside(k.host.path(includeFile), include); err != nil {
		return fmt.Errorf("keep the former %s: %w", includeFile, err)
	}
	if err := errors.Join(writeIfChanged(k.configFile(), text), writeIfChanged(k.host.path(includeFile), include)); err != nil {
		return fmt.Errorf("write DRBD's configuration: %w", err)
	}
	return nil
}

// setForeignAside gives a file with another text a second name, which DRBD does not read.
func setForeignAside(path string, own []byte) error {
	old, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && slices.Equal(old, own) {
		return nil
	}
	if err != nil {
		return err
	}
	for n := 1; ; n++ {
		saved := path + ".saved" + strconv.Itoa(n)
		if kept, err := os.ReadFile(saved); err != nil {
			return os.Link(path, saved)
		} else if slices.Equal(kept, old) {
			return nil
		}
	}
}

func writeIfChanged(path string, text []byte) error {
	if old, err := os.ReadFile(path); err == nil && slices.Equal(old, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.Write(path, text, 0o644)
}

// checkConfig asks drbdadm whether it accepts the mirror beside the node's other resources.
func (k kernel) checkConfig(ctx context.Context) error {
	args := []string{"sh-minor", k.resource()}
	if _, err := os.Stat(k.configFile()); err != nil {
		minor, err := k.freeMinor(ctx)
		if err != nil {
			return err
		}
		text, err := k.config(minor, k.numbersFor(&Metadata{}))
		if err != nil {
			return err
		}
		trial := k.configFile() + ".trial"
		if err := writeIfChanged(trial, text); err != nil {
			return fmt.Errorf("try DRBD's configuration: %w", err)
		}
		defer os.Remove(trial)
		args = []string{"--config-to-test", trial, "sh-nop"}
	}
	out := k.query(ctx, "drbdadm", args...)
	if out.Exit <= 0 {
		return out.Err
	}
	lines := strings.Split(strings.TrimSpace(out.Output), "\n")
	return fmt.Errorf("drbdadm does not accept its configuration with mirrored disk %s (%.400s); /etc/drbd.conf must include "+
		"drbd.d/*.res, and no other resource may have this disk or port", k.Name, strings.Join(lines[:min(len(lines), 2)], " "))
}

func deviceOf(minor int) string { return "/dev/drbd" + strconv.Itoa(minor) }

// linked reports whether the mirror's name leads to its device.
func (k kernel) linked(st status) bool {
	target, err := os.Readlink(k.host.path(k.Device()))
	return err == nil && target == deviceOf(st.minor)
}

// link makes the mirror's name lead to its device. Only the holder has it, so that no check on the standby opens the disk.
func (k kernel) link(st status) error {
	if k.linked(st) {
		return nil
	}
	path := k.host.path(k.Device())
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), k.unlink())
	if err == nil {
		err = os.Symlink(deviceOf(st.minor), path)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", k.Device(), err)
	}
	return nil
}

func (k kernel) unlink() error { return removeIfThere(k.host.path(k.Device())) }

func removeIfThere(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
