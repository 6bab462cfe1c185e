package apiserver

import (
	"net"
	"net/url"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// sign adds the person and the purpose to the caller of a call that is audited.
func (c *call) sign() error {
	header := func(name string) string {
		text, err := url.QueryUnescape(c.r.Header.Get(name))
		if err != nil { // somebody has typed it as it is
			return c.r.Header.Get(name)
		}
		return text
	}
	if conn, ok := c.r.Context().Value(connKey{}).(*net.UnixConn); ok {
		// Root could write any name into the kernel's record too, so its word is as good.
		if login, known := loginUser(conn); known && login != 0 && login != c.who.UID {
			c.who.Person = userName(login)
		} else if said := api.Printable(bounded(header(api.PersonHeader), 64)); c.who.UID == 0 && said != c.who.User {
			c.who.Person = said
		}
	}
	why := api.Purpose{Reason: header(api.ReasonHeader), Ticket: header(api.TicketHeader)}
	if err := why.Check(); err != nil {
		return err
	}
	c.who.Purpose = why
	return nil
}
