package repository

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
)

// During a rolling upgrade, older nodes must read the headers written by the node that was upgraded first.
func TestHeadersFromNewerVersions(t *testing.T) {
	c := fuzzCodec()
	l, err := newLayout(MinLabSize/BlockSize, 4)
	if err != nil {
		t.Fatal(err)
	}
	a := repositorytest.Authority("a")
	h := &header{Generation: 3, Writer: "a", Timings: testTimings, Newest: 1, Members: members("a", "b")}
	h.Members[1].Index = 1
	if err := h.seal(c.ring.Load(), a); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		key  string
		want error
	}{
		{`{"invented_later":true,`, nil},
		{`{"format":2,`, nil},
		{`{"format":3,`, ErrNewer},
	} {
		text, err := json.Marshal(h)
		if err != nil {
			t.Fatal(err)
		}
		text = append([]byte(test.key), text[1:]...)
		sig, err := a.Sign(c.toSign(text))
		if err != nil {
			t.Fatal(err)
		}
		whole, err := json.Marshal(signedHeader{Header: text, MemberCert: a.MemberCert(), Signature: sig})
		if err != nil {
			t.Fatal(err)
		}
		raw := alignedBlocks(headerBlocks)
		for i := range int64(headerBlocks) {
			n := min(len(whole), maxPayload)
			c.encode(raw[i*BlockSize:(i+1)*BlockSize], frame{kind: kindHeader, position: l.header(0, 0) + i, seq: 3, payload: whole[:n]}, true)
			whole = whole[n:]
		}
		if _, err := c.decodeHeader(raw, a, l, 0, 0); !errors.Is(err, test.want) {
			t.Errorf("%s: %v", test.key, err)
		}
	}
}

func TestMarksFromNewerVersions(t *testing.T) {
	dir, volume := t.TempDir(), UUID{1}
	path := filepath.Join(dir, "volume-agent-"+volume.String()+".json")
	for _, test := range []struct {
		format string
		want   error
	}{{"1", nil}, {"2", ErrNewer}} {
		text := `{"format":` + test.format + `,"volume":"` + volume.String() + `","generation":7,"clean":true,"writers":{},"invented_later":1}`
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		y, err := openMemory(dir, "agent", volume)
		if !errors.Is(err, test.want) {
			t.Fatalf("format %s: %v", test.format, err)
		}
		if err == nil {
			if y.m.Generation != 7 {
				t.Errorf("the marks were lost: %+v", y.m)
			}
			y.lock.Close()
		}
	}
}
