package fileattr

import (
	"os"
	"path/filepath"
	"testing"
)

// The programs are stand-ins. They keep a file's list and its attributes beside it.
func TestListOfAIXIsKeptAndItsAttributesAreRefused(t *testing.T) {
	const base = "attributes:\nbase permissions\n  owner(root): rw-\n  group(system): r--\n  others: r--\nextended permissions\n"
	dir := t.TempDir()
	write := func(name, text string) *os.File {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		f, _ := os.Open(filepath.Join(dir, name))
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	write("aclget", "#!/bin/sh\nexec /bin/cat \"$1.list\"")
	write("aclput", "#!/bin/sh\nexec /bin/cat >\"$1.list\"")
	write("getea", "#!/bin/sh\nexec /bin/cat \"$1.ea\"")
	old, next, programs := write("old", ""), write("next", ""), aixPrograms{"/nowhere", dir}
	if programs.read(old, &Attributes{}) == nil {
		t.Error("a list that cannot be read counts as none")
	}
	for list, special := range map[string]bool{base + "  disabled\n": false, base + "  enabled\n  deny r-- u:guest\n": true, "*\n* ACL_type NFS4\n": true} {
		write("old.list", list)
		a := Attributes{Mode: 0o644}
		if err := programs.read(old, &a); err != nil || a.AllMay(MayRead) == special || a.Obstacle != "" {
			t.Fatalf("%q: %+v, %v", list, a, err)
		}
		err := programs.apply(next, &a)
		if put, _ := os.ReadFile(next.Name() + ".list"); err != nil || special && (string(put) != list || a.SetPermissions(0o600) == nil) {
			t.Errorf("%q: %q, %v", list, put, err)
		}
	}
	write("old.ea", "EAName: approver\n")
	var a Attributes
	if err := programs.read(old, &a); err != nil || a.Obstacle == "" {
		t.Errorf("%+v, %v", a, err)
	}
}
