package executor

import "context"

// A Service is what the system's service manager says of the unit that a process belongs to.
type Service struct {
	Name         string
	ReloadFailed bool // its last reload failed, so its next start probably will too
	NotAtBoot    bool // it is disabled, and nothing else starts it
}

// A ServiceFinder is an executor that knows the system's services, also those that the cluster does not run.
type ServiceFinder interface {
	// ServicesOf returns the service of each process that has one.
	ServicesOf(ctx context.Context, pids []int) (map[int]Service, error)
}

// An Environment is an executor whose service manager has variables of its own, which it gives to all that it starts.
type Environment interface {
	Environment(ctx context.Context) (map[string]string, error)
}
