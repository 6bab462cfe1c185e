package identity

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
)

// SignAsPeer is like Sign, but uses the certificate of this node's connections, which can be renewed and made void.
func (id *Identity) SignAsPeer(message []byte) (certificate, signature []byte, err error) {
	own, sum := id.shown(), sha256.Sum256(message)
	signature, err = ecdsa.SignASN1(rand.Reader, own.key, sum[:])
	return own.cert.Raw, signature, err
}

// VerifyPeerSignature checks the result of that node's SignAsPeer. The caller must check that the certificate is not
// void.
func (id *Identity) VerifyPeerSignature(node string, certificate, message, signature []byte) (*x509.Certificate, error) {
	c, err := x509.ParseCertificate(certificate)
	if err != nil {
		return nil, fmt.Errorf("read the certificate of node %s: %w", node, err)
	}
	name, err := id.verify(c, x509.ExtKeyUsageServerAuth)
	if err != nil {
		return nil, fmt.Errorf("check the certificate of node %s: %w", node, err)
	}
	if name != node || c.CheckSignature(x509.ECDSAWithSHA256, message, signature) != nil {
		return nil, fmt.Errorf("node %s did not make the signature", node)
	}
	return c, nil
}
