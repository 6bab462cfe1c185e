package deliver

import (
	"net/netip"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify/notifytest"
)

func TestMailGreetingNeverUsesShortName(t *testing.T) {
	s := &notifytest.MailServer{}
	m, _ := mailServer(t, s)
	if err := send(t.Context(), m, "a@example.com", example(), time.Now()); err != nil {
		t.Fatal(err)
	}
	if got := s.Letters()[0].Greeting; got != "[127.0.0.1]" && !isFullName(got) {
		t.Errorf("EHLO %s", got)
	}
}

func TestGreetingForShortHostName(t *testing.T) {
	for _, c := range []struct {
		address string
		names   []string
		want    string
	}{
		{"192.0.2.1", []string{"node1", "shop.example.com.", "Node1.example.com."}, "Node1.example.com"},
		{"192.0.2.1", []string{"node1.", "node1.localdomain", "node1.bad_name.com"}, "[192.0.2.1]"},
		{"2001:db8::1", nil, "[IPv6:2001:db8::1]"},
	} {
		if got := nameOrLiteral("node1", netip.MustParseAddr(c.address), c.names); got != c.want {
			t.Errorf("%s with the names %v: %s, want %s", c.address, c.names, got, c.want)
		}
	}
}
