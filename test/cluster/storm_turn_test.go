package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
)

// patch does what the patch role does. A turn promises that the cluster survives without the machine.
func (s *storm) patch(node string) (repair func()) {
	owner := fmt.Sprint("job ", time.Now().Unix())
	take := api.Request{ID: client.NewID(), Op: api.OpStartTurn, Node: node, Turn: api.TurnClaim{Owner: owner}}
	end := func() { s.request(api.Request{Op: api.OpStopTurn, Turn: api.TurnClaim{Owner: owner}}) }
	served := slices.DeleteFunc(s.setup.groups(), func(g string) bool { return s.server(g) == "" })
	if s.command("start turn "+node, func(ctx context.Context, a *daemon.Agent) error {
		return outcome(ask(ctx, a, api.CallRequest, operator, take))
	}) != nil {
		return nil
	}
	s.turnGiven = time.Now()
	defer func() { s.turnGiven = time.Time{} }()
	start := func() {}
	if !s.machines[node].witness {
		if start = s.stopServices(node, api.ManageMove); start == nil {
			end()
			return nil
		}
		if !s.passUntil(s.limit(), func() bool { return len(s.ledger.holding(node)) == 0 }) { // the role would fail here
			end()
			return start
		}
		s.pass(2 * time.Second)
	}
	s.foretold = forecast{lost: []string{node}}
	boot := s.keepOff(node)
	s.happened()
	s.pass(shortLease + leeway)
	s.passUntil(s.limit(), s.allServed)
	for _, g := range served {
		if s.server(g) == "" {
			s.find(falseForecast, g, "%s got a turn, but %s is not served without it", node, g)
		}
	}
	s.pass(stormStep)
	boot()
	s.pass(shortLease + leeway)
	start()
	end()
	for _, f := range s.afterRepairs[max(0, len(s.afterRepairs)-1):] {
		if !s.machines[node].witness {
			f()
			s.afterRepairs = s.afterRepairs[:len(s.afterRepairs)-1]
		}
	}
	return nil
}
