package linux

import "github.com/holdfast-ha/holdfast/pkg/resource/executor"

// Directories tests the disks beneath directories that belong to the node, such as that of a replicated database.
type Directories struct{ Runner *executor.Runner }

var _ executor.DirectoryTester = Directories{}
