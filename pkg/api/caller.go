package api

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A Caller is who asks, as the server found out from the connection. Only its Purpose is the caller's own word.
type Caller struct {
	User string `json:"user"` // the name, or the numeric id if it has none; client:NAME for a client with a certificate
	UID  int    `json:"uid"`  // -1 where there is none
	Role Role   `json:"role"`
	// Groups are the only resource groups that the caller may operate. Role is then view, so that whatever does not
	// know of this limit refuses.
	Groups GroupList `json:"groups,omitempty"`
	// Command says that the caller may run commands of its choice on the nodes, where the definition allows any
	// (FREE_COMMANDS). No role includes it.
	Command bool `json:"command,omitempty"`
	// Certificate is the subject of the client's certificate, and From its address; empty for a caller on this node.
	Certificate string `json:"certificate,omitempty"`
	From        string `json:"from,omitempty"`
	// Node is the member that passed the command on; empty for a command given on this node. A backend never forwards a
	// command that already came from a member.
	Node string `json:"node,omitempty"`
	// Person is who has logged in and then become User. It is known only for calls that are audited.
	Person string `json:"person,omitempty"`
	Purpose
	// Order is the number of the order for later that is being carried out, or 0.
	Order uint64 `json:"order,omitempty"`
}

// A GroupList has the names of resource groups, with commas between them.
type GroupList string

// GroupListOf joins names.
func GroupListOf(names []string) GroupList { return GroupList(strings.Join(names, ",")) }

// Names returns nil for an empty list.
func (l GroupList) Names() []string {
	if l == "" {
		return nil
	}
	return strings.Split(string(l), ",")
}

// Has reports whether the list names a group.
func (l GroupList) Has(group string) bool { return slices.Contains(l.Names(), group) }

// A Purpose says why a change is made. It grants nothing.
type Purpose struct {
	Reason string `json:"reason,omitempty"`
	Ticket string `json:"ticket,omitempty"` // the id of clmgr -T
}

// Headers that any audited call may have. Their values are encoded like those of a URL's query.
const (
	ReasonHeader = "Holdfast-Reason"
	TicketHeader = "Holdfast-Ticket"
	// PersonHeader names the user behind sudo. It counts only from root, and only if the system has no better word.
	PersonHeader = "Holdfast-Person"
)

// The longest parts of a Purpose, in characters.
const (
	MaxReason = 160
	MaxTicket = 64
)

// Check rejects what would not fit into one line of the history.
func (p Purpose) Check() error {
	for _, x := range []struct {
		name, text string
		most       int
	}{{"a reason", p.Reason, MaxReason}, {"the id of -T", p.Ticket, MaxTicket}} {
		if utf8.RuneCountInString(x.text) > x.most || x.text != Printable(x.text) {
			return Errorf(CodeInvalid, "%s can have at most %d characters, on one line; nothing was done", x.name, x.most)
		}
	}
	return nil
}

// String joins the ticket and the reason.
func (p Purpose) String() string {
	if p.Ticket != "" && p.Reason != "" {
		return p.Ticket + ": " + p.Reason
	}
	return p.Ticket + p.Reason
}

// Remote reports whether the caller is on no node: what is about one node's own machine is not for it.
func (c Caller) Remote() bool { return c.Certificate != "" }

// Same reports whether two callers are one: what one has begun is the other's.
func (c Caller) Same(o Caller) bool { return c.UID == o.UID && (c.UID >= 0 || c.User == o.User) }

// String is the caller as the audit line shows it.
func (c Caller) String() string {
	s := cmp.Or(c.User, "unknown")
	if c.Node != "" {
		s += " via " + c.Node
	}
	return s
}

// Signature says who has made a change, and why: "anna as root [CHG-1: new kernel]". It has no double quotes, because
// they mark what only administrators may see of a sentence.
func (c Caller) Signature() string {
	s := c.String()
	if c.Person != "" {
		s = c.Person + " as " + s
	}
	if c.Order != 0 {
		s += " in order " + strconv.FormatUint(c.Order, 10)
	}
	if why := c.Purpose.String(); why != "" {
		s += " [" + why + "]"
	}
	return strings.ReplaceAll(s, `"`, "'")
}

// Anonymous reports whether nothing is known of a change but that root, or the cluster itself, has made it.
func (c Caller) Anonymous() bool {
	return c.Person == "" && c.Purpose == Purpose{} && c.Order == 0 && c.UID <= 0 && !c.Remote()
}

// LimitedTo returns the caller as an operator of only these groups. Without any, it stays as it is.
func (c Caller) LimitedTo(groups []string) Caller {
	if len(groups) > 0 {
		c.Role, c.Groups = RoleView, GroupListOf(groups)
	}
	return c
}

// Limited reports whether the caller may operate only some groups.
func (c Caller) Limited() bool { return len(c.Groups) > 0 }

// Need refuses a caller whose role does not include the needed one.
func (c Caller) Need(need Role) error {
	if c.Role.Allows(need) {
		return nil
	}
	has := "has no role on this node"
	if c.Limited() {
		has = "may only operate " + string(c.Groups)
	} else if c.Role != RoleNone {
		has = "only has the role " + strconv.Quote(string(c.Role))
	}
	return Errorf(CodeForbidden, "%s %s; this needs the role %q (root has %q)", c, has, need, RoleAdmin)
}

// ofGroups are the operations that concern only the groups that they name.
var ofGroups = []Op{OpOnline, OpOffline, OpMove, OpUnsetPriority, OpClear, OpRestart, OpSuspend, OpResume, OpUnmanage, OpManage}

// Permitted refuses a caller whose role does not include what the operation needs. The cluster also refuses an operator
// of some groups whatever would stop another.
func (r *Request) Permitted(who Caller) error {
	switch other := slices.IndexFunc(r.Groups, func(g string) bool { return !who.Groups.Has(g) }); {
	case who.Limited() && r.Op == OpCancelOrder:
		return nil // it depends on the order
	case !who.Limited(), !slices.Contains(ofGroups, r.Op), len(r.Groups) == 0:
		return who.Need(r.Op.Role())
	case other >= 0:
		return Errorf(CodeForbidden, "%s may operate %s, but not %s", who, who.Groups, Printable(bounded(r.Groups[other], 64)))
	case r.Force:
		return Errorf(CodeForbidden, "%s may operate only some groups, and so may not use force", who)
	}
	return nil
}

// checkGroups rejects a limit to groups for another role than operate.
func checkGroups(role Role, groups GroupList) error {
	if len(groups) > 0 && role != RoleOperate {
		return Errorf(CodeInvalid, "GROUPS can be used only with ROLE=operate")
	}
	return nil
}

func recordGroups(groups GroupList) string {
	if len(groups) == 0 {
		return ""
	}
	return " groups=" + Printable(bounded(string(groups), 200))
}
