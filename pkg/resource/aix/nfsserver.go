package aix

import (
	"context"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// An export serves nobody without these subsystems, which AIX starts at boot only if /etc/exports exists. They are never
// stopped, because other exports may use them.
var nfsSubsystems = []string{"nfsd", "rpc.mountd"}

var _ executor.Watcher = (*Exports)(nil)

// Monitor is like Probe, but also checks the server. Start repairs what it finds.
func (x *Exports) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	res := x.Probe(ctx, r)
	if res.Status != executor.Running {
		return res
	}
	for _, name := range nfsSubsystems {
		if server := x.sys.Subsystems().Probe(ctx, asSubsystem(r, name)); server.Status == executor.Stopped {
			return say(executor.Degraded, "directory %s is exported, but the NFS server does not run: %s", r.Export.Directory, server.Detail)
		}
	}
	return res
}

// startServer starts the subsystems that are known not to run.
func (x *Exports) startServer(ctx context.Context, r executor.Resource) error {
	for _, name := range nfsSubsystems {
		if res := x.sys.Subsystems().Start(ctx, asSubsystem(r, name)); res.Status == executor.Stopped {
			return fmt.Errorf("export %s has no NFS server: %w. To try it: startsrc -s %s", r.Export.Name, res.Err, name)
		}
	}
	return nil
}

func asSubsystem(r executor.Resource, name string) executor.Resource {
	r.App = &cluster.ApplicationController{Agent: cluster.AgentSRC + ":" + name}
	return r
}
