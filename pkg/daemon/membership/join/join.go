package join

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// Join makes this daemon a member with a token.
func (m *Membership) Join(ctx context.Context, _ api.Caller, j api.Join) (api.Reply, error) {
	if err := m.begin(); err != nil {
		return api.Reply{}, err
	}
	defer m.end()
	t, err := identity.ParseToken(j.Token)
	if err != nil {
		return api.Reply{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	if len(j.Addresses) > 0 {
		t.Addresses = j.Addresses
	}
	for _, name := range []string{j.Node, m.needs.Node.Name} {
		if name != "" && name != t.Node {
			return api.Reply{}, api.Errorf(api.CodeInvalid, "the token is for node %s, but this node is %s", t.Node, name)
		}
	}
	if err := m.needs.Daemon.MayJoin(); err != nil {
		return api.Reply{}, err
	}
	joining, err := identity.Join(m.IdentityDir(), t)
	if err != nil {
		return api.Reply{}, err
	}
	request := joining.Request()
	request.Witness = m.needs.Node.Witness
	body, err := json.Marshal(request)
	if err != nil {
		return api.Reply{}, err
	}
	answer, err := peer.AskToJoin(ctx, t, body, m.needs.Dial)
	if err != nil {
		return api.Reply{}, api.Errorf(api.CodeRefused, "%v", err) // it names the cluster
	}
	var r identity.JoinReply
	if err := json.Unmarshal(answer, &r); err != nil {
		return api.Reply{}, fmt.Errorf("join cluster %s: cannot read the answer", t.ClusterName)
	}
	if err := m.takePart(ctx, joining, &r); err != nil {
		m.withdraw()
		return api.Reply{}, fmt.Errorf("join cluster %s: %w", t.ClusterName, err)
	}
	if err := os.RemoveAll(m.oldIdentityDir()); err != nil {
		m.log.Warn("cannot remove this node's old identity, which holds keys: remove it by hand", "directory", m.oldIdentityDir(), "error", err)
	}
	// With the index, the caller can wait until this node has the log up to its own admission.
	return api.Reply{Index: r.TrustedAt, Sentence: fmt.Sprintf("node %s has joined cluster %s", t.Node, t.ClusterName)}, nil
}

// takePart starts the member from the cluster's reply. The identity is stored last, because the rest has no effect
// without it.
func (m *Membership) takePart(ctx context.Context, joining *identity.Joining, r *identity.JoinReply) error {
	if err := m.needs.Daemon.Prepare(Beginning{Members: r.Members, Timings: r.Timings, Epoch: r.Epoch}); err != nil {
		return err
	}
	if err := m.storeKind(); err != nil {
		return err
	}
	id, err := joining.Finish(r)
	if err != nil {
		return err
	}
	return m.needs.Daemon.Begin(context.WithoutCancel(ctx), id, NoLog)
}

// Admit would serve newcomers over HTTP, which is not supported: they use the links' own join protocol.
func (m *Membership) Admit(context.Context, string, api.Admit) (api.AdmitReply, error) {
	return api.AdmitReply{}, api.Errorf(api.CodeInvalid, "a node joins over the cluster's own port: clmgr join cluster")
}
