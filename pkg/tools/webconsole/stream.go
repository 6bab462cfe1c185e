package webconsole

import (
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	signOfLife  = 500 * time.Millisecond // live.js warns after two seconds without one
	streamLimit = 10 * time.Second       // for a browser to take a message
	// together is how long changes are batched: a failover causes many, and nobody reads faster.
	together       = 100 * time.Millisecond
	keptRenderings = 200
)

// typedIn are the parts that are never replaced, because somebody may be filling them in.
var typedIn = []string{"filter", "search"}

// A rendering is a page at one moment. It is built once for all browsers that show it, as is the message that updates
// them to it.
type rendering struct {
	changed <-chan struct{} // closed when there is a newer one
	number  uint64
	once    sync.Once
	title   string
	parts   map[string]template.HTML

	mu       sync.Mutex
	messages map[uint64][]byte // keyed by the rendering that a browser has
}

// see returns the current rendering of a page.
func (c *console) see(r *http.Request, v view) *rendering {
	all, changed := c.board.read()
	key := r.URL.Path + "?" + r.URL.RawQuery + " " + cookie(r, zoneCookie)
	c.mu.Lock()
	s := c.seen[key]
	if s == nil || s.changed != changed {
		if len(c.seen) >= keptRenderings {
			clear(c.seen)
		}
		c.renderings++
		s = &rendering{changed: changed, number: c.renderings, parts: map[string]template.HTML{}, messages: map[uint64][]byte{}}
		c.seen[key] = s
	}
	c.mu.Unlock()
	s.once.Do(func() {
		p, err := v(r.WithContext(c.dispatcher.ctx), all) // other browsers still need it if this one disconnects
		if err != nil {                                   // the group or node was removed: the browser reloads and sees the error
			return
		}
		s.title = api.Printable(p.Title)
		for _, part := range p.Parts {
			if !slices.Contains(typedIn, part.ID) {
				s.parts[part.ID] = part.HTML
			}
		}
	})
	return s
}

// since returns the update for a browser that has an earlier rendering, or nil if there is none.
func (s *rendering) since(last *rendering) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	var from uint64
	if last != nil {
		from = last.number
	}
	if m := s.messages[from]; m != nil {
		return m
	}
	parts := map[string]template.HTML{}
	for id, html := range s.parts {
		if last == nil || last.parts[id] != html {
			parts[id] = html
		}
	}
	message, err := json.Marshal(struct {
		Title string                   `json:"title"`
		Parts map[string]template.HTML `json:"parts"`
	}{s.title, parts})
	if err != nil { // texts can always be encoded
		message = []byte("{}")
	}
	s.messages[from] = message
	return message
}

// stream sends the changed parts, and keep-alives.
func (c *console) stream(w http.ResponseWriter, r *http.Request, v view) {
	w.Header().Set("Content-Type", "text/event-stream")
	alive := time.NewTimer(signOfLife)
	defer alive.Stop()
	to := http.NewResponseController(w)
	var last *rendering
	for {
		now := c.see(r, v)
		message := now.since(last)
		last = now
		for again := false; !again; {
			_ = to.SetWriteDeadline(time.Now().Add(streamLimit)) // where it is not supported, the connection's end is noticed later
			if _, err := fmt.Fprintf(w, "data: %s\n\n", message); err != nil || to.Flush() != nil {
				return
			}
			alive.Reset(signOfLife)
			select {
			case <-now.changed:
				_ = sleep.For(r.Context(), together)
				again = true
			case <-alive.C:
				message = []byte("{}")
			case <-r.Context().Done():
				return
			}
		}
	}
}

// reload makes an open page load itself again: live.js does that when a message has an empty title.
func reload(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/event-stream")
	fmt.Fprint(w, "data: {\"title\":\"\"}\n\n")
}
