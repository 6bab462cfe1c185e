package executor

import "context"

// A DiskTester is an Executor that can find out whether the disks beneath a resource answer. It changes nothing, and may
// be called at any time, also for a resource that another node holds.
type DiskTester interface {
	// TestDisks returns when all disks have answered, or soon after the context has ended. A request that hangs is not
	// made again: later calls wait for the same one. The list is empty for a resource without disks.
	TestDisks(ctx context.Context, r Resource, use DiskUse) []DiskTest
}

// A DiskUse says how far a test may go.
type DiskUse int

const (
	// DiskIdle is for a resource that is not held here, or that an administrator may be working on.
	DiskIdle DiskUse = iota
	// DiskInUse allows a test to touch the resource's mounts.
	DiskInUse
	// DiskLeaving is for a resource that is being released. A test must do nothing that could make the release fail.
	DiskLeaving
)

// A DiskAnswer says how a disk has met a test.
type DiskAnswer int

const (
	DiskUntested DiskAnswer = iota // the test could not be made, which says nothing about the disk
	DiskAbsent                     // the device does not exist here; an earlier resource of the group may create it
	DiskAnswers                    // also if it is slow, or refuses this node because of a reservation
	DiskFails                      // it returns errors
	DiskSilent                     // nothing was completed for as long as the test lasted
)

// A DiskTest is the result for one disk.
type DiskTest struct {
	Disk   string // its name on this node
	Answer DiskAnswer
	Why    string // without numbers that change from test to test
	// Paths is 0 for a disk without multipath. It includes the lost ones.
	Paths, LostPaths int
	// Look is a command that shows more about the disk.
	Look string
}

// A Queuer is an Executor of resources whose disks the system may wait for without limit.
type Queuer interface {
	// EndlessQueues names the disks beneath the resource that keep their requests for ever when they have no path.
	EndlessQueues(ctx context.Context, r Resource) []string
}

// A DirectoryTester does the work of a DiskTester and a Queuer for an executor whose data lies on file systems that the
// cluster does not mount. The paths contain no symbolic links, and need not exist.
type DirectoryTester interface {
	TestDirectories(ctx context.Context, paths []string) []DiskTest
	EndlessQueuesBelow(ctx context.Context, r Resource, paths []string) []string
}
