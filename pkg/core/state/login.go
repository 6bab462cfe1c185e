package state

import "time"

// A LoginStage says whose secret opens a login.
type LoginStage string

// The stages. The log orders all attempts to use a link, so that only one browser gets the login.
const (
	LoginLink  LoginStage = "link" // the secret in the link, valid only for an Open
	LoginInUse LoginStage = "used" // the secret of the browser that has used the link
)

// linkLife is short because links linger in terminals and messages.
const linkLife = time.Hour

// A LoginOpen redeems a link, replacing the digest of the link's secret with that of the browser's.
type LoginOpen struct {
	Link string `json:"link"`
	Key  string `json:"key"`
}

const secretInUse = "the secret is in use already; make a new one"

// End returns when the client expires, or when its link does if that is still unused.
func (c *Client) End() time.Time {
	if end := c.Since.Add(linkLife); c.Login == LoginLink && end.Before(c.Expires) {
		return end
	}
	return c.Expires
}

// OfConsole reports whether the client is a shared console, or a login at one.
func (c *Client) OfConsole() bool { return c.URL != "" || c.Login != "" }

// Login returns the valid login with that digest, or nil if there is none. No two logins have the same digest.
func (l ClientList) Login(stage LoginStage, key string, now time.Time) *Client {
	for _, c := range l {
		if c.Login == stage && c.Key == key && c.Good(now) {
			return c
		}
	}
	return nil
}

// Opened returns the login after its link is redeemed, or the reason why the link cannot be used.
func (l ClientList) Opened(o *LoginOpen, now time.Time) (login *Client, refused string) {
	old := l.Login(LoginLink, o.Link, now)
	switch {
	case old == nil:
		return nil, "the link was used already, has expired, or was deleted"
	case len(o.Key) != digestLength:
		return nil, "the digest of a login's secret has 64 hexadecimal digits"
	case l.hasKey(o.Key):
		return nil, secretInUse
	}
	opened := *old
	opened.Login, opened.Key = LoginInUse, o.Key
	return &opened, ""
}

func (l ClientList) hasKey(key string) bool {
	return l.Any(func(c *Client) bool { return c.Key == key })
}
