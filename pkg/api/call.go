package api

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Call describes one call of the API for all its users: the client that makes it, the server that checks and bounds
// it, the backend that answers it, and the API description. The table of all calls is in calls.go.
type Call struct {
	Method, Path string
	Role         Role  // the minimum role; see also Permitted
	MaxBody      int64 // bytes; 0: there is no body
	// Limit is the backend's timeout; 0 selects the server's timeout for a write. NoLimit leaves it to the caller.
	Limit time.Duration
	// Audited calls leave a record of each attempt. The record's description starts with Record, followed by the
	// question's own Record.
	Audited bool
	Record  string
	// Local calls concern the answering node itself, so they are not for remote clients, which talk to any available
	// node.
	Local bool
	// Heavy calls decode a definition or ask all nodes. Except for administrators, only a few may run at once
	// (CodeBusy).
	Heavy bool
	// ForGroups calls are also open to an operator of some groups.
	ForGroups bool
	// Confirmable reads may be asked with confirmed=yes.
	Confirmable bool

	Summary, Notes string
	Stream         string // describes the answer if the caller asks for a stream
	Text           string // describes the answer if it is plain text, not JSON

	question reflect.Type
	answers  []reflect.Type
}

// NoLimit is the Limit of a call that ends by itself or when its caller cancels it.
const NoLimit time.Duration = -1

// String returns the method and path.
func (c *Call) String() string { return c.Method + " " + c.Path }

// Question returns the type of the question, or nil if there is none.
func (c *Call) Question() reflect.Type {
	if c.question == reflect.TypeFor[Nothing]() {
		return nil
	}
	return c.question
}

// NewQuestion returns a pointer to an empty question.
func (c *Call) NewQuestion() any { return reflect.New(c.question).Interface() }

// InURL reports whether the question's fields are sent in the URL rather than in a body.
func (c *Call) InURL() bool { return c.Method == http.MethodGet || c.Method == http.MethodDelete }

// Answers returns the types of the answer: one, or several if it depends on the question.
func (c *Call) Answers() []reflect.Type { return c.answers }

// Nothing is the question of a call that needs none.
type Nothing struct{}

// A TypedCall is a Call with the types of its question and its answer.
type TypedCall[Q, A any] struct{ *Call }

// An Answer is the function of a backend that answers a call. Question is a pointer to the question.
type Answer struct {
	Call *Call
	Do   func(ctx context.Context, who Caller, question any) (any, error)
}

// By makes f the function that answers the call.
func (c TypedCall[Q, A]) By(f func(ctx context.Context, who Caller, question Q) (A, error)) Answer {
	return Answer{c.Call, func(ctx context.Context, who Caller, question any) (any, error) { return f(ctx, who, *question.(*Q)) }}
}

// Of is like By, for a function that does not depend on the caller.
func (c TypedCall[Q, A]) Of(f func(ctx context.Context, question Q) (A, error)) Answer {
	return c.By(func(ctx context.Context, _ Caller, question Q) (A, error) { return f(ctx, question) })
}

var table []*Call

// Calls returns all calls.
func Calls() []*Call { return slices.Clone(table) }

func declare[Q, A any](c Call) TypedCall[Q, A] {
	c.question = reflect.TypeFor[Q]()
	if c.answers == nil {
		c.answers = []reflect.Type{reflect.TypeFor[A]()}
	}
	table = append(table, &c)
	return TypedCall[Q, A]{&c}
}

// A Param is a field of a question that is sent in the URL.
type Param struct {
	Name     string
	Field    reflect.StructField // time.Duration (in seconds), time.Time, uint64, string, or bool (true if present, with any value)
	Required bool
}

// Params lists the fields of a question that is sent in the URL.
func (c *Call) Params() []Param {
	if !c.InURL() {
		return nil
	}
	var out []Param
	for f := range c.question.Fields() {
		name, opts, _ := strings.Cut(f.Tag.Get("query"), ",")
		out = append(out, Param{name, f, opts == "required"})
	}
	return out
}

// Query writes a question into a URL. Wait is how long it lets the daemon wait before it answers.
func (c *Call) Query(question any) (values url.Values, wait time.Duration) {
	values = url.Values{}
	v := reflect.ValueOf(question)
	for _, p := range c.Params() {
		f := v.FieldByIndex(p.Field.Index)
		if f.IsZero() {
			continue
		}
		switch x := f.Interface().(type) {
		case time.Duration:
			wait = x
			values.Set(p.Name, strconv.FormatFloat(x.Seconds(), 'f', 3, 64))
		case time.Time:
			values.Set(p.Name, x.Format(time.RFC3339Nano))
		case bool:
			values.Set(p.Name, "yes")
		default:
			values.Set(p.Name, fmt.Sprint(x))
		}
	}
	return values, wait
}

// ReadQuery reads a question from a URL; question is a pointer to it. Unknown fields are ignored.
func (c *Call) ReadQuery(values url.Values, question any) error {
	v := reflect.ValueOf(question).Elem()
	for _, p := range c.Params() {
		f, text := v.FieldByIndex(p.Field.Index), values.Get(p.Name)
		var err error
		switch x := f.Addr().Interface().(type) {
		case *time.Duration:
			*x, err = seconds(text, p.Name)
		case *time.Time:
			if text != "" && x.UnmarshalText([]byte(text)) != nil {
				err = Errorf(CodeInvalid, "%s=%q is not a time such as 2027-01-31T14:30:00Z", p.Name, bounded(text, 40))
			}
		case *uint64:
			*x, err = number(text, p.Name)
		case *bool:
			*x = values.Has(p.Name)
		case *string:
			*x = text
		case *Lines:
			*x = Lines(text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func seconds(s, what string) (time.Duration, error) {
	if s == "" {
		return 0, nil
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(f) || f < 0 || f > 1e6 {
		return 0, Errorf(CodeInvalid, "%s=%q is not a number of seconds", what, bounded(s, 40))
	}
	return min(time.Duration(f*float64(time.Second)), MaxWait), nil
}

func number(s, what string) (uint64, error) {
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, Errorf(CodeInvalid, "%s=%q is not a whole number", what, bounded(s, 40))
	}
	return n, nil
}

func bounded(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return s[:n] + "..."
}
