package identity

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// The cluster's CA can be replaced while the cluster runs (pkg/daemon/membership/keys/doc.go). For a while a node
// then holds and trusts two CAs. The log decides which one signs and which are trusted (see Follow); only the keys that
// the node holds are stored here. The files created when the node became a member stay unchanged, and the authorities
// file overrides them.

// nameOfCA returns a CA's name: the SHA-256 of its certificate, in hexadecimal.
func nameOfCA(der []byte) string {
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:])
}

// An authority is a CA with its key.
type authority struct {
	name string
	ca   *x509.Certificate
	key  *ecdsa.PrivateKey
}

// trusted is the set of CAs that a node trusts. It is immutable, and replaced as a whole.
type trusted struct {
	list  []authority // the first signs
	roots *x509.CertPool
	terms Terms
	turn  uint64 // counts the replacements
	text  []byte // of the file
}

// Terms describes the cluster's CAs according to the log.
type Terms struct {
	Signs   string   `json:"-"` // name of the signing CA; empty for the current one
	Trusted []string `json:"-"` // the names of all that are trusted
	// At is the log index at which these terms were read. Terms from a lower index are ignored, because a replayed log
	// mentions CAs that are gone.
	At uint64 `json:"at,omitempty"`
	// MemberCerts are the sorted digests of member certificates that stay valid even if their signing CA is forgotten.
	MemberCerts []string `json:"cards,omitempty"`
	// CrossSignedChain are cross-signed CA certificates (DER), each signed by its predecessor, oldest first.
	CrossSignedChain [][]byte `json:"heirs,omitempty"`
}

// ErrNoAuthority means that the node lacks the key of the cluster's signing CA.
var ErrNoAuthority = errors.New("this node does not have the key of the cluster's CA, because the CA was replaced while the node was away. Let it join again " +
	"(on a member: clmgr add token NODE; see docs/reference/security.md)")

// ErrOtherCA means that a certificate names this cluster but was signed by an untrusted CA. Anyone can create such a
// certificate.
var ErrOtherCA = errors.New("it names this cluster, but this node does not trust the CA that signed it. Either the cluster's CA was replaced while one of the two nodes was away, and " +
	"that node must join again (on a member: clmgr add token NODE), or somebody pretends to be a node")

func newTrusted(list []authority, terms Terms, turn uint64) *trusted {
	t := &trusted{list: list, roots: x509.NewCertPool(), terms: terms, turn: turn}
	for _, a := range list {
		t.roots.AddCert(a.ca)
	}
	return t
}

// trusts returns the CAs that this node currently trusts. Until a CA is replaced, that is the one that admitted it.
func (id *Identity) trusts() *trusted {
	if t := id.trust.Load(); t != nil {
		return t
	}
	return &trusted{list: []authority{{nameOfCA(id.ca.Raw), id.ca, id.caKey}}, roots: id.roots}
}

// signer returns the CA that signs certificates.
func (id *Identity) signer() authority { return id.trusts().list[0] }

func (t *trusted) find(name string) (authority, bool) {
	if name == "" {
		return t.list[0], true
	}
	for _, a := range t.list {
		if a.name == name {
			return a, true
		}
	}
	return authority{}, false
}

// HoldsCA reports whether this node has the key of the named CA and trusts that CA.
func (id *Identity) HoldsCA(name string) bool {
	_, ok := id.trusts().find(name)
	return ok && name != ""
}

// CACertificates returns the certificates of the CAs of those names that this node holds, as PEM, each once.
func (id *Identity) CACertificates(names ...string) string {
	now, out, done := id.trusts(), "", map[string]bool{}
	for _, name := range names {
		if a, ok := now.find(name); ok && !done[a.name] {
			done[a.name] = true
			out += EncodeCertificate(a.ca)
		}
	}
	return out
}

// SigningCA returns the name of the CA with which this node signs certificates.
func (id *Identity) SigningCA() string { return id.signer().name }

// MemberCertDigest returns the SHA-256 of this node's member certificate, in hexadecimal.
func (id *Identity) MemberCertDigest() string { return nameOfCA(id.cert.Raw) }

// TrustTurn returns a counter that changes with the set of trusted CAs.
func (id *Identity) TrustTurn() uint64 { return id.trusts().turn }

// Trusts reports whether a node certificate was signed by a currently trusted CA.
func (id *Identity) Trusts(c *x509.Certificate) bool {
	return slices.ContainsFunc(id.trusts().list, func(a authority) bool { return c.CheckSignatureFrom(a.ca) == nil })
}

// A NewCA is a CA that is being distributed to the members. It contains a private key, so it is sent only over the
// links between members.
type NewCA struct {
	CA  []byte `json:"ca"`  // DER
	Key []byte `json:"key"` // PKCS #8
}

// Name returns the CA's name.
func (n *NewCA) Name() string { return nameOfCA(n.CA) }

// NextCA creates a new CA for this cluster, without storing anything. crossSigned is its certificate cross-signed by
// the current CA (DER), and former is the current CA's name. The cross-signed certificate lets a client that trusts the
// old CA verify the new one.
func (id *Identity) NextCA() (next *NewCA, crossSigned []byte, former string, err error) {
	ca, key, err := newCA(id.ClusterName, id.ClusterUUID)
	if err != nil {
		return nil, nil, "", err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, "", fmt.Errorf("encode the new CA's key: %w", err)
	}
	now := id.signer()
	t := *ca
	t.SerialNumber = serial()
	if crossSigned, err = x509.CreateCertificate(rand.Reader, &t, now.ca, &key.PublicKey, now.key); err != nil {
		return nil, nil, "", fmt.Errorf("sign the new CA's certificate: %w", err)
	}
	return &NewCA{CA: ca.Raw, Key: der}, crossSigned, now.name, nil
}

// GiveCA exports a CA that this node holds, for another member.
func (id *Identity) GiveCA(name string) (*NewCA, error) {
	a, ok := id.trusts().find(name)
	if !ok {
		return nil, ErrNoAuthority
	}
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, fmt.Errorf("encode the new CA's key: %w", err)
	}
	return &NewCA{CA: a.ca.Raw, Key: key}, nil
}

// TrustedAt returns the log index that established this node's current trust, or 0 if there is none.
func (id *Identity) TrustedAt() uint64 { return id.trusts().terms.At }

// TakeCA stores a CA's key and adds the CA to the trusted ones. The caller must have checked that the log, read up to
// entry at, names this CA.
func (id *Identity) TakeCA(n *NewCA, at uint64) error {
	id.renew.Lock()
	defer id.renew.Unlock()
	now := id.trusts()
	if _, ok := now.find(n.Name()); ok {
		return nil
	}
	ca, err := x509.ParseCertificate(n.CA)
	if err != nil {
		return fmt.Errorf("parse the new CA's certificate: %w", err)
	}
	k, err := x509.ParsePKCS8PrivateKey(n.Key)
	if err != nil {
		return errors.New("the new CA's key cannot be read")
	}
	a := authority{name: n.Name(), ca: ca}
	var ok bool
	if a.key, ok = k.(*ecdsa.PrivateKey); !ok {
		return errors.New("the new CA's key is not ECDSA")
	}
	if err := a.check(); err != nil {
		return err
	}
	terms := now.terms
	terms.At = max(terms.At, at)
	return id.changeTrust(newTrusted(append(slices.Clone(now.list), a), terms, now.turn+1))
}

func (a *authority) check() error {
	if !a.ca.IsCA {
		return errors.New("it is not the certificate of a CA")
	}
	if !a.key.PublicKey.Equal(a.ca.PublicKey) {
		return errors.New("the CA's key does not belong to the CA's certificate")
	}
	return nil
}

// Follows reports whether this node already complies with the terms.
func (id *Identity) Follows(t Terms) bool {
	next, err := id.following(t)
	return err == nil && next == nil
}

// Follow makes this node sign with the CA that the terms name, and forget the CAs that are no longer trusted, including
// their keys. If the node lacks the signing CA's key, Follow changes nothing and returns ErrNoAuthority.
func (id *Identity) Follow(t Terms) error {
	id.renew.Lock()
	defer id.renew.Unlock()
	next, err := id.following(t)
	if err != nil || next == nil {
		return err
	}
	return id.changeTrust(next)
}

// following returns the CAs that this node trusts under the terms, or nil if they are unchanged.
func (id *Identity) following(t Terms) (*trusted, error) {
	now := id.trusts()
	if t.At < now.terms.At {
		return nil, nil
	}
	signs, ok := now.find(t.Signs)
	if !ok {
		return nil, ErrNoAuthority
	}
	list := []authority{signs}
	for _, a := range now.list {
		// Keep the CA of the certificate that this node presents until the certificate is replaced, so that the node's
		// files stay consistent.
		if a.name != signs.name && (slices.Contains(t.Trusted, a.name) || id.shown().cert.CheckSignatureFrom(a.ca) == nil) {
			list = append(list, a)
		}
	}
	same := func(a, b authority) bool { return a.name == b.name }
	if slices.EqualFunc(list, now.list, same) && slices.Equal(t.MemberCerts, now.terms.MemberCerts) && slices.EqualFunc(t.CrossSignedChain, now.terms.CrossSignedChain, bytes.Equal) {
		return nil, nil
	}
	return newTrusted(list, Terms{At: t.At, MemberCerts: t.MemberCerts, CrossSignedChain: t.CrossSignedChain}, now.turn+1), nil
}

// changeTrust stores the new trust and then applies it.
func (id *Identity) changeTrust(t *trusted) error {
	var err error
	if t.text, err = t.encode(); err != nil {
		return err
	}
	if id.dir != "" {
		if err := durable.Write(filepath.Join(id.dir, fileTrust), t.text, 0o600); err != nil {
			return fmt.Errorf("store the CAs that node %s trusts: %w", id.Node, err)
		}
	}
	id.trust.Store(t)
	return nil
}

const pemTerms = "HOLDFAST TERMS"

// encode returns the file's text: certificate and key of each CA, the one that signs first, and the terms.
func (t *trusted) encode() ([]byte, error) {
	var b bytes.Buffer
	for _, a := range t.list {
		key, err := encodeKey(a.key)
		if err != nil {
			return nil, err
		}
		b.Write(encodeCert(a.ca))
		b.Write(key)
	}
	terms, err := json.Marshal(t.terms)
	if err != nil {
		return nil, fmt.Errorf("encode what is trusted: %w", err)
	}
	b.Write(pem.EncodeToMemory(&pem.Block{Type: pemTerms, Bytes: terms}))
	return b.Bytes(), nil
}

func decodeTrusted(text []byte, turn uint64) (*trusted, error) {
	var list []authority
	for rest := text; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return nil, errors.New("it is empty or damaged")
		}
		if block.Type == pemTerms {
			var terms Terms
			if err := json.Unmarshal(block.Bytes, &terms); err != nil || len(list) == 0 || len(bytes.TrimSpace(rest)) != 0 {
				return nil, errors.New("it is damaged")
			}
			t := newTrusted(list, terms, turn)
			t.text = text
			return t, nil
		}
		ca, err := x509.ParseCertificate(block.Bytes)
		if err != nil || block.Type != pemCert {
			return nil, errors.New("a CA's certificate is damaged")
		}
		if block, rest = pem.Decode(rest); block == nil {
			return nil, errors.New("the key of a CA is missing")
		}
		key, err := decodeKey(pem.EncodeToMemory(block))
		if err != nil {
			return nil, err
		}
		a := authority{nameOfCA(ca.Raw), ca, key}
		if err := a.check(); err != nil {
			return nil, err
		}
		list = append(list, a)
	}
}

// LookAgain reloads the mutable files, which another process on the node maintains: the trusted CAs, the presented
// certificate and the members' keys.
func (id *Identity) LookAgain() error {
	for _, f := range []struct {
		name string
		read func() error
	}{{fileTrust, id.loadTrust}, {fileShown, id.loadShown}, {fileKeys, id.loadKeys}} {
		if err := f.read(); err != nil {
			return fmt.Errorf("file %s: %w", f.name, err)
		}
	}
	return nil
}

func (id *Identity) loadTrust() error {
	path := filepath.Join(id.dir, fileTrust)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, err := readPrivate(path)
	if err != nil {
		return err
	}
	now := id.trusts()
	if bytes.Equal(text, now.text) {
		return nil
	}
	t, err := decodeTrusted(text, now.turn+1)
	if err != nil {
		return err
	}
	id.trust.Store(t)
	return nil
}

// FollowNode makes an identity created by As trust the same CAs as the node. It issues a new certificate if the signing
// CA or the node's key has changed, because the old one can no longer vouch for anyone.
func (id *Identity) FollowNode(node *Identity) error {
	id.renew.Lock()
	defer id.renew.Unlock()
	before := id.signer().name
	id.trust.Store(node.trusts())
	id.ring.Store(node.ring.Load())
	if id.signer().name == before && node.shown().vouchesFor(id.shown().cert) {
		return nil
	}
	key, err := newKey()
	if err != nil {
		return err
	}
	cert, err := node.signSince(&key.PublicKey, id.Node, id.Number()+1, outsideLog)
	if err != nil {
		return err
	}
	id.current.Store(&pair{cert, key})
	return nil
}
