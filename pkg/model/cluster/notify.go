package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MethodNotify is the type of a method that sends event notifications.
const MethodNotify = "notify"

// How a notify method delivers its messages, which follows from its settings (Method.Via).
const (
	ViaMail    = "mail"
	ViaWebhook = "webhook"
	ViaCommand = "command"
)

// How the connection to a mail server is protected.
const (
	TLSStart = "starttls" // STARTTLS is required
	TLSAlong = "tls"      // from the first byte
	TLSNone  = "none"
)

// Defaults and limits.
const (
	DefaultNotifyAge = 24 * time.Hour
	MaxNotifyAge     = 7 * 24 * time.Hour
	MaxNotifyRetry   = 1000
	maxContacts      = 32
)

// Via returns how the method delivers notifications, or "" if it sends none.
func (m *Method) Via() string {
	switch {
	case m.Type != MethodNotify:
		return ""
	case m.File != "":
		return ViaCommand
	case len(m.Contacts) > 0 && (isURL(m.Contacts[0]) || strings.HasPrefix(m.Contacts[0], "/")):
		return ViaWebhook
	}
	return ViaMail
}

// Tells reports whether the method sends a notification for an event.
func (m *Method) Tells(event, node, group string, severity Severity) bool {
	if m.Type != MethodNotify {
		return false
	}
	if len(m.Events) > 0 && !slices.Contains(m.Events, event) {
		return false
	}
	least := Severity(m.Severity)
	if least == "" && len(m.Events) == 0 {
		least = SeverityWarning
	}
	if least != "" && !severity.AtLeast(least) {
		return false
	}
	return (len(m.Nodes) == 0 || slices.Contains(m.Nodes, node)) && (len(m.Groups) == 0 || slices.Contains(m.Groups, group))
}

// Method finds a method by name. It returns nil if there is none.
func (d *Definition) Method(name string) *Method {
	return find(d.Methods, name, func(m *Method) string { return m.Name })
}

// SeverityOf returns the severity of the named event of the history.
func (d *Definition) SeverityOf(event string) Severity {
	if h := FindHappening(event); h != nil {
		return h.Severity
	}
	return SeverityWarning
}

// MailServer splits Server into host and port. The default port depends on TLS.
func (m *Method) MailServer() (host, port string) {
	host, port = m.Server, ""
	if i := strings.LastIndexByte(host, ':'); i >= 0 && (strings.HasPrefix(host, "[") && host[i-1] == ']' || strings.Count(host, ":") == 1) {
		host, port = host[:i], host[i+1:]
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	if port == "" {
		port = map[string]string{TLSNone: "25", TLSAlong: "465"}[m.TLS]
	}
	port = cmp.Or(port, "587")
	return host, port
}

func isURL(s string) bool { return strings.HasPrefix(s, "https://") || strings.HasPrefix(s, "http://") }

// usualNotice applies the treatment to the fields that only notify methods have.
func (m *Method) usualNotice(how treatment) {
	if m.Type != MethodNotify {
		return
	}
	usual(how, &m.MaxAge, DefaultNotifyAge)
	if m.Via() == ViaMail {
		usual(how, &m.TLS, TLSStart)
	}
}

// notifies checks a method of type notify.
func (v methodRules) notifies(p string, m *Method) {
	v.distinct(p+"events", m.Events)
	for i, e := range m.Events {
		if FindHappening(e) == nil {
			all := HappeningNames()
			v.add(fmt.Sprintf("%sevents[%d]", p, i), "one of "+strings.Join(all, ", "), "unknown event %q%s", Shortened(e), DidYouMean(e, all))
		}
	}
	if m.Severity != "" {
		v.oneOf(p+"severity", m.Severity, Severities...)
	}
	v.distinct(p+"groups", m.Groups)
	v.within(p+"max_age", m.MaxAge, MaxNotifyAge)
	if m.Retry < 0 || m.Retry > MaxNotifyRetry {
		v.add(p+"retry", fmt.Sprintf("1 to %d, or leave it out to try until max_age", MaxNotifyRetry), "%d tries are not allowed", m.Retry)
	}
	v.contacts(p, m)
	if via := m.Via(); via != ViaMail {
		for _, f := range []struct{ key, value string }{{"server", m.Server}, {"tls", m.TLS}, {"from", m.From}, {"user", m.User}} {
			if f.value != "" {
				v.add(p+f.key, "leave it out", "it is for mail only, but this method uses a %s", via)
			}
		}
	} else {
		v.mail(p, m)
	}
	for _, f := range []struct{ key, value string }{{"secret_file", m.SecretFile}, {"ca_file", m.CAFile}} {
		if f.value == "" {
			continue
		}
		v.absolute(p+f.key, f.value)
		if m.Via() == ViaCommand {
			v.add(p+f.key, "leave it out", "a command reads its own secrets")
		}
	}
}

// contacts checks the method's recipients.
func (v methodRules) contacts(p string, m *Method) {
	if len(m.Contacts) > maxContacts {
		v.add(p+"contacts", fmt.Sprintf("at most %d", maxContacts), "there are %d contacts", len(m.Contacts))
		return
	}
	v.distinct(p+"contacts", m.Contacts)
	if m.File != "" {
		v.script(p+"file", m.File, true)
		if len(m.Contacts) > 0 {
			v.add(p+"contacts", "either contacts or file", "a method with a command has no contacts; the command gets the text in its environment")
		}
		return
	}
	if len(m.Contacts) == 0 {
		v.add(p+"contacts", "mail addresses, one URL, or file", "the method has no contacts")
		return
	}
	if m.Via() != ViaWebhook {
		for i, c := range m.Contacts {
			if !mailAddress(c) {
				v.add(fmt.Sprintf("%scontacts[%d]", p, i), "an address such as ops@example.com", "%q is not a mail address", Shortened(c))
			}
		}
		return
	}
	c := m.Contacts[0]
	switch {
	case len(m.Contacts) > 1:
		v.add(p+"contacts", "one URL, and another method for each further one", "a webhook can have only one URL")
	case strings.HasPrefix(c, "/"):
		v.absolute(p+"contacts[0]", c)
	default:
		rest := c[strings.Index(c, "//")+2:]
		host, _, _ := strings.Cut(rest, "/")
		if host == "" || strings.ContainsAny(c, " \t\"<>") {
			v.add(p+"contacts[0]", "a URL such as https://hooks.example.com/x", "%q is not a URL", Shortened(c))
		}
		if strings.Contains(host, "@") {
			v.add(p+"contacts[0]", "write the URL into a file of mode 0600 on each node, and its path here",
				"everybody who may see the configuration could read a password in the URL")
		}
	}
}

func (v methodRules) mail(p string, m *Method) {
	if host, port := m.MailServer(); host == "" || strings.ContainsAny(host, " /@") {
		v.add(p+"server", "a name or address, for example mail.example.com or mail.example.com:587", "the mail server %q is not valid", Shortened(m.Server))
	} else if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
		v.add(p+"server", "a port from 1 to 65535", "the port %q of the mail server is not valid", Shortened(port))
	}
	if !mailAddress(m.From) {
		v.add(p+"from", "an address such as cluster@example.com", "%q is not a mail address", Shortened(m.From))
	}
	if m.TLS != "" {
		v.oneOf(p+"tls", m.TLS, TLSStart, TLSAlong, TLSNone)
	}
	if (m.User == "") != (m.SecretFile == "") {
		v.add(p+"user", "user and secret_file, or neither", "a mail server needs both a user and a password (secret_file)")
	}
	if m.User != "" && m.TLS == TLSNone {
		v.add(p+"tls", "starttls or tls", "a password is not sent over an unencrypted connection")
	}
}

// mailAddress reports whether the text is a plain address, without a display name.
func mailAddress(s string) bool {
	local, domain, ok := strings.Cut(s, "@")
	return ok && local != "" && domain != "" && len(s) <= 254 && !strings.ContainsAny(s, " \t\"<>(),;:\\[]") && !strings.Contains(domain, "@") &&
		!strings.HasPrefix(s, "-")
}

// notifyOnly returns the first key that is set although only notify methods may have it, or "" if there is none.
func (m *Method) notifyOnly() string {
	for _, f := range []struct {
		key string
		set bool
	}{{"events", len(m.Events) > 0}, {"severity", m.Severity != ""}, {"groups", len(m.Groups) > 0}, {"contacts", len(m.Contacts) > 0}, {"text", m.Text != ""},
		{"server", m.Server != ""}, {"tls", m.TLS != ""}, {"from", m.From != ""}, {"user", m.User != ""}, {"secret_file", m.SecretFile != ""},
		{"ca_file", m.CAFile != ""}, {"retry", m.Retry != 0}, {"max_age", m.MaxAge != 0}} {
		if f.set {
			return f.key
		}
	}
	return ""
}
