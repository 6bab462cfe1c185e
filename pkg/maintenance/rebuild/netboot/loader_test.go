package netboot

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestUEFILoaderIsFoundUnderBothNames(t *testing.T) {
	for _, name := range []string{"ipxe.efi", "ipxe-x86_64.efi"} {
		s := &server{IPXE: t.TempDir(), say: func(string) {}}
		if err := os.WriteFile(filepath.Join(s.IPXE, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
		var sent bytes.Buffer
		if err := s.tftp("ipxe.efi", &sent); err != nil || sent.String() != name {
			t.Errorf("%s: %q %v", name, sent.String(), err)
		}
	}
}
