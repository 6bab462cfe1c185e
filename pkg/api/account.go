package api

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// An AccountOp is an operation on a user, or a group of users, on the nodes.
type AccountOp string

// The operations.
const (
	AccountAdd    AccountOp = "add"
	AccountModify AccountOp = "modify"
	AccountDelete AccountOp = "delete"
	AccountQuery  AccountOp = "query" // changes nothing
)

// An AccountChange is one operation on a user or on a group of users, the same on all nodes. Omitted attributes take
// their values from the nodes that already have the user, or else the system's default.
type AccountChange struct {
	Op AccountOp `json:"op"`
	// Group means that the change applies to a group of users, which has only a name and a number.
	Group bool   `json:"group,omitempty"`
	Name  string `json:"name,omitempty"` // empty in a query for all non-system accounts
	// Number is the uid or gid. 0 selects the one that the nodes already use, or one that is free on all of them.
	Number  int      `json:"number,omitempty"`
	Primary string   `json:"primary,omitempty"` // the primary group
	Groups  []string `json:"groups,omitzero"`   // all other groups; empty for none, absent to leave them unchanged
	Home    string   `json:"home,omitempty"`
	Shell   string   `json:"shell,omitempty"`
	Info    *string  `json:"info,omitempty"`   // the comment
	Locked  *bool    `json:"locked,omitempty"` // no login as this user, by any method
	// Password is the new password as a hash for Linux (SHA-512 crypt), and PasswordAIX for AIX (ssha512). The password
	// itself is never sent.
	Password    string `json:"password,omitempty"`
	PasswordAIX string `json:"password_aix,omitempty"`
}

// An Account is a user or a group of users as it is on one node.
type Account struct {
	Name  string `json:"name"`
	State string `json:"state"` // there, missing; after a change: same, created, changed, deleted
	// Detail says what was changed.
	Detail  string   `json:"detail,omitempty"`
	Number  int      `json:"number"`
	Primary string   `json:"primary,omitempty"`
	Groups  []string `json:"groups,omitempty"`
	Home    string   `json:"home,omitempty"`
	Shell   string   `json:"shell,omitempty"`
	Info    string   `json:"info,omitempty"`
	Locked  bool     `json:"locked,omitempty"`
	// Password is set, none, or other: set, and not the one of the first node that has the user.
	Password string   `json:"password,omitempty"`
	Users    []string `json:"users,omitempty"` // the members of a group
}

// The states of an account.
const (
	AccountThere   = "there"
	AccountMissing = "missing"
	AccountSame    = "same"
	AccountCreated = "created"
	AccountChanged = "changed"
	AccountDeleted = "deleted"
)

// The states of a password on a node.
const (
	PasswordSet   = "set"
	PasswordNone  = "none"
	PasswordOther = "other"
)

// MaxAccountNumber is the largest uid and gid that can be given; the highest ones mean "nobody" and "no change" to
// systems.
const MaxAccountNumber = 1<<31 - 3

var (
	accountName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]{0,31}$`)
	linuxHash   = regexp.MustCompile(`^\$6\$(rounds=[0-9]{4,9}\$)?[./0-9A-Za-z]{1,16}\$[./0-9A-Za-z]{86}$`)
	aixHash     = regexp.MustCompile(`^\{ssha512\}[0-9]{2}\$[./0-9A-Za-z]{1,24}\$[./0-9A-Za-z]{86}$`)
)

// check rejects values that no system could accept. Each value is written to a colon-separated file and passed as a
// command argument.
func (c *AccountChange) check() error {
	switch c.Op {
	case AccountAdd, AccountModify, AccountDelete, AccountQuery:
	default:
		return Errorf(CodeInvalid, "unknown operation %q on a user", Printable(string(c.Op)))
	}
	if c.Name == "" && c.Op != AccountQuery {
		return Errorf(CodeMissing, "the name of the user or group is missing")
	}
	for _, n := range append([]string{c.Name, c.Primary}, c.Groups...) {
		if n != "" && !accountName.MatchString(n) {
			return Errorf(CodeInvalid, "%q cannot be the name of a user or group; use up to 32 letters, digits, '_', '-' and '.', and start with a letter or '_'", Printable(n))
		}
	}
	if len(c.Groups) > 256 {
		return Errorf(CodeTooLarge, "%d groups are too many; at most 256 are allowed", len(c.Groups))
	}
	if c.Number < 0 || c.Number > MaxAccountNumber {
		return Errorf(CodeInvalid, "the number %d is not allowed; use 1 to %d", c.Number, MaxAccountNumber)
	}
	for what, path := range map[string]string{"home directory": c.Home, "shell": c.Shell} {
		if path != "" && (path[0] != '/' || len(path) > 255 || !plainField(path) || strings.ContainsAny(path, " ")) {
			return Errorf(CodeInvalid, "the %s %q cannot be used; use an absolute path without blanks and colons", what, Printable(path))
		}
	}
	if c.Info != nil && (!plainField(*c.Info) || len(*c.Info) > 255) {
		return Errorf(CodeInvalid, "the comment must be one line of at most 255 bytes, without a colon")
	}
	if c.Password != "" && !linuxHash.MatchString(c.Password) || c.PasswordAIX != "" && !aixHash.MatchString(c.PasswordAIX) {
		return Errorf(CodeInvalid, "the password must be sent as a hash (SHA-512 crypt, for AIX ssha512)")
	}
	return c.fits()
}

// plainField reports whether the value cannot terminate its field or its line.
func plainField(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r == ':' || unicode.IsControl(r) || r == unicode.ReplacementChar })
}

// fits rejects fields that do not apply to the operation.
func (c *AccountChange) fits() error {
	more := c.Primary != "" || c.Groups != nil || c.Home != "" || c.Shell != "" || c.Info != nil || c.Locked != nil || c.Password != "" || c.PasswordAIX != ""
	switch {
	case c.Group && more:
		return Errorf(CodeInvalid, "a group of users has only a name and a number")
	case (c.Op == AccountDelete || c.Op == AccountQuery) && (more || c.Number != 0):
		return Errorf(CodeInvalid, "%s takes only a name", c.Op)
	case c.Op == AccountModify && !more && c.Number == 0:
		return Errorf(CodeMissing, "nothing to change: set at least one attribute")
	}
	return nil
}

// String returns the operation in clmgr syntax, without any password.
func (c *AccountChange) String() string {
	var b strings.Builder
	class := "user"
	if c.Group {
		class = "group"
	}
	fmt.Fprintf(&b, "%s %s %s", c.Op, class, c.Name)
	add := func(name, value string, said bool) {
		if said {
			fmt.Fprintf(&b, " %s=%s", name, quoteWord(value))
		}
	}
	add("ID", fmt.Sprint(c.Number), c.Number != 0)
	add("PRIMARY", c.Primary, c.Primary != "")
	add("GROUPS", strings.Join(c.Groups, ","), c.Groups != nil)
	add("HOME", c.Home, c.Home != "")
	add("SHELL", c.Shell, c.Shell != "")
	if c.Info != nil {
		add("INFO", *c.Info, true)
	}
	if c.Locked != nil {
		add("LOCKED", map[bool]string{true: "yes", false: "no"}[*c.Locked], true)
	}
	if c.Password != "" || c.PasswordAIX != "" {
		b.WriteString(" PASSWORD=***")
	}
	return strings.TrimSpace(b.String())
}
