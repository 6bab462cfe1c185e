//go:build !linux

package executor

var native system = aixSystem{}

// Only Linux has cgroups.
type (
	cgroups struct{ dir string }
	cgroup  struct{ dir string }
)

func (*cgroups) create(string, string) (*cgroup, error) { return nil, ErrNotSupported }
func (*cgroups) reuse(string, string) (*cgroup, error)  { return nil, ErrNotSupported }
func (*cgroups) prune()                                 {}
func (*cgroup) kill() error                             { return ErrNotSupported }
func (*cgroup) remove() error                           { return ErrNotSupported }
func (*cgroup) abandon()                                {}
func (*cgroup) vacated() bool                           { return false }

func killCgroup(string) error               { return nil }
func populated(string) bool                 { return false }
func cgroupProcesses(string) ([]int, error) { return nil, nil }
func removeCgroup(string)                   {}
