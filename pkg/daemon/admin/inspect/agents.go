package inspect

import (
	"context"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// agentsLimit is the timeout for checking this node's agents and systemd, in parallel with the rest of an inspection.
const agentsLimit = 6 * time.Second

// inspectAgents starts checking this node's agents and units. The returned function adds the result.
func (ins *Inspection) inspectAgents(ctx context.Context, ask inspectRequest, d *cluster.Definition) (addTo func(*verify.Facts)) {
	ctx, cancel := context.WithTimeout(ctx, agentsLimit)
	// An agent validates its parameters as root, so validating an inactive definition requires an administrator.
	validate := !ask.Quick || ask.YAML == "" && !ask.Staged
	done := make(chan []readiness.Finding, 1)
	go func() {
		c := readiness.NewChecker(ctx, d, ins.Name(), ins.needs.Executors, readiness.Running(ins.View(), ins.Name()))
		done <- c.Agents(ctx, validate, func(string) bool { return true })
	}()
	giveUp := time.After(agentsLimit + time.Second)
	return func(f *verify.Facts) {
		defer cancel()
		select {
		case found := <-done:
			addAgentFindings(f, found)
		case <-giveUp:
			f.Missed = orMap(f.Missed)
			f.Missed["applications"] = "no answer within " + agentsLimit.String()
		}
	}
}

func addAgentFindings(f *verify.Facts, found []readiness.Finding) {
	var missed []string
	for _, x := range found {
		switch x.Kind {
		case readiness.Unanswered:
			missed = append(missed, x.Why)
		case readiness.Undecidable:
			missed = append(missed, x.Resource.Name+" can only be validated where its group runs")
		default:
			fix := x.Advice
			if fix != "" {
				fix = strings.ToLower(fix[:1]) + fix[1:] + phrase.Colon(x.Command)
			}
			f.Agents = append(f.Agents, verify.AgentFinding{Check: x.Check(), Application: x.Resource.Name, Saw: x.Why, Fix: fix,
				Doubtful: x.Kind == readiness.Doubtful, Routes: x.Resource.Routes})
		}
	}
	if len(missed) > 0 {
		f.Missed = orMap(f.Missed)
		f.Missed["applications"] = strings.Join(missed, "; ")
	}
}
