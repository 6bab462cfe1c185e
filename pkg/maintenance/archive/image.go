package archive

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
)

func incompleteDir(r catalog.Ref) string { return r.String() + incomplete }

// incomplete is the suffix of the directory's name until the image is valid.
const incomplete = ".incomplete"

// NoImage returns the error for an image that is not in a store.
func NoImage(r catalog.Ref, store string) error {
	return fmt.Errorf("%w %s in %s; clmgr query image shows the names", catalog.ErrNoImage, r, store)
}

const (
	listFile    = catalog.ListFile
	recordFile  = "image.json"
	digestFile  = "SHA256SUMS"
	restoreFile = "RESTORE.txt"
	lockName    = "lock"
)

// recordFormat is the newest format of image.json that this version knows. All versions ignore unknown keys. Only
// encrypted images have format 2, so that an older version leaves them alone and still reads all others.
const recordFormat = 2

// errLater means that an image is too new for this version to check.
var errLater = errors.New("a later version of Holdfast wrote " + recordFile)

type record struct {
	Version int `json:"version"`
	catalog.Image
}

func encodeImage(i catalog.Image) ([]byte, error) {
	r := record{1, i}
	if r.Mark = (seal.Mark{}); i.Encrypted {
		r.Version = recordFormat
	}
	b, err := json.MarshalIndent(r, "", "  ")
	return append(b, '\n'), err
}

func decodeImage(data []byte) (catalog.Image, error) {
	var r record
	if err := json.Unmarshal(data, &r); err != nil {
		return catalog.Image{}, fmt.Errorf("%s cannot be read: %w", recordFile, err)
	}
	if r.Version > recordFormat {
		return catalog.Image{}, errLater
	}
	return r.Image, checkFormat(r.About)
}

// checkFormat rejects a format that would yield a path outside the image's directory.
func checkFormat(a catalog.About) error {
	if strings.ContainsAny(a.Format, "/\x00\n") {
		return fmt.Errorf("%q cannot be the format of an image", a.Format)
	}
	return nil
}

// howToRestore returns instructions for someone who has only the image's directory.
func howToRestore(i catalog.Image) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: a backup of %s, read on %s at %s.\n\nCheck the files:\n  sha256sum -c %s\n\n", i.Ref(), i.Of, i.Node, i.Begun.UTC().Format(time.RFC3339), digestFile)
	file, list, decrypt := i.File(), "gzip -dc "+listFile, ""
	if i.Encrypted {
		b.WriteString("The image and its list are encrypted. KEY is the file with the private key.\n\n")
		file, decrypt = "-", "age --decrypt --identity KEY "+i.File()+" | "
		list = "age --decrypt --identity KEY " + i.ListName() + " | gzip -dc"
	}
	if i.Opaque {
		if file = strings.TrimSuffix(i.File(), ".age"); i.Encrypted {
			fmt.Fprintf(&b, "Decrypt it into a directory DIR:\n  age --decrypt --identity KEY --output DIR/%s %s\n\n", file, i.File())
		}
		fmt.Fprintf(&b, "%s is what the source wrote. Restore it with the source's own program", file)
		if i.Compression != catalog.Plain {
			fmt.Fprintf(&b, ", after %s -d", i.Compression)
		}
		b.WriteString(".\n")
		return b.String()
	}
	program := ""
	if i.Compression != catalog.Plain {
		program = "--" + string(i.Compression) + " "
	}
	fmt.Fprintf(&b, "Show the files:\n  %s | less\n\nRestore them with GNU tar, as root, into an empty directory DIR (they come from %s):\n", list, i.Root)
	fmt.Fprintf(&b, "  %star --extract %s--file=%s --directory=DIR %s\n", decrypt, program, file,
		strings.ReplaceAll(strings.Join(extractArgs, " "), "=*", "='*'"))
	b.WriteString("\nUse these options and no others: without --xattrs-include, or with --acls, tar leaves out ACLs and capabilities.\n")
	b.WriteString("Other programs, such as bsdtar, may restore no ACL, and give the group the rights of its mask.\n")
	return b.String()
}
