package archive

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io/fs"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// newKey creates a signer whose certificate has expired.
func newKey(t testing.TB) *seal.Key {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return &seal.Key{Certificate: certificate, Private: private}
}

func newIdentity(t testing.TB) (file string, recipients []string) {
	id, err := age.GenerateX25519Identity() //nolint:staticcheck // as in stored definitions
	must(t, err)
	file = filepath.Join(t.TempDir(), "key")
	write(t, file, id.String()+"\n")
	return file, []string{id.Recipient().String()}
}

func signedStore(t testing.TB) (*Store, seal.Trust) {
	s, key := newStore(t), newKey(t)
	s.SignWith(key)
	return s, seal.Trust{Signers: []string{key.Fingerprint()}}
}

func editRecord(t testing.TB, dir string, change func(map[string]any)) {
	data, err := os.ReadFile(dir + "/" + recordFile)
	must(t, err)
	var keys map[string]any
	must(t, json.Unmarshal(data, &keys))
	change(keys)
	data, err = json.Marshal(keys)
	must(t, err, os.WriteFile(dir+"/"+recordFile, data, 0o600))
}

// asOlderVersion reduces a record to the keys that the last release without signatures keeps when it marks an image.
func asOlderVersion(keys map[string]any) {
	delete(keys, "signed")
	delete(keys, "list_sha256")
	delete(keys["sum"].(map[string]any), "bytes")
}

func flip(t testing.TB, name string) {
	data, err := os.ReadFile(name)
	must(t, err)
	data[len(data)/2] ^= 1
	must(t, os.WriteFile(name, data, 0o600))
}

// A change to any file of an image stops a restore before it has written anything, and marks the image.
func TestEveryImageFileIsSigned(t *testing.T) {
	key, recipients := newIdentity(t)
	for _, o := range []Options{{}, {Compression: catalog.Zstd, Recipients: recipients}} {
		sample := catalog.Image{Compression: o.Compression, Encrypted: o.Recipients != nil}
		changes := map[string]func(dir string){
			"the root": func(dir string) { editRecord(t, dir, func(k map[string]any) { k["root"] = "/etc" }) },
			"another list": func(dir string) {
				must(t, os.Rename(dir+"/../1/"+sample.ListName(), dir+"/"+sample.ListName()))
			},
			"an older image": func(dir string) {
				must(t, os.RemoveAll(dir), os.Rename(filepath.Dir(dir)+"/1", dir))
				editRecord(t, dir, func(k map[string]any) { k["number"] = 2 })
			},
			"no image": func(dir string) { must(t, os.Remove(dir+"/"+sample.File())) },
		}
		for _, name := range []string{sample.File(), sample.ListName(), restoreFile, digestFile, signatureFile} {
			changes[name] = func(dir string) { flip(t, dir+"/"+name) }
		}
		for what, change := range changes {
			s, trust := signedStore(t)
			for n := range 2 {
				_, err := s.Take(t.Context(), system, files(5+n), o)
				must(t, err)
			}
			ref, to, alarms := catalog.Ref{Subject: system.Subject, Number: 2}, t.TempDir(), 0
			change(s.at.path(ref.String()))
			write(t, to+"/file0", "mine")
			how := catalog.Restoring{To: to, Overwrite: true, Trust: trust, Identity: key, OnDamage: func(catalog.Image) { alarms++ }}
			_, err := Restore(t.Context(), s, ref, how)
			_, again := Restore(t.Context(), s, ref, how)
			left, _ := os.ReadDir(to)
			text, _ := os.ReadFile(to + "/file0")
			if i, _ := s.Image(ref); !errors.Is(err, catalog.ErrDamaged) || !errors.Is(again, ErrMarked) || i.State != backup.Damaged || alarms != 1 ||
				len(left) != 1 || string(text) != "mine" {
				t.Errorf("%s: %v; then %v; %s, %d alarms, %d files", what, err, again, i.State, alarms, len(left))
			}
		}
	}
}

func TestMissingAndForeignSignatures(t *testing.T) {
	s, trust := signedStore(t)
	ref := take(t, s, 2).Ref()
	dir := s.at.path(ref.String())
	expect := func(trust seal.Trust, want seal.Verdict, refused bool) {
		t.Helper()
		out, err := Restore(t.Context(), s, ref, catalog.Restoring{To: t.TempDir(), Trust: trust})
		if out.Signature != want || errors.Is(err, seal.ErrUntrusted) != refused || !refused && (err != nil || (len(out.Warnings) == 0) != (want == seal.Verified)) {
			t.Errorf("%+v, %v; want %s", out, err, want)
		}
	}
	expect(trust, seal.Verified, false)
	expect(seal.Trust{}, seal.Unknown, true)
	expect(seal.Trust{Anyway: true}, seal.Unknown, false)

	signature, err := os.ReadFile(dir + "/" + signatureFile)
	must(t, err, os.Remove(dir+"/"+signatureFile))
	expect(trust, seal.Missing, true)
	editRecord(t, dir, asOlderVersion)
	editRecord(t, dir, func(k map[string]any) { k["mark"] = map[string]any{"signer": trust.Signers[0]} })
	expect(trust, seal.Unsigned, true) // it now looks like an old image, unless the cluster knows better
	expect(seal.Trust{Anyway: true}, seal.Unsigned, false)
	expect(seal.Trust{Required: true}, seal.Missing, true)
	expect(seal.Trust{Required: true, Anyway: true}, seal.Missing, false)

	must(t, os.WriteFile(dir+"/"+signatureFile, signature, 0o600))
	expect(trust, seal.Verified, false) // an older daemon may rewrite the record
}

func TestStoreOfLostCluster(t *testing.T) {
	old, trust := signedStore(t)
	for range 3 {
		take(t, old, 2)
	}
	stripped, good := catalog.Ref{Subject: system.Subject, Number: 3}, catalog.Ref{Subject: system.Subject, Number: 2}
	must(t, os.Remove(old.at.path(stripped.String()+"/"+signatureFile)))
	editRecord(t, old.at.path(stripped.String()), asOlderVersion)
	s, err := Open(t.Context(), old.at.String(), "cluster2")
	must(t, err)
	for want, trust := range map[seal.Verdict]seal.Trust{seal.Foreign: {Anyway: true}, seal.Verified: trust} {
		if out, err := Restore(t.Context(), s, good, catalog.Restoring{To: t.TempDir(), Trust: trust}); err != nil || out.Signature != want {
			t.Errorf("%+v, %v", out, err)
		}
	}
	if _, err := Restore(t.Context(), s, good, catalog.Restoring{To: t.TempDir()}); !errors.Is(err, seal.ErrUntrusted) {
		t.Errorf("a signer that nobody has named: %v", err)
	}
	if _, err := Verify(t.Context(), s, stripped, catalog.Restoring{}); !errors.Is(err, seal.ErrUntrusted) {
		t.Errorf("an unsigned image after signed ones: %v", err)
	}
	_, _, pruned := s.Prune(system.Subject, 1)
	for _, err := range []error{pruned, s.Delete(good), s.CheckRoom(system.Subject)} {
		if !errors.Is(err, ErrOtherCluster) {
			t.Error(err)
		}
	}
	must(t, s.Adopt())
	s, err = Open(t.Context(), old.at.String(), "cluster2")
	must(t, err)
	if i := take(t, s, 2); i.Number != 4 {
		t.Errorf("the next image is %s", i)
	}
	_, _, err = s.Prune(system.Subject, 1)
	if must(t, err); !s.exists(stripped) || s.exists(good) {
		t.Error("only the last image of the old cluster should be left of it")
	}
}

func TestStoresWritableByOtherUsers(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o777))
	if err := Probe(t.Context(), dir, "cluster1"); err == nil || !strings.Contains(err.Error(), "mode 777") {
		t.Errorf("a new store: %v", err)
	}
	s, err := Create(t.Context(), dir, "cluster1")
	must(t, err, Probe(t.Context(), dir, "cluster1"))
	if s.Exposed() == "" {
		t.Error("there is no warning about a store that exists")
	}
	if must(t, os.Chmod(dir, 0o755)); s.Exposed() != "" {
		t.Error(s.Exposed())
	}
}

func TestEncryptedImages(t *testing.T) {
	source := t.TempDir()
	makeTree(t, source)
	write(t, source+"/salaries.txt", "top secret content")
	key, recipients := newIdentity(t)
	other, second := newIdentity(t)
	wrong, _ := newIdentity(t)
	s, trust := signedStore(t)
	compressions := catalog.Compressions
	if testing.Short() {
		compressions = []catalog.Compression{catalog.Plain, catalog.Zstd}
	}
	for _, c := range compressions {
		image, err := s.Take(t.Context(), system, Files{Root: source}, Options{Compression: c, Recipients: append(second, recipients...)})
		must(t, err)
		ref, dir := image.Ref(), s.at.path(image.String())
		must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
			data, _ := os.ReadFile(path)
			if bytes.Contains(data, []byte("salaries")) || bytes.Contains(data, []byte("top secret")) || strings.HasSuffix(path, ".gz") {
				t.Errorf("%s is readable", path)
			}
			return nil
		}))
		_, err = Verify(t.Context(), s, ref, catalog.Restoring{Trust: trust})
		must(t, err)
		for _, identity := range []string{"", wrong, source + "/salaries.txt"} {
			_, err := View(t.Context(), s, ref, catalog.Restoring{Trust: trust, Identity: identity})
			if !errors.Is(err, ErrKey) || strings.Contains(err.Error(), "secret") {
				t.Errorf("with the key %q: %v", identity, err)
			}
		}
		_, err = Prove(t.Context(), s, ref, t.TempDir(), catalog.Restoring{Trust: trust, Identity: other})
		must(t, err)

		t.Run("with age and tar alone/"+string(c), func(t *testing.T) {
			if _, err := exec.LookPath("age"); err != nil {
				t.Skip("age is not installed")
			}
			text, err := os.ReadFile(dir + "/" + restoreFile)
			must(t, err)
			to := t.TempDir()
			for line := range strings.Lines(string(text)) {
				if line, ok := strings.CutPrefix(line, "  "); ok {
					cmd := exec.Command("bash", "-o", "pipefail", "-c", strings.NewReplacer("DIR", Quote(to), "KEY", key, "less", "grep -a salaries").Replace(line))
					cmd.Dir = dir
					// tar ends at the archive's end mark, so SIGPIPE may hit age while it writes the padding.
					const brokenPipe = 141
					if out, err := cmd.CombinedOutput(); err != nil && cmd.ProcessState.ExitCode() != brokenPipe {
						t.Fatalf("%s: %v: %s", line, err, out)
					}
				}
			}
			sameTrees(t, source, to)
		})
	}
}

func TestRepairedImageIsValidAgain(t *testing.T) {
	s, trust := signedStore(t)
	image := take(t, s, 2)
	for _, want := range []backup.ImageState{backup.Damaged, backup.Good} {
		flip(t, s.at.path(image.String()+"/"+image.File()))
		_, err := Verify(t.Context(), s, image.Ref(), catalog.Restoring{Trust: trust})
		if i, _ := s.Image(image.Ref()); i.State != want || (err == nil) != (want == backup.Good) {
			t.Errorf("%s, %v", i.State, err)
		}
	}
}

func TestStoresBelowDirectoriesOfOthers(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a directory away")
	}
	parent, link := t.TempDir(), t.TempDir()+"/link"
	dir := parent + "/disk/store"
	must(t, os.MkdirAll(dir, 0o755), os.Symlink(dir, link), os.Chmod(parent, 0o777))
	for _, where := range []string{dir, link} {
		if err := Probe(t.Context(), where, "cluster1"); err == nil || !strings.Contains(err.Error(), "chmod o-w "+parent) {
			t.Errorf("a new store in %s: %v", where, err)
		}
	}
	must(t, os.Chmod(parent, 0o755), os.Chown(parent, 4711, 0), Probe(t.Context(), dir, "cluster1"))
	s, err := Create(t.Context(), dir, "cluster1")
	if must(t, err); !strings.Contains(s.Exposed(), "belongs to user 4711") {
		t.Errorf("below a user's directory: %q", s.Exposed())
	}
	must(t, os.Chown(parent, 0, 0), os.Chmod(parent, 0o777), Probe(t.Context(), dir, "cluster1"))
	if !strings.Contains(s.Exposed(), "mode 777") {
		t.Errorf("a store that exists: %q", s.Exposed())
	}
	if must(t, os.Chmod(parent, 0o777|os.ModeSticky)); s.Exposed() != "" {
		t.Error(s.Exposed())
	}
}
