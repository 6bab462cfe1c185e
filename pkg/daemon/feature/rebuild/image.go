package rebuild

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// ServeImage sends a node's image to its rescue system. Any member can serve it. clworker reads the store, because the
// read may hang.
func (r *Rebuilds) ServeImage(ctx context.Context, remote string, body []byte, w io.Writer) error {
	var q question
	if err := json.Unmarshal(body, &q); err != nil {
		return errors.New("the question of the rescue system is damaged")
	}
	now, err := r.mayFetch(q)
	if err != nil {
		return err
	}
	view, w := r.View(), whileAdmitted{r, q, w}
	var list api.ImageList
	if len(view.Definition.Stores) > 1 {
		if list, err = r.needs.Backups.Images(ctx, api.ImagesQuery{Image: now.Image}); err != nil {
			return err
		}
	}
	store, err := storeOf(view.Definition, now.Image, &list)
	if err != nil {
		return err
	}
	ref, err := catalog.ParseRef(now.Image)
	if err != nil {
		return err
	}
	var o orders.Send
	if o.Address, o.Trust, err = r.source(ctx, store, ref); err != nil {
		return err
	}
	o.Trust.Unverified = true // the rebuild was admitted with this image
	address, err := worker.Encode(o)
	if err != nil {
		return err
	}
	r.Log().Info("sending the image of a node to its rescue system", "node", q.Node, "image", now.Image, "remote", remote)
	err = worker.Stream(ctx, w, "rescue", "send", string(address), now.Image)
	if errors.Is(err, catalog.ErrDamaged) {
		_ = r.needs.Backups.Verify(r.Context(), now.Image) // marks the image and raises the alarm
	}
	return err
}

// trusted reports whether a node may be rebuilt from the image.
func trusted(i *api.BackupImage) bool {
	return !slices.Contains([]string{api.SignatureForeign, api.SignatureMissing, api.SignatureUnknown, api.SignatureInvalid}, i.Signature)
}

// better prefers a signed image to a newer one, because anyone with write access to the store can give an unsigned
// image any date.
func better(i, than *api.BackupImage) bool {
	if signed := i.Signature == api.SignatureVerified; signed != (than.Signature == api.SignatureVerified) {
		return signed
	}
	return i.Begun.After(than.Begun)
}

// requireSignature prevents anyone with write access to the store from replacing the admitted image with an unsigned
// one. The ledger does not yet list the images that a lost cluster signed.
func (r *Rebuilds) requireSignature(ctx context.Context, d *cluster.Definition, i *api.BackupImage) error {
	if ref, err := catalog.ParseRef(i.Name); err == nil && d.Store(i.Store) != nil {
		return r.needs.Backups.Made(ctx, d.Store(i.Store).Where(), ref, i.Signer)
	}
	return nil
}

// storeOf returns the store from which a rescue system gets an image: the job's store, or else the first that has it. A
// store that does not answer may have it, and is not passed over for another image of the same name.
func storeOf(d *cluster.Definition, image string, list *api.ImageList) (*cluster.Store, error) {
	ref, err := catalog.ParseRef(image)
	if err != nil {
		return nil, err
	}
	if len(d.Stores) == 1 {
		return &d.Stores[0], nil
	}
	var stores []*cluster.Store
	if j := d.Backup(ref.Job); j != nil && d.Store(j.Store) != nil {
		stores = append(stores, d.Store(j.Store))
	}
	for i := range d.Stores {
		stores = append(stores, &d.Stores[i])
	}
	for _, s := range stores {
		if list.Silent[s.Name] != "" || slices.ContainsFunc(list.Images, func(i api.BackupImage) bool { return i.Name == image && i.Store == s.Name }) {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no store has the image %s; clmgr query image shows the images", image)
}
