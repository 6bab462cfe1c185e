package webconsole

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The prefix makes browsers reject these cookies from other hosts of the domain.
const (
	loginCookie = "__Host-holdfast-login" // the browser's secret
	seedCookie  = "__Host-holdfast-seed"  // the random part of that secret, until the link is used
)

// offerLogin shows the button that uses a link. Loading the link must not use it, because messengers and mail filters
// load links before people do.
func offerLogin(w http.ResponseWriter, r *http.Request) {
	if cookie(r, seedCookie) == "" {
		setCookie(w, seedCookie, rand.Text(), time.Hour)
	}
	notice{Heading: "Log in to the Holdfast console", Button: "Log in",
		Text: "This link works once. Use it in the browser in which you want to see the cluster."}.
		write(w, http.StatusOK)
}

// logIn redeems a link.
func (d *door) logIn(w http.ResponseWriter, r *http.Request) {
	seed, link := cookie(r, seedCookie), r.PathValue("link")
	if seed == "" {
		notice{Heading: "Your browser has sent no cookie",
			Text: "The link was not used. Allow cookies for this website, then open the link again."}.
			write(w, http.StatusBadRequest)
		return
	}
	// The same browser gets the same secret each time, so that a second tap or a lost answer does not waste the link.
	secret := api.LoginDigest(seed + " " + link)
	err := d.lanes.ask(r, func(ctx context.Context) error {
		c := d.Connect("")
		defer c.Close()
		reply, err := c.OpenLogin(ctx, api.OpenLogin{Link: link, Digest: api.LoginDigest(secret)})
		if reply.Refused != "" {
			return api.Errorf(api.CodeRefused, "%s.", capital(reply.Refused))
		}
		return err
	})
	switch {
	case err == nil:
		if before := cookie(r, loginCookie); before != secret {
			_ = d.end(r, before) // this console refuses it even if the cluster cannot be told
		}
		setCookie(w, loginCookie, secret, api.MaxLoginTTL) // the cluster decides when the login ends
		http.Redirect(w, r, "/", http.StatusSeeOther)
	case api.CodeOf(err) == api.CodeRefused:
		notice{Heading: "This link does not work", Text: err.Error(), Ask: true, Home: "I am logged in already"}.
			write(w, http.StatusForbidden)
	default:
		notice{Heading: "The cluster cannot check this link", Text: whyUnanswered(err), Button: "Try again"}.
			write(w, http.StatusServiceUnavailable)
	}
}

func offerLogOut(w http.ResponseWriter, _ *http.Request) {
	notice{Heading: "Log out of the Holdfast console", Text: "To log in again, you need a new link.", Button: "Log out",
		Home: "Stay logged in"}.write(w, http.StatusOK)
}

// end ends a login in the cluster, so that a copy of its cookie is worthless too.
func (d *door) end(r *http.Request, secret string) error {
	if !api.IsLoginDigest(secret) {
		return nil
	}
	err := d.lanes.ask(r, func(ctx context.Context) error {
		c := d.Connect("")
		defer c.Close()
		reply, err := c.CloseLogin(ctx, api.CloseLogin{Secret: secret})
		if reply.Refused != "" {
			return api.Errorf(api.CodeRefused, "%s", reply.Refused)
		}
		return err
	})
	d.visits.logOut(secret, err != nil)
	return err
}

func (d *door) logOut(w http.ResponseWriter, r *http.Request) {
	err := d.end(r, cookie(r, loginCookie))
	// Clear it even if the cluster is unreachable, because the next person may be waiting for this computer.
	setCookie(w, loginCookie, "", -time.Second)
	setCookie(w, seedCookie, "", -time.Second) // with the link from the browser's history, it could recreate the secret
	if err != nil {
		notice{Heading: "This browser is logged out, but the cluster could not end the login",
			Text: "Ask an administrator to delete the login with clmgr delete client."}.write(w, http.StatusServiceUnavailable)
		return
	}
	notice{Heading: "You are logged out", Ask: true}.write(w, http.StatusOK)
}

func cookie(r *http.Request, name string) string {
	if c, err := r.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}

func setCookie(w http.ResponseWriter, name, value string, life time.Duration) {
	http.SetCookie(w, &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: int(life.Seconds()),
		Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
}

// A notice is a page that shows nothing of a cluster.
type notice struct {
	Heading, Text string
	Ask           bool   // it says how to get a link
	Button        string // sends a form to the same address
	Home          string // leads to the first page
	Path          string // of the first page; empty: /
}

func (n notice) write(w http.ResponseWriter, status int) {
	html, err := render("notice", n)
	if err != nil {
		refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	fmt.Fprint(w, html)
}
