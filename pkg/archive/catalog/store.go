package catalog

import "errors"

// An Address is what a process needs to open a store.
type Address struct {
	Store string `json:"store,omitempty"` // its directory or URL
	Key   string `json:"key,omitempty"`   // the private key for SSH
	Owner string `json:"owner,omitempty"` // the cluster's id

	Keepers []string `json:"keepers,omitempty"` // the members that have the directory on their own disks
	Socket  string   `json:"socket,omitempty"`  // where the daemon connects to them
	Copies  int      `json:"copies,omitempty"`  // how many keepers get a new image; 0 is 1
	// Above is the highest number of the subject's images that the cluster knows. Its keeper may be down.
	Above uint64 `json:"above,omitempty"`
}

// SSH are the options of ssh that reach the store.
func (a Address) SSH() []string {
	if a.Key == "" {
		return nil
	}
	return []string{"-i", a.Key, "-oIdentitiesOnly=yes"}
}

// ErrNoStore is the cause when a directory is not a store, or its share is not mounted.
var ErrNoStore = errors.New("this is not a store, or its file system is not mounted")

// ErrFull is the cause when a store has no room for an image.
var ErrFull = errors.New("the store is full")

// ErrDamaged is the cause when an image is not what was read from its source.
var ErrDamaged = errors.New("the image is damaged")

// ErrNoImage is the cause when a store answers and does not have an image.
var ErrNoImage = errors.New("there is no image")
