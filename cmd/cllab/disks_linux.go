package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A lab's disks do not support reservations. This agent keeps the registrations that an array would keep, as files in a
// directory that all nodes share, and has the interface of fence_scsi. It blocks no writes; it only shows which node
// would have been blocked, and when.

const registrations = "/shared/registrations"

// disksMain is the fence agent fence_cllab_disks.
func disksMain(stdin io.Reader, stdout, stderr io.Writer) int {
	o, err := readFenceOptions(stdin)
	code := fenceFailed
	if err == nil {
		code, err = o.disks(stdout)
	}
	if err != nil {
		fmt.Fprintln(stderr, "fence_cllab_disks:", err)
		return fenceFailed
	}
	return code
}

func (o *fenceOptions) disks(stdout io.Writer) (int, error) {
	if o.action == "metadata" {
		_, err := io.WriteString(stdout, disksMetadata)
		return fenceOK, err
	}
	if o.plug == "" || strings.ContainsAny(o.plug, "/.") {
		return fenceFailed, fmt.Errorf("action=%s needs plug=NODE", o.action)
	}
	if _, err := os.Stat(filepath.Join(registrations, ".broken")); err == nil {
		return fenceFailed, errors.New("the array does not answer")
	}
	key := filepath.Join(registrations, o.plug)
	switch o.action {
	case "on":
		err := os.MkdirAll(registrations, 0o755)
		if err == nil {
			err = os.WriteFile(key, nil, 0o644)
		}
		return fenceOK, err
	case "off":
		self, err := os.Hostname()
		if err != nil {
			return fenceFailed, err
		}
		if _, err := os.Stat(filepath.Join(registrations, self)); err != nil {
			return fenceFailed, fmt.Errorf("reservation conflict: node %s is not registered itself", self)
		}
		if err := os.Remove(key); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fenceFailed, err
		}
		return fenceOK, nil
	case "status", "monitor":
		switch _, err := os.Stat(key); {
		case errors.Is(err, fs.ErrNotExist):
			fmt.Fprintln(stdout, "Status: OFF")
			return fenceOff, nil
		case err != nil:
			return fenceFailed, err
		}
		fmt.Fprintln(stdout, "Status: ON")
		return fenceOK, nil
	}
	return fenceFailed, fmt.Errorf("action=%s is not known (on, off, status, monitor, metadata)", o.action)
}

const disksMetadata = `<?xml version="1.0" ?>
<resource-agent name="fence_cllab_disks" shortdesc="Registrations with the disks of a cllab lab, as fence_scsi makes them">
<longdesc>Keeps registrations as files in /shared/registrations. It keeps nobody from writing.</longdesc>
<parameters>
	<parameter name="action" unique="0" required="1"><content type="string" default="off" /><shortdesc lang="en">Fencing action</shortdesc></parameter>
	<parameter name="plug" unique="0" required="1"><content type="string" /><shortdesc lang="en">Name of the node</shortdesc></parameter>
</parameters>
<actions>
	<action name="on" on_target="1" automatic="1" />
	<action name="off" />
	<action name="status" />
	<action name="monitor" />
	<action name="metadata" />
</actions>
</resource-agent>
`
