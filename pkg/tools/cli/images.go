package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Shared by the commands that read images.
var (
	storeAttrs = []grammar.Argument{
		{"STORE", "name|directory|url", "only this store. With a directory or URL, clmgr reads it itself, and needs no cluster"},
		{"KEY_FILE", "path", "the private key for SSH, if STORE is an sftp:// URL (default: the user's own)"},
		{"SIGNER", "fingerprint,...", "the image must be signed by one of these CAs (default: those that the cluster trusts)"}}
	imageAttrs = slices.Concat(storeAttrs, []grammar.Argument{
		{"IDENTITY", "path", "for an encrypted image: the file with the private key of age, on the node that reads the image"},
		{"UNSIGNED", "yes|no", "use the image although its signature is missing, or is not trusted (default no)"},
		grammar.TimeoutAttr})
	imageStore = grammar.Argument{"STORE", "name", "the store of the image, if several stores have an image of this name"}
	imageNode  = grammar.Argument{"NODE", "node", "on this node (default: the node that answers clmgr)"}
)

// imageCommands are the commands for the images that backups write.
func imageCommands() commands {
	reading := func(own ...grammar.Argument) []grammar.Argument { return slices.Concat(own, imageAttrs) }
	return commands{
		"query": {
			{Class: "image", Usage: "[JOB|IMAGE] [STORE=directory]", Names: grammar.NamesOptional, Run: queryImages,
				Attrs: storeAttrs, Doc: "the images of backups in all stores, as this node sees them"},
		},
		"modify": {
			{Class: "image", Usage: "IMAGE KEEP=yes|no | ACCEPT=yes", Names: grammar.NamesOne, Run: modifyImage,
				Doc: "keep an image, or accept its changes",
				Attrs: []grammar.Argument{{"KEEP", "yes|no", "yes: never delete this image automatically"},
					{"ACCEPT", "yes", "it is far smaller than earlier images, or most files have changed, and that is right. Older images may be deleted again"}, grammar.TimeoutAttr, imageStore}},
		},
		"delete": {
			{Class: "image", Usage: "IMAGE[,IMAGE]", Names: grammar.NamesList, Run: deleteImages, Attrs: []grammar.Argument{grammar.TimeoutAttr, imageStore},
				Doc: "delete images of backups from their store (asks, or needs -f)"},
		},
		"verify": {
			{Class: "image", Usage: "IMAGE [SIGNER=fingerprint]", Names: grammar.NamesOne, Run: verifyImage,
				Doc: "read an image, and check its signature and digests. This needs no room, and no private key", Attrs: reading(imageNode)},
		},
		"test": {
			{Class: "image", Usage: "IMAGE [TO=directory] [NODE=node]", Names: grammar.NamesOne, Run: testImage,
				Doc:   "restore an image into a new directory, compare all files with their owners, modes and attributes, and remove them again. The image is called proven then",
				Attrs: reading(grammar.Argument{"TO", "directory", "a directory with room for all files of the image (default /var/tmp)"}, imageNode)},
		},
		"view": {
			{Class: "image", Usage: "IMAGE [FILES=path,...]", Names: grammar.NamesOne, Run: viewImage, Doc: "list the files in an image",
				Attrs: reading(grammar.Argument{"FILES", "path,...", "only these files and directories, for example /etc/*.conf (default: all)"})},
		},
		"restore": {
			{Class: "image", Usage: "IMAGE TO=directory [FILES=path,...] [NODE=node] [OVERWRITE=yes]", Names: grammar.NamesOne, Run: restoreImage,
				Doc: "restore files of an image into a directory. Nothing is restored if the image is damaged, or if a file exists there already and you do not set OVERWRITE=yes. clmgr query image shows the names of images",
				Attrs: reading(grammar.Argument{"TO", "directory", "where to restore them, for example /tmp/old"},
					grammar.Argument{"FILES", "path,...", "only these files and directories, for example /etc/hosts (default: all)"},
					imageNode, grammar.Argument{"OVERWRITE", "yes|no", "replace files that exist (default no)"})},
		},
		"manage": {
			{Class: "store", Usage: "NAME [SIGNER=fingerprint,...]", Names: grammar.NamesOne, Run: adoptStore,
				Doc:   "take over the store of a cluster that is gone for good, so that backups can be written there (asks, or needs -f)",
				Attrs: []grammar.Argument{{"SIGNER", "fingerprint,...", "the CAs of the old cluster. Its images are checked against them from now on"}, grammar.TimeoutAttr}},
		},
	}
}

// goodImages rejects invalid image names.
func goodImages(t *grammar.Target) error {
	for _, name := range t.Names {
		parts := strings.Split(name, "/")
		if _, err := strconv.ParseUint(parts[len(parts)-1], 10, 64); err != nil || len(parts) != 3 {
			return exit.Fail(exit.NotFound, "%q is not the name of an image, such as conf/node1/9; clmgr query image shows the names", name)
		}
	}
	return nil
}

// takeStore reads the attributes that choose a store. here is nil unless clmgr reads the store directly.
func takeStore(ctx context.Context, s *session.Session, q *api.RestoreImage) (here *directStore, err error) {
	if v, given := s.Take("SIGNER"); given {
		if q.Signers = cluster.SplitList(v); len(q.Signers) == 0 { // an empty variable in a script must not disable the check
			return nil, exit.Fail(exit.Incorrect, "SIGNER= is empty; name a fingerprint, or leave it out")
		}
	}
	key, _ := s.Take("KEY_FILE")
	if q.Store, _ = s.Take("STORE"); strings.Contains(q.Store, "/") {
		return newDirectStore(ctx, s, q.Store, key), nil
	}
	if key != "" {
		return nil, exit.Fail(exit.Incorrect, "KEY_FILE= needs STORE=sftp://USER@HOST/PATH")
	}
	return nil, nil
}

// directPatience is how long a command that needs no cluster waits for what the cluster knows.
const directPatience = 3 * time.Second

// newDirectStore adds what the cluster knows, if a daemon answers, to a store that clmgr reads itself.
func newDirectStore(ctx context.Context, s *session.Session, where, key string) *directStore {
	ctx, cancel := context.WithTimeout(ctx, directPatience)
	defer cancel()
	store := &directStore{Where: where, Key: key}
	d, _, err := s.Definition(ctx)
	if err != nil {
		return store
	}
	for i := range d.Stores {
		store.Known = append(store.Known, d.Stores[i].Name+" ("+d.Stores[i].Where()+")")
	}
	store.Trusted, _ = s.Client.ImageSigners(ctx) // without them, the command warns of a signer that was not checked
	return store
}

// readImage completes a request from the command line and runs it.
func readImage(ctx context.Context, s *session.Session, t *grammar.Target, q api.RestoreImage) (out api.ImageRestored, err error) {
	if err := goodImages(t); err != nil {
		return out, err
	}
	ctx, cancel := patient(ctx, s)
	defer cancel()
	q.Image = t.Name()
	q.Node, _ = s.Take("NODE")
	q.Identity, _ = s.Take("IDENTITY")
	if !q.List && !q.Verify && !strings.HasPrefix(q.To, "/") {
		return out, exit.Fail(exit.Incorrect, "%s: TO=%s must be an absolute path", t.WhatOf(""), q.To)
	}
	if v, ok := s.Take("FILES"); ok {
		if q.Files, err = backup.SplitPaths(v); err != nil {
			return out, exit.Fail(exit.Incorrect, "FILES: %v", err)
		}
	}
	for name, flag := range map[string]*bool{"OVERWRITE": &q.Overwrite, "UNSIGNED": &q.Unsigned} {
		if v, ok := s.Take(name); ok {
			if *flag, err = cluster.ParseBool(v); err != nil {
				return out, exit.Fail(exit.Incorrect, "%s: %v", name, err)
			}
		}
	}
	here, err := takeStore(ctx, s, &q)
	switch {
	case err != nil:
	case q.Check() != nil:
		err = q.Check()
	case here == nil:
		out, err = s.Client.RestoreImage(ctx, q)
	case q.Node != "":
		err = exit.Fail(exit.Incorrect, "with STORE=%s, clmgr works on this machine; leave NODE= out", here.Where)
	default:
		out, err = here.Restore(ctx, q)
	}
	for _, w := range out.Warnings {
		s.Warn("%s", console.Printable(w))
	}
	return out, err
}

func verifyImage(ctx context.Context, s *session.Session, t *grammar.Target) error {
	out, err := readImage(ctx, s, t, api.RestoreImage{Verify: true})
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, out)
	}
	origin := "who made it is not verified"
	if out.Signature == api.SignatureVerified {
		origin = "it is signed by " + out.Signer
	}
	fmt.Fprintf(s.Out, "%s is whole, and %s\n", t.Name(), origin)
	return nil
}

func adoptStore(ctx context.Context, s *session.Session, t *grammar.Target) error {
	signers, _ := s.Take("SIGNER")
	if err := s.Sure("This cluster will write into the store "+t.Name()+", and delete old images there by KEEP. "+
		"The cluster that had it can only read it then.", t.WhatOf("")); err != nil {
		return err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	_, err := s.Client.ChangeImage(ctx, api.ChangeImage{Do: api.StoreAdopt, Store: t.Name(), Signers: strings.Join(cluster.SplitList(signers), ",")})
	return err
}

// listImages asks the daemon, or reads a store.
func listImages(ctx context.Context, s *session.Session, job string) (list api.ImageList, err error) {
	var q api.RestoreImage
	here, err := takeStore(ctx, s, &q)
	switch {
	case err != nil:
		return list, err
	case here != nil:
		return here.Images(ctx, job, q.Signers)
	case len(q.Signers) > 0:
		return list, exit.Fail(exit.Incorrect, "SIGNER= needs STORE= with a directory or URL. To check one image: clmgr verify image NAME SIGNER=...")
	}
	if err := requireStore(ctx, s, q.Store); err != nil {
		return list, err
	}
	if list, err = s.Client.Images(ctx, job); q.Store != "" {
		list.Images = slices.DeleteFunc(list.Images, func(i api.BackupImage) bool { return i.Store != q.Store })
	}
	return list, err
}

// requireStore refuses a name that the definition lacks, because an empty list would look like lost images.
func requireStore(ctx context.Context, s *session.Session, name string) error {
	if name == "" {
		return nil
	}
	d, _, err := s.Definition(ctx)
	if err != nil {
		return nil //nolint:nilerr // images can be listed without the definition
	}
	if names := d.StoreNames(); !slices.Contains(names, name) {
		return exit.Fail(exit.NotFound, "there is no store %q%s; there are: %s", name, cluster.DidYouMean(name, names),
			cmp.Or(strings.Join(names, ", "), "none"))
	}
	return nil
}

// signatureWords describes invalid or unverified signatures.
var signatureWords = map[string]string{
	api.SignatureUnsigned: "unsigned",
	api.SignatureForeign:  "signed by another cluster",
	api.SignatureMissing:  "refused: its signature is missing",
	api.SignatureUnknown:  "refused: its signer is not trusted",
	api.SignatureInvalid:  "refused: its signature does not fit",
}

func queryImages(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := patient(ctx, s) // a store that does not answer ends the list
	defer cancel()
	job, _, narrowed := strings.Cut(t.Name(), "/")
	list, err := listImages(ctx, s, job)
	if err != nil {
		return err
	}
	if narrowed { // JOB/OF, or the name of one image
		prefix := strings.TrimSuffix(t.Name(), "/") + "/"
		list.Images = slices.DeleteFunc(list.Images, func(i api.BackupImage) bool { return !strings.HasPrefix(i.Name+"/", prefix) })
	}
	if len(list.Images)+len(list.Silent) == 0 && job != "" {
		s.Warn("there is no image of %s. clmgr query image shows all images", t.Name())
	}
	for _, store := range slices.Sorted(maps.Keys(list.Silent)) {
		s.Warn("images of the store %s may be missing here: %s", store, list.Silent[store])
	}
	for _, store := range slices.Sorted(maps.Keys(list.Exposed)) {
		s.Warn("other users can write to the store %s, and delete its images: %s", store, list.Exposed[store])
	}
	switch {
	case s.Form == session.FormJSON:
		return console.WriteJSON(s.Out, list)
	case s.Form != session.FormText || len(s.Attrs) > 0:
		var records []session.Record
		for _, i := range list.Images {
			records = append(records, session.Record{{"NAME", i.Name}, {"STORE", i.Store}, {"STATE", i.State}, {"NODE", i.Node}, {"BEGUN", utcTime(&i.Begun)}, {"SIZE", strconv.FormatInt(i.Size, 10)},
				{"FILES", strconv.FormatInt(i.Files, 10)}, {"PATH", i.Path}, {"KEEPER", i.Keeper}, {"REASON", i.Reason},
				{"SIGNATURE", i.Signature}, {"SIGNER", i.Signer}, {"ENCRYPTED", strconv.FormatBool(i.Encrypted)}})
		}
		return s.PrintChosen("image", records)
	}
	if len(list.Images) == 0 {
		return nil
	}
	rows := [][]string{{"IMAGE", "OF (UTC)", "SIZE", "FILES", "STATE"}}
	firstStore, namesakes := map[string]string{}, map[string]bool{}
	for _, i := range list.Images {
		firstStore[i.Name] = cmp.Or(firstStore[i.Name], i.Store)
		namesakes[i.Name] = namesakes[i.Name] || firstStore[i.Name] != i.Store
	}
	for _, i := range list.Images {
		state := i.State
		if namesakes[i.Name] {
			state += ", in store " + i.Store
		}
		if i.Keeper != "" {
			state += ", on " + i.Keeper
		}
		if i.Sudden {
			state += "; IN DOUBT: " + cmp.Or(i.Doubt, "half of the files are gone or changed since the image before")
		}
		if i.Keep {
			state += "; kept"
		}
		if i.Reason != "" {
			state += ": " + i.Reason
		}
		if i.Encrypted {
			state += "; encrypted"
		}
		if words := signatureWords[i.Signature]; words != "" {
			state += "; " + words
		}
		row := []string{i.Name, utcTime(&i.Begun), byteSize(i.Size), strconv.FormatInt(i.Files, 10), console.Printable(state)}
		if i.Begun.IsZero() { // its record was not read
			row[1], row[3] = "-", "-"
		}
		rows = append(rows, row)
	}
	fmt.Fprint(s.Out, console.Columns(rows, s.Wrap))
	return nil
}

func modifyImage(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if err := goodImages(t); err != nil {
		return err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	store, _ := s.Take("STORE")
	var changes []string
	for _, a := range []struct{ name, yes, no string }{{"KEEP", api.ImageKeep, api.ImageUnkeep}, {"ACCEPT", api.ImageAccept, ""}} {
		v, given := s.Take(a.name)
		if !given {
			continue
		}
		yes, err := cluster.ParseBool(v)
		if err != nil || !yes && a.no == "" {
			return exit.Fail(exit.Incorrect, "%s: %s=%s is not possible; use %s=yes", t.WhatOf(""), a.name, v, a.name)
		}
		changes = append(changes, map[bool]string{true: a.yes, false: a.no}[yes])
	}
	if len(changes) == 0 {
		return exit.Fail(exit.Missing, "%s: use KEEP=yes, KEEP=no or ACCEPT=yes", t.WhatOf(""))
	}
	for _, do := range changes {
		if _, err := s.Client.ChangeImage(ctx, api.ChangeImage{Image: t.Name(), Do: do, Store: store}); err != nil {
			return err
		}
		if do == api.ImageAccept {
			s.Notice("the next backups may delete the images before %s, as KEEP allows. To keep one: clmgr modify image NAME KEEP=yes", t.Name())
		}
	}
	return nil
}

func deleteImages(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if err := goodImages(t); err != nil {
		return err
	}
	store, _ := s.Take("STORE")
	if err := s.Sure("This deletes "+strings.Join(t.Names, ", ")+" from the store.", t.WhatOf("")); err != nil {
		return err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	for _, name := range t.Names {
		if _, err := s.Client.ChangeImage(ctx, api.ChangeImage{Image: name, Do: api.ImageDelete, Store: store}); err != nil {
			return err
		}
	}
	return nil
}

// scratch is the default directory for test restores.
const scratch = "/var/tmp"

func testImage(ctx context.Context, s *session.Session, t *grammar.Target) error {
	q := api.RestoreImage{To: scratch, Test: true}
	if v, ok := s.Take("TO"); ok {
		q.To = v
	}
	out, err := readImage(ctx, s, t, q)
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, out)
	}
	fmt.Fprintf(s.Out, "%s is proven: %d files and directories (%s) were restored on node %s, compared and removed\n", t.Name(), out.Files, byteSize(out.Size), out.Node)
	return nil
}

func viewImage(ctx context.Context, s *session.Session, t *grammar.Target) error {
	out, err := readImage(ctx, s, t, api.RestoreImage{List: true})
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, out)
	}
	var rows [][]string
	for _, f := range out.Content {
		name := f.Name
		if f.Link != "" {
			name += " -> " + f.Link
		}
		rows = append(rows, []string{f.Kind, f.Mode, fmt.Sprintf("%d:%d", f.UID, f.GID), strconv.FormatInt(f.Size, 10), utcTime(&f.Modified), console.Printable(name)})
	}
	if len(rows) > 0 {
		fmt.Fprint(s.Out, console.Columns(append([][]string{{"KIND", "MODE", "OWNER", "SIZE", "MODIFIED (UTC)", "NAME"}}, rows...), s.Wrap))
	}
	switch {
	case out.More > 0:
		s.Warn("%d more files are not shown; choose some with FILES=", out.More)
	case len(rows) == 0:
		return exit.Fail(exit.NotFound, "%s: the image has no such file", t.WhatOf(""))
	}
	return nil
}

func restoreImage(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if err := goodImages(t); err != nil {
		return err
	}
	var q api.RestoreImage
	if q.To, _ = s.Take("TO"); q.To == "" {
		return exit.Fail(exit.Missing, "%s: TO= is missing; name a directory, for example TO=/tmp/old", t.WhatOf(""))
	}
	out, err := readImage(ctx, s, t, q)
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, out)
	}
	fmt.Fprintf(s.Out, "restored %d files and directories (%s) into %s on node %s\n", out.Files, byteSize(out.Size), console.Printable(q.To), out.Node)
	return nil
}
