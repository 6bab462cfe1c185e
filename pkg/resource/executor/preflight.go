package executor

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// A Preflighter is an Executor of applications that the system can also run by itself. Preflight lists the steps needed
// before the cluster takes one over. It changes nothing.
type Preflighter interface {
	Preflight(ctx context.Context, r Resource) Preflight
}

// A Preflight is one node's report on an application that the cluster does not run yet.
type Preflight struct {
	// Missing says that the node does not have the application.
	Missing bool
	// Refused says why no group may have the application. Nothing else is set then.
	Refused string
	// Running says that it runs. One of Steps then stops it.
	Running bool
	// Instead lists agents that may have been meant, and Why explains the problem with the given one.
	Instead []string
	Why     string
	// Umbrella says that the application only starts those in Instead, so that their failure would go unnoticed.
	Umbrella bool
	// Steps hand the application over to the cluster. If Instead has exactly one agent, they apply to that one.
	Steps []Step
	// User is the account that the application runs as, if that is known.
	User string
	// Files lists the application's installed files, starting with the one that defines it.
	Files []string
}

// A Step is something for an administrator to do.
type Step struct {
	Problem, Command string
	Optional         bool
}

// ShellWord quotes a word for a command that an administrator will paste into a shell.
func ShellWord(s string) string { return shellwords.QuoteIfNeeded(s) }
