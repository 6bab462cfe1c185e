// Package endpoint defines the port or URL that a monitor or a condition asks, and the rules that it must follow by
// itself. Package portcheck does the asking.
package endpoint

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// An Endpoint is a TCP port or a URL. The zero value is none.
type Endpoint struct {
	Port int
	URL  string
	// Host is where the connection goes. If it is empty, that is the URL's host, or for a port the service itself.
	Host string
}

// A Place has the addresses at which one node may find a service.
type Place struct {
	// Service lists the addresses for clients, which the node has only while it holds their group.
	Service []netip.Addr `json:"service,omitempty"`
	// Own lists the addresses that the node always has, without those of the loopback interface.
	Own []netip.Addr `json:"own,omitempty"`
}

// Given reports whether there is something to ask.
func (e Endpoint) Given() bool { return e.Port != 0 || e.URL != "" }

// String describes the endpoint without its secrets: "port 80", "port 80 of db1", "http://localhost/health".
func (e Endpoint) String() string {
	switch {
	case e.URL != "" && e.Host != "":
		return Masked(e.URL) + " at " + e.Host
	case e.URL != "":
		return Masked(e.URL)
	case e.Host != "":
		return fmt.Sprintf("port %d of %s", e.Port, e.Host)
	}
	return fmt.Sprintf("port %d", e.Port)
}

// Destination returns the host that the connection goes to, or "" if none is named.
func (e Endpoint) Destination() string {
	if e.Host != "" {
		return e.Host
	}
	u, _ := ParseURL(e.URL) // a port or a bad URL names no host
	return u.Host
}

// Check reports the problems of the endpoint: the key that has each, the remedy, and what is wrong.
func (e Endpoint) Check(report func(key, want, format string, args ...any)) {
	if e.Port < 0 || e.Port > maxPort {
		report("port", "1 to 65535", "the value %d is not a TCP port", e.Port)
	}
	if e.URL != "" {
		if _, err := ParseURL(e.URL); err != nil {
			report("url", "for example "+ExampleURL, "%v", err)
		}
	}
	switch {
	case e.Host == "":
	case !e.Given():
		report("host", "leave it out", "only a port or a URL has a host")
	default:
		if err := CheckHost(e.Host); err != nil {
			report("host", "for example 127.0.0.1", "%v", err)
		}
	}
}

const (
	maxPort = 65535
	maxHost = 253
)

// ParsePort reads "80", "127.0.0.1:80" or "[::1]:80". The host is empty if the text has none.
func ParsePort(text string) (host string, port int, err error) {
	if strings.Contains(text, "://") {
		return "", 0, errors.New("this is a URL; use URL= for it")
	}
	number := text
	if strings.Contains(text, ":") {
		if host, number, err = splitHost(text); err != nil {
			return "", 0, err
		}
	}
	if port, err = parseNumber(number); err != nil {
		return "", 0, err
	}
	return host, port, nil
}

func parseNumber(text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return 0, errors.New("use the number of one TCP port, from 1 to 65535")
	}
	return int(n), nil
}

// splitHost separates a host from the port that may follow it.
func splitHost(text string) (host, port string, err error) {
	if rest, bracketed := strings.CutPrefix(text, "["); bracketed {
		host, rest, closed := strings.Cut(rest, "]")
		port, hasPort := strings.CutPrefix(rest, ":")
		if a, err := netip.ParseAddr(host); err != nil || !a.Is6() || !closed || rest != "" && !hasPort {
			return "", "", errors.New("only an IPv6 address belongs in brackets, as in [2001:db8::10]:80")
		}
		return host, port, CheckHost(host)
	}
	if strings.Count(text, ":") > 1 {
		return "", "", errors.New("an IPv6 address needs brackets, as in [2001:db8::10]:80")
	}
	host, port, _ = strings.Cut(text, ":")
	return host, port, CheckHost(host)
}

// CheckHost refuses a text that is neither a host's name nor an address that every node can connect to.
func CheckHost(host string) error {
	if a, err := netip.ParseAddr(host); err == nil {
		switch a = a.Unmap(); {
		case a.Zone() != "" || a.Is6() && a.IsLinkLocalUnicast():
			return fmt.Errorf("%s works only with the name of an interface, which can differ between nodes", a.WithZone(""))
		case a.IsUnspecified():
			return fmt.Errorf("a service can listen on %s, but nobody can connect to it; use localhost", a)
		case !a.IsGlobalUnicast() && !a.IsLinkLocalUnicast() && !a.IsLoopback():
			return fmt.Errorf("a machine cannot have the address %s", a)
		}
		return nil
	}
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	switch {
	case host == "":
		return errors.New("the host is missing")
	case len(host) > maxHost:
		return fmt.Errorf("the host has more than %d characters", maxHost)
	case strings.Trim(host, "0123456789.") == "":
		return errors.New("the host is not a valid IPv4 address")
	}
	for _, label := range labels {
		if label == "" || strings.ContainsFunc(label, notInName) {
			return errors.New("the host is neither a name nor an IP address")
		}
	}
	return nil
}

func notInName(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
}
