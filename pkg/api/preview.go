package api

import (
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A PreviewRequest asks what an operation would do, without doing it. The fields are those of a Request.
type PreviewRequest struct {
	Op     Op       `json:"op"` // start, stop, online, offline, move, clear, confirm-node-down, restart, suspend, resume, manage or unset-priority
	Groups []string `json:"groups,omitempty"`
	Node   string   `json:"node,omitempty"`
	Nodes  []string `json:"nodes,omitempty"` // with OpStart and OpStop; none: all
	Manage string   `json:"manage,omitempty"`
	// RestartChildren is for OpMove.
	RestartChildren bool `json:"restart_children,omitempty"`
	// Site takes the place of Node for OpMove and OpOnline.
	Site string `json:"site,omitempty"`
}

// Request returns the operation to be previewed.
func (q PreviewRequest) Request() Request {
	return Request{Op: q.Op, Groups: q.Groups, Node: q.Node, Nodes: q.Nodes, Manage: q.Manage, RestartChildren: q.RestartChildren, Site: q.Site}
}

// Preview returns the question what a request would do.
func (r *Request) Preview() PreviewRequest {
	return PreviewRequest{Op: r.Op, Groups: r.Groups, Node: r.Node, Nodes: r.Nodes, Manage: r.Manage, RestartChildren: r.RestartChildren, Site: r.Site}
}

// Previewed lists the operations that the console previews, and that its logins may run.
var Previewed = []Op{OpStart, OpStop, OpOnline, OpOffline, OpMove, OpClear, OpConfirmDown, OpRestart, OpSuspend, OpResume, OpManage}

// alsoPreviewed lists the other operations that can be previewed. They can make a fallback due.
var alsoPreviewed = []Op{OpUnsetPriority}

// Check rejects an operation that cannot be previewed.
func (q *PreviewRequest) Check() error {
	if !slices.Contains(Previewed, q.Op) && !slices.Contains(alsoPreviewed, q.Op) {
		return Errorf(CodeInvalid, "%v", problem.NoPreview.About(strconv.Quote(bounded(string(q.Op), 40))))
	}
	r := q.Request()
	return r.Check()
}

// A Preview is what an operation would do now. The cluster may decide otherwise later, when something has changed.
type Preview struct {
	// Refused is the reason why the operation would be refused.
	Refused string `json:"refused,omitempty"`
	// Warnings are open, and speak against its moves without refusing them.
	Warnings []string `json:"warnings,omitempty"`
	// Already means that nothing has to be changed.
	Already bool `json:"already,omitempty"`
	// Lacks is the role that the operation needs, if the caller does not have it.
	Lacks Role `json:"lacks,omitempty"`
	// Steps are the starts and stops of groups, in order.
	Steps []PreviewStep `json:"steps"`
	// Groups are those that would be in another state afterwards, or on another node.
	Groups []PreviewGroup `json:"groups"`
}

// A PreviewStep is the start or the stop of a group on a node, or the restart of its applications.
type PreviewStep struct {
	Op     string `json:"op"` // acquire, release or restart
	Group  string `json:"group"`
	Node   string `json:"node"`
	Reason string `json:"reason,omitempty"`
	// Warning names the processes that a stop would end, because they use the group's file systems. It may have several lines.
	Warning string `json:"warning,omitempty"`
}

// String says what happens: "stop app_rg on node1".
func (s PreviewStep) String() string {
	verb := "start "
	switch s.Op {
	case "release":
		verb = "stop "
	case string(OpRestart):
		verb = "restart the applications of "
	}
	return verb + s.Group + " on " + s.Node
}

// A PreviewGroup is where a group is now, and where it would be.
type PreviewGroup struct {
	Group  string         `json:"group"`
	Before []PreviewPlace `json:"before"` // without the nodes where it is OFFLINE
	After  []PreviewPlace `json:"after"`
	// Why says why the group would serve on no node.
	Why string `json:"why,omitempty"`
}

// A PreviewPlace is the state of a group on a node.
type PreviewPlace struct {
	Node  string `json:"node"`
	State string `json:"state"` // as in Instance
}

// Online lists the nodes where a group serves.
func Online(places []PreviewPlace) []string {
	var out []string
	for _, p := range places {
		if p.State == GroupOnline {
			out = append(out, p.Node)
		}
	}
	return out
}

// Ends reports whether a group is in service now and would not be afterwards.
func (g *PreviewGroup) Ends() bool {
	runs := func(p PreviewPlace) bool { return p.State == GroupOnline || p.State == GroupUnmanaged }
	return slices.ContainsFunc(g.Before, runs) && !slices.ContainsFunc(g.After, runs)
}

// String says where the group is afterwards: "app_rg runs on node2".
func (g PreviewGroup) String() string {
	if on := Online(g.After); len(on) > 0 {
		return g.Group + " runs on " + strings.Join(on, ", ")
	}
	var out []string
	for _, p := range g.After {
		if p.State == GroupUnmanaged {
			return g.Group + " runs on " + p.Node + ", unmanaged: nothing watches it"
		}
		out = append(out, strings.ToLower(p.State)+" on "+p.Node)
	}
	if len(out) > 0 {
		return g.Group + " is " + strings.Join(out, ", ")
	}
	return g.Group + " runs on no node"
}
