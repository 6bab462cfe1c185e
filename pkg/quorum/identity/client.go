package identity

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

// Clients are administrators' workstations and programs, not nodes. Their certificates differ from a node's in two
// ways, each enough to prevent confusion: the URI has its own scheme, and the certificate is valid for client
// authentication only (a node's is valid for both ends). The client listener rejects node certificates, and nothing
// else accepts client certificates.

// clientScheme is the URI scheme in a client's certificate: holdfast-client://<cluster uuid>/<name>.
const clientScheme = "holdfast-client"

var (
	// ErrOtherKind means that a certificate of this cluster was shown where another kind is asked for.
	ErrOtherKind = errors.New("the certificate belongs to this cluster but is of another kind: nodes cannot use a client's, and clients cannot use a node's")
	// ErrClientVoid means that a client's certificate is not, or no longer, one of those that the cluster has let in.
	ErrClientVoid = errors.New("the client's certificate is void, because it was deleted or has expired. Ask an administrator for a new one (clmgr add client)")
)

// A Client holds the contents of a client certificate.
type Client struct {
	Name    string
	Number  uint64
	Key     string // SHA-256 of the public key, in hexadecimal
	Subject string // of the certificate, for the record
}

// ReadClientRequest checks a client's certificate request (DER) and returns its key's digest.
func ReadClientRequest(csr []byte) (key string, err error) {
	pub, err := clientKey(csr)
	if err != nil {
		return "", err
	}
	return keyDigest(pub)
}

func clientKey(csr []byte) (*ecdsa.PublicKey, error) {
	r, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		return nil, fmt.Errorf("read the client's certificate request: %w", err)
	}
	if err := r.CheckSignature(); err != nil {
		return nil, fmt.Errorf("check the client's certificate request: %w", err)
	}
	return requestKey(r)
}

func keyDigest(pub any) (string, error) {
	der, err := x509.MarshalPKIXPublicKey(pub)
	if err != nil {
		return "", fmt.Errorf("encode the client's key: %w", err)
	}
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:]), nil
}

// SignClient issues a client certificate for the key in a certificate request (DER). Only the key is taken from the
// request. The role in the certificate is informational; the role in the log is authoritative.
func (id *Identity) SignClient(csr []byte, name, role string, number uint64, expires time.Time) (*x509.Certificate, error) {
	if err := CheckName("client", name); err != nil {
		return nil, err
	}
	pub, err := clientKey(csr)
	if err != nil {
		return nil, err
	}
	t := &x509.Certificate{
		SerialNumber: serial(),
		Subject: pkix.Name{Organization: []string{"Holdfast cluster " + id.ClusterName}, OrganizationalUnit: []string{role}, CommonName: name,
			SerialNumber: strconv.FormatUint(number, 10)},
		NotBefore:             notBefore,
		NotAfter:              expires.UTC().Truncate(time.Second),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
		URIs:                  []*url.URL{{Scheme: clientScheme, Host: id.ClusterUUID, Path: "/" + name}},
	}
	by := id.signer()
	der, err := x509.CreateCertificate(rand.Reader, t, by.ca, pub, by.key)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of client %s: %w", name, err)
	}
	return x509.ParseCertificate(der)
}

// EncodeCertificate returns a certificate as PEM.
func EncodeCertificate(c *x509.Certificate) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: pemCert, Bytes: c.Raw}))
}

// ClientDoorTLS returns the configuration of the client listener: TLS 1.3, with a client certificate of this cluster
// that good accepts. good is called at each handshake, possibly concurrently. The caller sets NextProtos.
//
// A certificate signed by a forgotten CA is admitted if good accepts it. Access depends on the client's key, which the
// handshake proves and the log lists; a CA's signature alone grants nothing. So clients keep working when the CA is
// replaced, and a stolen CA key cannot create clients.
func (id *Identity) ClientDoorTLS(good func(Client) error) *tls.Config {
	c := id.base()
	c.ClientAuth = tls.RequireAnyClientCert // verified below
	show := c.GetCertificate
	c.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, err := show(hello)
		if err == nil {
			// These let a client that knows only a replaced CA verify the current one.
			cert.Certificate = append(cert.Certificate, id.trusts().terms.CrossSignedChain...)
		}
		return cert, err
	}
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		client, err := id.verifyClient(cs)
		if errors.Is(err, errOtherCluster) {
			if known, bad := id.readClient(cs); bad == nil && good(known) == nil {
				return nil
			}
		}
		if err != nil {
			return fmt.Errorf("check the certificate of the connecting client: %w", err)
		}
		if err := good(client); err != nil {
			return fmt.Errorf("refuse client %s: %w", client.Name, err)
		}
		return nil
	}
	return c
}

func (id *Identity) verifyClient(cs tls.ConnectionState) (Client, error) {
	if len(cs.PeerCertificates) == 0 {
		return Client{}, errors.New("there is none")
	}
	cert := cs.PeerCertificates[0]
	// First check that the certificate is ours, at a time when it was valid. Only then is its expiry meaningful.
	if err := verifyChainAt(cert, id.trusts().roots, x509.ExtKeyUsageClientAuth, cert.NotAfter); err != nil {
		return Client{}, err
	}
	return id.readClient(cs)
}

// readClient returns the client that a certificate names, regardless of who signed it.
func (id *Identity) readClient(cs tls.ConnectionState) (Client, error) {
	cert := cs.PeerCertificates[0]
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != clientScheme {
		return Client{}, ErrOtherKind
	}
	client, err := ClientOf(cs)
	if err == nil && cert.URIs[0].Host != id.ClusterUUID {
		err = fmt.Errorf("it belongs to cluster %s, but this node belongs to %s (%s)", cert.URIs[0].Host, id.ClusterName, id.ClusterUUID)
	}
	if err == nil && time.Now().After(cert.NotAfter) {
		err = fmt.Errorf("client %s: %w", client.Name, ErrClientVoid)
	}
	return client, err
}

// ClientOf returns the client at the other end of a connection that was made under ClientDoorTLS, which has verified
// it.
func ClientOf(cs tls.ConnectionState) (Client, error) {
	if len(cs.PeerCertificates) == 0 {
		return Client{}, errors.New("there is no certificate")
	}
	cert := cs.PeerCertificates[0]
	_, name, err := uriOf(cert, clientScheme)
	if err != nil {
		return Client{}, err
	}
	key, err := keyDigest(cert.PublicKey)
	return Client{Name: name, Number: Number(cert), Key: key, Subject: cert.Subject.String()}, err
}
