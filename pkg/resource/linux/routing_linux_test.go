package linux

import (
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A standby must know how the kernel would route answers from an address that it does not have yet.
func TestRoutingFollowsTheKernelsRules(t *testing.T) {
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip(err)
	}
	for _, six := range []bool{false, true} {
		_, w := newPeer(t)
		r := service(w, "100")
		r.IP.Interfaces = w.names[:1]
		family, far, all, gateway := "-4", "198.51.100.0/24", "0.0.0.0/0", w.ip("9")
		if six {
			family, far, all, gateway = "-6", "2001:db8::/64", "::/0", fmt.Sprintf("fd09:%d::9", w.n)
			r.IP.Address = fmt.Sprintf("fd09:%d::100", w.n)
		}
		words := strings.NewReplacer("FAR", far, "WAY", "via "+gateway+" dev "+w.names[0], "OTHER", "via "+gateway+" dev "+w.names[1], "SELF", r.IP.Address)
		for _, step := range []struct{ command, far, ways string }{
			{"route add default WAY table 7", "none", ""},
			{"rule add fwmark 5 table 7 priority 70", "none", ""},
			{"route add FAR OTHER", "elsewhere", ""},
			{"rule add from SELF table 7 priority 71", gateway, all},
			{"route add throw FAR table 7", "elsewhere", all},
			{"route replace blackhole FAR table 7", "none", all},
			{"route replace FAR WAY table 7", gateway, all + " " + far},
			{"route flush table 7", "elsewhere", ""},
			{"rule del priority 70", "elsewhere", ""},
			{"rule del priority 71", "elsewhere", ""},
			{"route replace FAR WAY proto bgp", gateway, ""},
			{"route replace FAR WAY", gateway, far},
		} {
			if out, err := exec.Command("ip", strings.Fields(family+" "+words.Replace(step.command))...).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", step.command, err, out)
			}
			routing, err := newIP(t).Routing(t.Context(), r)
			check(t, err)
			if got, ways := wayTo(&routing, far), destinations(&routing); got != step.far || ways != step.ways || routing.MTU != 1500 {
				t.Errorf("after ip %s %s: way %s, destinations %q, MTU %d", family, step.command, got, ways, routing.MTU)
			}
		}
	}
}

func wayTo(r *executor.Routing, to string) string {
	switch route, ok := r.Find(netip.MustParsePrefix(to)); {
	case !ok:
		return "none"
	case !route.OnNetwork:
		return "elsewhere"
	default:
		return route.Via[0].String()
	}
}

func destinations(r *executor.Routing) string {
	var list []string
	for _, way := range r.Ways() {
		list = append(list, way.To.String())
	}
	slices.SortFunc(list, func(a, b string) int { return len(a) - len(b) })
	return strings.Join(list, " ")
}
