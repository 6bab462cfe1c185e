package attribute

import "errors"

// A mistake is an error in what was given for one attribute.
type mistake struct {
	attribute string
	error
}

func (m mistake) Unwrap() error { return m.error }

// At marks an error as one of an attribute, so that a form can show it at that field. It keeps nil.
func At(attribute string, err error) error {
	if err == nil {
		return nil
	}
	return mistake{attribute, err}
}

// Mistakes returns the marked errors within an error, by attribute.
func Mistakes(err error) map[string]error {
	out := map[string]error{}
	var walk func(error)
	walk = func(err error) {
		switch e := err.(type) { //nolint:errorlint // this is the unwrapping
		case mistake:
			out[e.attribute] = errors.Join(out[e.attribute], e.error)
		case interface{ Unwrap() []error }:
			for _, part := range e.Unwrap() {
				walk(part)
			}
		case interface{ Unwrap() error }:
			walk(e.Unwrap())
		}
	}
	walk(err)
	return out
}

// Beside adds mistakes to an error, and leaves its words as they are.
func Beside(err error, mistakes []error) error { return beside{err, mistakes} }

type beside struct {
	error
	mistakes []error
}

func (b beside) Unwrap() []error { return append([]error{b.error}, b.mistakes...) }
