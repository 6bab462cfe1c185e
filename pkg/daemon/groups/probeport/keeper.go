// Package probeport opens the port that a load balancer probes to find the node where a group is online. A process of
// its own listens there, so that the port outlasts the daemon.
package probeport

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	kind        executor.Kind = "probe_port"
	openLimit                 = 10 * time.Second
	answerLimit               = 5 * time.Second
)

// ErrTaken means that another program listens on the port.
var ErrTaken = errors.New("another program listens on it")

// A Keeper starts and ends the listeners of this node's groups, also those of an earlier daemon. It is safe for
// concurrent use.
type Keeper struct {
	run     *executor.Runner
	records executor.AppRecords
	turns   sync.Map // a channel for each group, as its lock
}

// NewKeeper returns a Keeper.
func NewKeeper(run *executor.Runner) *Keeper {
	return &Keeper{run: run, records: executor.NewAppRecords(run, "probe-ports", "")}
}

func listenerOf(group string) executor.Resource {
	return executor.Resource{Kind: kind, Name: group, Group: group}
}

func (k *Keeper) lock(group string) (unlock func()) {
	turn, _ := k.turns.LoadOrStore(group, make(chan struct{}, 1))
	turn.(chan struct{}) <- struct{}{}
	return func() { <-turn.(chan struct{}) }
}

// Set makes the group's listener answer on the port, or on none if that is 0. It leaves one alone that does.
func (k *Keeper) Set(ctx context.Context, group string, port int) error {
	defer k.lock(group)()
	r := listenerOf(group)
	rec, err := k.records.Load(r)
	if err == nil && (k.runs(r, rec, port) || port == 0 && rec.State == "") {
		return nil
	}
	return k.replace(ctx, r, port)
}

// Revive replaces a listener that has died or hangs. It opens no port that Set has closed.
func (k *Keeper) Revive(ctx context.Context, group string) error {
	r := listenerOf(group)
	seen, _ := k.records.Load(r) // without a record there is nothing to revive
	port, _ := strconv.Atoi(seen.Instance)
	if port == 0 || k.runs(r, seen, port) && !hangs(ctx, port) {
		return nil
	}
	defer k.lock(group)()
	if rec, _ := k.records.Load(r); rec.Instance != seen.Instance || ctx.Err() != nil {
		return nil
	}
	return k.replace(ctx, r, port)
}

// hangs reports whether the port takes a connection, and then says nothing. A failure to connect proves nothing,
// because a firewall may keep this node from its own port.
func hangs(ctx context.Context, port int) bool {
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	_ = c.SetDeadline(time.Now().Add(answerLimit))
	_, err = io.Copy(io.Discard, io.LimitReader(c, 1<<10))
	return errors.Is(err, os.ErrDeadlineExceeded)
}

// replace ends the group's listener, and starts one on the port unless that is 0. The caller holds the lock.
func (k *Keeper) replace(ctx context.Context, r executor.Resource, port int) error {
	if err := k.run.EndScope(context.WithoutCancel(ctx), executor.ScopeOf(r), 0, 0); err != nil {
		return err
	}
	if port == 0 {
		return k.records.Save(r, executor.AppRecord{})
	}
	// The record comes first, so that the next daemon finds the listener whatever happens to this one.
	if err := k.records.Save(r, executor.AppRecord{State: executor.AppStarted, Instance: strconv.Itoa(port)}); err != nil {
		return err
	}
	if Taken(port) {
		return ErrTaken
	}
	path, err := worker.Path()
	if err != nil {
		return err
	}
	return k.run.Run(ctx, executor.Command{Scope: executor.ScopeOf(r), Op: "start", Path: path, Trusted: true,
		Args: []string{worker.ProbePort, strconv.Itoa(port)}, Timeout: openLimit, Keep: true}).Err
}

// runs takes a listener that cannot be looked for as alive, because ending it would be the greater harm.
func (k *Keeper) runs(r executor.Resource, rec executor.AppRecord, port int) bool {
	if rec.Instance != strconv.Itoa(port) {
		return false
	}
	alive, err := k.run.Alive(executor.ScopeOf(r))
	return alive || err != nil
}

// Foreign reports whether something other than the group's listener has the port.
func (k *Keeper) Foreign(group string, port int) bool {
	defer k.lock(group)()
	rec, err := k.records.Load(listenerOf(group))
	return err == nil && Taken(port) && !k.runs(listenerOf(group), rec, port)
}

// Groups lists the groups for which a listener was started in this boot, and not ended.
func (k *Keeper) Groups() (names []string) {
	for s := range k.records.Others(listenerOf("")) {
		names = append(names, s.Group)
	}
	return names
}

// Taken reports whether a program listens on the port, at any address. It binds but does not listen, because a balancer
// must never get an answer from a standby.
func Taken(port int) bool {
	return bindFails(syscall.AF_INET, &syscall.SockaddrInet4{Port: port}) ||
		bindFails(syscall.AF_INET6, &syscall.SockaddrInet6{Port: port})
}

func bindFails(family int, address syscall.Sockaddr) bool {
	syscall.ForkLock.RLock() // no child may inherit it
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(fd) }()
	_ = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) // closed connections do not count
	return errors.Is(syscall.Bind(fd, address), syscall.EADDRINUSE)
}
