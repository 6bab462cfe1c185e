package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// address returns the address on which a node listens.
func address(node string, port int) string {
	return fmt.Sprintf("10.1.0.%s:%d", strings.TrimPrefix(node, "n"), port)
}

// caRotated reports whether a new CA is the only one in force, and all nodes use it.
func (r *rig) caRotated(before string) func() bool {
	return func() bool {
		if r.leader() == "" {
			return false
		}
		for _, n := range r.names {
			if a := r.machines[n].agent(); a != nil {
				if ca := a.Status().Cluster.CA; ca.Step != "" || ca.Name == before {
					return false
				}
			}
		}
		return true
	}
}

// A thief has copied a node's identity, including the CA's key.
type thief struct {
	r  *rig
	id *identity.Identity
}

func (r *rig) steal(node string) *thief {
	r.t.Helper()
	dir := filepath.Join(scratch(r.t), "stolen")
	must(r.t, os.CopyFS(dir, os.DirFS(filepath.Join(r.machines[node].dir, "state", "identity"))))
	must(r.t, os.Chmod(dir, 0o700))
	files, err := os.ReadDir(dir)
	must(r.t, err)
	for _, f := range files {
		must(r.t, os.Chmod(filepath.Join(dir, f.Name()), 0o600))
	}
	id, err := identity.Load(dir)
	must(r.t, err)
	must(r.t, id.Renew(1<<40)) // a certificate's number cannot keep a thief out
	return &thief{r, id}
}

// opens reports whether the thief is accepted as a node at the address.
func (s *thief) opens(from, address string) bool {
	s.r.t.Helper()
	raw, err := s.r.machines[from].process().dial(context.Background(), address)
	must(s.r.t, err)
	defer raw.Close()
	cfg := s.id.ClientTLS("whoever")
	cfg.VerifyConnection = nil // a thief does not verify the server
	cfg.NextProtos = []string{peer.ProtoPeer}
	c := tls.Client(raw, cfg)
	must(s.r.t, c.SetDeadline(time.Now().Add(100*time.Millisecond)))
	// The server's refusal arrives after the client has finished the handshake.
	_, err = c.Read(make([]byte, 1))
	var late net.Error
	return err == nil || errors.As(err, &late) && late.Timeout()
}

// Replacing the CA twice on a healthy cluster causes no election and makes no node silent. Every node and the
// repository voter reject a holder of the old key, and all nodes come back after a full restart.
func TestCARotationDisturbsNothing(t *testing.T) {
	for _, o := range []options{{nodes: 3}, {nodes: 2}} {
		t.Run(fmt.Sprintf("%d nodes", o.nodes), func(t *testing.T) {
			inBubble(t, o, func(r *rig) {
				r.settle(20 * time.Second)
				time.Sleep(10 * time.Second)
				term, leader := r.status().Cluster.Term, r.leader()
				h, err := r.anyAgent().Events(0, 1)
				must(t, err)
				since := h.Events[0].ID
				r.watch.forget()
				doors := []string{address("n1", peerPort), address("n2", peerPort)}
				if o.nodes == 2 {
					doors = append(doors, address(r.host(), voterPort))
				}
				for range 2 {
					thief, before := r.steal("n1"), r.status().Cluster.CA.Name
					for _, d := range doors {
						if !thief.opens("n1", d) {
							r.fatal("the stolen key opens nothing at %s before the rotation: the test shows nothing", d)
						}
					}
					r.do(api.Request{Op: api.OpRotateCA})
					r.await(40*time.Second, "the CA is replaced", r.caRotated(before))
					time.Sleep(3 * time.Second)
					for _, d := range doors {
						if thief.opens("n1", d) {
							r.fatal("the old CA's key opens %s after the rotation", d)
						}
					}
				}
				time.Sleep(10 * time.Second)
				if now := r.status().Cluster; now.Term != term || r.leader() != leader {
					r.fatal("there was an election: %s led in term %d, now %s in term %d", leader, term, r.leader(), now.Term)
				}
				h, err = r.anyAgent().Events(since, 1000)
				must(t, err)
				for _, e := range h.Events {
					if e.ID > since && !slices.Contains([]string{"certificate", "gossip_key"}, e.Kind) {
						r.fatal("%s %s %s", e.Kind, e.Node, e.Sentence)
					}
				}
				r.within(0, "rotation")
				if o.nodes == 2 && !r.allVote() {
					r.fatal("the repository votes no more")
				}
				for _, n := range r.names {
					r.machines[n].crash()
				}
				r.recover(time.Minute)
				if o.nodes == 3 { // a node that joins now finds CAs in the log whose keys nobody has
					r.machines["n3"].crash()
					time.Sleep(bootTime)
					r.rebuild("n3")
					c, err := r.machines["n1"].process().dial(context.Background(), address("n3", gossipPort))
					if err != nil {
						r.fatal("n3 has joined, and does not gossip: %v", err)
					}
					c.Close()
				}
				if o.nodes == 2 {
					r.await(30*time.Second, "all vote", r.allVote)
					r.machines["n1"].crash()
					r.await(20*time.Second, "n2 serves everything", r.settledBut("n1"))
				}
			})
		})
	}
}

// Machines crash, agents are killed and networks are cut during the rotation, including the leader's. No group is ever
// held twice. Once the faults are over, the rotation completes by itself on all nodes.
func TestCARotationUnderFaults(t *testing.T) {
	seeds := uint64(3)
	if testing.Short() {
		seeds = 1
	}
	for s := uint64(1); s <= seeds; s++ {
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			inBubble(t, options{seed: s, fence: s%2 == 0}, func(r *rig) {
				for i := range 6 {
					r.settle(40 * time.Second)
					before := r.status().Cluster.CA.Name
					r.do(api.Request{Op: api.OpRotateCA})
					time.Sleep(time.Duration(r.random(8000)) * time.Millisecond)
					if i%2 == 0 { // the node that has the key, or is about to propose the next step
						r.machines[r.awaitLeader(20*time.Second)].crash()
					} else {
						r.rotationFault()
					}
					time.Sleep(time.Duration(r.random(3000)) * time.Millisecond)
					r.recover(60 * time.Second)
					r.await(60*time.Second, "the CA is replaced everywhere", func() bool { r.reconcile(); return r.caRotated(before)() })
				}
			})
		})
	}
}

// A node is down the whole time. The rotation waits for it, and continues without it only if the operator says so. The
// node is then locked out, and must rejoin.
func TestCARotationWithNodeDown(t *testing.T) {
	inBubble(t, options{nodes: 3}, func(r *rig) {
		r.settle(20 * time.Second)
		r.machines["n3"].crash()
		r.await(20*time.Second, "the others serve everything", r.settledBut("n3"))
		before := r.status().Cluster.CA.Name
		r.do(api.Request{Op: api.OpRotateCA})
		time.Sleep(time.Minute)
		if ca := r.status().Cluster.CA; ca.Step != api.AuthorityTrust || ca.Name != before || !slices.Equal(ca.Waits, []string{"n3"}) {
			r.fatal("the rotation does not wait for n3: %+v", ca)
		}
		if reply, err := r.try(api.Request{Op: api.OpRotateCA, Nodes: []string{"n1"}}); err != nil || !strings.Contains(reply.Refused, "n1 is up") {
			r.fatal("n1 is left out: %+v, %v", reply, err)
		}
		r.do(api.Request{Op: api.OpRotateCA, Nodes: []string{"n3"}})
		r.await(30*time.Second, "the CA is replaced", r.caRotated(before))
		r.machines["n3"].boot()
		time.Sleep(20 * time.Second)
		s := r.status()
		if n := s.Node("n3"); n.State == api.NodeNormal || !slices.Equal(s.Cluster.CA.Left, []string{"n3"}) {
			r.fatal("n3 is %s, left out are %v", n.State, s.Cluster.CA.Left)
		}
		r.machines["n3"].crash()
		time.Sleep(bootTime)
		r.rebuild("n3")
		if left := r.status().Cluster.CA.Left; len(left) != 0 {
			r.fatal("n3 has joined anew, and is left out: %v", left)
		}
	})
}

// A node that was left out returns while the rotation is still waiting for another node. It takes part, and is not
// locked out.
func TestCARotationReadmitsNodeThatReturnsInTime(t *testing.T) {
	inBubble(t, options{nodes: 5}, func(r *rig) {
		r.settle(20 * time.Second)
		r.machines["n4"].crash()
		r.machines["n5"].crash()
		r.await(20*time.Second, "both are lost", func() bool {
			s := r.status()
			return s.Node("n4").State == api.NodeDead && s.Node("n5").State == api.NodeDead
		})
		before := r.status().Cluster.CA.Name
		r.do(api.Request{Op: api.OpRotateCA})
		r.do(api.Request{Op: api.OpRotateCA, Nodes: []string{"n4"}})
		r.machines["n4"].boot()
		r.await(20*time.Second, "n4 takes part", func() bool { return len(r.status().Cluster.CA.Left) == 0 })
		r.machines["n5"].boot()
		r.await(60*time.Second, "the CA is replaced everywhere", r.caRotated(before))
	})
}
