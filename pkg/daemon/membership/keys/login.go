package keys

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// Login finds the person whose browser has the secret. It is safe for concurrent use.
func (ks *Keys) Login(secret, from string) (name string, role api.Role, groups []string, ok bool) {
	c := state.ClientList(ks.View().Clients).Login(state.LoginInUse, api.LoginDigest(secret), ks.Wall())
	if c == nil {
		return "", api.RoleNone, nil, false
	}
	ks.clients.called(c.Name, c.Number, from, ks.Wall())
	return c.Name, api.Role(c.Role), c.Groups, true
}

// AddLogin authorises a login link. It runs on the leader.
func (ks *Keys) AddLogin(ctx context.Context, who api.Caller, n api.NewLogin) (api.Reply, error) {
	if err := identity.CheckName("login", n.Name); err != nil {
		return api.Reply{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	ttl := cmp.Or(time.Duration(n.TTL*float64(time.Second)), api.DefaultLoginTTL)
	add := &state.ClientAdd{Name: n.Name, Role: string(n.Role), Key: n.Digest, Expires: ks.Wall().Add(ttl), Login: true, Groups: n.Groups.Names()}
	r, err := ks.Commit(ctx, &state.Command{ID: n.ID, By: who.Signature(), ClientAdd: add})
	return api.Reply{Index: r.Index, Refused: r.Refused}, err
}

// OpenLogin redeems a login link. It runs on the leader.
func (ks *Keys) OpenLogin(ctx context.Context, who api.Caller, q api.OpenLogin) (api.Reply, error) {
	open := &state.LoginOpen{Link: api.LoginDigest(q.Link), Key: q.Digest}
	// Anyone who reaches a console can try links, so invalid ones must not get into the log.
	_, refused := state.ClientList(ks.View().Clients).Opened(open, ks.Wall())
	if refused == "" {
		r, err := ks.Commit(ctx, &state.Command{By: who.Signature(), LoginOpen: open})
		if err != nil {
			return api.Reply{}, err
		}
		refused = r.Refused
	}
	// Decide by the list instead of the refusal, because a browser resends its form after a second tap or a lost
	// answer.
	view := ks.View()
	c := state.ClientList(view.Clients).Login(state.LoginInUse, q.Digest, ks.Wall())
	if c == nil {
		return api.Reply{Refused: cmp.Or(refused, "the login was deleted in the meantime")}, nil
	}
	return api.Reply{Index: view.Index, Already: refused != "", Sentence: c.Name + " has logged in"}, nil
}

// CloseLogin deletes the login whose browser has the secret. It runs on the leader.
func (ks *Keys) CloseLogin(ctx context.Context, who api.Caller, q api.CloseLogin) (api.Reply, error) {
	view := ks.View()
	c := state.ClientList(view.Clients).Login(state.LoginInUse, api.LoginDigest(q.Secret), ks.Wall())
	if c == nil {
		return api.Reply{Index: view.Index, Already: true, Sentence: "the login had ended"}, nil
	}
	gone := &state.ClientDelete{Names: []string{c.Name}}
	r, err := ks.Commit(ctx, &state.Command{By: "login:" + c.Name + " at " + who.String(), ClientDelete: gone})
	return api.Reply{Index: r.Index, Refused: r.Refused, Sentence: c.Name + " has logged out"}, err
}
