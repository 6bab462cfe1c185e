package endpoint

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// hidden stands for a secret, as in the parameters of agents.
const hidden = redact.Hidden

// eachSecret replaces the secrets of a URL: the password, a user without one (which is a token), and the parameters of
// the query that have the name of a secret. The name of the password is "". The URL need not be valid.
func eachSecret(url string, replace func(name, value string) string) string {
	start := 0
	if i := strings.Index(url, "://"); i >= 0 {
		start = i + len("://")
	}
	end := len(url) // in a bad URL the password may have any character
	if _, err := ParseURL(url); err == nil {
		end = start + authorityEnd(url[start:])
	}
	head, tail := url[:start], url[start:]
	if at := strings.LastIndex(url[start:end], "@"); at > 0 {
		from := strings.Index(tail[:at], ":") + 1
		if from == at { // the password is empty
			from = 0
		}
		head, tail = head+tail[:from]+replace("", tail[from:at]), tail[at:]
	}
	path, query, hasQuery := strings.Cut(tail, "?")
	if !hasQuery {
		return head + tail
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		if name, value, _ := strings.Cut(pair, "="); value != "" && isSecret(name) {
			pairs[i] = name + "=" + replace(name, value)
		}
	}
	return head + path + "?" + strings.Join(pairs, "&")
}

func isSecret(parameter string) bool {
	return redact.Name(parameter) || strings.EqualFold(parameter, "key") || strings.EqualFold(parameter, "auth")
}

// Masked returns the URL with *** for each secret.
func Masked(url string) string {
	return eachSecret(url, func(string, string) string { return hidden })
}

// Public returns the URL for others than administrators: its scheme and server, and *** for a login, a path or a query.
func Public(url string) string {
	u, err := ParseURL(url)
	if err != nil {
		return hidden
	}
	if !u.HasUser && u.Target == "/" {
		return url
	}
	scheme, _, _ := strings.Cut(url, "://")
	return scheme + "://" + u.Authority + "/" + hidden
}

// Starred returns the URL with a star for each character of a secret, for a field in which it is being typed.
func Starred(url string) string {
	return eachSecret(url, func(_, value string) string { return strings.Repeat("*", len([]rune(value))) })
}

// Secrets returns the secrets of a URL by name, as they are written.
func Secrets(url string) map[string]string {
	found := map[string]string{}
	eachSecret(url, func(name, value string) string {
		found[name] = value
		return value
	})
	return found
}

// Unmasked returns the URL with the stored URL's secret for each ***, so that a query's output can be used as input. It
// reports whether the stored URL had them all.
func Unmasked(url, stored string) (_ string, complete bool) {
	known, complete := Secrets(stored), true
	url = eachSecret(url, func(name, value string) string {
		if value != hidden {
			return value
		}
		complete = complete && known[name] != ""
		return known[name]
	})
	return url, complete
}
