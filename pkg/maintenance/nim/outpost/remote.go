package outpost

import (
	"context"
	"encoding/json"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
)

// Master returns the master behind the outpost. here holds the options for this machine's part of a verification.
func (l *Link) Master(here nim.Options) nim.Master { return &remote{l, here} }

type remote struct {
	link *Link
	here nim.Options
}

func ask[A any](ctx context.Context, r *remote, operation string, arguments any) (result A, err error) {
	raw, err := json.Marshal(arguments)
	if err == nil {
		raw, err = r.link.send(ctx, request{Operation: operation, Arguments: raw}, r.here.Tell)
	}
	if err == nil {
		err = json.Unmarshal(raw, &result)
	}
	return result, err
}

func (r *remote) do(ctx context.Context, operation string, arguments any) error {
	_, err := ask[struct{}](ctx, r, operation, arguments)
	return err
}

func (r *remote) object(ctx context.Context, operation string, arguments any) (*nim.Object, error) {
	o, err := ask[nim.Object](ctx, r, operation, arguments)
	return &o, err
}

func (r *remote) Verify(ctx context.Context) (api.VerifyReport, error) {
	all, err := r.Objects(ctx)
	if err != nil {
		return api.VerifyReport{}, err
	}
	report, err := ask[api.VerifyReport](ctx, r, "verify", nil)
	if err == nil {
		err = nim.New(r.here).VerifyWay(ctx, &report, r.link.Peer, all)
	}
	return report, err
}

func (r *remote) Objects(ctx context.Context, names ...string) ([]nim.Object, error) {
	return ask[[]nim.Object](ctx, r, "objects", names)
}

func (r *remote) Define(ctx context.Context, n nim.NewResource) (*nim.Object, error) {
	return r.object(ctx, "add_resource", n)
}

func (r *remote) Import(ctx context.Context, i nim.Import) (source, spot *nim.Object, err error) {
	made, err := ask[imported](ctx, r, "import", i)
	return &made.Source, &made.SPOT, err
}

func (r *remote) Modify(ctx context.Context, name string, c nim.Change) error {
	return r.do(ctx, "modify_resource", modification{name, c})
}

func (r *remote) Deletable(ctx context.Context, name string) (*nim.Object, error) {
	return r.object(ctx, "deletable", name)
}

func (r *remote) Delete(ctx context.Context, o *nim.Object, files bool) error {
	if files {
		return bad("the outpost never deletes images. Leave out FILES=yes, or run the command on the NIM master")
	}
	return r.do(ctx, "delete_resource", o.Name)
}

func (r *remote) Client(ctx context.Context, name string) (*nim.Object, error) {
	return r.object(ctx, "client", name)
}

func (r *remote) Addresses(ctx context.Context, c *nim.Object) (string, error) {
	return ask[string](ctx, r, "address", c.Name)
}

func (r *remote) AddClient(ctx context.Context, name, host, mac string) error {
	return r.do(ctx, "add_client", newClient{name, host, mac})
}

func (r *remote) DeleteClient(ctx context.Context, name string) error {
	return r.do(ctx, "delete_client", name)
}

func (r *remote) Install(ctx context.Context, i nim.Installation) (string, error) {
	return ask[string](ctx, r, "install", i)
}

func (r *remote) Update(ctx context.Context, u nim.Update) error { return r.do(ctx, "update", u) }

func (r *remote) Reset(ctx context.Context, name string) error { return r.do(ctx, "reset", name) }
