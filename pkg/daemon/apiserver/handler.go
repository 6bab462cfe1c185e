package apiserver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"runtime/debug"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A route pairs a call with the function that answers it. Question is a pointer to the request value.
type route struct {
	*api.Call
	serve func(c *call, question any) (any, error)
}

// A call is one request on its way through the server.
type call struct {
	s   *Server
	w   http.ResponseWriter
	r   *http.Request
	who api.Caller
	// route and question say what was asked. They are nil as long as that is not known.
	route    *api.Call
	question any
	note     string // the request, for the audit line
	// audited means that the call continues an operation that was already audited, so it gets no record if it succeeds.
	audited bool
	// login says that a shared console calls for a person.
	login bool
	// release releases the turnstile slot. It is nil if none is held.
	release func()
}

// routesOf finds the function that answers each call, which is either the server's own or the backend's.
func routesOf(b Backend) ([]route, error) {
	serve := map[*api.Call]func(*call, any) (any, error){
		api.CallStatus.Call:  own((*call).status),
		api.CallEvents.Call:  own((*call).events),
		api.CallMetrics.Call: (*call).metrics,
		api.CallOpenAPI.Call: func(*call, any) (any, error) { return encoded(description), nil },
		api.CallAccess.Call: func(*call, any) (any, error) {
			news, _, err := b.AccessNews()
			return news, err
		},
	}
	for _, a := range b.Answers() {
		if serve[a.Call] != nil {
			continue
		}
		serve[a.Call] = func(c *call, question any) (any, error) {
			ctx, cancel := c.bounds(a.Call.Limit)
			defer cancel()
			return a.Do(ctx, c.who, question)
		}
	}
	var out []route
	for _, c := range api.Calls() {
		if serve[c] == nil {
			return nil, fmt.Errorf("make the server: the backend has no answer to %v", c)
		}
		out = append(out, route{c, serve[c]})
	}
	return out, nil
}

func own[Q any](f func(*call, Q) (any, error)) func(*call, any) (any, error) {
	return func(c *call, question any) (any, error) { return f(c, *question.(*Q)) }
}

func (s *Server) handler(caller func(*http.Request) (api.Caller, error)) http.Handler {
	mux := http.NewServeMux()
	for _, rt := range s.routes {
		mux.HandleFunc(rt.String(), func(w http.ResponseWriter, r *http.Request) { s.run(rt, caller, w, r) })
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		(&call{s: s, w: w, r: r}).fail(api.Errorf(api.CodeNotFound, "unknown call %s %s; this daemon may be older than the client", r.Method, r.URL.Path))
	})
	return mux
}

// run handles every call: it identifies and authorises the caller, answers, and writes the audit line.
func (s *Server) run(rt route, caller func(*http.Request) (api.Caller, error), w http.ResponseWriter, r *http.Request) {
	c := &call{s: s, w: w, r: r, route: rt.Call}
	defer c.releaseSlot()
	began := time.Now()
	answer, err := c.guarded(rt, caller)
	if rt.Audited && (!c.audited || err != nil) {
		s.record(rt, c, answer, err, time.Since(began))
	}
	if err != nil {
		c.fail(err)
		return
	}
	if _, ok := answer.(answered); ok {
		return
	}
	c.answer(http.StatusOK, answer)
}

// releaseSlot releases the call's turnstile slot.
func (c *call) releaseSlot() {
	if c.release != nil {
		c.release()
		c.release = nil
	}
}

// encoded is an answer that is already JSON, including its newline. It is not parsed or copied again.
type encoded []byte

// answered is returned by a call that has already written its own response.
type answered struct{}

func (c *call) guarded(rt route, caller func(*http.Request) (api.Caller, error)) (answer any, err error) {
	// A panic in one call must not take the server down. It is logged with its location and reported to the caller.
	defer func() {
		if p := recover(); p != nil {
			c.s.cfg.Log.Error("a call of the API failed with a panic", "path", rt.String(), "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			answer, err = nil, api.Errorf(api.CodeInternal, "the daemon failed while it answered %s; see its log for details", rt)
		}
	}()
	if c.who, err = caller(c.r); err != nil {
		c.who.UID = -1 // 0 would be root's
		return nil, api.Errorf(api.CodeForbidden, "cannot identify the caller: %v", err)
	}
	if err := c.logIn(rt); err != nil {
		return nil, err
	}
	if rt.Audited {
		if err := c.sign(); err != nil {
			return nil, err
		}
	}
	if rt.Role != api.RoleNone && !(rt.ForGroups && c.who.Limited()) {
		if err := c.who.Need(rt.Role); err != nil {
			c.noteAttempt(rt)
			return nil, err
		}
	}
	if rt.Local && (c.who.Remote() || c.who.Node != "") {
		return nil, api.Errorf(api.CodeForbidden, "this works only on the node itself; log in there and run clmgr")
	}
	if c.who.Remote() && c.who.Role.Allows(api.CallAccess.Role) {
		if _, version, err := c.s.cfg.Backend.AccessNews(); err == nil {
			c.w.Header().Set(api.AccessHeader, version)
		}
	}
	if rt.Heavy || c.r.URL.Query().Has("confirmed") {
		if c.release, err = c.s.turnstile.enter(c.who); err != nil {
			return nil, err
		}
	}
	if err := c.confirm(rt); err != nil {
		return nil, err
	}
	if !rt.Heavy { // only the confirmation was heavy; an event stream lasts for days
		c.releaseSlot()
	}
	question, err := c.read(rt)
	if err != nil {
		return nil, err
	}
	c.question = question
	if c.release == nil && short(rt.Call, question) {
		if c.release, err = c.s.turnstile.turn(c.r.Context(), c.who); err != nil {
			return nil, err
		}
	}
	return rt.serve(c, question)
}

// noteAttempt notes what a caller without the role has tried. Only a viewer's short request is worth reading.
func (c *call) noteAttempt(rt route) {
	if size := c.r.ContentLength; rt.Audited && c.who.Role.Allows(api.RoleView) && size >= 0 && size <= api.MaxBody {
		_, _ = c.read(rt) // the answer is known
	}
	c.note = cmp.Or(c.note, rt.Record, rt.Summary)
}

// confirm makes a read that requests confirmation wait until this node has every previously acknowledged change.
func (c *call) confirm(rt route) error {
	switch text := c.r.URL.Query().Get("confirmed"); {
	case text == "":
		return nil
	case text != "yes" || !rt.Confirmable:
		return api.Errorf(api.CodeInvalid, "confirmed must be yes, and works only for the status, events, definition, state and explain")
	}
	ctx, cancel := c.bounds(0)
	defer cancel()
	return c.s.cfg.Backend.Confirm(ctx)
}

// read parses the request, notes it for the audit log, and refuses it if it is invalid or not allowed for this caller.
func (c *call) read(rt route) (any, error) {
	c.note = rt.Record
	q := rt.NewQuestion()
	var err error
	if rt.InURL() {
		err = rt.ReadQuery(c.r.URL.Query(), q)
	} else {
		c.r.Body = http.MaxBytesReader(c.w, c.r.Body, rt.MaxBody)
		err = c.body(q)
	}
	if err != nil {
		return nil, err
	}
	if r, ok := q.(*api.Request); ok {
		c.who.Reason = cmp.Or(c.who.Reason, api.Printable(bounded(r.Reason, api.MaxReason)))
	}
	if q, ok := q.(interface{ Record() string }); ok {
		c.note = strings.TrimSpace(c.note + " " + q.Record())
	}
	if q, ok := q.(interface{ Continues() bool }); ok {
		c.audited = q.Continues()
	}
	if id := reflect.ValueOf(q).Elem().FieldByName("ID"); id.IsValid() && !api.GoodID(id.String()) {
		return nil, api.Errorf(api.CodeInvalid, "the id must have 16 to 64 letters, digits or '-'")
	}
	if q, ok := q.(interface{ Check() error }); ok {
		if err := q.Check(); err != nil {
			return nil, err
		}
	}
	if c.login && !consoleAsks(q) {
		return nil, notForLogins(c.who)
	}
	if q, ok := q.(interface{ Permitted(api.Caller) error }); ok {
		if err := q.Permitted(c.who); err != nil {
			return nil, err
		}
	}
	return q, nil
}

func bounded(s string, n int) string {
	return phrase.ShortenMiddle(s, n)
}

// answer encodes an answer, releases the slot, and then sends it, so that a slow reader does not hold a processor.
func (c *call) answer(status int, v any) {
	s, w := c.s, c.w
	b, ok := v.(encoded)
	var err error
	if !ok {
		b, err = c.marshal(v)
		b = append(b, '\n')
	}
	c.releaseSlot()
	// This fails only if the writer is not a connection.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerTimeout))
	if err != nil {
		s.cfg.Log.Error("encode the answer", "type", fmt.Sprintf("%T", v), "err", err)
		http.Error(w, `{"code":"internal","message":"the daemon could not encode its answer"}`, http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(b) // an error means that the caller has gone
}

func (c *call) fail(err error) {
	var e *api.Error
	if !errors.As(err, &e) {
		e = api.Errorf(api.CodeInternal, "%v", err)
	}
	if e.Code == api.CodeBusy {
		c.w.Header().Set("Retry-After", "1")
	}
	c.answer(e.Code.HTTPStatus(), e)
}

// body strictly decodes one JSON value. Anything it does not understand is an error, because it would otherwise be
// silently ignored.
func (c *call) body(v any) error {
	d := json.NewDecoder(c.r.Body)
	d.DisallowUnknownFields()
	err := d.Decode(v)
	if err == nil {
		if _, more := d.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("there is text after the JSON value")
		}
	}
	var tooLarge *http.MaxBytesError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &tooLarge):
		return api.Errorf(api.CodeTooLarge, "the request is too long; at most %d bytes are allowed", tooLarge.Limit)
	}
	return api.Errorf(api.CodeInvalid, "cannot read the request: %v", err)
}

// bounds returns a context with the backend's timeout. A limit of 0 means the write timeout.
func (c *call) bounds(limit time.Duration) (context.Context, context.CancelFunc) {
	switch limit {
	case api.NoLimit:
		return context.WithCancel(c.r.Context())
	case 0:
		limit = c.s.cfg.WriteTimeout
	}
	return context.WithTimeout(c.r.Context(), limit)
}

// status answers immediately or, if wait and since are given, once something has changed.
func (c *call) status(q api.StatusQuery) (any, error) {
	if q.Wait <= 0 || c.r.URL.Query().Has("confirmed") {
		return c.s.cfg.Backend.Status(), nil
	}
	if instance, version := c.s.cfg.Backend.Version(); q.Instance == instance && q.Since == version {
		ctx, cancel := context.WithTimeout(c.r.Context(), q.Wait)
		defer cancel()
		c.s.cfg.Backend.Wait(ctx, q.Since)
	}
	if screen := c.screen(); screen != nil {
		return c.s.watched[1].status(c.s.cfg.Backend, screen)
	}
	return c.s.watched[0].status(c.s.cfg.Backend, nil)
}

func (c *call) events(q api.EventsQuery) (any, error) {
	if q.Follow {
		return c.follow(q.Since, int(min(q.Limit, api.MaxEvents)))
	}
	if q.Limit == 0 || q.Limit > api.MaxEvents {
		q.Limit = api.MaxEvents
	}
	return c.s.events(q.Since, int(q.Limit))
}
