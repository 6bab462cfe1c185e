package outpost

import (
	"encoding/base64"
	"strings"
	"time"
)

// TokenLife is how long a token is valid.
const TokenLife = time.Hour

const tokenPrefix = "hfnim1."

// A token tells a new peer where the outpost is and which key it has, so that the secret goes to nobody else.
type token struct{ address, peer, secret, pin string }

func (t token) text() string {
	fields := strings.Join([]string{t.address, t.peer, t.secret, t.pin}, " ")
	return tokenPrefix + base64.RawURLEncoding.EncodeToString([]byte(fields))
}

func parseToken(text string) (token, error) {
	text, ours := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	raw, err := base64.RawURLEncoding.DecodeString(text)
	f := strings.Fields(string(raw))
	if !ours || err != nil || len(f) != 4 || len(f[3]) != len(digest(nil)) {
		return token{}, bad("the token is damaged or incomplete. Copy the whole line from clmgr add nim_peer")
	}
	return token{f[0], f[1], f[2], f[3]}, nil
}
