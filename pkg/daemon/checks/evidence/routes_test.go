package evidence

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A router stands in for the executor of addresses.
type router struct {
	executor.Executor
	m *machine
}

func (x router) Routing(context.Context, executor.Resource) (r executor.Routing, _ error) {
	x.m.change(func() { r = x.m.routing })
	return r, nil
}

// route gives the node these routes: a destination and a gateway each.
func (m *machine) route(mtu int, routes ...string) {
	subnet := netip.MustParsePrefix("192.0.2.0/24")
	var step executor.RoutingStep
	for _, text := range routes {
		to, via, _ := strings.Cut(text, " ")
		gateway := netip.MustParseAddr(via)
		step.Routes = append(step.Routes, executor.Route{To: netip.MustParsePrefix(to), Via: []netip.Addr{gateway}, OnNetwork: subnet.Contains(gateway)})
	}
	m.change(func() {
		m.routing = executor.Routing{MTU: mtu, Subnets: []netip.Prefix{subnet}, Steps: []executor.RoutingStep{step}}
	})
}

const byRouter = "0.0.0.0/0 192.0.2.254"

// A node without its default route was called well, as standby and as holder, although distant clients got no answer.
func TestMissingDefaultRouteIsShownOnEitherNode(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n1.route(1500, byRouter)
		n2.route(1500)
		r.after(within, "n2 routing_differs")
		r.runOn("n2")
		r.after(within, "n1 routing_differs")
		r.runOn("n1")
		r.after(within, "n2 routing_differs")
		r.definition.Waivers = []cluster.Waiver{{Name: "w", Check: verify.CheckLikeHolder, Object: "the default route"}}
		r.show()
		r.after(within)
	})
}

// Other ways in which a standby would leave clients unanswered, and differences that are normal.
func TestRoutesAndMTUAreCompared(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		const branch = "198.51.100.0/24 192.0.2.250"
		n1.route(1500, byRouter, branch, "203.0.113.0/24 192.0.2.254", "10.244.2.0/24 192.0.2.2", "172.17.0.0/16 10.0.0.1", "169.254.0.0/16 192.0.2.9")
		for _, fault := range []func(){
			func() { n2.route(1400, byRouter, branch) },
			func() { n2.route(1500, byRouter) },
			func() { n2.route(1500, "0.0.0.0/0 10.0.0.1", branch) },
			func() { n2.route(1500, "0.0.0.0/0 192.0.2.253", branch) },
		} {
			n2.route(1500, byRouter, branch, "10.9.0.0/16 192.0.2.7")
			r.after(within)
			fault()
			r.quietFor(12 * time.Second) // the other node may be changed next
			r.after(within, "n2 routing_differs")
		}
	})
}
