package inspect

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// Measurements for `clmgr qualify`. A node times the operations that its lease depends on, performing them as the
// daemon does. The measurements run alongside the daemon's work, write one small file of their own, and stop after
// measureFor.

const (
	measureFor   = 6 * time.Second // less than a node's timeout for a test
	measureTimes = 20              // maximum samples per measurement
	measurePause = 20 * time.Millisecond
	checkOutput  = 16 << 10 // bytes of output kept
)

// Measure answers api.TestMeasure.
func (ins *Inspection) Measure(ctx context.Context) api.NodeMeasures {
	ctx, cancel := context.WithTimeout(ctx, measureFor)
	defer cancel()
	out := api.NodeMeasures{Node: ins.Name()}
	var all sync.WaitGroup
	all.Go(func() { out.Flush = timed(ctx, ins.flushOnce) })
	if d := ins.View().Definition; d != nil && d.Repository() != nil && d.Repository().UUID != "" {
		device := d.Repository().Device
		all.Go(func() { out.Volume = new(ins.readVolume(ctx, device)) })
	}
	var links []api.Link
	if g := ins.needs.Rings.Gossip(); g != nil {
		for _, s := range g.Status() {
			links = append(links, api.Link{Network: s.Network, To: s.Node})
		}
		for i := range links {
			l := &links[i]
			all.Go(func() {
				var lost atomic.Int32 // an abandoned ping may still increment it
				l.Latency = timed(ctx, func() (time.Duration, error) {
					took, err := g.Ping(l.Network, l.To)
					if err != nil {
						lost.Add(1)
						return -1, nil
					}
					return took, nil
				})
				l.Lost = int(lost.Load())
			})
		}
	}
	all.Go(func() { out.Check, out.CheckStatus = ins.ownCheck(ctx) })
	all.Wait()
	out.Links = links
	return out
}

// timed times several calls of once. A negative duration marks a try that counts but has no timing. A call that hangs
// is abandoned, because a read from a missing disk may never return.
func timed(ctx context.Context, once func() (time.Duration, error)) api.Latency {
	type try struct {
		took time.Duration
		err  error
	}
	var l api.Latency
	var times []time.Duration
	for range measureTimes {
		done := make(chan try, 1)
		go func() {
			took, err := once()
			done <- try{took, err}
		}()
		select {
		case t := <-done:
			if t.err != nil {
				l.Error = t.err.Error()
			} else if l.Times++; t.took >= 0 {
				times = append(times, t.took)
			}
		case <-ctx.Done():
			if len(times) == 0 {
				l.Error = "no answer in " + measureFor.String()
			}
		}
		if l.Error != "" || ctx.Err() != nil {
			break
		}
		select {
		case <-time.After(measurePause):
		case <-ctx.Done():
		}
	}
	if len(times) > 0 {
		slices.Sort(times)
		l.Median, l.Worst = times[len(times)/2].Seconds(), times[len(times)-1].Seconds()
	}
	return l
}

// flushOnce writes a block to the disk that holds the state directory, as the log does for each entry.
func (ins *Inspection) flushOnce() (time.Duration, error) {
	f, err := os.CreateTemp(ins.host.Node.StateDir, ".measure-*")
	if err != nil {
		return 0, err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	began := time.Now()
	_, err = f.Write(make([]byte, 4096))
	err = errors.Join(err, f.Sync())
	took := time.Since(began)
	return took, errors.Join(err, f.Close())
}

// readVolume reads the head of the repository volume, bypassing all caches. It writes nothing.
func (ins *Inspection) readVolume(ctx context.Context, device string) api.Latency {
	type opened struct {
		vol *repository.Volume
		err error
	}
	ready := make(chan opened, 1)
	go func() {
		vol, err := ins.needs.OpenVolume(repository.Options{Path: device, Cluster: ins.needs.Identity.ClusterUUID, Node: ins.Name(), Authority: ins.needs.Identity,
			Role: repository.RoleReader, Lab: ins.host.Node.Deadman.Backend == config.BackendLab})
		ready <- opened{vol, err}
	}()
	select {
	case o := <-ready:
		if o.err != nil {
			return api.Latency{Error: o.err.Error()}
		}
		defer func() { _ = o.vol.Close() }()
		return timed(ctx, func() (time.Duration, error) {
			began := time.Now()
			err := o.vol.Refresh()
			return time.Since(began), err
		})
	case <-ctx.Done():
		go func() { // the open may still succeed later
			if o := <-ready; o.err == nil {
				_ = o.vol.Close()
			}
		}()
		return api.Latency{Error: "the device does not answer"}
	}
}

// ownCheck runs the daemon's own check of the node (clstrmgrd --check).
func (ins *Inspection) ownCheck(ctx context.Context) (string, int) {
	self, err := host.Program()
	if err != nil || !strings.HasPrefix(filepath.Base(self), "clstrmgrd") {
		return "", 0 // another program stands in for the daemon
	}
	args := []string{"-check"}
	if ins.host.NodeFile != "" {
		args = append(args, "-config", ins.host.NodeFile)
	}
	cmd := exec.Command(self, args...)
	text, err := host.CombinedOutput(ctx, cmd)
	if len(text) > checkOutput {
		text = text[:checkOutput]
	}
	if err != nil && (cmd.ProcessState == nil || ctx.Err() != nil) { // it may succeed just as the timeout expires
		return "it did not finish: " + err.Error(), -1
	}
	return strings.TrimSpace(string(text)), cmd.ProcessState.ExitCode()
}
