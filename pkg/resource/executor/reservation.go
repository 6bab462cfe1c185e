package executor

import "context"

// A Reservation is a disk's exclusive persistent reservation, as one node has read it.
type Reservation struct {
	Disk string `json:"disk"` // the reading node's name for it
	ID   string `json:"id"`
	// Holder is the key that holds the disk, and Own the reading node's. Both are written as the system writes them.
	Holder string `json:"holder"`
	Own    string `json:"own"`
	Type   int    `json:"type"`
}

// A DiskTaker is an Executor of volume groups that can take their disks from a host that may still run
// (pkg/daemon/failover/fencing/doc.go).
type DiskTaker interface {
	// Keys returns this node's reservation key for each disk of the volume group, by the disk's ID. It fails if a disk
	// is not set up for exclusive persistent reservations. It touches no disk.
	Keys(ctx context.Context, r Resource) (map[string]string, error)
	// Reservations reads the reservation of each disk. It fails if one could not be taken, and changes nothing.
	Reservations(ctx context.Context, r Resource) ([]Reservation, error)
	// Preempt takes the disks from the holders that Reservations has found, and from no later one. It succeeds only if
	// it then reads that this node alone holds every disk of the volume group.
	Preempt(ctx context.Context, r Resource, found []Reservation) error
}

// A KeyKeeper is a DiskTaker that can remove the keys which other hosts have registered since.
type KeyKeeper interface {
	// ExpelOthers does so on the disks that this node holds, and returns those that had such a key. It never takes a
	// disk from its holder.
	ExpelOthers(ctx context.Context, r Resource) (disks []string, err error)
}

// A TrialStep is one node's part in the trial of a spare disk.
type TrialStep string

// The steps. They all work on a volume group of the trial's own.
const (
	TrialCreate  TrialStep = "create"  // make the volume group, and leave it off
	TrialLearn   TrialStep = "learn"   // import it, and leave it off
	TrialUse     TrialStep = "use"     // vary it on, and give it a logical volume
	TrialWrite   TrialStep = "write"   // write the mark
	TrialRead    TrialStep = "read"    // return the mark
	TrialTake    TrialStep = "take"    // preempt the disk, and run what a start runs before its varyon
	TrialStart   TrialStep = "start"   // start it as after a takeover
	TrialReopen  TrialStep = "reopen"  // let the driver open the disk again
	TrialHolds   TrialStep = "holds"   // read that this node still holds the disk
	TrialStop    TrialStep = "stop"    // vary it off
	TrialDestroy TrialStep = "destroy" // remove it from the disk and return its name, if this node knows it
	TrialForget  TrialStep = "forget"  // export it
)

// TrialVolumeGroup is the name of the trial's volume group.
const TrialVolumeGroup = "holdfast_trial"

// A DiskTrier is a DiskTaker that can show on a spare disk that a preempted host cannot write.
type DiskTrier interface {
	DiskTaker
	DiskLister
	// Try does one step on the disk with that ID. The caller must know that the disk is unused.
	Try(ctx context.Context, step TrialStep, disk, mark string) (read string, err error)
}
