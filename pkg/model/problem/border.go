package problem

import (
	"errors"
)

// coded is an error that has a code.
type coded interface {
	error
	code() string
}

func hasCode(err error, code string) bool { return code != "" && CodeOf(err) == code }

// CodeOf returns the first code in an error's chain, or "". It is sent to another process beside the error's text.
func CodeOf(err error) string {
	if c, ok := errors.AsType[coded](err); ok {
		return c.code()
	}
	return ""
}

// Received returns the error that another process has sent, so that errors.Is finds its kind again.
func Received(code, text string) error {
	if code == "" {
		return errors.New(text)
	}
	return &received{code, text}
}

type received struct{ sentCode, text string }

func (r *received) Error() string        { return r.text }
func (r *received) Is(target error) bool { return hasCode(target, r.sentCode) }
func (r *received) code() string         { return r.sentCode }
