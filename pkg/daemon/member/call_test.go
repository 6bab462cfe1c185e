package member

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

func TestOnlyAMessageThatWouldNotFitIsCompressed(t *testing.T) {
	for size, plain := range map[int]bool{maxPlain - 2: true, peer.MaxFrame: false, 4 << 20: false} {
		sent, got := strings.Repeat("x", size), ""
		body, err := encode(sent)
		if err == nil {
			err = decode(body, &got)
		}
		if err != nil || got != sent || len(body) > maxPlain || (body[0] == '"') != plain {
			t.Errorf("%d bytes were sent as %d, and came back as %d: %v", size, len(body), len(got), err)
		}
	}
	body, _ := encode(strings.Repeat("x", maxUnpacked))
	if err := decode(body, new(string)); err == nil {
		t.Error("a message beyond the limit was unpacked")
	}
}
