package ondisk

import (
	"errors"
	"fmt"
	"strings"
)

// ErrNoFileSystem means that blkid recognises nothing on a disk.
var ErrNoFileSystem = errors.New("no file system was found")

// A Probe is the answer of Linux's blkid, which knows more formats than Identify.
type Probe struct {
	Type, UUID           string
	TableType, TableUUID string // of a partition table
	// Ambiguous comes with an error, and means that the disk has the signatures of several formats.
	Ambiguous bool
}

// BlkidArgs returns the arguments for which ParseBlkid reads the answer. They bypass blkid's cache.
func BlkidArgs(path string) []string { return []string{"-p", "-o", "export", path} }

// ParseBlkid reads the outcome of blkid, whose output includes its standard error. An empty Probe does not prove that
// the disk is blank, because blkid may also end silently with 2 if it cannot read it. Read the disk as well.
func ParseBlkid(output string, exit int, err error) (Probe, error) {
	if err != nil && (exit != 2 || strings.TrimSpace(output) != "") {
		return Probe{Ambiguous: exit == 8}, err
	}
	tags := map[string]string{}
	for line := range strings.Lines(output) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		tags[key] = value
	}
	if err == nil && tags["DEVNAME"] == "" { // it begins every answer of util-linux
		return Probe{}, fmt.Errorf("the output of blkid is not understood: %.200q", output)
	}
	return Probe{Type: tags["TYPE"], UUID: tags["UUID"], TableType: tags["PTTYPE"], TableUUID: tags["PTUUID"]}, nil
}
