package redact

import (
	"slices"
	"strings"
)

// Names are compared in lower case and without separators, so that api_key, API-KEY and apiKey are the same.
var (
	// anywhere lists words that mark a secret at any position in a name.
	anywhere = []string{"passw", "password", "passwd", "passphrase", "passcode", "secret", "token", "community",
		"credential", "credentials", "snmppriv", "hexadecimalkg", "apikey", "accesskey", "accountkey", "appkey",
		"applicationkey", "authkey", "encryptionkey", "privatekey", "secretkey", "sessionkey", "sharedkey", "signingkey"}
	// atEnd lists words that mark a secret only at the end, since passive and use_cookies are harmless.
	atEnd = []string{"pass", "pwd", "cookie"}
	// places lists the suffixes of names that only say where a secret is kept.
	places = []string{"script", "file"}
)

// Name reports whether the value of a parameter, variable or option with this name is a secret.
func Name(name string) bool {
	name = squeeze(name)
	return !endsWith(name, places) && (contains(name, anywhere) || endsWith(name, atEnd))
}

// shortestKey is the length from which the value of "key" or "auth" is no longer taken for the name of a method.
const shortestKey = 9

// likely is wider than Name. It is for settings only, because logs are full of harmless pairs such as key=value.
func likely(name, value string) bool {
	lower := strings.ToLower(name)
	login := strings.HasSuffix(lower, "auth") && strings.Contains(value, ":") && !strings.Contains(value, "://")
	if lower == "key" || lower == "auth" { // unless it is a file, a URL, a switch or the name of a method
		return login || value == Hidden ||
			len(value) >= shortestKey && !strings.HasPrefix(value, "/") && !strings.Contains(value, "://")
	}
	return login || Name(name) || endsWith(lower, []string{"psk", "pw"}) || strings.HasSuffix(lower, "auth") && value == Hidden
}

// Ends reports whether a name ends with a word for a secret. It is stricter than Name, for prose, in which a host or a
// group may be called tokenizer.
func Ends(name string) bool {
	name = squeeze(name)
	return endsWith(name, anywhere) || endsWith(name, atEnd)
}

// Mentioned reports whether a text may contain a name that Name accepts. It is much cheaper than trying each word.
func Mentioned(text string) bool {
	text = squeeze(text)
	return contains(text, anywhere) || contains(text, atEnd)
}

func squeeze(s string) string {
	b := make([]byte, 0, len(s))
	for i := range len(s) {
		switch c := s[i]; {
		case c == '_' || c == '-' || c == '.':
		case 'A' <= c && c <= 'Z':
			b = append(b, c-'A'+'a')
		default:
			b = append(b, c)
		}
	}
	return string(b)
}

func contains(s string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(s, w) })
}

func endsWith(s string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.HasSuffix(s, w) })
}
