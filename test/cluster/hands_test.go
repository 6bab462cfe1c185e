package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A hand is a fake executor of one kind for one process. It takes time, can be blocked, and has no effect once its
// process has exited.
type hand struct {
	inner executor.Executor
	p     *process
}

func (p *process) hands() executor.Registry {
	var all []executor.Executor
	simulated := p.m.r.world.Registry(p.m.name)
	simulated[executor.KindOCF] = p.m.r.world.Executor(executor.KindOCF, p.m.name)
	for _, e := range simulated {
		if h := (&hand{inner: e, p: p}); p.m.r.options.agents && e.Kind() == executor.KindOCF {
			all = append(all, routingAgent{&ocfAgent{h}, h})
		} else {
			all = append(all, h)
		}
	}
	if p.m.r.db != nil {
		all = append(all, p.replicator(executor.KindPromotable), p.replicator(executor.KindMirroredDisk))
	}
	return executor.NewRegistry(all...)
}

func (h *hand) Kind() executor.Kind { return h.inner.Kind() }

func (h *hand) Validate(ctx context.Context, r executor.Resource) error {
	return h.inner.Validate(ctx, r)
}

// Fit refuses the resource if a snag with that name is set.
func (h *hand) Fit(_ context.Context, r executor.Resource) error {
	if s := h.p.m.r.snagFor(h.p.m.name, "fit", r.Name); s != nil {
		return s.err
	}
	return nil
}

func (h *hand) Probe(ctx context.Context, r executor.Resource) executor.Result {
	h.p.m.r.probes.Add(1)
	if err := h.pass(ctx, "probe", r); err != nil {
		return failedProbe(err)
	}
	if r.Name == "g1_ip" && h.p.stray.Load() || r.Name == "g1_app" && h.p.m.byHand.Load() {
		return executor.Result{Status: executor.Running}
	}
	return h.inner.Probe(ctx, r)
}

func (h *hand) Start(ctx context.Context, r executor.Resource) executor.Result {
	if err := h.pass(ctx, "start", r); err != nil {
		return h.failed(ctx, r, err)
	}
	m := h.p.m
	if err := h.chooseDisk(ctx, r); err != nil {
		return h.failed(ctx, r, err)
	}
	m.mu.Lock() // serialises this effect with the machine's death
	if h.p.ended.Load() || !m.on {
		m.mu.Unlock()
		_ = h.p.dead()
		return executor.Result{Status: executor.Unknown, Detail: errEnded.Error(), Err: errEnded}
	}
	if r.Kind == executor.KindFileSystem && !m.r.keys.mayWrite(m.name) {
		m.r.t.Errorf("%s mounts %s, and is not registered with the disks", m.name, r.Name)
	}
	res := h.inner.Start(context.WithoutCancel(ctx), r)
	if r.Kind != executor.KindPersistentIP {
		m.r.ledger.take(m.name, r, executor.Generation(ctx))
	}
	m.mu.Unlock()
	return res
}

// failed returns the real state after a start that had no effect.
func (h *hand) failed(ctx context.Context, r executor.Resource, err error) executor.Result {
	res := executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	if !h.p.ended.Load() {
		res.Status = h.inner.Probe(context.WithoutCancel(ctx), r).Status
	}
	return res
}

func (h *hand) Stop(ctx context.Context, r executor.Resource) executor.Result {
	if r.Name == "g1_ip" {
		h.p.stray.Store(false)
	}
	if err := h.pass(ctx, "stop", r); err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	m := h.p.m
	m.mu.Lock()
	if h.p.ended.Load() || !m.on {
		m.mu.Unlock()
		_ = h.p.dead()
		return executor.Result{Status: executor.Unknown, Detail: errEnded.Error(), Err: errEnded}
	}
	defer m.mu.Unlock()
	res := h.inner.Stop(context.WithoutCancel(ctx), r)
	m.r.ledger.give(m.name, r)
	if r.Name == "g1_app" && m.byHand.Swap(false) {
		m.r.ledger.say("%s ends the instance that was started by hand", m.name)
	}
	return res
}

// Extend enlarges a file system of 1 GiB. It writes to the disk throughout, so no other node may hold it.
func (h *hand) Extend(ctx context.Context, r executor.Resource, g executor.Growth) (executor.Extension, error) {
	ledger := h.p.m.r.ledger
	if at := ledger.server([]string{r.Name}); at != h.p.m.name {
		h.p.m.r.t.Errorf("%s extends %s, which %q has", h.p.m.name, r.Name, at)
	}
	if err := h.pass(ctx, "extend", r); err != nil {
		return executor.Extension{Before: 1 << 30, After: 1 << 30}, err
	}
	if at := ledger.server([]string{r.Name}); at != h.p.m.name {
		h.p.m.r.t.Errorf("%s has extended %s, which %q has by now", h.p.m.name, r.Name, at)
	}
	return executor.Extension{Before: 1 << 30, After: 1<<30 + g.Bytes}, nil
}

// Announce takes time, and needs the resource until it finishes.
func (h *hand) Announce(ctx context.Context, r executor.Resource) error {
	if r.Name == "g1_ip" {
		h.p.announced.Add(1)
	}
	h.p.announcing.Add(1)
	defer h.p.announcing.Add(-1)
	if res := h.inner.Probe(ctx, r); res.Status != executor.Running { // all executors probe first
		return errors.New(res.Detail)
	}
	if err := h.pass(ctx, "announce", r); err != nil {
		return err
	}
	m := h.p.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if h.p.ended.Load() || !m.on {
		return errEnded
	}
	if res := h.inner.Probe(context.WithoutCancel(ctx), r); res.Status != executor.Running {
		m.r.t.Errorf("%s announces %s and does not have it any more: %s", m.name, r.Name, res.Detail)
	}
	return nil
}

// Others names another machine with the address, if the test has set one up.
func (h *hand) Others(_ context.Context, r executor.Resource) (string, error) {
	if r.Name == "g1_ip" && h.p.rival.Load() {
		return "02:00:00:00:00:09", nil
	}
	return "", nil
}

// A snag blocks or fails the operations of a node's hands.
type snag struct {
	node, op, resource string // empty matches any
	delay              time.Duration
	err                error
	gate               chan struct{} // blocks until it is closed
	times              atomic.Int32  // how many times; negative for ever
}

// pass runs before each effect. It waits for a delay, for any snag, and for a freeze of the machine, which never cuts a
// wait short.
func (h *hand) pass(ctx context.Context, op string, r executor.Resource) error {
	p, rig := h.p, h.p.m.r
	delay := time.Duration(1+rig.random(20)) * time.Millisecond
	if op == "probe" {
		delay = time.Millisecond
	}
	s := rig.snagFor(p.m.name, op, r.Name)
	if s != nil {
		delay += s.delay
	}
	if err := p.sleep(ctx, delay); err != nil {
		return fmt.Errorf("%s %s: %w", op, r.Name, err)
	}
	if s != nil && s.gate != nil {
		select {
		case <-s.gate:
		case <-p.ctx.Done():
			return p.dead()
		}
	}
	for {
		p.m.mu.Lock()
		frozen := p.m.frozen
		p.m.mu.Unlock()
		if frozen == nil {
			break
		}
		select {
		case <-frozen:
		case <-p.ctx.Done():
			return p.dead()
		}
	}
	if s != nil && s.err != nil {
		return s.err
	}
	return nil
}

func (p *process) sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		if p.ended.Load() {
			return p.dead()
		}
		return context.Cause(ctx)
	case <-p.ctx.Done():
		return p.dead()
	}
}

// dead blocks a hand of an exited process until nothing that the process reports or writes about it can have any
// effect.
func (p *process) dead() error {
	<-p.buried
	return errEnded
}

// A fencer is the power switch of all machines. It is reached over the LAN, which a dead process can no longer use.
type fencer struct{ p *process }

var errNoPower = errors.New("the power switch does not answer")

func (f *fencer) Off(ctx context.Context, d *cluster.FenceDevice, node string, still func() error) (string, error) {
	r := f.p.m.r
	if still != nil {
		if err := still(); err != nil {
			return "", err
		}
	}
	if d.Storage {
		return r.keys.take(f.p.m.name, node)
	}
	if r.fenceLies.Load() || r.machines[node].otherHost.Load() {
		return "switch " + d.Name + " says that " + node + " was already off", nil
	}
	if r.fenceHand != nil {
		return r.fenceHand(d.Name, node)
	}
	took := r.fenceTime
	if r.fenceBy != nil {
		took = r.fenceBy(f.p.m.name)
	}
	if err := f.p.sleep(ctx, took); err != nil {
		return "", err
	}
	if r.fenceBroken.Load() || f.p.ended.Load() {
		return "", errNoPower
	}
	r.ledger.say("%s fences %s", f.p.m.name, node)
	r.machines[node].end("fenced by " + f.p.m.name)
	r.shots.Add(1)
	if err := f.p.sleep(ctx, r.fenceAnswer); err != nil {
		return "", err
	}
	return "switch " + d.Name + " says that " + node + " is off", nil
}

// Check asks the device about the node.
func (f *fencer) Check(_ context.Context, d *cluster.FenceDevice, node string) (fenceagent.Power, error) {
	r := f.p.m.r
	switch {
	case f.p.ended.Load() || r.fenceBroken.Load():
		return "", errNoPower
	case r.fenceLies.Load(), d.Storage && !r.keys.has(node), !d.Storage && (!r.machines[node].isOn() || r.machines[node].otherHost.Load()):
		return fenceagent.Off, nil
	}
	return fenceagent.On, nil
}

// On registers the node with the disks, or switches it on.
func (f *fencer) On(ctx context.Context, d *cluster.FenceDevice, node string) error {
	if err := f.p.sleep(ctx, 300*time.Millisecond); err != nil {
		return err
	}
	if f.p.ended.Load() || f.p.m.r.fenceBroken.Load() {
		return errNoPower
	}
	if d.Storage {
		f.p.m.r.keys.register(node)
	} else if m := f.p.m.r.machines[node]; !m.isOn() {
		m.boot()
	}
	return nil
}

// keys are the disk registrations, as kept by an array with SCSI-3 reservations. All nodes may write until the first
// registration.
type keys struct {
	mu     sync.Mutex
	in     map[string]bool
	broken bool
	said   []string
}

func (k *keys) register(node string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.in == nil {
		k.in = map[string]bool{}
	}
	k.in[node] = true
	k.said = append(k.said, "on "+node)
}

func (k *keys) take(by, node string) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.broken || !k.in[by] {
		return "", errors.New("a reservation conflict")
	}
	delete(k.in, node)
	k.said = append(k.said, "off "+node)
	return "the disks were taken from " + node, nil
}

func (k *keys) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	clear(k.in)
}

func (k *keys) has(node string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.in[node]
}

func (k *keys) mayWrite(node string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.in == nil || k.in[node]
}

func (k *keys) calls() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return strings.Join(k.said, ", ")
}

func (k *keys) spoil(broken bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.broken = broken
}
