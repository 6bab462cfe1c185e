package member

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// This file finds the addresses of the cluster's members: in the definition or, until the log is open and
// caught up, in a list stored on this node.

// Addresses holds the members' addresses, as host:port. It is safe for concurrent use.
type Addresses struct {
	*Member
	node   *config.Node
	voters []string                            // the ports of a repository voter
	kept   atomic.Pointer[map[string][]string] // by member, from the latest definition or a token
}

// NewAddresses reads the list stored on this node. voters are the ports that a repository voter may use.
func NewAddresses(own *Member, node *config.Node, voters []string) *Addresses {
	m := &Addresses{Member: own, node: node, voters: voters}
	list, err := ReadAddresses(node.StateDir)
	if err != nil {
		m.Log().Warn("cannot read the list of members; this node learns it again", "error", err)
	}
	m.kept.Store(&list)
	return m
}

func addressesFile(dir string) string { return filepath.Join(dir, "members.json") }

// ReadAddresses returns the list stored in a state directory, or an empty list if there is none.
func ReadAddresses(dir string) (map[string][]string, error) {
	list := map[string][]string{}
	b, err := os.ReadFile(addressesFile(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return list, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &list)
	}
	return list, err
}

// KeepAddresses stores the list in a state directory.
func KeepAddresses(dir string, list map[string][]string) error {
	b, err := json.MarshalIndent(list, "", "  ")
	if err != nil {
		return err
	}
	return durable.Write(addressesFile(dir), b, 0o600)
}

// Members returns the names on the list, sorted.
func (ad *Addresses) Members() []string { return slices.Sorted(maps.Keys(*ad.kept.Load())) }

// Follow updates the list from a new definition and stores it in another goroutine.
func (ad *Addresses) Follow(d *cluster.Definition) (stored <-chan struct{}) {
	list := map[string][]string{}
	for i := range d.Nodes {
		n := &d.Nodes[i]
		list[n.Name] = DialAddresses(d, n, ad.Port())
	}
	ad.kept.Store(&list)
	return ad.Save("members", func() {
		if err := KeepAddresses(ad.node.StateDir, list); err != nil {
			ad.Log().Warn("store the list of members", "error", err)
		}
	})
}

// Of returns a member's addresses; ok is false if node is not a member.
func (ad *Addresses) Of(node string) (list []string, ok bool) {
	if IsRepository(node) {
		return ad.ofVoter()
	}
	if d := ad.View().Definition; d != nil {
		n := d.Node(node)
		if n == nil {
			return nil, false
		}
		return DialAddresses(d, n, ad.Port()), true
	}
	list, ok = (*ad.kept.Load())[node]
	return list, ok
}

// ofVoter returns the possible addresses of a repository voter: any node, at the first port or, while a volume is being
// replaced, at the second. Only its current host accepts connections. This node comes first: it refuses at once if it is
// not the host, whereas a dead node would let each attempt wait.
func (ad *Addresses) ofVoter() ([]string, bool) {
	var out []string
	if d := ad.View().Definition; d != nil {
		for _, port := range ad.voters {
			for _, name := range ad.ownFirst(d.ServingNodes()) {
				out = append(out, DialAddresses(d, d.Node(name), port)...)
			}
		}
		return out, len(d.Repositories) > 0
	}
	// The log is not open yet, or is behind, so accept any peer that authenticates as the voter.
	for _, port := range ad.voters {
		for _, name := range ad.ownFirst(ad.Members()) {
			for _, a := range (*ad.kept.Load())[name] {
				if host, _, err := net.SplitHostPort(a); err == nil {
					out = append(out, net.JoinHostPort(host, port))
				}
			}
		}
	}
	return out, len(out) > 0
}

func (ad *Addresses) ownFirst(nodes []string) []string {
	if i := slices.Index(nodes, ad.Name()); i > 0 {
		return slices.Concat(nodes[i:i+1], nodes[:i], nodes[i+1:])
	}
	return nodes
}

// Port returns the port on which nodes talk to each other.
func (ad *Addresses) Port() string { return fmt.Sprint(ad.node.Port) }

// Listen returns the addresses on which this node listens.
func (ad *Addresses) Listen() []string {
	if len(ad.node.Listen) > 0 {
		var out []string
		for _, a := range ad.node.Listen {
			out = append(out, net.JoinHostPort(PlainAddress(a), ad.Port()))
		}
		return out
	}
	return []string{net.JoinHostPort("", ad.Port())}
}
