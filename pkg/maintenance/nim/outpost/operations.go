package outpost

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"path/filepath"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
)

// An operation validates its arguments, and then does its work.
type operation struct {
	run func(ctx context.Context, j judge, arguments []byte) (any, error)
	// Operations marked alone run one at a time, because one that fails removes anything with its name or location.
	alone bool
}

// operations lists everything that a peer can request.
var operations = map[string]operation{
	"hello":           {run: plain(func(context.Context, judge, struct{}) error { return nil })},
	"verify":          {run: typed(verify)},
	"objects":         {run: typed(objects)},
	"client":          {run: typed(client)},
	"address":         {run: typed(address)},
	"deletable":       {run: typed(deletable)},
	"add_resource":    {run: typed(addResource), alone: true},
	"import":          {run: typed(importMedia), alone: true},
	"modify_resource": {run: plain(modifyResource), alone: true},
	"delete_resource": {run: plain(deleteResource), alone: true},
	"add_client":      {run: plain(addClient), alone: true},
	"delete_client":   {run: plain(deleteClient)},
	"install":         {run: typed(install)},
	"update":          {run: plain(update)},
	"reset":           {run: plain(reset)},
}

// typed rejects unknown arguments, because ignoring one could do harm.
func typed[Q, A any](f func(context.Context, judge, Q) (A, error)) func(context.Context, judge, []byte) (any, error) {
	return func(ctx context.Context, j judge, arguments []byte) (any, error) {
		var q Q
		d := json.NewDecoder(bytes.NewReader(arguments))
		d.DisallowUnknownFields()
		if err := d.Decode(&q); err != nil {
			return nil, bad("the outpost cannot read the request: %v. %s", err, sameVersion)
		}
		return f(ctx, j, q)
	}
}

// plain is like typed, for an operation without a result.
func plain[Q any](f func(context.Context, judge, Q) error) func(context.Context, judge, []byte) (any, error) {
	return typed(func(ctx context.Context, j judge, q Q) (struct{}, error) { return struct{}{}, f(ctx, j, q) })
}

const sameVersion = "Install the same version of Holdfast on both machines"

// Arguments and results for which package nim has no type.
type (
	modification struct {
		Name   string
		Change nim.Change
	}
	newClient struct{ Name, Host, MAC string }
	imported  struct{ Source, SPOT nim.Object }
)

func verify(ctx context.Context, j judge, _ struct{}) (api.VerifyReport, error) {
	return j.master.Verify(ctx)
}

func objects(ctx context.Context, j judge, list []string) ([]nim.Object, error) {
	if err := names(list...); err != nil {
		return nil, err
	}
	return j.master.Objects(ctx, list...)
}

func client(ctx context.Context, j judge, name string) (*nim.Object, error) {
	if err := j.clients(name); err != nil {
		return nil, err
	}
	return j.master.Client(ctx, name)
}

func address(ctx context.Context, j judge, name string) (string, error) {
	c, err := client(ctx, j, name)
	if err != nil {
		return "", err
	}
	return j.master.Addresses(ctx, c)
}

func addResource(ctx context.Context, j judge, r nim.NewResource) (*nim.Object, error) {
	err := cmp.Or(j.changesResources(), names(r.Name, r.Type), notDiskless(r.Type), texts(r.Comments), j.files(r.Location))
	switch {
	case err != nil || r.Source == "":
	case r.Type != nim.TypeSource && r.Type != nim.TypeSPOT:
		err = bad("SOURCE= is only for an lpp_source or a SPOT")
	case filepath.IsAbs(r.Source):
		err = j.files(r.Source)
	default:
		err = j.resources(ctx, r.Source)
	}
	if err != nil {
		return nil, err
	}
	return j.master.Define(ctx, r)
}

func importMedia(ctx context.Context, j judge, i nim.Import) (imported, error) {
	i.Dir = cmp.Or(i.Dir, nim.DefaultDir)
	if len(i.Images) == 0 {
		return imported{}, bad("FROM= must name the ISO files of AIX")
	}
	if err := cmp.Or(j.changesResources(), names(i.Name), j.files(i.Images...),
		j.files(i.Dir, filepath.Join(i.Dir, "lpp_source", i.Name), filepath.Join(i.Dir, "spot"))); err != nil {
		return imported{}, err
	}
	source, spot, err := j.master.Import(ctx, i)
	if err != nil {
		return imported{}, err
	}
	return imported{*source, *spot}, nil
}

func modifyResource(ctx context.Context, j judge, m modification) error {
	c := m.Change
	if err := cmp.Or(j.changesResources(), texts(c.Filesets, *cmp.Or(c.Comments, new(string))),
		j.files(given(c.Add)...), j.resources(ctx, append(given(c.From), m.Name)...)); err != nil {
		return err
	}
	return j.master.Modify(ctx, m.Name, c)
}

func deletable(ctx context.Context, j judge, name string) (*nim.Object, error) {
	if err := cmp.Or(j.changesResources(), j.resources(ctx, name)); err != nil {
		return nil, err
	}
	return j.master.Deletable(ctx, name)
}

// deleteResource leaves the files, so that root on a node cannot delete the images on the master.
func deleteResource(ctx context.Context, j judge, name string) error {
	o, err := deletable(ctx, j, name)
	if err != nil {
		return err
	}
	return j.master.Delete(ctx, o, false)
}

// addClient checks the host too. Otherwise a peer could reach any machine under a name that it is allowed to use.
func addClient(ctx context.Context, j judge, c newClient) error {
	if err := cmp.Or(j.clients(c.Name, c.Host), names(given(c.MAC)...)); err != nil {
		return err
	}
	return j.master.AddClient(ctx, c.Name, c.Host, c.MAC)
}

func deleteClient(ctx context.Context, j judge, name string) error {
	if err := j.clients(name); err != nil {
		return err
	}
	return j.master.DeleteClient(ctx, name)
}

func install(ctx context.Context, j judge, i nim.Installation) (string, error) {
	if (i.Image == "") == (i.Source == "") {
		return "", bad("an installation needs either IMAGE= or LPP_SOURCE=")
	}
	used := given(i.Image, i.Source, i.SPOT)
	for _, a := range i.Configuration {
		if a.Name == nim.TypeImage || !slices.Contains(nim.FileTypes, a.Name) {
			return "", bad("%.80q is not a type of configuration. %s", a.Name, sameVersion)
		}
		used = append(used, a.Value)
	}
	if err := cmp.Or(j.clients(i.Client), names(given(i.Disk)...), j.resources(ctx, used...)); err != nil {
		return "", err
	}
	i.Shares = true // the outpost cannot see which machines share disks, and does not trust the peer
	return j.master.Install(ctx, i)
}

func update(ctx context.Context, j judge, u nim.Update) error {
	err := cmp.Or(j.clients(u.Client), names(given(u.Disk)...), texts(u.Filesets), j.resources(ctx, u.Source))
	if err != nil {
		return err
	}
	return j.master.Update(ctx, u)
}

func reset(ctx context.Context, j judge, name string) error {
	if err := j.clients(name); err != nil {
		return err
	}
	return j.master.Reset(ctx, name)
}
