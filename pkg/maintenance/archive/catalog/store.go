package catalog

import (
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// An Address holds the settings that a process needs to open a store.
type Address struct {
	Store string `json:"store,omitempty"` // its directory or URL
	Key   string `json:"key,omitempty"`   // the private key for SSH
	Owner string `json:"owner,omitempty"` // the cluster's id

	Keepers []string `json:"keepers,omitempty"` // the members that have the directory on their own disks
	Socket  string   `json:"socket,omitempty"`  // where the daemon connects to them
	Copies  int      `json:"copies,omitempty"`  // how many keepers get a new image; 0 means 1
	// Above is the highest image number that the cluster knows for the subject. That image's keeper may be down.
	Above uint64 `json:"above,omitempty"`
}

// SSH returns the ssh options needed to reach the store.
func (a Address) SSH() []string {
	if a.Key == "" {
		return nil
	}
	return []string{"-i", a.Key, "-oIdentitiesOnly=yes"}
}

// ErrNoStore means that a directory is not a store, or that its share is not mounted.
var ErrNoStore error = problem.NoStore

// ErrFull means that a store has no space for an image.
var ErrFull = errors.New("the store is full")

// ErrDamaged means that an image differs from the data that was read from its source.
var ErrDamaged error = problem.ImageCorrupt

// ErrNoImage means that a store is reachable but does not have an image.
var ErrNoImage = errors.New("there is no image")
