package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// With a member store, the backup process talks to a process on the keeper. The two daemons only relay the bytes: they
// hold the certificates, but must not touch a disk that may hang.

const (
	routeLimit = 10 * time.Second // for connection setup, and for sending a refusal
	// maxVisits caps the number of processes on a keeper. A process that hangs in disk I/O keeps its slot.
	maxVisits = 128
	dialTries = 3 // links have a short handshake timeout, and a backup can wait
)

// Connect lets other members reach this node's stores, and local processes reach the other members' stores.
func (b *Backups) Connect(links feature.Links) {
	b.bulk = links
	b.accept(links.Listener(peer.ProtoBulk), func(ctx context.Context, c net.Conn, route catalog.Route) error {
		return b.keepFor(ctx, c, peer.PeerOf(c), route)
	})
}

// Address returns the address at which local processes reach a store.
func (b *Backups) Address(s *cluster.Store) catalog.Address {
	a := catalog.Address{Store: s.Where(), Key: s.KeyFile, Owner: b.needs.ClusterID, Keepers: s.Nodes}
	if len(s.Nodes) > 0 && b.bulk != nil {
		a.Socket = filepath.Join(b.reports, "keepers") // only root can enter the directory
		b.listen(a.Socket)
	}
	return a
}

// listen opens the socket on first use, because most clusters have no member store.
func (b *Backups) listen(socket string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.listening || b.Context().Err() != nil {
		return
	}
	l, err := (&net.ListenConfig{}).Listen(b.Context(), "unix", socket)
	if err != nil {
		b.Log().Error("the stores on other nodes cannot be used", "error", err)
		return
	}
	b.listening = true
	b.accept(l, b.carry)
}

// accept serves connections until the daemon stops. An error from serve is sent to the connecting process.
func (b *Backups) accept(l net.Listener, serve func(context.Context, net.Conn, catalog.Route) error) {
	one := func(ctx context.Context, c net.Conn) {
		defer c.Close()
		defer context.AfterFunc(ctx, func() { defer b.Recover(); c.Close() })()
		c.SetReadDeadline(time.Now().Add(routeLimit))
		route, err := catalog.ReadRoute(c)
		if err != nil {
			return
		}
		c.SetReadDeadline(time.Time{})
		if err := serve(ctx, c, route); err != nil && catalog.Refuse(c, err) == nil {
			c.SetReadDeadline(time.Now().Add(routeLimit))
			_, _ = io.Copy(io.Discard, c) // a reset would overtake the refusal
		}
	}
	b.Go(func(ctx context.Context) {
		context.AfterFunc(ctx, func() { defer b.Recover(); l.Close() })
		for ctx.Err() == nil {
			switch c, err := l.Accept(); {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // out of descriptors
				time.Sleep(100 * time.Millisecond)
			default:
				b.Go(func(ctx context.Context) { one(ctx, c) })
			}
		}
	})
}

// carry connects a process of this node with a keeper.
func (b *Backups) carry(ctx context.Context, near net.Conn, route catalog.Route) error {
	if route.Keeper == b.Name() {
		return b.keepFor(ctx, near, b.Name(), route)
	}
	far, err := b.dialKeeper(ctx, route.Keeper)
	if err != nil {
		return err
	}
	defer far.Close()
	if err := route.Send(far); err != nil {
		return err
	}
	b.exchange(ctx, route.Keeper, near, far, far)
	return nil
}

func (b *Backups) dialKeeper(ctx context.Context, node string) (c net.Conn, err error) {
	for range dialTries {
		if !b.View().Node(node).Alive() {
			return nil, errors.New("it is down")
		}
		if c, err = b.bulk.Dial(ctx, node, peer.ProtoBulk); err == nil {
			break
		}
	}
	return c, err
}

// exchange copies in both directions until either ends or the other node is dead, which TCP would take minutes to
// notice. The caller closes all ends.
func (b *Backups) exchange(ctx context.Context, other string, c net.Conn, from io.Reader, to io.Writer) {
	ctx, ended := context.WithCancel(ctx)
	defer ended()
	pass := func(w io.Writer, r io.Reader) {
		go func() {
			defer b.Recover()
			defer ended()
			_, _ = io.Copy(w, r) // the processes detect missing data
		}()
	}
	pass(to, c)
	pass(c, from)
	for news := b.News(); b.View().Node(other).Alive(); news = b.News() {
		select {
		case <-ctx.Done():
			return
		case <-news:
		}
	}
}

// keptHere lists the directories in which this node keeps images for others.
func keptHere(d *cluster.Definition, node string) []string {
	var out []string
	for i := range d.Stores {
		if slices.Contains(d.Stores[i].Nodes, node) {
			out = append(out, d.Stores[i].Directory)
		}
	}
	return out
}

// keepFor starts a process to serve a member. The process exits when its input closes, so it does not outlive the
// daemon.
func (b *Backups) keepFor(ctx context.Context, c net.Conn, from string, route catalog.Route) error {
	if d := b.View().Definition; d == nil || !slices.Contains(keptHere(d, b.Name()), route.Directory) {
		return fmt.Errorf("it has no store in %s", route.Directory)
	}
	if b.visits.Load() >= maxVisits {
		return fmt.Errorf("%d processes already wait for %s there; check that disk", maxVisits, route.Directory)
	}
	o := order{Do: "serve", From: from, State: b.needs.StateDir}
	o.Store, o.Owner = route.Directory, b.needs.ClusterID
	program, err := worker.Path()
	if err == nil {
		o.Signer, err = b.Signer()
	}
	if err != nil {
		return err
	}
	text, err := worker.Encode(o)
	if err != nil {
		return err
	}
	process := exec.Command(program, "backup")
	process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // it lowers the priority of its whole process group
	in, out, err := host.StartPiped(ctx, process)
	if _, notStarted := errors.AsType[*fs.PathError](err); notStarted {
		return worker.Unusable(program, err)
	}
	if err != nil {
		return err
	}
	spare := context.AfterFunc(ctx, func() { defer b.Recover(); _ = process.Process.Kill() })
	b.visits.Add(1)
	if _, err = in.Write(text); err == nil {
		b.exchange(ctx, from, c, out, in)
	}
	in.Close()
	out.Close()
	go func() { // the daemon does not wait for a disk
		defer b.Recover()
		defer b.visits.Add(-1)
		defer spare()
		_ = process.Wait() // it has already answered
	}()
	return err
}
