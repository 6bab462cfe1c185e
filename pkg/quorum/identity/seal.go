package identity

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
)

// MemberCert returns this node's member certificate, which other members use to seal secrets for it and to verify its
// signatures. The caller must not modify it.
func (id *Identity) MemberCert() []byte { return id.cert.Raw }

// Sign signs a message as this node. Use a distinct message prefix for each purpose.
func (id *Identity) Sign(message []byte) ([]byte, error) {
	sum := sha256.Sum256(message)
	return ecdsa.SignASN1(rand.Reader, id.key, sum[:])
}

// Verify checks that card is the member certificate of the named node of this cluster, and that the signature matches
// it.
func (id *Identity) Verify(node string, memberCert, message, signature []byte) error {
	key, name, err := id.readMemberCert(memberCert)
	if err != nil {
		return err
	}
	if name != node {
		return fmt.Errorf("the certificate names node %s, not %.70s", name, node)
	}
	sum := sha256.Sum256(message)
	if !ecdsa.VerifyASN1(key, sum[:], signature) {
		return fmt.Errorf("node %s did not make the signature", node)
	}
	return nil
}

// readMemberCert checks a member certificate against the cluster's CA.
func (id *Identity) readMemberCert(memberCert []byte) (*ecdsa.PublicKey, string, error) {
	cert, err := x509.ParseCertificate(memberCert)
	if err != nil {
		return nil, "", fmt.Errorf("read the certificate: %w", err)
	}
	node, err := id.verify(cert, x509.ExtKeyUsageServerAuth)
	if errors.Is(err, ErrOtherCA) && slices.Contains(id.trusts().terms.MemberCerts, nameOfCA(memberCert)) {
		_, node, err = nameOf(cert) // the log lists it by its digest, so it does not matter who signed it
	}
	if err != nil {
		return nil, "", err
	}
	key, ok := cert.PublicKey.(*ecdsa.PublicKey)
	if !ok {
		return nil, "", errors.New("the certificate's key does not have the type that members use")
	}
	return key, node, nil
}

// sealWords separates the keys derived here from any others derived from the same node keys.
const sealWords = "holdfast sealed secret"

// pointSize is the size of an uncompressed P-256 point.
const pointSize = 65

// sealer derives the cipher from the secret that the two sides share. The key is used only once, so the nonce is all
// zeros.
func sealer(shared, ephemeral, recipient []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, shared, slices.Concat(ephemeral, recipient), sealWords, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// Seal encrypts a short secret so that only the owner of the member certificate can open it. It uses a new P-256 key,
// ECDH with the certificate's key, HKDF-SHA256 and AES-256-GCM. It does not authenticate the sender.
func (id *Identity) Seal(memberCert, secret []byte) ([]byte, error) {
	public, _, err := id.readMemberCert(memberCert)
	if err != nil {
		return nil, err
	}
	to, err := public.ECDH()
	if err != nil {
		return nil, fmt.Errorf("the certificate's key: %w", err)
	}
	ephemeral, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	shared, err := ephemeral.ECDH(to)
	if err != nil {
		return nil, fmt.Errorf("agree on a key: %w", err)
	}
	point := ephemeral.PublicKey().Bytes()
	aead, err := sealer(shared, point, to.Bytes())
	if err != nil {
		return nil, err
	}
	return aead.Seal(point, make([]byte, aead.NonceSize()), secret, nil), nil
}

// Open decrypts a secret that was sealed for this node.
func (id *Identity) Open(sealed []byte) ([]byte, error) {
	if len(sealed) < pointSize {
		return nil, errors.New("the sealed secret is too short")
	}
	from, err := ecdh.P256().NewPublicKey(sealed[:pointSize])
	if err != nil {
		return nil, fmt.Errorf("the sealed secret: %w", err)
	}
	own, err := id.key.ECDH()
	if err != nil {
		return nil, fmt.Errorf("this node's key: %w", err)
	}
	shared, err := own.ECDH(from)
	if err != nil {
		return nil, fmt.Errorf("agree on a key: %w", err)
	}
	aead, err := sealer(shared, sealed[:pointSize], own.PublicKey().Bytes())
	if err != nil {
		return nil, err
	}
	secret, err := aead.Open(nil, make([]byte, aead.NonceSize()), sealed[pointSize:], nil)
	if err != nil {
		return nil, errors.New("the sealed secret is not for this node, or was changed")
	}
	return secret, nil
}
