package catalog

import (
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// This file translates between images and the API's types. The daemon uses it, and so does clmgr when it reads a
// store without a daemon.

// ImagesForAPI describes the images of the store with the given name and location.
func ImagesForAPI(images []Image, store, where string, trust func(Ref) seal.Trust) []api.BackupImage {
	out, reviews := []api.BackupImage{}, map[Subject]backup.Review{}
	for n := range images {
		i := &images[n]
		if _, done := reviews[i.Subject]; !done {
			reviews[i.Subject] = backup.Judge(Facts(images, i.Subject))
		}
		doubt := reviews[i.Subject].Doubt(i.Number)
		one := api.BackupImage{Name: i.String(), Store: store, State: string(i.State), Node: i.Node, Begun: i.Begun,
			Size: i.Sum.Size, Files: i.Sum.Files, Path: where + "/" + i.String(), Keeper: strings.Join(i.Keepers, ","),
			Keep: i.Keep, Changed: i.Sum.Report.Changed, Sudden: doubt != "", Doubt: doubt, Reason: i.Reason,
			Collapsed: reviews[i.Subject].Collapsed[i.Number] != "", Signer: i.Mark.Signer, Encrypted: i.Encrypted}
		if i.SHA256 != "" { // its record was read
			one.Signature = string(trust(i.Ref()).Judge(i.Mark))
		}
		out = append(out, one)
	}
	return out
}

// ParseSigners parses fingerprints as people type them.
func ParseSigners(typed []string) (out []string, err error) {
	for _, text := range typed {
		signer, err := seal.ParseFingerprint(text)
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "SIGNER: %v", err)
		}
		out = append(out, signer)
	}
	return out, nil
}

// RestoringOf converts a request to restore options. The request's signers replace the ones that are normally trusted.
func RestoringOf(q *api.RestoreImage, trust seal.Trust) (o Restoring, err error) {
	if trust.Anyway = q.Unsigned; len(q.Signers) > 0 {
		trust.Required = true
		trust.Signers, err = ParseSigners(q.Signers)
	}
	return Restoring{To: q.To, Only: q.Files, Overwrite: q.Overwrite, Identity: q.Identity, Trust: trust}, err
}

// RestoredForAPI builds the response to a restore request.
func RestoredForAPI(node string, v Viewed) api.ImageRestored {
	out := api.ImageRestored{Node: node, Files: v.Entries, Size: v.Size, More: v.More,
		Signature: string(v.Signature), Signer: v.Signer, Warnings: v.Warnings}
	for i := range v.Content {
		e := &v.Content[i]
		out.Content = append(out.Content, api.ImageFile{Name: "/" + strings.TrimPrefix(strings.TrimPrefix(e.Name, "."), "/"),
			Kind: string(e.Kind), Mode: fmt.Sprintf("%04o", e.Mode), UID: e.UID, GID: e.GID, Size: e.Size, Modified: e.Modified, Link: e.Link})
	}
	return out
}
