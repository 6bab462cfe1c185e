package state

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// This file has the rules of the replicated list of clients: workstations and programs with certificates, shared
// consoles, and users' logins at those consoles. client.go changes the list.

// A Client is a valid client certificate or a login.
type Client struct {
	Name   string `json:"name"`
	Role   string `json:"role"`   // view, operate, admin or console
	Number uint64 `json:"number"` // the certificate's number: the index of the entry that allowed it
	Key    string `json:"key"`    // SHA-256 of its public key, or of a login's secret; 64 hexadecimal digits

	Since   time.Time `json:"since"`
	Expires time.Time `json:"expires"`
	By      string    `json:"by,omitempty"`

	URL   string     `json:"url,omitempty"`   // where browsers reach a shared console
	Login LoginStage `json:"login,omitempty"` // empty for a certificate
	// Groups limits the role operate to these groups.
	Groups []string `json:"groups,omitempty"`
}

// A ClientAdd allows a client's certificate, or a login's link.
type ClientAdd struct {
	Name    string    `json:"name"`
	Role    string    `json:"role"`
	Key     string    `json:"key"`
	Expires time.Time `json:"expires"`
	URL     string    `json:"url,omitempty"`
	Login   bool      `json:"login,omitempty"`
	Groups  []string  `json:"groups,omitempty"`
}

// A ClientList maps names to clients.
type ClientList map[string]*Client

const digestLength = 64

// goodRole restricts the role console to clients with a URL.
func goodRole(role, url string, login bool) bool {
	if url != "" {
		return role == "console" && !login
	}
	return slices.Contains([]string{"view", "operate", "admin"}, role)
}

// Refuses returns why a client cannot be added, or "" if it can.
func (l ClientList) Refuses(c *ClientAdd, now time.Time) string {
	switch old := l[c.Name]; {
	case c.Name == "" || len(c.Name) > 64:
		return "a client's name has 1 to 64 characters"
	case !goodRole(c.Role, c.URL, c.Login):
		return fmt.Sprintf("a client's role is view, operate or admin, not %q", c.Role)
	case len(c.Key) != digestLength:
		return "the digest of a client's key has 64 hexadecimal digits"
	case !c.Expires.After(now):
		return fmt.Sprintf("the certificate of client %s would have expired already", c.Name)
	case old != nil && old.Good(now):
		return fmt.Sprintf("client %s has a %s, until %s: delete it first (clmgr delete client %s), "+
			"or take another name", c.Name, old.Kind(), ClientDay(old.End()), c.Name)
	case c.Login && l.hasKey(c.Key):
		return secretInUse
	}
	return ""
}

// Kind returns "certificate" or "login".
func (c *Client) Kind() string {
	if c.Login != "" {
		return "login"
	}
	return "certificate"
}

// Good reports whether the client has not expired.
func (c *Client) Good(now time.Time) bool { return c.End().After(now) }

// Any reports whether a client meets the condition.
func (l ClientList) Any(meets func(*Client) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(l)), meets)
}

// WellFormed reports whether a decoded client, which may be nil, is valid under that name.
func (c *Client) WellFormed(name string) bool {
	return c != nil && c.Name == name && goodRole(c.Role, c.URL, c.Login != "") &&
		slices.Contains([]LoginStage{"", LoginLink, LoginInUse}, c.Login)
}

// ClientDay formats a time for events.
func ClientDay(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
