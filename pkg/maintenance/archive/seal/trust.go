package seal

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A Verdict is the result of checking an image's origin.
type Verdict string

// The verdicts, as shown to users.
const (
	Verified Verdict = "verified" // signed by a trusted signer
	Unsigned Verdict = "unsigned" // written before images were signed
	Foreign  Verdict = "foreign"  // signed by another cluster whose fingerprint has not been given
	Missing  Verdict = "missing"  // a signature is required, but there is none
	Unknown  Verdict = "unknown"  // a trusted signature is required, but the signer is another
	Invalid  Verdict = "invalid"  // the signature does not match the image
)

// ErrUntrusted means that an image was refused because of its signature.
var ErrUntrusted error = problem.ImageUntrusted

// Trust holds the information that a reader has independently of the store.
type Trust struct {
	Signers []string `json:"signers,omitempty"` // fingerprints
	// Required says that one of the signers must have signed the image.
	Required bool `json:"required,omitempty"`
	// Unverified admits an image whose maker is unknown, if nothing suggests a forgery. It is for reads whose result nobody uses,
	// or that were agreed to.
	Unverified bool `json:"unverified,omitempty"`
	// Strict says that no other signer is accepted, although the store may be another cluster's.
	Strict bool `json:"strict,omitempty"`
	// Anyway is the operator's confirmation that an image without a trusted signature may be used.
	Anyway bool `json:"anyway,omitempty"`
}

// A Mark is the evidence in a store of an image's origin.
type Mark struct {
	Signer string `json:"signer,omitempty"` // set if the signature matches the image
	Fault  string `json:"fault,omitempty"`  // why the signature does not match
	// Expected means that the store itself shows that the image was signed.
	Expected bool `json:"expected,omitempty"`
	// Inherited means that the store belongs, or once belonged, to a cluster other than the reader's.
	Inherited bool `json:"inherited,omitempty"`
}

// Judge returns the verdict for a mark.
func (t Trust) Judge(m Mark) Verdict {
	switch {
	case m.Fault != "":
		return Invalid
	case m.Signer == "" && (t.Required || m.Expected):
		return Missing
	case m.Signer == "":
		return Unsigned
	case slices.Contains(t.Signers, m.Signer):
		return Verified
	case t.Required || t.Strict || !m.Inherited:
		return Unknown
	}
	return Foreign
}

// Admit decides whether an image may be used. If so, warning describes anything that is unknown about it.
func (t Trust) Admit(m Mark) (warning string, err error) {
	var doubt string
	verdict := t.Judge(m)
	switch verdict {
	case Verified:
		return "", nil
	case Unsigned:
		doubt = "it is unsigned"
	case Foreign:
		doubt = "it is signed by " + m.Signer + ", which was not checked (SIGNER= takes the fingerprint that you have noted for its cluster)"
	case Invalid:
		return "", fmt.Errorf("%w: %s", ErrUntrusted, m.Fault)
	case Missing:
		doubt = "it should have a signature, and has none"
	case Unknown:
		doubt = "it is signed by " + m.Signer + ", which is not trusted"
	}
	if t.Anyway || t.Unverified && (verdict == Unsigned || verdict == Foreign) {
		return "the image was used although " + doubt, nil
	}
	return "", fmt.Errorf("%w: %s. Somebody may have changed the store. "+
		"If you trust the image all the same, restore it with UNSIGNED=yes", ErrUntrusted, doubt)
}
