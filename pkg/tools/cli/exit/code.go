package exit

import (
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
)

// The codes of failures that only clmgr knows. All others are those of the API.
const (
	CodeFailed      api.Code = "failed"
	CodeUnreachable api.Code = "unreachable"
	CodeWouldStop   api.Code = "would_stop"
)

// Codes explain the codes to people who write programs.
var Codes = []struct {
	Code    api.Code
	Meaning string
}{
	{api.CodeNotFound, "an action, class, object, attribute, option or file does not exist, or a query found nothing"},
	{api.CodeExists, "the name is taken, or this node has a cluster already"},
	{api.CodeMissing, "input is missing"},
	{api.CodeInvalid, "a value or a file cannot be used; `faults` lists the mistakes of a file"},
	{api.CodeDependency, "an object is still used, or needs another"},
	{api.CodeNotConfigured, "this node belongs to no cluster"},
	{api.CodeForbidden, "the caller's role does not allow it"},
	{api.CodeRefused, "the cluster's rules do not allow it now"},
	{api.CodeConflict, "another user has changed the definition"},
	{CodeWouldStop, "a service would stop, and `--no-stop` was given"},
	{CodeUnreachable, "no daemon answers"},
	{api.CodeUnavailable, "there is no leader or no quorum; nothing was done"},
	{api.CodeBusy, "the daemon has too many calls; nothing was done"},
	{api.CodeTooLarge, "the request is over a limit"},
	{api.CodeTimeout, "the time was up; the cluster goes on with a command that it has accepted"},
	{api.CodeUncertain, "the command may have been carried out or not"},
	{api.CodeInternal, "a fault in Holdfast"},
	{CodeFailed, "anything else, such as a group that did not start"},
}

// FailAs makes an error with the status Failed and a code.
func FailAs(code api.Code, format string, args ...any) error {
	return &failure{status: Failed, err: fmt.Errorf(format, args...), code: code}
}

// Refused is the error for a command that the cluster has refused.
func Refused(what, why string) error { return FailAs(api.CodeRefused, "%s: refused: %s", what, why) }

// CodeOf is the code of an error, for programs; the most specific cause wins.
func CodeOf(err error) api.Code {
	if f, ok := errors.AsType[*failure](err); ok && f.code != "" {
		return f.code
	}
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code != "" {
		return e.Code
	}
	if _, ok := errors.AsType[*client.UnreachableError](err); ok {
		return CodeUnreachable
	}
	if errors.Is(err, attribute.ErrExists) {
		return api.CodeExists
	}
	switch StatusOf(err) {
	case NotFound, NoMatch:
		return api.CodeNotFound
	case Missing:
		return api.CodeMissing
	case Incorrect:
		return api.CodeInvalid
	case Dependency:
		return api.CodeDependency
	}
	return CodeFailed
}
