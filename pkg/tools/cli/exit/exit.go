package exit

import (
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
)

// Exit statuses, PowerHA's numbers. This is the one table; `clmgr help status` prints it.
const (
	OK         = 0
	Failed     = 1
	NotFound   = 2
	Missing    = 3
	Incorrect  = 4
	Dependency = 5
	NoMatch    = 6
)

// Meanings explain the statuses to people.
var Meanings = []struct {
	Status  int
	Meaning string
}{
	{OK, "done: the command has taken effect, or the question was answered"},
	{Failed, "failed, refused by the cluster, not finished in time, or the daemon did not answer"},
	{NotFound, "an action, class, object, attribute, option or file does not exist, or a file cannot be used"},
	{Missing, "input is missing: a name, a required attribute, or the value of an option"},
	{Incorrect, "an attribute or an option has an invalid value"},
	{Dependency, "this node does not belong to a cluster yet, or an object is still used by others"},
	{NoMatch, "a query with conditions (ATTR=VALUE) found nothing"},
}

// A failure is an error with its exit status.
type failure struct {
	status int
	err    error
	code   api.Code // empty if it follows from the rest
}

func (f *failure) Error() string { return f.err.Error() }

func (f *failure) Unwrap() error { return f.err }

// Fail makes an error with its exit status.
func Fail(status int, format string, args ...any) error {
	return &failure{status: status, err: fmt.Errorf(format, args...)}
}

// StatusOf is the exit status for an error; the most specific cause wins.
func StatusOf(err error) int {
	if err == nil {
		return OK
	}
	if f, ok := errors.AsType[*failure](err); ok {
		return f.status
	}
	for _, c := range []struct {
		is     error
		status int
	}{
		{attribute.ErrNotFound, NotFound},
		{attribute.ErrMissing, Missing},
		{attribute.ErrIncorrect, Incorrect},
		{attribute.ErrInUse, Dependency},
		{attribute.ErrExists, Failed},
	} {
		if errors.Is(err, c.is) {
			return c.status
		}
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return statusOfCode(e)
	}
	return Failed
}

func statusOfCode(e *api.Error) int {
	switch e.Code {
	case api.CodeNotFound:
		return NotFound
	case api.CodeMissing:
		return Missing
	case api.CodeInvalid:
		if len(e.Faults) > 0 {
			return NotFound // a text that cannot be used
		}
		return Incorrect
	case api.CodeDependency, api.CodeNotConfigured:
		return Dependency
	}
	return Failed
}

// ErrSilent is a failure that has already been reported in full.
var ErrSilent = errors.New("")

// Silently ends a command with a status and no further message.
func Silently(status int) error { return Fail(status, "%w", ErrSilent) }
