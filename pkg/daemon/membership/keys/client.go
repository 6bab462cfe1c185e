package keys

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// Clients that are not nodes: administrators' workstations and programs, with certificates that the log lists
// (pkg/core/state/client.go explains why that is safe). Each node checks them against its own newest log: at the handshake,
// at each call, and every second for open connections. A node that is cut off uses its last known state, and can change
// nothing.

const (
	rpcClients = "clients"
	// keepUse is the minimum interval between writes of the last-use times. A crash loses less than that.
	keepUse = 10 * time.Second
	// inspectLimit is how long a node may take to answer.
	inspectLimit = 8 * time.Second
)

// clientUse records a client's last call to one node.
type clientUse struct {
	At     time.Time `json:"at"`
	From   string    `json:"from"`
	Number uint64    `json:"number"` // of the certificate
}

// clientUses records each client's last call to this node.
type clientUses struct {
	mu    sync.Mutex
	uses  map[string]clientUse
	dirty bool
	kept  time.Time
}

// GoodClient returns an error if a client's certificate is not currently valid. It is safe for concurrent use.
func (ks *Keys) GoodClient(c identity.Client) error {
	known := ks.View().Client(c.Name)
	if known == nil || known.Login != "" || known.Number != c.Number || known.Key != c.Key || !known.Good(ks.Wall()) {
		return identity.ErrClientVoid
	}
	return nil
}

// ClientCaller returns the caller on a connection, with the role that the log assigns.
func (ks *Keys) ClientCaller(cs tls.ConnectionState, from string) (api.Caller, error) {
	c, err := identity.ClientOf(cs)
	if err == nil {
		err = ks.GoodClient(c)
	}
	if err != nil {
		return api.Caller{}, err
	}
	known := ks.View().Client(c.Name)
	if known == nil { // deleted just now
		return api.Caller{}, identity.ErrClientVoid
	}
	ks.clients.called(c.Name, c.Number, from, ks.Wall())
	return api.Caller{User: "client:" + c.Name, UID: -1, Role: api.Role(known.Role)}.LimitedTo(known.Groups), nil
}

// ListClients asks all nodes when each client last called.
func (ks *Keys) ListClients(ctx context.Context) (api.ClientList, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	view := ks.View()
	out := api.ClientList{Clients: []api.Client{}, Silent: map[string]string{}}
	uses := map[string]map[string]clientUse{} // by node
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, node := range view.NodeNames() {
		wg.Go(func() {
			got, err := member.Ask[map[string]clientUse](ctx, ks.Member, node, rpcClients, struct{}{})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				out.Silent[node] = member.PlainCause(err)
				return
			}
			uses[node] = got
		})
	}
	wg.Wait()
	now := ks.Wall()
	for _, name := range view.ClientNames() {
		c := view.Client(name)
		one := api.Client{Name: name, Role: api.Role(c.Role), Certificate: c.Number, Since: c.Since, Expires: c.End(),
			By: c.By, Expired: !c.Good(now), URL: c.URL, Login: string(c.Login), Groups: api.GroupListOf(c.Groups)}
		for _, node := range slices.Sorted(maps.Keys(uses)) {
			u, ok := uses[node][name]
			if ok && u.Number == c.Number && (one.LastUse == nil || u.At.After(*one.LastUse)) {
				one.LastUse, one.LastNode, one.LastFrom = &u.At, node, u.From
			}
		}
		out.Clients = append(out.Clients, one)
	}
	return out, nil
}

// AddClient runs on the leader. It commits the entry first, and then issues the certificate, numbered with the entry's
// index. A lost answer leaves an entry for a key that has no certificate; repeating the request gets the certificate.
func (ks *Keys) AddClient(ctx context.Context, who api.Caller, n api.NewClient) (*api.ClientAccess, api.Reply, error) {
	bad := func(err error) (*api.ClientAccess, api.Reply, error) {
		return nil, api.Reply{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	if err := identity.CheckName("client", n.Name); err != nil {
		return bad(err)
	}
	key, err := identity.ReadClientRequest(n.CSR)
	if err != nil {
		return bad(err)
	}
	ttl := time.Duration(n.TTL * float64(time.Second))
	if ttl <= 0 {
		ttl = api.DefaultClientTTL
	}
	expires := ks.Wall().Add(min(ttl, api.MaxClientTTL)).Truncate(time.Second)
	r, err := ks.Commit(ctx, &state.Command{ID: n.ID, By: who.Signature(),
		ClientAdd: &state.ClientAdd{Name: n.Name, Role: string(n.Role), Key: key, Expires: expires, URL: n.URL, Groups: n.Groups.Names()}})
	if err != nil {
		return nil, api.Reply{}, err
	}
	reply := api.Reply{Index: r.Index, Refused: r.Refused}
	if r.Refused != "" {
		return nil, reply, nil
	}
	view := ks.View()
	known := view.Client(n.Name)
	if known == nil || known.Number != r.Index || known.Key != key {
		reply.Refused = fmt.Sprintf("the certificate of client %s was deleted in the meantime", n.Name)
		return nil, reply, nil
	}
	cert, err := ks.id.SignClient(n.CSR, known.Name, known.Role, known.Number, known.Expires)
	if err != nil {
		return nil, reply, err
	}
	news := ks.accessNews(view)
	return &api.ClientAccess{Name: known.Name, Role: api.Role(known.Role), Expires: known.Expires, Certificate: identity.EncodeCertificate(cert),
		CA: news.CA, Cluster: ks.id.ClusterName, UUID: ks.id.ClusterUUID, Nodes: news.Nodes}, reply, nil
}

// accessNews returns the cluster details for an access file: each node, and the CAs that may currently sign their
// certificates.
func (ks *Keys) accessNews(view *state.State) api.AccessNews {
	signs, trusted := view.SigningCA()
	if next := view.NextCA(); next == nil || next.Used == 0 {
		trusted = nil
	}
	out := api.AccessNews{CA: ks.id.CACertificates(append([]string{signs}, trusted...)...), Nodes: []api.ClientNode{}}
	for i := range view.Definition.Nodes {
		d := &view.Definition.Nodes[i]
		out.Nodes = append(out.Nodes, api.ClientNode{Name: d.Name, Addresses: member.DialAddresses(view.Definition, d, ks.needs.Port), Certificate: view.CertFloor(d.Name)})
	}
	return out
}

// AccessNews returns the current cluster details for an access file.
func (ks *Keys) AccessNews() (api.AccessNews, error) {
	view := ks.View()
	if view.Definition == nil || ks.TrustsAhead(view) {
		return api.AccessNews{}, api.Errorf(api.CodeUnavailable, "this node has just started and does not know the cluster yet")
	}
	return ks.accessNews(view), nil
}

// called records a client's call.
func (d *clientUses) called(name string, number uint64, from string, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.uses[name] = clientUse{At: now, From: from, Number: number}
	d.dirty = true
}

func (d *clientUses) all() map[string]clientUse {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.uses)
}

func (ks *Keys) clientsFile() string { return filepath.Join(ks.needs.StateDir, "clients.json") }

func (ks *Keys) loadClientUses() {
	ks.clients.uses = map[string]clientUse{}
	b, err := os.ReadFile(ks.clientsFile())
	if err == nil {
		err = json.Unmarshal(b, &ks.clients.uses)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		ks.Log().Warn("cannot read when clients last called; this node records it anew", "error", err)
	}
	if ks.clients.uses == nil {
		ks.clients.uses = map[string]clientUse{}
	}
}

// reconcileClients closes connections with invalid certificates, warns of expiring certificates, and stores the last-use
// times. Call it only from the loop goroutine.
func (ks *Keys) reconcileClients(view *state.State, now time.Time) {
	ks.needs.Links.CheckClients()
	ks.Concerns.RaiseForCluster("clients", expiring(view, now))
	d := &ks.clients
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.dirty || now.Sub(d.kept) < keepUse {
		return
	}
	for name := range d.uses {
		if view.Client(name) == nil {
			delete(d.uses, name)
		}
	}
	b, err := json.Marshal(d.uses)
	if err != nil {
		return
	}
	d.dirty, d.kept = false, now
	ks.Go(func(context.Context) {
		if err := durable.Write(ks.clientsFile(), b, 0o600); err != nil {
			ks.Log().Warn("cannot store when clients last called", "error", err)
		}
	})
}
