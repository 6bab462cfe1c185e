package client

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A machine outside the cluster connects over TLS 1.3, with a certificate that the cluster issued for this client.
// Everything it needs is in one file, created by `clmgr add client`. The server must prove, with a certificate from the
// cluster's CA, that it is a node listed in the file, and at a node's own addresses that it is that node. Names and
// addresses prove nothing.

const (
	// AccessEnv names the file, ConnectEnv the nodes or addresses to ask (as --access and --connect of clmgr).
	AccessEnv  = "HOLDFAST_ACCESS"
	ConnectEnv = "HOLDFAST_CONNECT"
	// port is the cluster's own, for hosts that are given without one.
	port = "6191"

	accessFormat  = 1
	maxAccessFile = 1 << 20
	connectWait   = 3 * time.Second        // for one address
	handshakeWait = 5 * time.Second        // for TLS, once connected
	headStart     = 250 * time.Millisecond // lead of one address over the next
)

// An Access is the content of an access file. It includes a private key.
type Access struct {
	Format      int              `json:"format"`
	Cluster     string           `json:"cluster"`
	UUID        string           `json:"uuid"`
	Client      string           `json:"client"`
	Role        api.Role         `json:"role"`
	Expires     time.Time        `json:"expires"`
	Nodes       []api.ClientNode `json:"nodes"`
	CA          string           `json:"ca"`
	Certificate string           `json:"certificate"`
	Key         string           `json:"key"`

	login string // see Where.Login
}

// A Key is a client's private key, before there is a certificate for it.
type Key struct{ key *ecdsa.PrivateKey }

// NewKey generates a key and a certificate request (DER) for it.
func NewKey() (*Key, []byte, error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make a key: %w", err)
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, k)
	if err != nil {
		return nil, nil, fmt.Errorf("make the certificate request: %w", err)
	}
	return &Key{k}, csr, nil
}

// Access combines the key with the cluster's answer and returns the contents of the access file.
func (k *Key) Access(a *api.ClientAccess) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(k.key)
	if err != nil {
		return nil, fmt.Errorf("encode the key: %w", err)
	}
	out := Access{Format: accessFormat, Cluster: a.Cluster, UUID: a.UUID, Client: a.Name, Role: a.Role, Expires: a.Expires, Nodes: a.Nodes, CA: a.CA,
		Certificate: a.Certificate, Key: string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))}
	if _, err := out.parse(); err != nil {
		return nil, fmt.Errorf("check the cluster's answer: %w", err)
	}
	b, err := json.MarshalIndent(out, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the access file: %w", err)
	}
	return append(b, '\n'), nil
}

// PEM is Access for programs like Prometheus and curl, which take the key, its certificate and the cluster's CA from one file.
func (k *Key) PEM(a *api.ClientAccess) ([]byte, error) {
	text, err := k.Access(a)
	if err != nil {
		return nil, err
	}
	var out Access
	if err := json.Unmarshal(text, &out); err != nil {
		return nil, fmt.Errorf("encode the access file: %w", err)
	}
	return []byte(out.Key + out.Certificate + out.CA), nil
}

// ReadAccess reads an access file, which must not be readable by others.
func ReadAccess(path string) (*Access, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("read the access file: %w", err)
	}
	defer func() { _ = f.Close() }()
	fi, err := f.Stat()
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the access file: %w", err)
	case !fi.Mode().IsRegular():
		return nil, fmt.Errorf("read the access file: %s is not a regular file", path)
	case fi.Mode().Perm()&0o077 != 0:
		return nil, fmt.Errorf("the access file %s has mode %04o, so other users may read the key in it: chmod 600 %s; if others could read it, "+
			"delete the client and make another", path, fi.Mode().Perm(), path)
	}
	b, err := io.ReadAll(io.LimitReader(f, maxAccessFile+1))
	if err != nil {
		return nil, fmt.Errorf("read the access file: %w", err)
	}
	if len(b) > maxAccessFile {
		return nil, fmt.Errorf("read the access file: %s is longer than %d bytes", path, maxAccessFile)
	}
	a, err := decodeAccess(b)
	if err != nil {
		return nil, fmt.Errorf("read the access file %s: %w", path, err)
	}
	return a, nil
}

func decodeAccess(b []byte) (*Access, error) {
	var a Access
	if err := json.Unmarshal(b, &a); err != nil {
		// The library's error may quote a part of the key.
		return nil, errors.New("it is damaged, or was not written by clmgr add client")
	}
	if a.Format != accessFormat {
		return nil, fmt.Errorf("its format is %d; this version reads format %d", a.Format, accessFormat)
	}
	if _, err := a.parse(); err != nil {
		return nil, err
	}
	return &a, nil
}

// secrets is the parsed form of an Access.
type secrets struct {
	cas []*x509.Certificate
	own tls.Certificate
}

func (a *Access) parse() (*secrets, error) {
	out := &secrets{cas: certificatesOf(a.CA)}
	if len(out.cas) == 0 {
		return nil, errors.New("ca: the certificate is missing")
	}
	var err error
	if out.own, err = tls.X509KeyPair([]byte(a.Certificate), []byte(a.Key)); err != nil {
		return nil, errors.New("certificate, key: they are damaged or do not match")
	}
	if a.UUID == "" || len(a.Nodes) == 0 {
		return nil, errors.New("nodes, uuid: they are missing")
	}
	for _, n := range a.Nodes {
		if n.Name == "" {
			return nil, errors.New("nodes: one has no name")
		}
	}
	return out, nil
}

// place is an address to try, and the node expected there.
type place struct {
	address string
	node    string // empty for any node of the file
}

// places resolves connect to addresses: nodes of the file by name, other hosts by address. If connect is empty, it
// returns all nodes.
func (a *Access) places(connect string) ([]place, error) {
	var out []place
	node := func(n api.ClientNode) {
		for _, x := range n.Addresses {
			out = append(out, place{x, n.Name})
		}
	}
	for word := range strings.FieldsFuncSeq(connect, func(r rune) bool { return r == ',' || r == ' ' }) {
		if i := slices.IndexFunc(a.Nodes, func(n api.ClientNode) bool { return n.Name == word }); i >= 0 {
			node(a.Nodes[i])
			continue
		}
		host := word
		if _, _, err := net.SplitHostPort(word); err != nil {
			host = net.JoinHostPort(strings.Trim(word, "[]"), port)
		}
		if i := slices.IndexFunc(a.Nodes, func(n api.ClientNode) bool { return slices.Contains(n.Addresses, host) }); i >= 0 {
			out = append(out, place{host, a.Nodes[i].Name})
			continue
		}
		out = append(out, place{address: host})
	}
	if len(out) == 0 && strings.TrimSpace(connect) == "" {
		for _, n := range a.Nodes {
			node(n)
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("connect to cluster %s: no address is known; name a node or a host", a.Cluster)
	}
	return out, nil
}

// Remote returns a client that reaches the cluster from outside, at the hosts that connect names (see Where). It
// connects on the first call, to whichever address answers first; earlier addresses get a head start.
func (a *Access) Remote(connect string) (*Client, error) { return a.remote(connect, "", nil) }

// remote implements Remote. If path is set, that file is kept up to date, and tell is called with the reason if it
// cannot be.
func (a *Access) remote(connect, path string, tell func(string)) (*Client, error) {
	sec, err := a.parse()
	if err != nil {
		return nil, err
	}
	places, err := a.places(connect)
	if err != nil {
		return nil, err
	}
	if leaf := sec.own.Leaf; leaf != nil && time.Now().After(leaf.NotAfter) {
		return nil, fmt.Errorf("the certificate of client %s expired at %s; to get a new one, run on a node: clmgr add client %s", a.Client,
			leaf.NotAfter.Format(time.RFC3339), a.Client)
	}
	var names []string
	for _, p := range places {
		names = append(names, p.address)
	}
	d := &dialer{access: a, secrets: sec, places: places}
	var tr http.RoundTripper = &http.Transport{DialTLSContext: d.dial, MaxIdleConns: 2, ForceAttemptHTTP2: false}
	if a.login != "" {
		tr = &withLogin{next: tr, secret: a.login}
	}
	if path != "" {
		k := &keeper{next: tr, dialer: d, path: path, tell: tell, asked: make(chan string, 1)}
		k.asked <- a.news().Version()
		tr = k
	}
	c := &Client{socket: strings.Join(names, ", "), base: "https://holdfast", remote: true, http: &http.Client{Transport: tr}, silence: silence}
	if strings.TrimSpace(connect) == "" {
		c.access = a
	}
	return c, nil
}

type dialer struct {
	access  *Access
	secrets *secrets
	places  []place

	mu  sync.Mutex
	cas []*x509.Certificate // verified since, in addition to those of the file
}

// trusted returns the CAs that are known to belong to the cluster.
func (d *dialer) trusted() []*x509.Certificate {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append(slices.Clip(d.secrets.cas), d.cas...)
}

// A dialError is a connection that could not be made: nothing was sent.
type dialError struct{ err error }

func (e *dialError) Error() string { return e.err.Error() }
func (e *dialError) Unwrap() error { return e.err }

func (d *dialer) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, len(d.places))
	next := time.NewTimer(0)
	defer next.Stop()
	var errs []error
	for started, ended := 0, 0; ended < len(d.places); {
		select {
		case <-next.C:
			if started == len(d.places) {
				continue
			}
			p := d.places[started]
			started++
			next.Reset(headStart)
			go func() {
				c, err := d.one(ctx, p)
				results <- result{c, err}
			}()
		case r := <-results:
			ended++
			if r.err == nil {
				go func(left int) { // close the connections that lost the race
					for range left {
						if r := <-results; r.conn != nil {
							_ = r.conn.Close()
						}
					}
				}(started - ended)
				return r.conn, nil
			}
			errs = append(errs, r.err)
			next.Reset(0)
		}
	}
	return nil, &dialError{errors.Join(errs...)}
}

func (d *dialer) one(ctx context.Context, p place) (net.Conn, error) {
	wait, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	nd := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 5 * time.Second, Count: 3}}
	raw, err := nd.DialContext(wait, "tcp", p.address)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.address, err)
	}
	c := tls.Client(raw, d.config(p))
	wait, cancel = context.WithTimeout(ctx, handshakeWait)
	defer cancel()
	if err := c.HandshakeContext(wait); err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("%s: %w", p.address, err)
	}
	return c, nil
}

func (d *dialer) config(p place) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{"http/1.1"},
		// Always present our own certificate, whichever CAs the server names.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &d.secrets.own, nil },
		InsecureSkipVerify:   true, // replaced by our own identity check; a host name proves nothing
		VerifyConnection: func(cs tls.ConnectionState) error {
			if err := d.verify(cs, p); err != nil {
				return fmt.Errorf("the other side is not trusted: %w", err)
			}
			return nil
		},
	}
}

// verify checks that the peer is a node of the cluster and, at a node's address, that it is that node.
func (d *dialer) verify(cs tls.ConnectionState, p place) error {
	if len(cs.PeerCertificates) == 0 {
		return errors.New("it has no certificate")
	}
	cert := cs.PeerCertificates[0]
	cas, roots := successors(d.secrets.cas, cs.PeerCertificates[1:]), x509.NewCertPool()
	for _, c := range cas {
		roots.AddCert(c)
	}
	if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}); err != nil {
		return fmt.Errorf("its certificate does not belong to cluster %s: %w", d.access.Cluster, err)
	}
	d.mu.Lock()
	d.cas = cas[len(d.secrets.cas):]
	d.mu.Unlock()
	node, err := nodeName(cert, d.access.UUID)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(d.access.Nodes, func(n api.ClientNode) bool { return n.Name == node })
	switch {
	case p.node != "" && p.node != node:
		return fmt.Errorf("node %s answers at the address of node %s", node, p.node)
	case i < 0:
		return fmt.Errorf("the access file does not list node %s; if the node has joined since, call another node once, which updates the file", node)
	}
	if number, _ := strconv.ParseUint(cert.Subject.SerialNumber, 10, 64); number < d.access.Nodes[i].Certificate {
		return fmt.Errorf("the certificate of node %s was replaced before the access file was made, so it is no longer valid", node)
	}
	return nil
}

// nodeName extracts the node's name from its certificate: holdfast://<cluster uuid>/<node>.
func nodeName(cert *x509.Certificate, uuid string) (string, error) {
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != "holdfast" {
		return "", errors.New("its certificate does not belong to a node")
	}
	u := cert.URIs[0]
	if u.Host != uuid {
		return "", fmt.Errorf("it belongs to cluster %.40q, not %s", u.Host, uuid)
	}
	return strings.TrimPrefix(u.Path, "/"), nil
}

// Where says how to reach the daemon. Empty fields are looked up in the environment, then in the default locations.
type Where struct {
	Socket  string // of a daemon on this machine
	Access  string // an access file
	Connect string // nodes from that file, or hosts
	Getenv  func(string) string
	Tell    func(string) // receives notices for the user; may be nil
	Login   string       // with the access file of a shared console: the secret of the person for whom it calls
	// Dial, if set, connects to the daemon, and the other fields are ignored.
	Dial func(context.Context) (net.Conn, error)
}

// Open returns a client. It uses the network if an access file or hosts are named, with options taking precedence over
// the environment, and otherwise the socket. If no socket is named and the default one is missing, it uses the user's
// access file, if any. The first call returns any setup error.
func Open(w Where) *Client {
	if w.Dial != nil {
		return dialing(api.DefaultSocket, w.Dial)
	}
	if w.Getenv == nil {
		w.Getenv = os.Getenv
	}
	if w.Socket == "" && w.Access == "" && w.Connect == "" {
		w.Socket, w.Access, w.Connect = w.Getenv(api.SocketEnv), w.Getenv(AccessEnv), w.Getenv(ConnectEnv)
	} else if w.Socket == "" && w.Access == "" {
		w.Access = w.Getenv(AccessEnv)
	} else if w.Socket == "" && w.Connect == "" {
		w.Connect = w.Getenv(ConnectEnv)
	}
	usual := AccessFile(w.Getenv)
	switch {
	case w.Socket != "" && (w.Access != "" || w.Connect != ""):
		return broken(errors.New("a socket cannot be used together with an access file or hosts; choose one of them"))
	case w.Access == "" && w.Connect == "" && (w.Socket != "" || usual == "" || !missing(usualSocket(runtime.GOOS)) || missing(usual)):
		if w.Socket == "" {
			w.Socket = usualSocket(runtime.GOOS)
		}
		return New(w.Socket)
	case w.Access == "":
		w.Access = usual
	}
	if w.Access == "" {
		return broken(errors.New("no access file was found; name one with --access or $" + AccessEnv))
	}
	a, err := ReadAccess(w.Access)
	if err != nil {
		return broken(err)
	}
	a.login = w.Login
	c, err := a.remote(w.Connect, w.Access, w.Tell)
	if err != nil {
		return broken(err)
	}
	return c
}

// AccessFile returns the default path of the user's access file, or "" without a home directory.
func AccessFile(getenv func(string) string) string {
	if home := getenv("HOME"); home != "" {
		return filepath.Join(home, ".holdfast", "access.json")
	}
	return ""
}

func missing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// broken returns a client whose every call fails with err.
func broken(err error) *Client {
	return &Client{broken: &accessError{err}, remote: true, http: &http.Client{}, silence: silence}
}

// An accessError means that the access cannot be used, so retrying does not help.
type accessError struct{ err error }

func (e *accessError) Error() string { return e.err.Error() }
func (e *accessError) Unwrap() error { return e.err }

// OverNetwork reports whether the client uses the network, in which case this machine need not belong to the cluster.
func (c *Client) OverNetwork() bool { return c.remote }

// Clients lists the certificates of clients.
func (c *Client) Clients(ctx context.Context) (api.ClientList, error) {
	return invoke(ctx, c, api.CallClients, api.Nothing{})
}

// AddClient requests a certificate for a client. It generates an ID if none is set.
func (c *Client) AddClient(ctx context.Context, n api.NewClient) (api.ClientAccess, error) {
	if n.ID == "" {
		n.ID = NewID()
	}
	return invoke(ctx, c, api.CallAddClient, n)
}

// refusedCertificate reports whether the server refused our certificate, in which case it processed nothing.
func refusedCertificate(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error" && strings.Contains(err.Error(), "certificate")
}
