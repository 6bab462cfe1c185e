package join

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// foundWait is how long the log of a new cluster may take to accept its first entries.
const foundWait = 15 * time.Second

// CreateCluster founds a cluster with this node as its first member, and creates a token for every other node of the
// definition.
func (m *Membership) CreateCluster(ctx context.Context, who api.Caller, c api.CreateCluster) (api.CreateClusterReply, error) {
	if err := m.begin(); err != nil {
		return api.CreateClusterReply{}, err
	}
	defer m.end()
	if m.needs.Node.Witness {
		return api.CreateClusterReply{}, api.Errorf(api.CodeRefused, "this daemon runs as a witness, which cannot create a cluster. Run the command on a node "+
			"that will run groups, and then here: clmgr join cluster")
	}
	name, err := m.nameOf(c.Node)
	if err != nil {
		return api.CreateClusterReply{}, err
	}
	d, timings, err := m.needs.Daemon.Definition(ctx, name, c)
	if err != nil {
		return api.CreateClusterReply{}, err
	}
	if d.IsWitness(name) {
		return api.CreateClusterReply{}, api.Errorf(api.CodeRefused, "node %s is a witness, which cannot create a cluster. Run the command on node %s",
			name, strings.Join(d.ServingNodes(), " or "))
	}
	if err := m.storeKind(); err != nil {
		return api.CreateClusterReply{}, err
	}
	id, err := identity.NewCluster(m.IdentityDir(), d.Name, name)
	if err != nil {
		return api.CreateClusterReply{}, fmt.Errorf("make the cluster's CA and this node's identity: %w", err)
	}
	now, err := m.found(ctx, who, id, d, timings)
	if err != nil {
		m.withdraw()
		return api.CreateClusterReply{}, fmt.Errorf("found cluster %s: %w", d.Name, err)
	}
	reply := api.CreateClusterReply{UUID: id.ClusterUUID}
	for i := range d.Nodes {
		if d.Nodes[i].Name == name {
			continue
		}
		token, err := m.needs.Daemon.NewToken(ctx, who, api.NewToken{Node: d.Nodes[i].Name, TTL: c.TTL})
		if err != nil {
			return reply, err
		}
		reply.Tokens = append(reply.Tokens, token)
	}
	view := now.View()
	reply.Index, reply.DefinitionVersion = view.Index, view.DefinitionVersion
	if len(d.Nodes) == 2 && len(d.ServingNodes()) == 2 && d.Repository() == nil {
		reply.Warnings = append(reply.Warnings, fmt.Sprintf("when the other node has joined, format the repository volume: clmgr format repository %s. "+
			"Until then node %s votes alone, and its loss stops the cluster", d.Repositories[0].Name, name))
	}
	return reply, nil
}

// nameOf returns this node's name: the one in the node file, the requested one, or the host name without its domain.
func (m *Membership) nameOf(asked string) (string, error) {
	own := m.needs.Node.Name
	switch {
	case own != "" && asked != "" && asked != own:
		return "", api.Errorf(api.CodeInvalid, "the node file calls this node %s, not %s", own, asked)
	case own != "":
		return own, nil
	case asked != "":
		return asked, nil
	}
	host, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("find out the name of this node: %w", err)
	}
	host, _, _ = strings.Cut(host, ".")
	return host, nil
}

// found starts the log of a new cluster.
func (m *Membership) found(ctx context.Context, who api.Caller, id *identity.Identity, d *cluster.Definition, timings lease.Params) (*Admission, error) {
	ctx, cancel := context.WithTimeout(ctx, foundWait)
	defer cancel()
	stored, err := json.Marshal(timings)
	if err != nil {
		return nil, err
	}
	if err := m.needs.Daemon.Prepare(Beginning{Timings: stored, Epoch: 1}); err != nil {
		return nil, err
	}
	if err := m.needs.Daemon.Begin(context.WithoutCancel(ctx), id, NewLog); err != nil {
		return nil, err
	}
	now, err := m.needs.Daemon.Current()
	if err != nil {
		return nil, err
	}
	return now, now.found(ctx, who, d)
}
