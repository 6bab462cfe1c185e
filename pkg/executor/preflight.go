package executor

import (
	"context"
	"regexp"
	"strings"
)

// A Preflighter is an Executor of applications that the system can also run by itself. Preflight says what must be done
// before the cluster takes one over. It changes nothing.
type Preflighter interface {
	Preflight(ctx context.Context, r Resource) Preflight
}

// A Preflight is what one node knows of an application that the cluster does not run yet.
type Preflight struct {
	// Missing says that the node does not have the application.
	Missing bool
	// Instead are agents that may be meant, and Why says what is wrong with the one that was given.
	Instead []string
	Why     string
	// Umbrella says that the application only starts those in Instead, so that their failure would go unnoticed.
	Umbrella bool
	// Steps leave the application to the cluster. If Instead has exactly one agent, they are for that one.
	Steps []Step
	// User is the account that the application runs as, if that is known.
	User string
	// Files are those that its installation has brought, the one that defines it first.
	Files []string
}

// A Step is something for an administrator to do.
type Step struct {
	Problem, Command string
	Optional         bool
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// ShellWord quotes a word for a command that an administrator will paste into a shell.
func ShellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
