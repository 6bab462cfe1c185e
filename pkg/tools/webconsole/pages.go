package webconsole

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

//go:embed web
var files embed.FS

var pages = template.Must(template.ParseFS(files, "web/*.html"))

// A console serves the pages of all clusters.
type console struct {
	Config
	board      *board
	now        func() time.Time
	dispatcher *dispatcher

	choices       memo[api.Choices]
	explanations  memo[api.Explanation]
	settings      memo[api.Settings]
	timelines     memo[api.Timeline]
	backups       memo[api.BackupList]
	verifications memo[api.LastVerification]
	evidence      memo[api.Evidence]

	mu         sync.Mutex
	seen       map[string]*rendering // by address
	renderings uint64
}

func newConsole(ctx context.Context, cfg Config) *console {
	if cfg.Location == nil {
		cfg.Location = time.Local
	}
	cfg.patience = cmp.Or(cfg.patience, silentAfter)
	b := newBoard(len(cfg.Clusters))
	return &console{Config: cfg, board: b, now: time.Now, seen: map[string]*rendering{},
		dispatcher: &dispatcher{ctx: ctx, wake: func() { b.change(0, func(*news) {}) }}}
}

// A page is the current content of one address.
type page struct {
	Title   string // of the window, with the sign
	Name    string // of the cluster; empty: of all
	Up      string // leads from here to the pages of all clusters: "../", or nothing
	Several bool   // there is more than one cluster
	Still   bool   // rendered once per request; does not follow the cluster
	Wall    bool
	Filters bool   // it has a form, so it does not load itself again
	Edits   bool   // the definition may be changed here
	Login   string // who is logged in, and until when
	Parts   []part
}

// A part is replaced as a whole when it changes.
type part struct {
	ID   string // its place on the page (look.css), and its template
	HTML template.HTML
}

// A view builds a page from the news of all clusters.
type view func(r *http.Request, all []news) (*page, error)

var errNoPage = errors.New("there is no such page")

func (c *console) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /look.css", asset("look.css", "text/css; charset=utf-8"))
	mux.HandleFunc("GET /forms.css", asset("forms.css", "text/css; charset=utf-8"))
	mux.HandleFunc("GET /live.js", asset("live.js", "text/javascript; charset=utf-8"))
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		if len(c.Clusters) == 1 {
			w.Header().Set("Location", "1/") // http.Redirect would not know the path before the gate
			w.WriteHeader(http.StatusSeeOther)
			return
		}
		c.serve(c.all)(w, r)
	})
	mux.HandleFunc("GET /wall", c.serve(c.wall))
	for path, v := range map[string]func(*http.Request, *one) (*page, error){
		"{$}": c.current, "group": c.group, "node": c.node, "events": c.history, "what-if": c.whatIf, "do": c.do, "result": c.result,
		"timeline": c.timeline, "protection": c.protection, "log": c.startLog, "availability": c.availability, "outage": c.outage,
		"setup": c.setup, "edit": c.edit,
	} {
		mux.HandleFunc("GET /{cluster}/"+path, c.serve(func(r *http.Request, all []news) (*page, error) {
			i, ok := number(r, len(all))
			if !ok {
				return nil, errNoPage
			}
			return v(r, c.one(r, i, all[i]))
		}))
	}
	mux.HandleFunc("POST /{cluster}/do", c.receive(c.order))
	mux.HandleFunc("POST /{cluster}/edit", c.receive(c.change))
	return mux
}

const maxForm = 64 << 10

// A receiver handles a form. It answers with a ticket that is being carried out, or else with a page and its status.
type receiver func(*http.Request, *one) (begun *ticket, status int, p *page, err error)

func (c *console) receive(handle receiver) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		if err := r.ParseForm(); err != nil {
			refuse(w, http.StatusBadRequest, "The form could not be read, so nothing was done.")
			return
		}
		all := c.first(r)
		i, ok := number(r, len(all))
		if !ok {
			c.write(w, http.StatusOK, nil, errNoPage)
		} else if t, status, p, err := handle(r, c.one(r, i, all[i])); t == nil {
			c.write(w, status, p, err)
		} else {
			w.Header().Set("Location", "result?id="+t.id)
			w.WriteHeader(http.StatusSeeOther)
		}
	}
}

// number returns the index of the cluster that an address names.
func number(r *http.Request, clusters int) (int, bool) {
	i, err := strconv.Atoi(r.PathValue("cluster"))
	return i - 1, err == nil && i >= 1 && i <= clusters
}

func asset(name, kind string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", kind)
		http.ServeFileFS(w, r, files, "web/"+name)
	}
}

// serve answers with the page, or with the stream of its changes.
func (c *console) serve(v view) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("live") {
			c.stream(w, r, v)
			return
		}
		p, err := v(r, c.first(r))
		c.write(w, http.StatusOK, p, err)
	}
}

func (c *console) write(w http.ResponseWriter, status int, p *page, err error) {
	var html string
	if err == nil {
		html, err = render("page", p)
	}
	switch {
	case errors.Is(err, errNoPage):
		notice{Heading: "There is no such page", Home: "Show the cluster", Path: "./", Text: "It may be about something that was removed, " +
			"or about an operation from before the console was restarted. The events say what has happened."}.write(w, http.StatusNotFound)
	case err != nil:
		refuse(w, http.StatusInternalServerError, api.PrintableText(err.Error()))
	default:
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(status)
		fmt.Fprint(w, html)
	}
}

const firstWait = 2 * time.Second

// first waits a moment for clusters that have not answered since the console started.
func (c *console) first(r *http.Request) []news {
	late := time.NewTimer(firstWait)
	defer late.Stop()
	for {
		all, changed := c.board.read()
		waits := false
		for i := range all {
			waits = waits || all[i].status == nil && all[i].err == nil
		}
		if !waits {
			return all
		}
		select {
		case <-changed:
		case <-late.C:
			return all
		case <-r.Context().Done():
			return all
		}
	}
}

// render runs a template, and removes characters that control a terminal or change the writing direction.
func render(name string, data any) (string, error) {
	var out bytes.Buffer
	if err := pages.ExecuteTemplate(&out, name, data); err != nil {
		return "", fmt.Errorf("make the page: %w", err)
	}
	return api.PrintableText(out.String()), nil
}

// add appends a part, made by the template of its name.
func (p *page) add(id string, data any) error {
	html, err := render(id, data)
	if err != nil {
		return err
	}
	p.Parts = append(p.Parts, part{id, template.HTML(html)}) //nolint:gosec // html/template has made it
	return nil
}

// addAll appends parts: names and data in turn.
func (p *page) addAll(parts ...any) (*page, error) {
	for i := 0; i+1 < len(parts); i += 2 {
		id, _ := parts[i].(string)
		if err := p.add(id, parts[i+1]); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// client returns the client for cluster i.
func (c *console) client(i int) *client.Client { return c.Clusters[i].Client }
