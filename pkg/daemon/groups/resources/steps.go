package resources

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// eventOfStep returns the event that corresponds to a step on a resource, or "" if there is none.
func eventOfStep(k executor.Kind, j Job) string {
	words := map[Job][3]string{JobStart: {"acquire_service_addr", "get_disk_vg_fs", "start_server"},
		JobStop: {"release_service_addr", "release_vg_fs", "stop_server"}}[j]
	switch k {
	case executor.KindServiceIP:
		return words[0]
	case executor.KindFileSystem, executor.KindVolumeGroup, executor.KindNFSExport, executor.KindAllFileSystems, executor.KindRawDisk,
		executor.KindMirroredDisk:
		return words[1]
	case executor.KindPersistentIP:
		return ""
	}
	return words[2]
}

// asEvent runs a step on a resource as its corresponding event.
func (wk *Worker) asEvent(ctx context.Context, t Target, r executor.Resource, j Job, want executor.Status, step func() executor.Result) executor.Result {
	res := executor.Result{Status: executor.Unknown}
	err := t.around(ctx, eventOfStep(r.Kind, j), r.Name, true, func() error {
		res = step()
		if res.Err == nil && res.Status != want {
			return errors.New(SentenceOf(res))
		}
		return res.Err
	})
	if err != nil && res.Err == nil && res.Status == executor.Unknown { // the step did not run
		res.Err, res.Detail = err, err.Error()
	}
	return res
}

// WithFailed adds the list of failed interfaces to an address resource.
func (wk *Worker) WithFailed(r executor.Resource) executor.Resource {
	if r.IP != nil {
		r.IP.Failed = wk.Shared.Failed()
	}
	return r
}

// Blocked returns an error if a resource must not be touched because an earlier agent's action still runs on it.
func (wk *Worker) Blocked(r executor.Resource) error {
	return wk.needs.Runner.Blocked(executor.ScopeOf(r))
}

// Probe returns the status of a resource, and a sentence about what was seen.
func (wk *Worker) Probe(ctx context.Context, r executor.Resource) (executor.Status, string) {
	res := wk.Step(ctx, r, JobProbe)
	return res.Status, SentenceOf(res)
}
