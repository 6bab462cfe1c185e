package define

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// LookUp resolves a name to addresses that other machines can use. It returns none, without an error, if the name
// resolves only to this machine itself, as a host's own name often does in /etc/hosts.
func LookUp(ctx context.Context, s *session.Session, name string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	list, err := s.Env.Lookup(ctx, "ip", name)
	if e, ok := errors.AsType[*net.DNSError](err); ok && !e.IsNotFound {
		return nil, errors.New("no name server answered")
	}
	if err != nil {
		return nil, err
	}
	var out []netip.Addr
	for _, a := range list {
		if a = a.Unmap(); usable(a) && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out, nil
}

// addressByName fills in the address of an object that is added without one, because PowerHA's service labels are names
// in /etc/hosts. The name is resolved once, locally, and the definition stores the address. The result explains why
// there is none.
func addressByName(ctx context.Context, s *session.Session, t *grammar.Target) string {
	if t.Class.Name != "service_ip" && t.Class.Name != "persistent_ip" {
		return ""
	}
	for _, a := range s.Set {
		if c := t.Class.Attribute(a.Attribute); c != nil && c.Name == "ADDRESS" {
			return ""
		}
	}
	if _, err := netip.ParseAddr(t.Name()); err == nil {
		return ""
	}
	list, err := LookUp(ctx, s, t.Name())
	switch {
	case err != nil:
		return fmt.Sprintf("; its name could not be resolved here (%v)", err)
	case len(list) == 0:
		return "; its name resolves to this machine"
	}
	s.Set = append(s.Set, attribute.Assignment{Attribute: "ADDRESS", Value: list[0].String()})
	return ""
}

func usable(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsLoopback()
}
