package apiserver

import (
	"reflect"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// loginCalls are the calls that the console's pages make. A login can make no others, whatever its role, because its
// secret passes through the console's machine, which must not become a route to secrets or to root on the nodes.
var loginCalls = []*api.Call{api.CallStatus.Call, api.CallEvents.Call, api.CallExplain.Call, api.CallHealth.Call,
	api.CallWhatIf.Call, api.CallPreview.Call, api.CallRequest.Call, api.CallAccess.Call, api.CallSettings.Call,
	api.CallTimeline.Call, api.CallBackups.Call, api.CallLastVerification.Call, api.CallEvidence.Call, api.CallChoices.Call,
	api.CallAvailability.Call, api.CallOutage.Call}

// logIn makes the logged-in person the caller when a shared console calls on their behalf. The certificate remains the
// console's.
func (c *call) logIn(rt route) error {
	secret := c.r.Header.Get(api.LoginHeader)
	if secret == "" {
		return nil
	}
	if c.who.Role != api.RoleConsole || c.s.cfg.Login == nil {
		return api.Errorf(api.CodeForbidden, "%s is not a shared console, so it cannot use a login", c.who)
	}
	name, role, groups, ok := c.s.cfg.Login(secret, c.who.From)
	if !ok {
		if st := c.s.cfg.Backend.Status(); st.Cluster.Stale() { // the login may be newer than this node's log
			return api.Errorf(api.CodeUnavailable, "node %s cannot check the login, because it cannot reach a leader",
				st.Cluster.LocalNode)
		}
		return api.Errorf(api.CodeForbidden, "the login has expired or was deleted; ask for a new link")
	}
	c.login, c.who.User, c.who.Role = true, "login:"+name, role
	if c.who = c.who.LimitedTo(groups); !slices.Contains(loginCalls, rt.Call) {
		return notForLogins(c.who)
	}
	return nil
}

// consoleAsks reports whether the console's pages make this kind of request.
func consoleAsks(question any) bool {
	switch q := question.(type) {
	case *api.EventsQuery:
		return !q.Follow // a stream would outlive the login
	case *api.Request:
		shown := api.Request{ID: q.ID, Op: q.Op, Groups: q.Groups, Node: q.Node, Nodes: q.Nodes, Manage: q.Manage,
			RestartChildren: q.RestartChildren, Strict: q.Strict, At: q.At, Until: q.Until, Order: q.Order}
		return (slices.Contains(api.Previewed, q.Op) || q.Op == api.OpCancelOrder) && reflect.DeepEqual(*q, shown)
	}
	return true
}

func notForLogins(who api.Caller) error {
	return api.Errorf(api.CodeForbidden, "%s can do only what the console's pages offer; use clmgr for this", who)
}
