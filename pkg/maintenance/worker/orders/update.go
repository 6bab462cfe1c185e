package orders

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// Files of an update from an lpp_source. They are written with package durable, which refuses a newer format.
const (
	InstallFile  = "job.json"           // the Install, in the attempt's directory
	FailureFile  = "failure"            // why the attempt failed, in the same directory
	ProgressFile = "update-rootvg.json" // in the state directory
	FileFormat   = 1
)

// NIM says where the commands and files of AIX are. Both are empty except with an emulator.
type NIM struct {
	CommandDir string `json:"command_dir"`
	Root       string `json:"root"`
}

// An Install is an order for `clworker update DIR`. It holds no secret, and is a file because the process outlives the
// daemon.
type Install struct {
	Run      string      `json:"run"`
	Source   string      `json:"source"`
	Disk     update.Disk `json:"disk"`
	Reserved []string    `json:"reserved"`
	StateDir string      `json:"state_dir"`
	NIM
}

// Progress records how far the latest update has got on this node, over all attempts.
type Progress struct {
	Run     string         `json:"run"`
	Reached update.Reached `json:"reached"`
}

// LoadProgress reads ProgressFile into a struct with a Progress. A missing file leaves the struct as it is.
func LoadProgress(stateDir string, into any) error {
	_, err := durable.Load(filepath.Join(stateDir, ProgressFile), FileFormat, into)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// A Survey is an order for `clworker survey`, which finds out whether this node can be updated from an lpp_source.
type Survey struct {
	Source string `json:"source"`
	NIM
}

// Findings is the result of a Survey.
type Findings struct {
	Refused string        `json:"refused,omitempty"`
	Disks   []update.Disk `json:"disks,omitempty"`
	Fixes   []string      `json:"fixes,omitempty"`
}

// A ChooseDisk is an order for `clworker choose-disk`, which finds a free disk for the copy of rootvg.
type ChooseDisk struct {
	Among    []update.Disk `json:"among"` // no other node sees these
	StateDir string        `json:"state_dir"`
	NIM
}

// A Choice is the answer to a ChooseDisk.
type Choice struct {
	Disk   update.Disk `json:"disk"`
	WhyNot []string    `json:"why_not,omitempty"`
	// Ours means that the disk still has what the last update wrote. Otherwise it only looks free.
	Ours bool `json:"ours,omitempty"`
}
