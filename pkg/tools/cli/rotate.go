package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func rotateCertificates(ctx context.Context, s *session.Session, t *grammar.Target) error {
	var nodes []string
	if v, ok := s.Take("NODES"); ok {
		if nodes = cluster.SplitList(v); len(nodes) == 0 {
			return exit.Fail(exit.Missing, "NODES= is empty; name at least one node")
		}
	}
	if _, err := s.Look(ctx, nil, nodes); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpRotateCerts, Nodes: nodes}, goal.Goal{
		Missing: func(st *api.Status) []string {
			var out []string
			for _, n := range goal.Chosen(st, nodes) {
				if n.RenewsTo != 0 && !goal.Away(n) {
					out = append(out, fmt.Sprintf("waiting for node %s to renew its certificate", n.Name))
				}
			}
			return out
		},
		Done: func(st *api.Status) string {
			var done, later []string
			for _, n := range goal.Chosen(st, nodes) {
				if n.RenewsTo != 0 {
					later = append(later, n.Name)
				} else {
					done = append(done, n.Name)
				}
			}
			out := "no certificate was renewed yet"
			if len(done) > 0 {
				out = console.Join(done) + " use new certificates; the old ones are invalid"
				if len(done) == 1 {
					out = done[0] + " uses a new certificate; the old one is invalid"
				}
			}
			if len(later) > 0 {
				out += "; " + console.Join(later) + " cannot be reached and will renew when back; the old certificate is valid until then"
			}
			return out
		},
		Failed: goal.NeverHopeless,
	})
}

func rotateGossipKey(ctx context.Context, s *session.Session, t *grammar.Target) error {
	before, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpRotateGossip}, goal.Goal{
		Missing: func(st *api.Status) []string {
			switch k := st.Cluster.GossipKeys; {
			case len(k) == 0:
				return []string{"waiting for this node to get the heartbeat keys"}
			case len(k) > 1 && k[1] > k[0]:
				return []string{"waiting for all nodes to get the new heartbeat key"}
			case len(k) > 1:
				return []string{"waiting for all nodes to forget the old heartbeat key"}
			case len(before.Cluster.GossipKeys) > 0 && k[0] == before.Cluster.GossipKeys[0]:
				return []string{"waiting for the new heartbeat key"}
			}
			return nil
		},
		Done: func(st *api.Status) string {
			return fmt.Sprintf("heartbeat key %d is in use; the old one was removed", st.Cluster.GossipKeys[0])
		},
		Failed: goal.NeverHopeless,
	})
}

func rotateCA(ctx context.Context, s *session.Session, t *grammar.Target) error {
	var without []string
	if v, ok := s.Take("WITHOUT"); ok {
		if without = cluster.SplitList(v); len(without) == 0 {
			return exit.Fail(exit.Missing, "WITHOUT= is empty; name at least one node")
		}
	}
	before, err := s.Look(ctx, nil, without)
	if err != nil {
		return err
	}
	old := before.Cluster.CA.Name
	if before.Cluster.CA.Step == api.AuthorityUse {
		old = "" // it has its new name already
	}
	reached := goal.Goal{
		Missing: func(st *api.Status) []string { return caMissing(st, old) },
		Done: func(st *api.Status) string {
			out := fmt.Sprintf("CA %.16s is in use; the old one was removed", st.Cluster.CA.Name)
			if left := st.Cluster.CA.Left; len(left) > 0 {
				out += "; " + console.Join(left) + " must join the cluster again: run clmgr add token NODE, and see docs/reference/security.md"
			}
			return out
		},
		Failed: func(st *api.Status) string {
			for _, name := range st.Cluster.CA.Waits {
				if n := st.Node(name); n == nil || !goal.Away(n) {
					return ""
				}
			}
			if len(st.Cluster.CA.Waits) == 0 {
				return ""
			}
			return "not finished yet; it continues by itself: " + strings.Join(caMissing(st, old), "; ")
		},
	}
	if len(without) > 0 {
		if before.Cluster.CA.Step == "" {
			return exit.Fail(exit.Failed, "WITHOUT works only while the CA is being replaced. Start with clmgr rotate ca")
		}
		if err := s.Sure(console.Join(without)+" will be refused by all other nodes when the old CA is removed, and must join the cluster again.", t.WhatOf("")); err != nil {
			return err
		}
	} else if before.Cluster.CA.Step != "" { // the rotation continues by itself
		return s.Finish(ctx, t.WhatOf(""), api.Reply{Index: before.Cluster.AppliedIndex}, reached)
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpRotateCA, Nodes: without}, reached)
}

// caMissing describes the progress of a CA rotation.
func caMissing(st *api.Status, old string) []string {
	ca := &st.Cluster.CA
	var out []string
	for _, name := range ca.Waits {
		switch n := st.Node(name); {
		case slices.Contains(ca.Left, name): // left out of the previous rotation
			out = append(out, fmt.Sprintf("node %s was left out of the last replacement and has not joined again. Let it join (clmgr add token "+
				"%s), or continue without it (clmgr -f rotate ca WITHOUT=%s)", name, name, name))
		case n != nil && goal.Away(n):
			out = append(out, fmt.Sprintf("node %s is down. Start it, or continue without it (clmgr -f rotate ca WITHOUT=%s). It must then join the cluster again", name, name))
		case ca.Step == api.AuthorityTrust:
			out = append(out, fmt.Sprintf("waiting for node %s to trust the new CA", name))
		default:
			out = append(out, fmt.Sprintf("waiting for node %s to get a certificate of the new CA", name))
		}
	}
	switch {
	case len(out) > 0:
	case ca.Step != "":
		out = append(out, "waiting for the nodes to use the new CA")
	case ca.Name == old:
		out = append(out, "waiting for the replacement of the CA to start")
	}
	return out
}
