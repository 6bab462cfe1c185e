package webconsole

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
)

// A gate lets in the user who started the console, and nobody else on this machine or in the browser:
//   - Other users may connect to the port. The address that was printed has a code, which works once and gives the browser a cookie.
//   - A browser sends a cookie to every port of a host, so also to a server of another user. So it is bound to a path that nobody else knows.
//   - A page from elsewhere may let its own name lead to this machine. So the host must be one of this machine's own names.
type gate struct {
	address string // without a path
	tell    func(url string, next bool)
	next    http.Handler
	path    string // of all pages: begins and ends with a slash

	mu       sync.Mutex
	code     string
	sittings []sitting
}

// A sitting is one browser, from the use of an address until its log-out.
type sitting struct {
	cookie string
	ctx    context.Context
	end    context.CancelCauseFunc
}

const cookieName = "holdfast-console"

func newGate(address string, tell func(string, bool), next http.Handler) *gate {
	g := &gate{address: address, tell: tell, path: "/" + rand.Text() + "/", code: rand.Text()}
	g.next = http.StripPrefix(strings.TrimSuffix(g.path, "/"), next)
	return g
}

// announce publishes the single-use address that opens the pages.
func (g *gate) announce(next bool) {
	g.mu.Lock()
	url := g.address + "/" + g.code
	g.mu.Unlock()
	if g.tell != nil {
		g.tell(url, next)
	}
}

const policy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// protect sets the headers that keep other websites away from an answer.
func protect(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "same-origin") // with no-referrer a browser would send forms without their origin
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}

// ServeHTTP implements http.Handler.
func (g *gate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	protect(h)
	switch {
	case !ownHost(r.Host) || !ownOrigin(r, "http"):
		refuse(w, http.StatusForbidden, "This console answers only to the machine on which it runs.")
	case r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodPost:
		h.Set("Allow", "GET, HEAD, POST")
		refuse(w, http.StatusMethodNotAllowed, "This console has pages and forms, and nothing else.")
	case r.URL.Path == "/favicon.ico": // every browser requests it, and would log a refusal
		w.WriteHeader(http.StatusNoContent)
	case r.URL.Path == "/look.css": // for the page after a log-out
		asset("look.css", "text/css; charset=utf-8")(w, r)
	case strings.HasPrefix(r.URL.Path, g.path):
		g.enter(w, r)
	case r.Method == http.MethodGet && r.Header.Get("Sec-Purpose") == "" && g.take(strings.TrimPrefix(r.URL.Path, "/")):
		http.SetCookie(w, &http.Cookie{Name: cookieName, Value: g.begin(), Path: g.path, HttpOnly: true, SameSite: http.SameSiteStrictMode})
		// Not a redirect: after a click in a page from elsewhere, such as a terminal in a browser, the cookie would not be sent.
		h.Set("Refresh", "0;url="+g.path)
		h.Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, "The pages open now. If they do not, let your browser accept cookies of this address, and open the next address that clmgr console has printed.\n")
		g.announce(true)
	default:
		refuse(w, http.StatusForbidden, closed)
	}
}

// enter passes on the requests of browsers that have a sitting.
func (g *gate) enter(w http.ResponseWriter, r *http.Request) {
	s, ok := g.find(cookie(r, cookieName))
	switch {
	case fromElsewhere(r):
		refuse(w, http.StatusForbidden, closed)
	case !ok && r.URL.Query().Has("live"): // a page that was hidden during the log-out
		reload(w)
	case !ok:
		notice{Heading: "You are not logged in", Text: closed}.write(w, http.StatusForbidden)
	case r.URL.Path != g.path+"logout":
		serveUntil(s.ctx, g.next, w, r)
	case r.Method == http.MethodPost:
		g.logOut(s)
		http.SetCookie(w, &http.Cookie{Name: cookieName, Path: g.path, MaxAge: -1, HttpOnly: true, SameSite: http.SameSiteStrictMode})
		notice{Heading: "You are logged out", Text: closed}.write(w, http.StatusOK)
	default:
		notice{Heading: "Log out of the Holdfast console", Text: "To log in again, you need the address that clmgr console printed last.",
			Button: "Log out", Home: "Stay logged in", Path: g.path}.write(w, http.StatusOK)
	}
}

// begin starts a sitting, and returns its cookie.
func (g *gate) begin() string {
	s := sitting{cookie: rand.Text()}
	s.ctx, s.end = context.WithCancelCause(context.Background())
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sittings = append(g.sittings, s)
	return s.cookie
}

func (g *gate) find(cookie string) (sitting, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if i := slices.IndexFunc(g.sittings, func(s sitting) bool { return same(s.cookie, cookie) }); i >= 0 {
		return g.sittings[i], true
	}
	return sitting{}, false
}

// logOut ends a sitting with its open pages, so that a copy of its cookie is worthless too.
func (g *gate) logOut(s sitting) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sittings = slices.DeleteFunc(g.sittings, func(other sitting) bool { return other.cookie == s.cookie })
	s.end(errLoginEnded)
}

const closed = "Open the address that clmgr console printed last. Each address works once, in one browser."

func refuse(w http.ResponseWriter, status int, text string) { http.Error(w, text, status) }

// take reports whether the code opens the pages, and generates the next code if so.
func (g *gate) take(code string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !same(code, g.code) {
		return false
	}
	g.code = rand.Text()
	return true
}

func same(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// ownHost accepts any port, because ssh -L may forward another one here.
func ownHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return slices.Contains([]string{"127.0.0.1", "localhost", "::1", "[::1]"}, host)
}

func ownOrigin(r *http.Request, scheme string) bool {
	origins := r.Header.Values("Origin")
	return len(origins) == 0 || len(origins) == 1 && origins[0] == scheme+"://"+r.Host
}

// fromElsewhere reports whether the browser says that another website has caused the request.
func fromElsewhere(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "cross-site" || site == "same-site"
}
