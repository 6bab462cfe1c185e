package api

import (
	"net/http"
	"strings"
)

// CallReload is clmgr reload.
var CallReload = declare[Reload, Reloaded](Call{Method: http.MethodPost, Path: "/v1/reloads", Role: RoleOperate, ForGroups: true, MaxBody: MaxBody,
	Audited: true, Limit: NoLimit, Summary: "Make running applications read their configuration again",
	Notes: "The daemon answers when each application has ended its reload. It stops and starts nothing."})

// A Reload names groups that are online, and perhaps only some of their applications.
type Reload struct {
	Groups       []string `json:"groups"`
	Applications []string `json:"applications,omitempty"`
}

// Check rejects a reload of nothing.
func (r *Reload) Check() error {
	if len(r.Groups) == 0 {
		return Errorf(CodeMissing, "reload needs a group")
	}
	return nil
}

// Permitted refuses a caller who may not restart the groups.
func (r *Reload) Permitted(who Caller) error {
	return (&Request{Op: OpRestart, Groups: r.Groups}).Permitted(who)
}

// Record names what is reloaded.
func (r *Reload) Record() string {
	return strings.TrimSpace("reload " + bounded(strings.Join(r.Groups, ",")+" "+strings.Join(r.Applications, ","), 200))
}

// Reloaded has one entry for each application and node, in the order of their starts.
type Reloaded struct {
	Applications []ReloadedApplication `json:"applications"`
}

// A ReloadedApplication is the outcome of one reload.
type ReloadedApplication struct {
	Name  string `json:"name"`
	Group string `json:"group"`
	Node  string `json:"node"`
	// State is done, failed or unknown. It is refused if nothing was tried, as when the application has no reload.
	State  RemoteState `json:"state"`
	Detail string      `json:"detail,omitempty"`
}
