// Package seal signs the data that goes into a store.
//
// A cluster signs with the key of its CA. A signature carries the CA's certificate, so anybody can verify it and
// identify the signer. Trust decides separately whether that signer is trusted.
package seal

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// A Key signs for a cluster.
type Key struct {
	Certificate []byte `json:"certificate"` // DER
	Private     []byte `json:"private"`     // PKCS #8
}

// Fingerprint identifies the signer by the SHA-256 digest of its certificate, in hexadecimal.
func (k *Key) Fingerprint() string { return fingerprint(k.Certificate) }

func fingerprint(certificate []byte) string {
	sum := sha256.Sum256(certificate)
	return hex.EncodeToString(sum[:])
}

// ParseFingerprint parses a fingerprint as Holdfast or openssl prints it.
func ParseFingerprint(text string) (string, error) {
	b, err := hex.DecodeString(strings.ReplaceAll(text, ":", ""))
	if err != nil || len(b) != sha256.Size {
		return "", errors.New("the fingerprint of a signer has 64 hexadecimal digits")
	}
	return hex.EncodeToString(b), nil
}

// A Purpose keeps a signature from being mistaken for a signature of something else, such as a certificate.
type Purpose string

// The kinds of signed data.
const (
	OfImage  Purpose = "holdfast image 1\n"
	OfRescue Purpose = "holdfast rescue file 1\n"
)

// An envelope is a statement with its signature, as it is stored.
type envelope struct {
	Statement   string `json:"statement"`
	Certificate []byte `json:"certificate"`
	Signature   []byte `json:"signature"` // ECDSA, of the SHA-256 digest of purpose and statement
}

// Sign returns the statement with its signature.
func (k *Key) Sign(purpose Purpose, statement []byte) ([]byte, error) {
	parsed, _ := x509.ParsePKCS8PrivateKey(k.Private)
	key, ok := parsed.(*ecdsa.PrivateKey)
	if !ok {
		return nil, errors.New("the cluster's key for signatures cannot be read")
	}
	e := envelope{Statement: string(statement), Certificate: k.Certificate}
	sum := sha256.Sum256([]byte(string(purpose) + e.Statement))
	var err error
	if e.Signature, err = ecdsa.SignASN1(rand.Reader, key, sum[:]); err != nil {
		return nil, err
	}
	data, err := json.MarshalIndent(e, "", "  ")
	return append(data, '\n'), err
}

// Verify checks the output of Sign. It ignores dates, because a backup must outlive any certificate.
func Verify(purpose Purpose, signed []byte) (statement []byte, signer string, err error) {
	var e envelope
	if err := json.Unmarshal(signed, &e); err != nil {
		return nil, "", fmt.Errorf("its signature cannot be read: %w", err)
	}
	certificate, err := x509.ParseCertificate(e.Certificate)
	if err != nil {
		return nil, "", fmt.Errorf("the certificate in its signature cannot be read: %w", err)
	}
	key, ok := certificate.PublicKey.(*ecdsa.PublicKey)
	sum := sha256.Sum256([]byte(string(purpose) + e.Statement))
	if !ok || !ecdsa.VerifyASN1(key, sum[:], e.Signature) {
		return nil, "", errors.New("its signature is wrong")
	}
	return []byte(e.Statement), fingerprint(e.Certificate), nil
}
