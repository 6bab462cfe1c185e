package state

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// The log decides which client certificates (of administrators' workstations and programs) are valid. A certificate is
// valid only while the log lists its name with its number and key. So a deleted certificate is void at once and for
// ever on every node that has the entry, a copy of the CA's key alone makes nobody an administrator, and a node that
// lacks the newest log admits no new client. An allowlist rather than a denylist is possible here because no member
// needs a client to reach the log.
//
// Safety. Nothing here touches a lease, a vote or an instance. Expiry uses the nodes' wall clocks. A wrong clock admits
// a client for longer or locks it out, but starts and stops nothing.

// ClientDelete revokes client certificates. It is refused as a whole if one of the names has none.
type ClientDelete struct {
	Names []string `json:"names"`
}

// MaxClients bounds the list. Expired clients are dropped to make room.
const MaxClients = 256

// ClientNames lists the clients, sorted.
func (s *State) ClientNames() []string { return slices.Sorted(maps.Keys(s.Clients)) }

// Client returns the client's certificate, or nil if it has no valid one. The caller compares number, key and expiry.
func (s *State) Client(name string) *Client { return s.Clients[name] }

func (t *tx) clients() map[string]*Client {
	if !t.ownMaps.clients {
		t.s.Clients, t.ownMaps.clients = copyMap(t.s.Clients), true
	}
	return t.s.Clients
}

func (t *tx) clientAdd(c *ClientAdd) {
	list := ClientList(t.s.Clients)
	if why := list.Refuses(c, t.at()); why != "" {
		t.refuse("%s", why)
		return
	}
	if i := slices.IndexFunc(c.Groups, func(g string) bool { return t.s.Groups[g] == nil }); i >= 0 {
		t.refuse("there is no group %s in the definition", c.Groups[i])
		return
	}
	if list[c.Name] == nil && len(list) >= MaxClients {
		if !list.Any(func(old *Client) bool { return !old.Good(t.at()) }) {
			t.refuse("there are %d clients already: delete those that are not needed", len(list))
			return
		}
		maps.DeleteFunc(t.clients(), func(_ string, old *Client) bool { return !old.Good(t.at()) })
	}
	added := &Client{Name: c.Name, Role: c.Role, Number: t.e.Index, Key: c.Key, Since: t.at(), Expires: c.Expires,
		By: t.e.Command.By, URL: c.URL, Groups: c.Groups}
	if c.Login {
		added.Login = LoginLink
	}
	t.clients()[c.Name] = added
	t.event(EventCertificate, "", "", "client %s has the role %s with %s %d until %s (by %s)",
		c.Name, c.Role+phrase.If(len(c.Groups) > 0, " for "+phrase.And(c.Groups)), added.Kind(), t.e.Index, ClientDay(c.Expires), t.e.Command.By)
}

func (t *tx) loginOpen(c *LoginOpen) {
	login, why := ClientList(t.s.Clients).Opened(c, t.at())
	if why != "" {
		t.refuse("%s", why)
		return
	}
	t.clients()[login.Name] = login
	t.event(EventCertificate, "", "", "%s has logged in at a console (%s)", login.Name, t.e.Command.By)
}

func (t *tx) clientDelete(c *ClientDelete) {
	for _, name := range c.Names {
		if t.s.Clients[name] == nil {
			t.refuse("there is no client %q; nothing was deleted", name)
			return
		}
	}
	if len(c.Names) == 0 {
		t.refuse("no client is named")
		return
	}
	for _, name := range c.Names {
		if old := t.s.Clients[name]; old != nil { // a name may be listed twice
			delete(t.clients(), name)
			t.event(EventCertificate, "", "", "%s %d of client %s is void from now on (by %s)",
				old.Kind(), old.Number, name, t.e.Command.By)
		}
	}
}

// checkClients describes any problem with a decoded state's clients, or returns "".
func (s *State) checkClients() string {
	for name, c := range s.Clients {
		if !c.WellFormed(name) {
			return "client \"" + bounded(name) + "\" is not well formed"
		}
	}
	return ""
}
