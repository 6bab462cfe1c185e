package webconsole

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

// A Shared console shows one cluster to everybody who has a login there. It stores nothing: the cluster knows the
// logins, and each browser has its secret in a cookie.
type Shared struct {
	Name        string // of the cluster
	Certificate *Certificate
	// Connect returns a client that calls on behalf of the secret's owner or, without a secret, for the console itself.
	Connect  func(secret string) *client.Client
	Location *time.Location                                                                      // as in Config
	Track    func(r api.Request, before *api.Status, reply api.Reply) func(*api.Status) Progress // as in Config
}

// A door lets in the browsers that have a login.
type door struct {
	*Shared
	visits *visits
	lanes  *lanes
}

// Serve serves the pages over TLS until the context ends.
func (s *Shared) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	d := &door{Shared: s, visits: &visits{ctx: ctx, shared: s, open: map[string]*visit{}, ended: map[string]bool{}}, lanes: newLanes()}
	defer d.visits.wait()
	defer cancel()
	// TLS 1.2 is for old phones.
	l = tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: s.Certificate.current})
	return servePages(ctx, l, d.handler())
}

func (d *door) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /look.css", asset("look.css", "text/css; charset=utf-8"))
	mux.HandleFunc("GET /favicon.ico", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNoContent) // every browser requests it, and would log a refusal
	})
	mux.HandleFunc("GET "+api.LoginPage+"{link}", offerLogin)
	mux.HandleFunc("POST "+api.LoginPage+"{link}", d.logIn)
	mux.HandleFunc("GET /logout", offerLogOut)
	mux.HandleFunc("POST /logout", d.logOut)
	mux.HandleFunc("/", d.enter)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		protect(w.Header())
		if !ownOrigin(r, "https") || fromElsewhere(r) && r.Method != http.MethodGet {
			refuse(w, http.StatusForbidden, "This console takes no requests from other websites.")
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// enter passes a request on to the pages of its login.
func (d *door) enter(w http.ResponseWriter, r *http.Request) {
	if fromElsewhere(r) { // such as a link in an alert; a click on our own page brings the cookie
		notice{Heading: "Holdfast console", Home: "Open the console", Path: "." + r.URL.RequestURI()[strings.LastIndex(r.URL.EscapedPath(), "/"):]}.write(w, http.StatusOK)
		return
	}
	secret := cookie(r, loginCookie)
	var err error
	v := d.visits.find(secret)
	if v == nil && api.IsLoginDigest(secret) {
		if err = d.lanes.ask(r, func(ctx context.Context) error { return d.check(ctx, secret) }); err == nil {
			v = d.visits.begin(secret)
		}
	}
	switch {
	case v != nil:
		v.ServeHTTP(w, r)
	case err != nil && api.CodeOf(err) != api.CodeForbidden:
		w.Header().Set("Refresh", "5")
		notice{Heading: "The cluster cannot check your login", Text: whyUnanswered(err), Home: "Try again"}.
			write(w, http.StatusServiceUnavailable)
	case r.URL.Query().Has("live"):
		reload(w)
	default:
		notice{Heading: "You are not logged in", Text: "A login ends when you log out, or when it expires or is deleted.", Ask: true}.
			write(w, http.StatusForbidden)
	}
}

// check asks the cluster whether a secret belongs to a login.
func (d *door) check(ctx context.Context, secret string) error {
	c := d.Connect(secret)
	defer c.Close()
	_, err := c.Health(ctx)
	return err
}

// whyUnanswered says why the cluster has not answered. Strangers read it, so it has no names or addresses.
func whyUnanswered(err error) string {
	switch code := api.CodeOf(err); {
	case errors.Is(err, errCrowded):
		return "Too many browsers are trying to log in."
	case code == api.CodeUnavailable || code == api.CodeUncertain:
		return "The node that answers cannot reach a leader. Run clmgr check on a node."
	}
	return "No node answers this console, or its access has ended. Run clmgr check and clmgr -v query client on a node."
}
