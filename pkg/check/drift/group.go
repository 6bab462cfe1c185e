package drift

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Running is what the processes of an application use at one moment. The oldest process comes first in each list.
type Running struct {
	Oldest        int      // 0 if there is none
	Users, Groups []uint32 // without those of processes that have only launched the others
	// Written are the files that are open for writing.
	Programs, Libraries, Written []string
	Rewritten                    []string  // those of Written that are open for reading too
	Directory                    string    // in which the oldest of the former works
	Began                        time.Time // when the oldest was started
	Arguments                    []string
	// Deleted are those of Written that have no name. Reading are open only for reading.
	Deleted []Deleted
	Reading []string
	// MoreOpen means that a process has too many descriptors to look at them all.
	MoreOpen bool
	// Runners are the processes that were read.
	Runners []Runner
	// Apart are the programs of those that have another root directory.
	Apart []string
	// Sockets has the processes that hold each inode.
	Sockets map[uint32][]int
}

// A Runner is a process that sees this machine's own files and users.
type Runner struct {
	PID                int
	UID, GID           uint32
	Program, Directory string
}

// An Application is one of a group, on the node that runs it.
type Application struct {
	executor.Makeup
	Name    string // in the definition; of a condition, the names of its processes
	Running Running
	// PIDs are its processes now, for the calls that say so.
	PIDs []int
	// Uses are the files that its assistant has named.
	Uses []string
	// Scripts and Declared are what the definition names as its scripts and as its configuration.
	Scripts, Declared []string
	// Start is the one of Scripts that starts it, if any.
	Start string
	// Hints are words, such as its parameters, that may name configuration.
	Hints []string
	// Commands are the first words of its processes' command lines, on a system that shows no more of them.
	Commands []string
	// Launched are the programs and scripts that its processes were started with, whether or not they are still there.
	Launched []string
	// Unit means that nothing but systemd prepares its start. A script may make directories and accounts first.
	Unit bool
	// Everywhere means that it runs on the standbys too, and OwnFiles that it has other files there, in its other role.
	Everywhere, OwnFiles bool
	// Standing are the names by which each node finds the processes of a condition.
	Standing []string
	// Inferred means that a condition's command only mentions that name. A script may start and stop the processes.
	Inferred bool
}

// A Group is what runs here.
type Group struct {
	Applications []Application
	// Devices has the mount point of each device, or "" for a raw disk.
	Devices map[string]string
	// Storage means that some of its files move with it.
	Storage bool
	// MountPoints are those of its file systems, without links.
	MountPoints []string
	// Outside are the places where it wrongly keeps data. Nobody is to be told to copy those to a standby.
	Outside []string
	// Named are the files of the node that the configuration on its own disks names.
	Named []string
	// Pending are described even if the group does not use them, because they are known to differ on another node.
	Pending []string
	// Bound means that it listens at one of this node's own addresses, and not at all of them.
	Bound bool
	// Ports are those at which it listens, where the system shows that.
	Ports []uint16
}

// A Deleted is a file without a name that a process has open for writing.
type Deleted struct {
	Path       string // that it had
	Descriptor string // the link that still leads to it
}

// A Start is how an application's working directory was when it had just started. It is stored, so its JSON must stay
// compatible.
type Start struct {
	Oldest int               `json:"oldest"`
	Began  time.Time         `json:"began"`
	Rights map[string]Rights `json:"rights"`
}

// Rights are those of a file. Access is what they allow the application's user.
type Rights struct {
	Owner  uint32 `json:"owner"`
	Mode   uint32 `json:"mode"`
	Access uint8  `json:"access"`
}
