package endpoint

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// ExampleURL is for messages.
const ExampleURL = "http://localhost/health"

const maxURL = 2000

// A URL has the parts of an http or https URL. Package net/url is not used, because its errors repeat the password.
type URL struct {
	TLS bool
	// Authority is the host and the port as they were written, for the Host header.
	Authority string
	Host      string // without brackets
	Port      int
	// User and Password are decoded. HasUser tells an empty name from none.
	User, Password string
	HasUser        bool
	// Target is the path with the query, as it is sent.
	Target string
}

// ParseURL reads an http or https URL. Its errors quote nothing of the text.
func ParseURL(text string) (URL, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	u := URL{TLS: strings.EqualFold(scheme, "https"), Port: 80}
	switch {
	case !u.TLS && !strings.EqualFold(scheme, "http"):
		return URL{}, errors.New("the URL must begin with http:// or https://")
	case len(text) > maxURL:
		return URL{}, fmt.Errorf("the URL has more than %d characters", maxURL)
	case strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }):
		return URL{}, errors.New("the URL has a blank or a special character; write a blank as %20")
	case strings.Contains(text, "#"):
		return URL{}, errors.New("a server never sees what follows # in a URL; leave that out, or write # as %23")
	case u.TLS:
		u.Port = 443
	}
	end := authorityEnd(rest)
	u.Authority, u.Target = rest[:end], "/"+strings.TrimPrefix(rest[end:], "/")
	if at := strings.LastIndex(u.Authority, "@"); at >= 0 {
		user, password, _ := strings.Cut(u.Authority[:at], ":")
		u.User, u.Password, u.HasUser, u.Authority = unescape(user), unescape(password), true, u.Authority[at+1:]
	}
	host, port, err := splitHost(u.Authority)
	if u.Host = host; err == nil && port != "" {
		u.Port, err = parseNumber(port)
	}
	switch {
	case err != nil && strings.Contains(u.Target, "@"):
		return URL{}, errors.New("the URL has no valid host; in a password, write / as %2F and ? as %3F")
	case err != nil:
		return URL{}, fmt.Errorf("the URL has no valid host and port: %w", err)
	}
	return u, nil
}

// authorityEnd returns where the path or the query begins in what follows the scheme.
func authorityEnd(rest string) int {
	if i := strings.IndexAny(rest, "/?"); i >= 0 {
		return i
	}
	return len(rest)
}

// unescape decodes %XX. Any other % stands for itself, as it does for curl.
func unescape(text string) string {
	var out []byte
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '%' && i+2 < len(text) {
			if n, err := strconv.ParseUint(text[i+1:i+3], 16, 8); err == nil {
				c, i = byte(n), i+2
			}
		}
		out = append(out, c)
	}
	return string(out)
}
