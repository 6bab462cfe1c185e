package archive

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// A store on a server behaves like a store in a local directory.
func TestStoreOverSSH(t *testing.T) {
	server, source, dir := startOpenSSH(t, 0, "", ""), t.TempDir(), filepath.Join(t.TempDir(), "export/backups")
	makeTree(t, source)
	where := server.url + dir
	if _, err := Open(t.Context(), where, "cluster1"); !errors.Is(err, catalog.ErrNoStore) {
		t.Fatal(err)
	}
	s, err := Create(t.Context(), where, "cluster1")
	must(t, err)
	for _, c := range []catalog.Compression{catalog.Plain, catalog.Zstd, catalog.Zstd} {
		_, err := s.Take(t.Context(), system, Files{Root: source}, Options{Compression: c})
		must(t, err)
	}
	to := filepath.Join(t.TempDir(), "new")
	_, err = Restore(t.Context(), s, catalog.Ref{Subject: system.Subject, Number: 2}, catalog.Restoring{Trust: unsigned, To: to})
	must(t, err)
	sameTrees(t, source, to)
	deleted, _, err := s.Prune(system.Subject, 1)
	if err != nil || !slices.Equal(deleted, []uint64{2}) {
		t.Errorf("deleted %d, %v", deleted, err)
	}
	must(t, s.Close())

	local, err := Open(t.Context(), dir, "cluster1")
	must(t, err)
	if _, err := local.Check(t.Context(), catalog.Ref{Subject: system.Subject, Number: 3}, Options{}); err != nil {
		t.Error(err)
	}
}

// A connection that drops midway fails the backup, and the partial image does not count.
func TestLostConnectionFailsBackup(t *testing.T) {
	server, dir := startOpenSSH(t, 0, "", ""), t.TempDir()
	s, err := Create(t.Context(), server.url+dir, "cluster1")
	must(t, err)
	_, err = s.Take(t.Context(), system, sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
		if _, err := io.CopyN(w, zeroReader{}, 5<<20); err != nil {
			return catalog.Report{}, err
		}
		server.signal(t, syscall.SIGKILL)
		_, err := io.CopyN(w, zeroReader{}, 50<<20)
		return catalog.Report{}, err
	}), Options{Opaque: true})
	if err == nil {
		t.Error("it succeeded")
	}
	s.Close()
	local, err := Open(t.Context(), dir, "cluster1")
	must(t, err)
	images, err := local.Images(system.Subject)
	if err != nil || len(images) != 1 || images[0].State != "incomplete" {
		t.Errorf("%v, %v", images, err)
	}
}

func TestInvalidStoreAddressesAreRejected(t *testing.T) {
	for where, want := range map[string]string{
		"nfs://me:secret@host/path": "use sftp://USER@HOST/PATH",
		"sftp://-oProxyCommand=x/":  "use sftp://USER@HOST/PATH",
		"sftp://host":               "use sftp://USER@HOST/PATH",
		"sftp://user:secret@host/x": "use a key instead",
	} {
		if _, err := Open(t.Context(), where, "cluster1"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", where, err)
		}
	}
}
