package endpoint

import (
	"strings"
	"testing"
)

func TestParseURL(t *testing.T) {
	for text, want := range map[string]URL{
		"http://localhost":        {Authority: "localhost", Host: "localhost", Port: 80, Target: "/"},
		"HTTPS://a.example?x=1":   {TLS: true, Authority: "a.example", Host: "a.example", Port: 443, Target: "/?x=1"},
		"http://[fd00::1]:81/a@b": {Authority: "[fd00::1]:81", Host: "fd00::1", Port: 81, Target: "/a@b"},
		"http://u:p@%2F%z%41@h//": {Authority: "h", Host: "h", Port: 80, Target: "//", User: "u", Password: "p@/%zA",
			HasUser: true},
	} {
		if got, err := ParseURL(text); got != want || err != nil {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"localhost/health": "must begin with", "ftp://h/": "must begin with", "http:///x": "host is missing",
		"http://h/a b": "%20", "http://h/\r\nX: y": "special character", "http://h/#x": "%23", "http://h:0/": "1 to 65535",
		"http://h:65536/": "1 to 65535", "http://fd00::1/": "needs brackets", "http://[h]/": "only an IPv6",
		"http://[::1/": "only an IPv6", "http://0.0.0.0/": "use localhost", "http://10.1.1.300/": "not a valid IPv4",
		"http://[fe80::1]/": "name of an interface", "http://224.0.0.1/": "cannot have", "http://a..b/": "neither a name",
		"http://u:hunter2/x@h/": "%2F", "http://h/" + strings.Repeat("x", maxURL): "more than",
	} {
		_, err := ParseURL(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.40q: want %q, got %v", text, want, err)
		}
	}
}

func TestParsePort(t *testing.T) {
	for text, want := range map[string]string{"80": "", "db1:80": "db1", "[::1]:80": "::1"} {
		if host, port, err := ParsePort(text); host != want || port != 80 || err != nil {
			t.Errorf("%s: %q, %d, %v", text, host, port, err)
		}
	}
	for _, text := range []string{"", "0", "-1", "+80", "65536", "http", "53/udp", "80-90", ":80", "h:", "::1:80"} {
		if _, _, err := ParsePort(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestSecretsAreMaskedAndRestored(t *testing.T) {
	for url, want := range map[string]string{
		"http://h:8080/a@b?full=1":        "http://h:8080/a@b?full=1",
		"http://u:s3@cret@h/":             "http://u:***@h/",
		"http://s3cret@h/":                "http://***@h/",
		"http://s3cret:@h/":               "http://***@h/",
		"http://h/?a=1&token=s3cret&key=": "http://h/?a=1&token=***&key=",
		"http://u:s3/cr#et@h/":            "http://u:***@h/", // not valid, but a message repeats it
		"u:s3cret@h/":                     "u:***@h/",
	} {
		if got := Masked(url); got != want {
			t.Errorf("%s is shown as %s", url, got)
		}
		if got, complete := Unmasked(want, url); got != url || !complete {
			t.Errorf("%s is restored as %s", url, got)
		}
	}
	if got := Starred("http://u:pässword@h/"); got != "http://u:********@h/" {
		t.Errorf("a form shows %s", got)
	}
	if got, _ := Unmasked("https://u:***@h/new", "http://u:s3cret@h/old"); got != "https://u:s3cret@h/new" {
		t.Errorf("an edited URL is %s", got)
	}
	if _, complete := Unmasked("http://u:***@h/", "http://h/"); complete {
		t.Error("*** is accepted without a stored secret")
	}
}
