package identity

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"strings"
	"time"
)

// scheme is the URI scheme in a node's certificate.
const scheme = "holdfast"

// webName appears in every node's certificate. Programs such as Prometheus check only a host name. Together with the
// cluster's CA, this name proves that a node of this cluster is answering.
const webName = "holdfast"

// Certificates are valid at any time that a clock may show, even a clock without a battery, so that no cluster stops
// because of a date. RFC 5280 defines the end of 9999 as "no expiration".
var (
	notBefore = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	notAfter  = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

func newKey() (*ecdsa.PrivateKey, error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	return k, nil
}

// serial draws a certificate's number: 127 random bits.
func serial() *big.Int {
	var b [16]byte
	rand.Read(b[:])
	b[0] &= 0x7f
	return new(big.Int).SetBytes(b[:])
}

func newCA(clusterName, uuid string) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	t := &x509.Certificate{
		SerialNumber:          serial(),
		Subject:               pkix.Name{Organization: []string{"Holdfast cluster " + clusterName}, CommonName: uuid},
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
	der, err := x509.CreateCertificate(rand.Reader, t, t, &key.PublicKey, key)
	if err != nil {
		return nil, nil, fmt.Errorf("make the cluster's CA: %w", err)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, nil, fmt.Errorf("make the cluster's CA: %w", err)
	}
	return c, key, nil
}

// sign issues a certificate that identifies the key's holder as the named node of this cluster. Of two certificates
// with the same name, the one with the higher number is newer (see Number).
func (id *Identity) sign(pub *ecdsa.PublicKey, node string, number uint64) (*x509.Certificate, error) {
	return id.signSince(pub, node, number, int64(min(number, outsideLog)))
}

// signSince is like sign, but this node vouches for the key under a separate number, since.
func (id *Identity) signSince(pub *ecdsa.PublicKey, node string, number uint64, since int64) (*x509.Certificate, error) {
	vouchers, err := id.shown().vouch(id.ClusterUUID, id.Node, node, since, pub)
	if err != nil {
		return nil, err
	}
	t := &x509.Certificate{
		ExtraExtensions:       vouchers,
		SerialNumber:          serial(),
		Subject:               subject(node, number),
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
		URIs:                  []*url.URL{{Scheme: scheme, Host: id.ClusterUUID, Path: "/" + node}},
		DNSNames:              []string{webName},
	}
	by := id.signer()
	der, err := x509.CreateCertificate(rand.Reader, t, by.ca, pub, by.key)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of node %s: %w", node, err)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of node %s: %w", node, err)
	}
	return c, nil
}

// As creates an identity with which a process on this node acts as a member that is not a node: the repository voter.
// It has its own key, which is never stored. Any holder of the CA's key, and so every member, can do this.
func (id *Identity) As(name, raftID string) (*Identity, error) {
	if err := CheckName("member", name); err != nil {
		return nil, err
	}
	other := id.clone()
	other.Node, other.RaftID = name, raftID
	var err error
	if other.key, err = newKey(); err != nil {
		return nil, err
	}
	if other.cert, err = id.signSince(&other.key.PublicKey, name, 0, outsideLog); err != nil {
		return nil, err
	}
	return other, nil
}

// clone returns an unstored copy of the identity as it was created.
func (id *Identity) clone() *Identity {
	c := &Identity{ClusterName: id.ClusterName, ClusterUUID: id.ClusterUUID, Node: id.Node, RaftID: id.RaftID, gossipKey: id.gossipKey,
		ca: id.ca, caKey: id.caKey, cert: id.cert, key: id.key, roots: id.roots}
	c.trust.Store(id.trust.Load())
	c.ring.Store(id.ring.Load())
	return c
}

// SignCSR issues a certificate (DER) for the key in a certificate request (DER). Only the key is taken from the
// request, whose signature proves possession; the name comes from the caller, which has checked the token. listed is
// the log entry that lists the key. This node's voucher counts only on members whose log is older than that.
func (id *Identity) SignCSR(csr []byte, node string, number, listed uint64) ([]byte, error) {
	if err := CheckName("node", node); err != nil {
		return nil, err
	}
	r, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		return nil, fmt.Errorf("read the certificate request of node %s: %w", node, err)
	}
	if err := r.CheckSignature(); err != nil {
		return nil, fmt.Errorf("check the certificate request of node %s: %w", node, err)
	}
	pub, err := requestKey(r)
	if err != nil {
		return nil, fmt.Errorf("check the certificate request of node %s: %w", node, err)
	}
	c, err := id.signSince(pub, node, number, int64(min(listed, outsideLog)))
	if err != nil {
		return nil, err
	}
	return c.Raw, nil
}

// requestKey returns the key in a certificate request, which is of the one kind that we use.
func requestKey(r *x509.CertificateRequest) (*ecdsa.PublicKey, error) {
	pub, ok := r.PublicKey.(*ecdsa.PublicKey)
	if !ok || pub.Curve != elliptic.P256() {
		return nil, errors.New("its key is not ECDSA P-256")
	}
	return pub, nil
}

// verify checks that this cluster's CA signed a certificate for the given use, and returns the node that it names.
func (id *Identity) verify(c *x509.Certificate, use x509.ExtKeyUsage) (node string, err error) {
	if err := verifyChain(c, id.trusts().roots, use); err != nil {
		if uuid, _, bad := nameOf(c); errors.Is(err, errOtherCluster) && bad == nil && uuid == id.ClusterUUID {
			err = ErrOtherCA
		}
		return "", err
	}
	uuid, node, err := nameOf(c)
	if err != nil {
		return "", err
	}
	if uuid != id.ClusterUUID {
		return "", fmt.Errorf("it belongs to cluster %s, but this node belongs to %s (%s)", uuid, id.ClusterName, id.ClusterUUID)
	}
	return node, nil
}

// errOtherCluster indicates that a certificate was signed by a CA that this node does not trust.
var errOtherCluster = errors.New("it was signed by another CA: the peer belongs to another cluster")

func verifyChain(c *x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage) error {
	return verifyChainAt(c, roots, use, time.Now())
}

func verifyChainAt(c *x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage, at time.Time) error {
	_, err := c.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{use}, CurrentTime: at})
	var invalid x509.CertificateInvalidError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &x509.UnknownAuthorityError{}):
		return errOtherCluster
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Errorf("it is valid from %s to %s, and this machine's clock shows %s", c.NotBefore.Format(time.RFC3339),
			c.NotAfter.Format(time.RFC3339), at.UTC().Format(time.RFC3339))
	}
	return err
}

// nameOf extracts the cluster and the node from a certificate's URI. It does not verify the certificate.
func nameOf(c *x509.Certificate) (uuid, node string, err error) {
	if len(c.URIs) == 1 && c.URIs[0].Scheme == clientScheme {
		return "", "", ErrOtherKind
	}
	if len(c.URIs) != 1 || c.URIs[0].Scheme != scheme {
		return "", "", errors.New("it names no node of a cluster")
	}
	return uriOf(c, scheme)
}

// uriOf extracts the cluster and the name from the certificate's URI with the given scheme.
func uriOf(c *x509.Certificate, scheme string) (uuid, name string, err error) {
	if len(c.URIs) != 1 || c.URIs[0].Scheme != scheme {
		return "", "", fmt.Errorf("it has no name of the form %s://<cluster uuid>/<name>", scheme)
	}
	u := c.URIs[0]
	name, ok := strings.CutPrefix(u.Path, "/")
	if !ok || checkUUID(u.Host) != nil || CheckName("node", name) != nil || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return "", "", fmt.Errorf("its name %.120q has not the form %s://<cluster uuid>/<name>", u.String(), scheme)
	}
	return u.Host, name, nil
}
