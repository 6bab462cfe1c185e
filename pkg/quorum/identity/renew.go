package identity

import (
	"crypto/ecdsa"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// subject returns a name that holds the node and, unless it is 0, the certificate's number. The number goes in the
// name's "serial number" attribute, which older versions ignore. (The serial number of the certificate itself is
// random, as it should be.)
func subject(node string, number uint64) pkix.Name {
	s := pkix.Name{CommonName: node}
	if number != 0 {
		s.SerialNumber = strconv.FormatUint(number, 10)
	}
	return s
}

// Number returns a certificate's number. Of two certificates with the same name, the newer has the higher number. Those
// from older versions, and the founder's first, have 0. The result is meaningful only for a verified certificate.
func Number(c *x509.Certificate) uint64 {
	n, err := strconv.ParseUint(c.Subject.SerialNumber, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// Number returns the number of the certificate that this node presents.
func (id *Identity) Number() uint64 { return Number(id.shown().cert) }

// Renew generates a new key and a certificate with this number, stores both, and presents them from the next handshake
// on. The previous certificate works for as long as the other nodes accept it. Renew does nothing unless the number is
// higher. After an error or a crash at any point, the node has either certificate intact.
func (id *Identity) Renew(number uint64) error {
	id.renew.Lock()
	defer id.renew.Unlock()
	if number <= id.Number() {
		return nil
	}
	key, err := newKey()
	if err != nil {
		return err
	}
	cert, err := id.sign(&key.PublicKey, id.Node, number)
	if err != nil {
		return err
	}
	text, err := encodeKey(key)
	if err != nil {
		return err
	}
	if id.dir != "" {
		if err := durable.Write(filepath.Join(id.dir, fileShown), append(encodeCert(cert), text...), 0o600); err != nil {
			return fmt.Errorf("store the renewed certificate of node %s: %w", id.Node, err)
		}
	}
	id.current.Store(&pair{cert, key})
	return nil
}

// loadShown loads the renewed certificate, if there is one.
func (id *Identity) loadShown() error {
	path := filepath.Join(id.dir, fileShown)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, err := readPrivate(path)
	if err != nil {
		return err
	}
	first, rest := pem.Decode(text)
	if first == nil || first.Type != pemCert {
		return errors.New("it does not begin with a certificate: it is empty or damaged. Without the file the node shows the certificate that it " +
			"joined with, which the others refuse if it has used a newer one; then let it join again")
	}
	cert, err := x509.ParseCertificate(first.Bytes)
	if err != nil {
		return fmt.Errorf("parse the certificate: %w", err)
	}
	key, err := decodeKey(rest)
	if err != nil {
		return err
	}
	return id.takeShown(cert, key)
}

func (id *Identity) takeShown(cert *x509.Certificate, key *ecdsa.PrivateKey) error {
	if !key.PublicKey.Equal(cert.PublicKey) {
		return errors.New("the key does not belong to the certificate")
	}
	node, err := id.verify(cert, x509.ExtKeyUsageServerAuth)
	if err != nil {
		return err
	}
	if node != id.Node {
		return fmt.Errorf("the certificate names node %s, not %s", node, id.Node)
	}
	id.current.Store(&pair{cert, key})
	return nil
}

// GossipKeyNumber returns the gossip key with that number (GossipKeySize bytes), derived from the key of the named CA,
// or of the signing CA if ca is empty. Key 0 is the cluster's original key. All others derive from the CA's key, which
// only members hold. So the log need only list the valid numbers, no key is ever transmitted, and a returning node
// knows the newest key as soon as it has the log. This is no weaker than distributing a random key over the links,
// because any holder of the CA's key could pose as a member and ask for it.
func (id *Identity) GossipKeyNumber(number uint64, ca string) ([]byte, error) {
	if number == 0 {
		return id.GossipKey(), nil
	}
	by, ok := id.trusts().find(ca)
	if !ok {
		return nil, ErrNoAuthority
	}
	secret, err := by.key.Bytes()
	if err != nil {
		return nil, fmt.Errorf("read the CA's key: %w", err)
	}
	return hkdf.Key(sha256.New, secret, []byte(id.ClusterUUID), "holdfast gossip key "+strconv.FormatUint(number, 10), GossipKeySize)
}
