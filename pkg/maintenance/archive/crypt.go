package archive

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file encrypts and decrypts images in the age format.

// ErrKey means that an image cannot be decrypted because the right key is missing.
var ErrKey error = problem.ImageEncrypted

// encrypt encrypts into w in the age format, or passes the data through if there are no recipients. Close does not
// close w.
func encrypt(w io.Writer, recipients []string) (io.WriteCloser, error) {
	if len(recipients) == 0 {
		return plain{w}, nil
	}
	to, err := age.ParseRecipients(strings.NewReader(strings.Join(recipients, "\n"))) //nolint:staticcheck // stored definitions have X25519 keys
	if err != nil {
		return nil, errors.New("ENCRYPT has something that is not a public key of age")
	}
	return age.Encrypt(w, to...)
}

type plain struct{ io.Writer }

func (plain) Close() error { return nil }

// An Identity holds private age keys.
type Identity struct{ keys []age.Identity }

// maxIdentity is the maximum size of an identity file.
const maxIdentity = 1 << 20

// ReadIdentity reads a file written by age-keygen. Errors never include the name or the content, because either may be
// a key.
func ReadIdentity(path string) (*Identity, error) {
	if path == "" {
		return nil, fmt.Errorf("%w: name the file with its private key, with IDENTITY=FILE", ErrKey)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w, and the file in IDENTITY cannot be opened: %w", ErrKey, errors.Unwrap(err))
	}
	defer f.Close()
	keys, err := age.ParseIdentities(io.LimitReader(f, maxIdentity))
	if err != nil {
		return nil, fmt.Errorf("%w, and the file in IDENTITY is not a private key as age-keygen writes it. "+
			"If it has a passphrase, decrypt it first with age -d", ErrKey)
	}
	return &Identity{keys}, nil
}

// Decrypt reverses Encrypt. A nil identity passes the data through.
func (id *Identity) Decrypt(r io.Reader) (io.Reader, error) {
	if id == nil {
		return r, nil
	}
	text, err := age.Decrypt(r, id.keys...)
	if _, other := errors.AsType[*age.NoIdentityMatchError](err); other {
		return nil, fmt.Errorf("%w for another key than the one in IDENTITY", ErrKey)
	}
	return text, err
}
