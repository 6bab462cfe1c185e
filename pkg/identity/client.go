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

// Clients are not nodes: administrators' workstations, and programs. Their certificates are of another kind than a node's in two ways,
// each of which keeps the one from being taken for the other: the URI has a scheme of its own, and the certificate serves a client only
// (a node's serves both ends). A node's certificate opens nothing at the clients' door, and a client's opens nothing else.

// clientScheme is that of the URI in a client's certificate: holdfast-client://<cluster uuid>/<name>.
const clientScheme = "holdfast-client"

var (
	// ErrOtherKind says that a certificate of this cluster was shown where another kind is asked for.
	ErrOtherKind = errors.New("the certificate belongs to this cluster but is of another kind: nodes cannot use a client's, and clients cannot use a node's")
	// ErrClientVoid says that a client's certificate is not, or no longer, one of those that the cluster has let in.
	ErrClientVoid = errors.New("the client's certificate is void, because it was deleted or has expired. Ask an administrator for a new one (clmgr add client)")
)

// A Client is what a client's certificate says.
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

// SignClient makes a client's certificate for the key in a certificate request (DER). Only the key is taken from the request. The role is
// in the certificate for people to read; what counts is the log's.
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

// EncodeCertificate gives a certificate as PEM.
func EncodeCertificate(c *x509.Certificate) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: pemCert, Bytes: c.Raw}))
}

// ClientDoorTLS is the configuration of the door for clients: TLS 1.3, and a client's certificate of this cluster that passes the good
// function, which is called at each handshake by any goroutine. The caller sets NextProtos.
//
// A certificate that a forgotten CA has signed is let in if it passes. It is the client's key that counts, which the handshake proves and
// the log lists; a CA's signature opens nothing here by itself. So clients go on when the CA is replaced, and its thief makes none.
func (id *Identity) ClientDoorTLS(good func(Client) error) *tls.Config {
	c := id.base()
	c.ClientAuth = tls.RequireAnyClientCert // verified below
	show := c.GetCertificate
	c.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, err := show(hello)
		if err == nil {
			// A client may know only a CA that was replaced since: by these it finds out about the one in force.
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
	// First whether it is ours, at a time when it was good: that it has expired means something only then.
	if err := verifyChainAt(cert, id.trusts().roots, x509.ExtKeyUsageClientAuth, cert.NotAfter); err != nil {
		return Client{}, err
	}
	return id.readClient(cs)
}

// readClient reads whom a certificate names, whoever has signed it.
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

// ClientOf is the client at the other end of a connection that was made under ClientDoorTLS, which has verified it.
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
