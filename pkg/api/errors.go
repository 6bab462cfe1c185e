package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A Code says what kind of error it is, for programs. The table of exit statuses in package cli is made from it.
type Code string

// The codes.
const (
	CodeInternal      Code = "internal"        // a fault in Holdfast
	CodeNotFound      Code = "not_found"       // the named object, class or path does not exist
	CodeExists        Code = "exists"          // the name is taken
	CodeMissing       Code = "missing"         // something required was not given
	CodeInvalid       Code = "invalid"         // a value is not allowed, or a text cannot be used; see Faults
	CodeDependency    Code = "dependency"      // another object that this one needs does not exist
	CodeConflict      Code = "conflict"        // the definition has changed; read it again, then try again
	CodeRefused       Code = "refused"         // the cluster's rules do not allow it now; the message has the reason
	CodeForbidden     Code = "forbidden"       // the caller's role does not allow it
	CodeNotConfigured Code = "not_configured"  // this node belongs to no cluster
	CodeUnavailable   Code = "unavailable"     // no leader or no quorum; nothing was done
	CodeUncertain     Code = "unknown_outcome" // it may have been done; sending it again with the same id is safe
	CodeTooLarge      Code = "too_large"       // over one of the limits
	CodeTimeout       Code = "timeout"         // not finished in the time given
	CodeBusy          Code = "busy"            // the node has too many calls; nothing was done, try again in a moment
)

// An Error has a sentence for the operator: what failed, the cause, and what to do.
type Error struct {
	Code    Code    `json:"code"`
	Message string  `json:"message"`
	Faults  []Fault `json:"faults,omitempty"` // each mistake in a text
	// Cause is a finer code than Code, for the few errors that have one.
	Cause string `json:"cause,omitempty"`
	// Obstacle says what keeps the cluster from taking the request for now.
	Obstacle string `json:"obstacle,omitempty"`
}

// A Fault is one mistake in a text.
type Fault struct {
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"` // from 1; 0: the text as a whole
	Column  int    `json:"column,omitempty"`
	Key     string `json:"key,omitempty"` // as resource_groups[2].fallover
	Message string `json:"message"`       // what is wrong, and what is allowed
}

// String formats the fault for editors: file:line:column: key: message.
func (f Fault) String() string {
	var b strings.Builder
	if f.File != "" {
		b.WriteString(f.File + ":")
	}
	if f.Line > 0 {
		fmt.Fprintf(&b, "%d:", f.Line)
		if f.Column > 0 {
			fmt.Fprintf(&b, "%d:", f.Column)
		}
	}
	if b.Len() > 0 {
		b.WriteByte(' ')
	}
	if f.Key != "" {
		b.WriteString(f.Key + ": ")
	}
	b.WriteString(f.Message)
	return b.String()
}

// Error returns the message with all faults, one per line.
func (e *Error) Error() string {
	if len(e.Faults) == 0 {
		return e.Message
	}
	lines := make([]string, 0, len(e.Faults)+1)
	if e.Message != "" {
		lines = append(lines, e.Message)
	}
	for _, f := range e.Faults {
		lines = append(lines, f.String())
	}
	return strings.Join(lines, "\n")
}

// Unwrap lets errors.Is find the kind of the cause.
func (e *Error) Unwrap() error { return problem.Received(e.Cause, e.Message) }

// Errorf creates an Error. It keeps the cause of an error among the arguments.
func Errorf(code Code, format string, args ...any) *Error {
	e := &Error{Code: code, Message: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if err, ok := arg.(error); ok && e.Cause == "" {
			e.Cause = problem.CodeOf(err)
		}
	}
	return e
}

// NotNow creates the Error for a request that changed nothing, and that may succeed once the obstacle is gone.
func NotNow(obstacle string) *Error {
	return &Error{Code: CodeUnavailable, Message: "nothing was done, because " + obstacle, Obstacle: obstacle}
}

// CodeOf finds the code in an error's chain: "" for nil, CodeInternal for an error without one.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return CodeInternal
}

// HTTPStatus returns the HTTP status for an error with this code.
func (c Code) HTTPStatus() int {
	switch c {
	case CodeNotFound:
		return http.StatusNotFound
	case CodeExists, CodeConflict:
		return http.StatusConflict
	case CodeMissing, CodeInvalid, CodeDependency:
		return http.StatusUnprocessableEntity
	case CodeRefused, CodeNotConfigured:
		return http.StatusPreconditionFailed
	case CodeForbidden:
		return http.StatusForbidden
	case CodeUnavailable, CodeUncertain:
		return http.StatusServiceUnavailable
	case CodeTooLarge:
		return http.StatusRequestEntityTooLarge
	case CodeTimeout:
		return http.StatusGatewayTimeout
	case CodeBusy:
		return http.StatusTooManyRequests
	}
	return http.StatusInternalServerError
}
