package join

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	tokenTTL = time.Hour
	// maxTokenTTL caps the requested lifetime, because the first to use a token gets the cluster's keys, and tokens get
	// left in terminals and logs.
	maxTokenTTL = 24 * time.Hour
)

// Servers are the servers of the log.
type Servers interface {
	// Lock prevents anyone else from changing the servers.
	Lock(ctx context.Context) (unlock func(), err error)
	// RemoveNode removes all servers that a node has had.
	RemoveNode(ctx context.Context, node string) error
	// AddNonvoter adds a server that receives the log.
	AddNonvoter(ctx context.Context, server string) error
}

// AdmissionNeeds lists an Admission's dependencies on the rest of the daemon.
type AdmissionNeeds struct {
	Identity *identity.Identity
	Port     string // of the links
	Servers  Servers
	Recovery Recovery
	Local    Local
}

// Recovery knows the epoch of the cluster.
type Recovery interface{ Epoch() uint64 }

// An Admission is a member's handling of other nodes that join and leave.
type Admission struct {
	*member.Member
	needs AdmissionNeeds
}

// methodAdmit forwards a newcomer's request to the leader.
const methodAdmit = "admit"

// NewAdmission returns an Admission that answers the other members.
func NewAdmission(own *member.Member, needs AdmissionNeeds) *Admission {
	m := &Admission{Member: own, needs: needs}
	member.Serve(own, methodAdmit, func(ctx context.Context, _ string, ad admission) (admissionReply, error) {
		return m.admit(ctx, ad), nil
	})
	return m
}

// found commits the first entries of a new cluster.
func (adm *Admission) found(ctx context.Context, who api.Caller, d *cluster.Definition) error {
	id := adm.needs.Identity
	for _, c := range []*state.Command{
		{Create: &state.Create{ClusterID: id.ClusterUUID, Definition: d}},
		{SetMember: &state.SetMember{Node: adm.Name(), RaftID: id.RaftID, Key: id.KeyDigest()}},
	} {
		c.By = who.Signature()
		for {
			r, err := adm.Commit(ctx, c)
			if err == nil && r.Refused != "" {
				return errors.New(r.Refused)
			}
			if err == nil {
				break
			}
			if sleep.For(ctx, 20*time.Millisecond) != nil {
				return err
			}
		}
	}
	return nil
}

// Token creates a one-time token for a node of the definition, on the leader. It also returns the token's index in the
// log.
func (adm *Admission) Token(ctx context.Context, who api.Caller, t api.NewToken) (*api.JoinToken, uint64, error) {
	view, id := adm.View(), adm.needs.Identity
	if view.Definition == nil || view.Definition.Node(t.Node) == nil {
		return nil, 0, api.Errorf(api.CodeNotFound, "node %q is not in the definition: add it there first (an odd number of nodes, or more than two)", t.Node)
	}
	addresses := adm.addressesFor(view, t.Node)
	if len(addresses) == 0 {
		return nil, 0, api.Errorf(api.CodeDependency, "no token was made, because it would not work: no member that is up has an address in the "+
			"definition. Give this node one: clmgr modify node %s ADDRESSES=network:address/prefix", adm.Name())
	}
	if signs, _ := view.SigningCA(); signs != "" && signs != id.SigningCA() {
		return nil, 0, api.Errorf(api.CodeUnavailable, "the cluster's CA was just replaced; run the command again")
	}
	ttl := time.Duration(t.TTL * float64(time.Second))
	if ttl <= 0 {
		ttl = tokenTTL
	}
	ttl = min(ttl, maxTokenTTL)
	text, hash := identity.NewToken(id.ClusterName, id.ClusterUUID, id.CAFingerprint(), addresses, t.Node)
	add := &state.TokenAdd{Hash: hex.EncodeToString(hash[:]), Node: t.Node, Expires: adm.Wall().Add(ttl), Sole: true}
	command := &state.Command{By: who.Signature(), TokenAdd: add}
	r, err := adm.Commit(ctx, command)
	if err != nil {
		return nil, 0, err
	}
	if r.Refused != "" {
		return nil, 0, api.Errorf(api.CodeRefused, "%s", r.Refused)
	}
	return &api.JoinToken{Node: t.Node, Token: text, Expires: ttl.Seconds()}, r.Index, nil
}

// addressesFor returns the addresses at which a newcomer can reach a member: this one, and the others that are up.
func (adm *Admission) addressesFor(view *state.State, newcomer string) []string {
	var out []string
	for i := range view.Definition.Nodes {
		n := &view.Definition.Nodes[i]
		if n.Name == adm.Name() || n.Name != newcomer && view.Node(n.Name).Alive() {
			out = append(out, member.DialAddresses(view.Definition, n, adm.needs.Port)...)
		}
	}
	return out
}

type admission struct {
	Remote string `json:"remote"`
	Body   []byte `json:"body"`
}

type admissionReply struct {
	Leader string `json:"leader,omitempty"`
	Answer []byte `json:"answer,omitempty"`
	Error  string `json:"error,omitempty"`
	Cause  string `json:"cause,omitempty"`
}

// ServeJoin answers a newcomer, through the leader.
func (adm *Admission) ServeJoin(ctx context.Context, remote string, body []byte) ([]byte, error) {
	_, r, err := member.AskLeader[admissionReply](ctx, adm.Member, methodAdmit, admission{Remote: remote, Body: body})
	switch {
	case err != nil:
		return nil, err
	case r.Leader != "":
		return nil, member.ErrNoLeader
	case r.Error != "":
		return nil, problem.Received(r.Cause, r.Error)
	}
	return r.Answer, nil
}

// admit admits a newcomer. It consumes the token first, so that one token can never admit two nodes.
func (adm *Admission) admit(ctx context.Context, ad admission) admissionReply {
	led := adm.Term()
	if led == nil || !led.Ready() {
		return admissionReply{Leader: adm.OtherLeader()}
	}
	answer, err := adm.admitNode(ctx, ad.Body)
	if err != nil {
		adm.Log().Warn("a node was not admitted", "remote", ad.Remote, "error", err)
		return admissionReply{Error: err.Error(), Cause: problem.CodeOf(err)}
	}
	return admissionReply{Answer: answer}
}

func (adm *Admission) admitNode(ctx context.Context, body []byte) ([]byte, error) {
	req, err := identity.DecodeJoinRequest(body)
	if err != nil {
		return nil, err
	}
	if req.Node == adm.Name() {
		return nil, fmt.Errorf("node %s is a member and leads the cluster", req.Node)
	}
	key, err := req.Key()
	if err != nil {
		return nil, err
	}
	used, err := adm.useToken(ctx, req)
	if err != nil {
		return nil, err
	}
	server, listed, err := adm.addServer(ctx, req.Node, key, used)
	if err != nil {
		return nil, err
	}
	d := adm.View().Definition
	members := map[string][]string{}
	for i := range d.Nodes {
		members[d.Nodes[i].Name] = member.DialAddresses(d, &d.Nodes[i], adm.needs.Port)
	}
	reply, err := adm.needs.Identity.Admit(req, server, used, listed, members)
	if err != nil {
		return nil, err
	}
	reply.Witness = req.Witness
	reply.Epoch, reply.TrustedAt, reply.Keys = adm.needs.Recovery.Epoch(), listed, adm.needs.Identity.Keyring()
	if reply.Timings, err = json.Marshal(adm.Params()); err != nil {
		return nil, err
	}
	return json.Marshal(reply)
}

// useToken consumes the newcomer's token, and returns the index of that entry. The index is newer than every earlier
// certificate for the node's name, so it becomes the number of the newcomer's certificate, and the earlier ones are
// invalid from then on.
func (adm *Admission) useToken(ctx context.Context, req *identity.JoinRequest) (uint64, error) {
	hash := req.Hash()
	use := &state.TokenUse{Hash: hex.EncodeToString(hash[:]), Node: req.Node}
	if err := adm.View().CheckToken(use, adm.Wall()); err != nil {
		return 0, err // write no entry, or anyone could cause one
	}
	if err := sameKind(adm.View().Definition, req); err != nil {
		return 0, err
	}
	return adm.commit(ctx, &state.Command{By: req.Node, TokenUse: use})
}

// addServer makes the newcomer a member that receives the log, under a new server id. It also returns the index of the
// entry that lists the member.
func (adm *Admission) addServer(ctx context.Context, node, key string, number uint64) (server string, listed uint64, err error) {
	unlock, err := adm.needs.Servers.Lock(ctx)
	if err != nil {
		return "", 0, fmt.Errorf("wait for another change of the members: %w", err)
	}
	defer unlock()
	// A node that has lost its log may have cast votes that it no longer remembers, so its old server must not vote
	// again.
	if err := adm.needs.Servers.RemoveNode(ctx, node); err != nil {
		return "", 0, fmt.Errorf("remove the node's old server id: %w", err)
	}
	server = identity.NewRaftID(node)
	set := &state.SetMember{Node: node, RaftID: server, Cert: number, Key: key}
	if listed, err = adm.commit(ctx, &state.Command{SetMember: set}); err != nil {
		return "", 0, err
	}
	if err := adm.needs.Servers.AddNonvoter(ctx, server); err != nil {
		return "", 0, fmt.Errorf("add the node to the log: %w", err)
	}
	return server, listed, nil
}

// commit commits a command, and turns a refusal into an error.
func (adm *Admission) commit(ctx context.Context, c *state.Command) (index uint64, err error) {
	r, err := adm.Commit(ctx, c)
	if err == nil && r.Refused != "" {
		err = errors.New(r.Refused)
	}
	return r.Index, err
}
