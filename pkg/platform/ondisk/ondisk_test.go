package ondisk

import (
	"errors"
	"os"
	"testing"
)

func TestOnlyAWholeMiBOfZerosIsBlank(t *testing.T) {
	dir := t.TempDir()
	for name, data := range map[string][]byte{"blank": make([]byte, 1<<20), "short": make([]byte, 4096), "used": append(make([]byte, 1<<20-1), 1)} {
		if err := os.WriteFile(dir+"/"+name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, readable := range map[string]bool{"blank": true, "short": true, "used": true, "missing": false, ".": false} {
		if c, _, err := Read(dir + "/" + name); c != (Content{Blank: name == "blank"}) || (err == nil) != readable {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
}

func TestFailureOfBlkidIsNotAnEmptyAnswer(t *testing.T) {
	for _, c := range []struct {
		output string
		exit   int
		fails  bool
	}{{"", 2, false}, {"blkid: error: /dev/sdb: Permission denied", 2, true}, {"", 8, true}, {"", -1, true}} {
		if p, err := ParseBlkid(c.output, c.exit, errors.New("failed")); p != (Probe{Ambiguous: c.exit == 8}) || (err != nil) != c.fails {
			t.Errorf("%+v: %+v, %v", c, p, err)
		}
	}
}

func TestUnknownOutputOfBlkidIsNotAnEmptyAnswer(t *testing.T) {
	for _, output := range []string{"", `/dev/sdb: UUID="1" TYPE="ext4"`} { // the second is that of BusyBox
		if p, err := ParseBlkid(output, 0, nil); err == nil {
			t.Errorf("%q gives %+v", output, p)
		}
	}
}

func TestLeftoverSignatureDoesNotHideASuperblock(t *testing.T) {
	head := make([]byte, HeadBytes)
	copy(head[512:], "EFI PART")
	copy(head[1080:], "\x53\xef")
	if c := Identify(head, nil); c.Kind != Ext || c.UUID == "" {
		t.Errorf("%+v", c)
	}
}

func FuzzIdentify(f *testing.F) {
	for _, s := range signatures {
		f.Add(append(make([]byte, s.off), s.text...))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if c := Identify(b, b); (c.Kind == Unknown) != (c.Name == "") || c.Bytes < 0 {
			t.Errorf("%+v", c)
		}
	})
}
