package rescue

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
)

// bootFiles are the files that a network boot takes from the store. A fourth file holds their signature.
var bootFiles = []string{"json", "kernel", "initrd"}

const bootSignature = "signature"

// A bootStatement is the data that is signed.
type bootStatement struct {
	Node  string            `json:"node"`
	Files map[string]string `json:"files"` // SHA-256 digests
}

func describeBootFiles(node, dir string) (bootStatement, error) {
	st := bootStatement{Node: node, Files: map[string]string{}}
	for _, name := range bootFiles {
		f, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			return st, err
		}
		sum := sha256.New()
		_, err = io.Copy(sum, f)
		if err := errors.Join(err, f.Close()); err != nil {
			return st, err
		}
		st.Files[name] = hex.EncodeToString(sum.Sum(nil))
	}
	return st, nil
}

// signBootFiles signs the files in dir, which this node has created, and stores the signature.
func signBootFiles(s stores.Store, key *seal.Key, node, dir string) error {
	st, err := describeBootFiles(node, dir)
	if err != nil {
		return err
	}
	text, err := json.Marshal(st)
	if err != nil {
		return err
	}
	signed, err := key.Sign(seal.OfRescue, text)
	if err == nil {
		_, err = s.PutRescue(archive.Rescue{Node: node, Kind: bootSignature}, func() io.Reader { return bytes.NewReader(signed) })
	}
	return err
}

// checkBootFiles refuses the private copies in dir unless the cluster has signed them, or they predate signing.
func checkBootFiles(s stores.Store, trust seal.Trust, node, dir string) error {
	var mark seal.Mark
	from, unread := s.OpenRescue(archive.Rescue{Node: node, Kind: bootSignature})
	if unread == nil {
		defer from.Close()
		signed, err := io.ReadAll(io.LimitReader(from, 1<<20))
		if err != nil {
			return err
		}
		have, err := describeBootFiles(node, dir)
		if err != nil {
			return err
		}
		var want bootStatement
		text, signer, err := seal.Verify(seal.OfRescue, signed)
		if mark.Signer = signer; err != nil || json.Unmarshal(text, &want) != nil || want.Node != node || !maps.Equal(want.Files, have.Files) {
			mark.Fault = "they are not what was signed"
		}
	}
	if v := trust.Judge(mark); v != seal.Verified && v != seal.Unsigned {
		return errors.Join(unread, fmt.Errorf("the kernel and RAM disk of node %s in the store are not used, because their signature is %s. "+
			"Somebody may have changed the store. Boot a copy of the rescue ISO that you trust", node, v))
	}
	return nil
}
