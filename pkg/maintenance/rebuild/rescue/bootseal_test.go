package rescue

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

func TestNetworkBootUsesOnlySignedFiles(t *testing.T) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	id, err := identity.NewCluster(filepath.Join(t.TempDir(), "id"), "shop", "n1")
	must(err)
	ca, err := id.GiveCA("")
	must(err)
	key := &seal.Key{Certificate: ca.CA, Private: ca.Key}
	signed := seal.Trust{Signers: []string{id.SigningCA()}, Required: true}
	for _, c := range []struct {
		change, remove string
		trust          seal.Trust
		good           bool
	}{
		{trust: signed, good: true},
		{change: "kernel", trust: signed},
		{change: "initrd", trust: signed},
		{change: "json", trust: signed},
		{remove: bootSignature, trust: signed},
		{remove: bootSignature, good: true}, // written by an older version
		{trust: seal.Trust{Signers: []string{"another"}}},
	} {
		where, made := t.TempDir(), t.TempDir()
		s, err := archive.Create(t.Context(), where, "c")
		must(err)
		var iso isoTask
		iso.Record.Node = "n3"
		for _, name := range bootFiles {
			must(os.WriteFile(filepath.Join(made, name), []byte(name), 0o600))
			_, _, err := iso.keep(s, filepath.Join(made, name), name)
			must(err)
		}
		must(signBootFiles(s, key, "n3", made))
		if c.change != "" {
			must(os.WriteFile(where+"/rescue/n3."+c.change, []byte("other"), 0o600))
		}
		if c.remove != "" {
			must(os.Remove(where + "/rescue/n3." + c.remove))
		}
		o := bootTask{orders.Boot{Node: "n3", Store: where, Owner: "c", Trust: c.trust}}
		if err := o.fetch(t.Context(), t.TempDir()); (err == nil) != c.good {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
