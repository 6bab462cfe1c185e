package nim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Types of the directories that diskless clients mount (IBM: resources for diskless and dataless clients).
const (
	TypeRoot       = "root"
	TypeSharedRoot = "shared_root"
	TypePaging     = "paging"
	TypeSharedHome = "shared_home"
)

var (
	// parentTypes hold a subdirectory for each client, with its name. Deallocation deletes it (IBM: using a root
	// resource, a paging resource, the dump resource).
	parentTypes = []string{TypeRoot, TypePaging, "dump", "home", "tmp"}
	// DisklessTypes adds the directories that clients share, and that outlive a deallocation.
	DisklessTypes = slices.Concat(parentTypes, []string{TypeSharedRoot, TypeSharedHome})
)

// Diskless reports whether the object is a diskless client.
func (o *Object) Diskless() bool { return o.Get("type") == TypeDiskless }

// directoryOf returns a client's own directory in a resource, or "" if it has none there.
func (o *Object) directoryOf(client string) string {
	if !slices.Contains(parentTypes, o.Get("type")) {
		return ""
	}
	return filepath.Join(o.Get("location"), client)
}

// prepareDirectory checks a new resource for diskless clients, like prepare.
func (m *Machine) prepareDirectory(ctx context.Context, r *NewResource) (made string, err error) {
	if (r.Type == TypeSharedRoot) != (r.Source != "") {
		return "", bad("a shared_root needs SOURCE=, the SPOT from which it is made. The other directories of diskless clients have no source")
	}
	if r.Source != "" {
		if _, err := m.usableResource(ctx, r.Source, TypeSPOT); err != nil {
			return "", err
		}
	}
	switch files, err := os.ReadDir(r.Location); {
	case errors.Is(err, fs.ErrNotExist):
		return r.Location, nil
	case err != nil || len(files) > 0 && r.Type != TypeSharedHome:
		return "", bad("LOCATION=%s is not an empty directory. Choose a new one, because NIM makes and deletes files there", r.Location)
	}
	return "", nil
}

// An Initialisation names the resources from which a diskless client runs. SPOT, Root and Paging are required (IBM:
// dkls_init).
type Initialisation struct {
	Client, SPOT, Paging  string
	Root, Home            string // private or shared
	Tmp, Dump, ResolvConf string
	PagingSize            string // in megabytes; NIM's default if empty
}

// Initialise fills a diskless client's directories, and lets it boot from the network. After an error the client has
// no resources, unless it had some before.
func (m *Machine) Initialise(ctx context.Context, i Initialisation) error {
	attrs, err := m.initialisation(ctx, i)
	if err != nil {
		return err
	}
	err = m.operate(ctx, slices.Concat([]string{"-o", "dkls_init"}, words(attrs), []string{i.Client})...)
	if t, ok := errors.AsType[*Trouble](err); ok && t.busy() { // the client belongs to another operation
		return err
	}
	if err == nil {
		var has []Object
		if has, err = m.allocated(ctx, i.Client); err == nil && len(lacking(has)) > 0 {
			err = fmt.Errorf("nim reported success, but %s has no %s. Read /var/adm/ras/nim.log", i.Client, lacking(has)[0])
		}
	}
	if err == nil {
		return nil
	}
	end, cancel := cleanup(ctx)
	defer cancel()
	if left := m.deallocate(end, i.Client); left != nil { // deletes only what this operation has made
		return errors.Join(err, fmt.Errorf("%s is half initialised. Run clmgr clear nim_client %[1]s: %w", i.Client, left))
	}
	return err
}

// initialisation checks everything and builds the attributes. It makes sure that the client has no files yet, because
// undoing a failed operation would delete them.
func (m *Machine) initialisation(ctx context.Context, i Initialisation) ([]Attr, error) {
	c, err := m.Client(ctx, i.Client)
	if err != nil {
		return nil, err
	}
	if !c.Diskless() {
		return nil, bad("%s has disks, so install it with IMAGE= or LPP_SOURCE=. ROOT= is for a client that was added with TYPE=diskless", c.Name)
	}
	if err := m.uninitialised(ctx, c.Name); err != nil {
		return nil, err
	}
	if err := idle(c); err != nil {
		return nil, err
	}
	attrs := []Attr{{"size", i.PagingSize}}
	for _, want := range [][]string{ // a name, and the types that it may have
		{i.SPOT, TypeSPOT}, {i.Root, TypeRoot, TypeSharedRoot}, {i.Paging, TypePaging},
		{i.Home, "home", TypeSharedHome}, {i.Tmp, "tmp"}, {i.Dump, "dump"}, {i.ResolvConf, "resolv_conf"},
	} {
		if want[0] == "" {
			continue
		}
		r, err := m.usableResource(ctx, want[0], want[1:]...)
		if err != nil {
			return nil, err
		}
		if dir := r.directoryOf(c.Name); dir != "" {
			if r.Get("server") != "master" {
				return nil, bad("%s is on %s, where clmgr cannot look for older files of %s. Use a resource on the master", r.Name, r.Get("server"), c.Name)
			}
			if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
				return nil, bad("%s exists already, and NIM would overwrite or delete it. Move it away first", dir)
			}
		}
		attrs = append(attrs, Attr{r.Get("type"), r.Name})
	}
	return attrs, nil
}

// uninitialised refuses a diskless client that has resources. Its state would not tell, because a reset keeps them.
func (m *Machine) uninitialised(ctx context.Context, client string) error {
	has, err := m.allocated(ctx, client)
	if err == nil && len(has) > 0 {
		err = because(ErrInUse, "the diskless client %s is initialised, and its files are on the master. To give them up, "+
			"save what you need, and run clmgr clear nim_client %[1]s", client)
	}
	return err
}

// lacking returns the types that a diskless client needs, and that are not among its resources.
func lacking(has []Object) []string {
	return slices.DeleteFunc([]string{TypeSPOT, TypeRoot, TypePaging}, func(need string) bool {
		return slices.ContainsFunc(has, func(r Object) bool { return strings.TrimPrefix(r.Get("type"), "shared_") == need })
	})
}

// A Loss is what the reset of a diskless client costs.
type Loss struct {
	Directories []string // that NIM deletes
	Running     bool     // the client runs from them
}

// Uninitialise resets a diskless client and frees its resources. If that deletes files, agree is called first.
func (m *Machine) Uninitialise(ctx context.Context, client string, agree func(Loss) error) error {
	directories := func() (out []string, err error) {
		has, err := m.allocated(ctx, client)
		for _, r := range has {
			if dir := r.directoryOf(client); dir != "" {
				out = append(out, r.Get("server")+":"+dir)
			}
		}
		return out, err
	}
	doomed, err := directories()
	if err != nil {
		return err
	}
	if len(doomed) > 0 {
		_ = m.ping(ctx, client) // if NIM refuses, the last state that it knows must do
		c, err := m.Client(ctx, client)
		if err != nil {
			return err
		}
		if err := agree(Loss{doomed, c.running()}); err != nil {
			return err
		}
		if now, err := directories(); err != nil || !slices.Equal(now, doomed) {
			return errors.Join(err, fmt.Errorf("the directories of %s may have changed meanwhile, so nothing was done. Try again", client))
		}
	}
	return m.deallocate(ctx, client)
}

// ping lets NIM find out whether a client runs (IBM: check). It does not wait for another operation.
func (m *Machine) ping(ctx context.Context, client string) error {
	_, err := m.query(ctx, "nim", "-o", "check", client)
	return err
}
