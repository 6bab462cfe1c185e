package define

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// timingsLimit is how long a command waits for the nodes to use new timings. A watchdog may never take them.
const timingsLimit = 10 * time.Second

// edit wraps Session.Edit. If the change affects timings, it waits until the nodes use them, and returns the cluster's
// new tolerance as the end of the command's message.
func edit(ctx context.Context, s *session.Session, what string, change func(*cluster.Definition) error) (reply api.Reply, patience string, err error) {
	timed := false
	var was, is *cluster.Definition
	reply, err = s.Edit(ctx, what, func(d *cluster.Definition) error {
		was, is = d.Clone(), d
		before := timingsOf(d)
		err := change(d)
		timed = timingsOf(d) != before
		return err
	})
	if err == nil && reply.Refused == "" && is != nil {
		warnOfShortTimeouts(ctx, s, was, is.Clone())
	}
	if err != nil || !timed || s.Staged || reply.Refused != "" || s.NoWait {
		return reply, "", err
	}
	ctx, cancel := context.WithTimeout(ctx, timingsLimit)
	defer cancel()
	for {
		if st, err := s.Client.Status(ctx); err == nil && st.Cluster.DefinitionVersion >= reply.DefinitionVersion {
			p := st.Cluster.Patience
			if p == nil { // the node has no definition
				return reply, "", nil
			}
			patience = ". The cluster tolerates " + p.Bears + ". A takeover begins " + p.Takeover + longLeaseTrade(was, is)
			if !p.Changing {
				return reply, patience, nil
			}
			patience += ". Not every watchdog has the new timeout; to see which, run: clmgr verify cluster"
		}
		if sleep.For(ctx, 100*time.Millisecond) != nil {
			return reply, patience, nil
		}
	}
}

type timings struct {
	params    lease.Params
	tolerance time.Duration
}

func timingsOf(d *cluster.Definition) timings {
	p, _ := cluster.TimingChoice(d).Params() // the definition is validated later
	return timings{p, d.Settings.Tolerance}
}

// longLeaseTrade explains a change that has lengthened the lease, because the last node has got a power switch.
func longLeaseTrade(before, after *cluster.Definition) string {
	if cluster.AllSwitched(before) || !cluster.AllSwitched(after) {
		return ""
	}
	short, long := timingsOf(before).params, timingsOf(after).params
	choice := cluster.TimingChoice(after)
	choice.Single = map[string]time.Duration{}
	maps.Copy(choice.Single, after.Settings.Timings)
	// The shortest timeout with which a node may still pause for as long as before.
	for timeout := lease.WholeSeconds(short.Watchdog); timeout < long.Watchdog; timeout += time.Second {
		choice.Single["watchdog_timeout"] = timeout
		if p, err := choice.Params(); err == nil && p.Bears() >= short.Bears() {
			return fmt.Sprintf(". A management board fails too when its server loses power. To shorten that wait, and tolerate a "+
				"lost majority for less time, run: clmgr modify cluster WATCHDOG_TIMEOUT=%.0f", timeout.Seconds())
		}
	}
	return ""
}
