// Package notifytest provides receivers for notification tests: a mail server and a web server that store what they
// receive, and can be taken offline. They implement only as much of their protocols as that needs. No daemon links this
// package.
package notifytest

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// Certificate creates a self-signed certificate for the names and addresses, and its key, both as PEM.
func Certificate(hosts ...string) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "a receiver"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(24 * time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, h)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, private.Public(), private)
	if err != nil {
		return nil, nil, err
	}
	raw, err := x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}), err
}

// A Letter is one mail as it was received.
type Letter struct {
	From string
	To   []string
	User string // the authenticated user, if any
	TLS  bool
	Data string // headers and text
	// Greeting is the name that the client gave in EHLO or HELO.
	Greeting string
}

// A MailServer accepts mail. Its fields are set before it serves.
type MailServer struct {
	TLS            *tls.Config // nil disables STARTTLS
	User, Password string      // if empty, anyone may send
	Refuse         string      // this recipient is rejected permanently
	Took           func(Letter)

	mu      sync.Mutex
	letters []Letter
	wg      sync.WaitGroup
	open    map[net.Conn]bool
}

// Letters returns the mails received so far.
func (s *MailServer) Letters() []Letter {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.letters)
}

// Serve accepts connections until the listener is closed.
func (s *MailServer) Serve(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		s.mu.Lock()
		if s.open == nil {
			s.open = map[net.Conn]bool{}
		}
		s.open[c] = true
		s.mu.Unlock()
		s.wg.Go(func() {
			defer func() {
				s.mu.Lock()
				delete(s.open, c)
				s.mu.Unlock()
				_ = c.Close()
			}()
			_ = c.SetDeadline(time.Now().Add(time.Minute))
			(&talk{s: s, c: c, r: bufio.NewReader(c)}).run()
		})
	}
}

// Close closes all connections. The caller closes the listener.
func (s *MailServer) Close() {
	s.mu.Lock()
	for c := range s.open {
		_ = c.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
}

type talk struct {
	s      *MailServer
	c      net.Conn
	r      *bufio.Reader
	letter Letter
	user   string
	name   string // from its greeting
	tls    bool
}

func (t *talk) say(format string, args ...any) { fmt.Fprintf(t.c, format+"\r\n", args...) }

func (t *talk) run() {
	t.say("220 test ready")
	for {
		text, err := t.r.ReadString('\n')
		if err != nil {
			return
		}
		text = strings.TrimRight(text, "\r\n")
		word, rest, _ := strings.Cut(text, " ")
		switch strings.ToUpper(word) {
		case "EHLO", "HELO":
			t.name = rest
			t.hello()
		case "STARTTLS":
			if !t.secure() {
				return
			}
		case "AUTH":
			t.authenticate(rest)
		case "MAIL":
			if t.s.User != "" && t.user == "" {
				t.say("530 5.7.0 authenticate first")
				continue
			}
			t.letter = Letter{From: address(rest), User: t.user, TLS: t.tls, Greeting: t.name}
			t.say("250 ok")
		case "RCPT":
			if a := address(rest); a == t.s.Refuse && a != "" {
				t.say("550 5.1.1 no such user")
			} else {
				t.letter.To = append(t.letter.To, a)
				t.say("250 ok")
			}
		case "DATA":
			t.say("354 go on")
			if !t.data() {
				return
			}
		case "QUIT":
			t.say("221 bye")
			return
		default:
			t.say("250 ok")
		}
	}
}

func (t *talk) hello() {
	lines := []string{"test", "8BITMIME"}
	if t.s.TLS != nil && !t.tls {
		lines = append(lines, "STARTTLS")
	}
	if t.s.User != "" && t.tls {
		lines = append(lines, "AUTH NTLM CRAM-MD5 SCRAM-SHA-256 PLAIN") // like Cyrus SASL with saslauthd, it supports only the last one
	}
	for i, l := range lines {
		sep := "-"
		if i == len(lines)-1 {
			sep = " "
		}
		t.say("250%s%s", sep, l)
	}
}

func (t *talk) secure() bool {
	if t.s.TLS == nil {
		t.say("502 no")
		return true
	}
	t.say("220 go on")
	c := tls.Server(t.c, t.s.TLS)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if c.HandshakeContext(ctx) != nil {
		return false
	}
	t.c, t.r, t.tls = c, bufio.NewReader(c), true
	return true
}

func (t *talk) authenticate(rest string) {
	kind, code, _ := strings.Cut(rest, " ")
	raw, err := base64.StdEncoding.DecodeString(code)
	parts := strings.Split(string(raw), "\x00")
	if kind != "PLAIN" || err != nil || len(parts) != 3 || parts[1] != t.s.User || parts[2] != t.s.Password {
		t.say("535 5.7.8 wrong")
		return
	}
	t.user = parts[1]
	t.say("235 ok")
}

func (t *talk) data() bool {
	var b strings.Builder
	for {
		text, err := t.r.ReadString('\n')
		if err != nil {
			return false
		}
		if text == ".\r\n" {
			break
		}
		b.WriteString(strings.TrimPrefix(text, "."))
	}
	t.letter.Data = b.String()
	t.s.mu.Lock()
	t.s.letters = append(t.s.letters, t.letter)
	t.s.mu.Unlock()
	if t.s.Took != nil {
		t.s.Took(t.letter)
	}
	t.say("250 taken")
	return true
}

func address(s string) string {
	_, s, _ = strings.Cut(s, "<")
	s, _, _ = strings.Cut(s, ">")
	return s
}

// A Post is one request as it was received.
type Post struct {
	Path   string
	Header http.Header
	Body   []byte
}

// A Receiver is a web server's handler. Status, if set, determines the response.
type Receiver struct {
	Status func(Post) int

	mu    sync.Mutex
	posts []Post
}

// Posts returns the requests that were answered with 200.
func (r *Receiver) Posts() []Post {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.posts)
}

// ServeHTTP implements http.Handler.
func (r *Receiver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(io.LimitReader(q.Body, 1<<20))
	p := Post{Path: q.URL.Path, Header: q.Header.Clone(), Body: body}
	status := http.StatusOK
	switch {
	case err != nil || q.Method != http.MethodPost:
		status = http.StatusBadRequest
	case r.Status != nil:
		status = r.Status(p)
	}
	if status == http.StatusOK {
		r.mu.Lock()
		r.posts = append(r.posts, p)
		r.mu.Unlock()
	}
	w.WriteHeader(status)
}
