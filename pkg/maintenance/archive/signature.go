package archive

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
)

// signatureFile is separate from the record, because older versions rewrite the record and drop the keys that they do
// not know.
const signatureFile = "signature.json"

// A statement is the data that the cluster signs: all the immutable parts of an image.
type statement struct {
	catalog.About
	Number      uint64              `json:"number"`
	Compression catalog.Compression `json:"compression"`
	Opaque      bool                `json:"opaque,omitempty"`
	Encrypted   bool                `json:"encrypted,omitempty"`
	Sum         catalog.Sum         `json:"sum"`
	Files       map[string]string   `json:"files"` // SHA-256 digests, by name
}

// SignWith makes the store sign new images. With nil they are unsigned.
func (s *Store) SignWith(key *seal.Key) { s.signer = key }

func digestOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// describe writes the small files of a new image.
func (s *Store) describe(dir string, i *catalog.Image) error {
	how := []byte(howToRestore(*i))
	sums := fmt.Appendf(nil, "%s  %s\n%s  %s\n%s  %s\n", i.SHA256, i.File(), i.ListSHA256, i.ListName(), digestOf(how), restoreFile)
	files := map[string][]byte{restoreFile: how, digestFile: sums}
	var err error
	if i.Signed = s.signer != nil; i.Signed {
		text, err := json.Marshal(statement{i.About, i.Number, i.Compression, i.Opaque, i.Encrypted, i.Sum, map[string]string{
			i.File(): i.SHA256, i.ListName(): i.ListSHA256, restoreFile: digestOf(how), digestFile: digestOf(sums)}})
		if err == nil {
			files[signatureFile], err = s.signer.Sign(seal.OfImage, text)
		}
		if err != nil {
			return fmt.Errorf("sign image %s: %w", i, err)
		}
		i.Mark.Signer = s.signer.Fingerprint()
	}
	if files[recordFile], err = encodeImage(*i); err != nil {
		return err
	}
	for name, data := range files {
		if err := s.at.write(dir+"/"+name, data); err != nil {
			return err
		}
	}
	return nil
}

// readSignature fills in the Mark of an image. If the signature matches, the signed values replace those in the record.
// An error means that the store could not be read.
func (s *Store) readSignature(i *catalog.Image) error {
	i.Mark = seal.Mark{Expected: i.Signed, Inherited: s.inherited()}
	data, err := s.at.read(i.String() + "/" + signatureFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var st statement
	text, signer, err := seal.Verify(seal.OfImage, data)
	if err == nil {
		err = json.Unmarshal(text, &st)
	}
	switch ref := (catalog.Ref{Subject: st.Subject, Number: st.Number}); {
	case err != nil:
		i.Mark.Fault = err.Error()
	case ref != i.Ref():
		i.Mark.Fault = "its signature is that of image " + ref.String()
	case !st.fits(i):
		i.Mark.Fault = recordFile + " was changed after the image was signed"
	default:
		i.About, i.Sum, i.Signed, i.Mark.Signer = st.About, st.Sum, true, signer
		i.ListSHA256, i.Digests = st.Files[i.ListName()], st.Files
	}
	return nil
}

// fits compares the keys that every version preserves in a record.
func (st *statement) fits(i *catalog.Image) bool {
	a, b := &st.Sum, &i.Sum
	return st.Run == i.Run && st.Node == i.Node && st.Begun.Equal(i.Begun) && st.Root == i.Root && st.Format == i.Format &&
		st.Compression == i.Compression && st.Opaque == i.Opaque && st.Encrypted == i.Encrypted && st.Files[i.File()] == i.SHA256 &&
		a.Entries == b.Entries && a.Files == b.Files && a.Length == b.Length && a.Size == b.Size && a.Checksum == b.Checksum &&
		a.List == b.List
}

// checkTexts verifies the signed files that people read and copy commands from.
func (s *Store) checkTexts(i *catalog.Image) error {
	if i.Mark.Fault != "" {
		return fmt.Errorf("%w: %s", catalog.ErrDamaged, i.Mark.Fault)
	}
	if i.Mark.Signer == "" {
		return nil
	}
	for _, name := range []string{restoreFile, digestFile} {
		data, err := s.at.read(i.String() + "/" + name)
		if err != nil {
			return lacking(err)
		}
		if digestOf(data) != i.Digests[name] {
			return fmt.Errorf("%w: %s was changed after the image was signed", catalog.ErrDamaged, name)
		}
	}
	return nil
}

// lacking reports a file that is missing from an image's directory as damage.
func lacking(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", catalog.ErrDamaged, err)
	}
	return err
}

// expectSignatures marks the images that follow a signed image of the same subject. That is the only evidence in the
// store of a lost cluster. A live cluster has better knowledge of which of its own images it signed.
func expectSignatures(images []catalog.Image) {
	signed := map[catalog.Subject]bool{}
	for n := range images {
		i := &images[n]
		signed[i.Subject] = signed[i.Subject] || i.Signed
		i.Mark.Expected = i.Mark.Expected || i.Mark.Inherited && signed[i.Subject]
	}
}
