package rescue

import (
	"context"
	"encoding/json"
	"io"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
)

// send writes an image whose signature is valid. If the content differs from what was signed, it omits the end, so that
// rescue systems of older versions fail too. address is an orders.Send in JSON.
func send(ctx context.Context, address, image string, w io.Writer) error {
	var a orders.Send
	if err := worker.Decode(json.NewDecoder(strings.NewReader(address)), &a); err != nil {
		return err
	}
	ref, err := catalog.ParseRef(image)
	if err != nil {
		return err
	}
	s, err := stores.Open(ctx, a.Address)
	if err != nil {
		return err
	}
	defer s.Close()
	r, err := s.Read(ref)
	if err != nil {
		return err
	}
	defer r.Close()
	if _, err := a.Trust.Admit(r.Image.Mark); err != nil {
		return err
	}
	r.Guard()
	return stores.Send(w, r)
}
