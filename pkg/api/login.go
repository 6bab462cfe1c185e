package api

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// Validity periods of a login. Browsers keep no cookie for much longer than a year.
const (
	DefaultLoginTTL = 12 * time.Hour
	MaxLoginTTL     = 365 * 24 * time.Hour
)

const (
	// LoginHeader carries the secret of the person on whose behalf a shared console calls.
	LoginHeader = "Holdfast-Login"
	// LoginPage is the part of a link between the console's URL and the secret.
	LoginPage = "/login/"
)

// LoginDigest returns the digest of a login's secret, which the cluster stores.
func LoginDigest(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// NewLogin allows a link with which one browser can log in at a shared console, within an hour.
type NewLogin struct {
	ID     string  `json:"id"` // as Request.ID
	Name   string  `json:"name"`
	Role   Role    `json:"role"`
	TTL    float64 `json:"ttl_seconds,omitempty"` // 0: DefaultLoginTTL
	Digest string  `json:"digest"`                // SHA-256 of the link's secret, in lower-case hexadecimal
	// Groups limits the role operate to these resource groups.
	Groups GroupList `json:"groups,omitempty"`
}

// Record names the person and the role.
func (n *NewLogin) Record() string {
	return fmt.Sprintf("add login %s role=%s", bounded(n.Name, 64), bounded(string(n.Role), 20)) + recordGroups(n.Groups)
}

// Check rejects an incomplete login.
func (n *NewLogin) Check() error {
	switch {
	case n.Name == "" || !IsLoginDigest(n.Digest):
		return Errorf(CodeMissing, "a login needs a name and the SHA-256 digest of a secret")
	case !n.Role.Allows(RoleView):
		return Errorf(CodeInvalid, "ROLE must be view, operate or admin, not %q", bounded(string(n.Role), 40))
	case !(n.TTL >= 0 && n.TTL <= MaxLoginTTL.Seconds()): // also rejects NaN
		return Errorf(CodeInvalid, "TTL: a login is valid for at most %d days", int(MaxLoginTTL.Hours()/24))
	}
	return checkGroups(n.Role, n.Groups)
}

// A LoginLink is the result of clmgr add login. The link is a secret until it is used.
type LoginLink struct {
	Name    string    `json:"name"`
	Role    Role      `json:"role"`
	Expires time.Time `json:"expires"`
	Link    string    `json:"link"`
}

// OpenLogin uses a link. Sending it again with the same digest has no further effect.
type OpenLogin struct {
	Link   string `json:"link"`   // the secret in the link
	Digest string `json:"digest"` // SHA-256 of the browser's new secret, in lower-case hexadecimal
}

// Check rejects an incomplete request.
func (o *OpenLogin) Check() error {
	if o.Link == "" || !IsLoginDigest(o.Digest) {
		return Errorf(CodeMissing, "logging in needs the link's secret and the SHA-256 digest of a new secret")
	}
	return nil
}

// Permitted allows only shared consoles to use links.
func (o *OpenLogin) Permitted(who Caller) error {
	if who.Role != RoleConsole {
		return Errorf(CodeForbidden, "%s is not a shared console; open the link in a browser", who)
	}
	return nil
}

// IsLoginDigest reports whether a text can be a result of LoginDigest.
func IsLoginDigest(s string) bool {
	return len(s) == 2*sha256.Size && strings.Trim(s, "0123456789abcdef") == ""
}

func consoleURL(s string) bool {
	u, err := url.Parse(s)
	return err == nil && len(s) <= 255 && u.Hostname() != "" && s == "https://"+u.Host && s == Printable(s)
}

// CloseLogin ends a login when its user logs out. Sending it again has no further effect.
type CloseLogin struct {
	Secret string `json:"secret"` // of the browser
}

// Check rejects an incomplete request.
func (c *CloseLogin) Check() error {
	if c.Secret == "" {
		return Errorf(CodeMissing, "logging out needs the browser's secret")
	}
	return nil
}

// Permitted allows only shared consoles to make this call.
func (c *CloseLogin) Permitted(who Caller) error {
	if who.Role != RoleConsole {
		return Errorf(CodeForbidden, "%s is not a shared console; end a login with clmgr delete client", who)
	}
	return nil
}
