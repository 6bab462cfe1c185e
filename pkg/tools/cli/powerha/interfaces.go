package powerha

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// PowerHA has an object for each of a node's addresses, under its name in /etc/hosts. Here a node has one address on each
// network, and finds its other interfaces in that subnet by itself.

// interfacesOf describes the nodes' own addresses.
func interfacesOf(d *cluster.Definition, st *api.Status) (list []session.Record) {
	for i := range d.Nodes {
		for _, w := range d.Networks {
			n := &d.Nodes[i]
			address, prefix, _ := strings.Cut(n.Addresses[w.Name], "/")
			if address == "" {
				continue
			}
			now := api.NodeNetwork{State: api.Unknown}
			if live := st.Node(n.Name); live != nil {
				if at := slices.IndexFunc(live.Networks, func(x api.NodeNetwork) bool { return x.Name == w.Name }); at >= 0 {
					now = live.Networks[at]
				}
			}
			list = append(list, session.Record{{"NAME", n.Name + "_" + w.Name}, {"IPADDR", address}, {"PREFIX", prefix}, {"NETWORK", w.Name},
				{"NODE", n.Name}, {"TYPE", "ether"}, {"INTERFACE", now.Interface}, {"STATE", now.State}})
		}
	}
	return list
}

// addressesOf resolves a label. One that cannot be resolved has none.
func addressesOf(ctx context.Context, s *session.Session, label string) (out []string) {
	if a, err := netip.ParseAddr(label); err == nil {
		return []string{a.String()}
	}
	list, _ := define.LookUp(ctx, s, label)
	for _, a := range list {
		out = append(out, a.String())
	}
	return out
}

func readInterfaces(ctx context.Context, s *session.Session) (*api.Status, []session.Record, error) {
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return nil, nil, err
	}
	d, err := editable(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	return st, interfacesOf(d, st), nil
}

func queryInterfaces(ctx context.Context, s *session.Session, t *grammar.Target) error {
	_, all, err := readInterfaces(ctx, s)
	if err != nil {
		return err
	}
	for _, name := range []string{"NODE", "NETWORK"} {
		if only, given := s.Take(name); given {
			all = slices.DeleteFunc(all, func(r session.Record) bool { return r.Value(name) != only })
		}
	}
	addresses := map[string][]string{}
	for _, name := range t.Names {
		if !slices.ContainsFunc(all, func(r session.Record) bool { return r.Value("NAME") == name }) {
			addresses[name] = addressesOf(ctx, s, name)
		}
	}
	return printNamed(s, t, all, "", func(r session.Record, name string) bool {
		return r.Value("NAME") == name || slices.Contains(addresses[name], r.Value("IPADDR")) || len(addresses[name]) == 0 && r.Value("NODE") == name
	})
}

func addInterface(ctx context.Context, s *session.Session, t *grammar.Target) error {
	st, all, err := readInterfaces(ctx, s)
	if err != nil {
		return err
	}
	network, _ := s.Take("NETWORK")
	node, _ := s.Take("NODE")
	name, _ := s.Take("INTERFACE")
	node = cmp.Or(node, st.Cluster.LocalNode)
	addresses, what := addressesOf(ctx, s, t.Name()), t.WhatOf("")
	switch {
	case network == "":
		return exit.Fail(exit.Missing, "%s needs NETWORK; usage: %s", what, t.Usage())
	case len(addresses) == 0:
		return exit.Fail(exit.NotFound, "%s: the name cannot be resolved here. Add it to /etc/hosts, or give the address", what)
	}
	at := slices.IndexFunc(all, func(r session.Record) bool { return r.Value("NODE") == node && r.Value("NETWORK") == network })
	add := func(d *cluster.Definition, attr, value string) error {
		return grammar.ClassNamed("node").Modify(d, node, []attribute.Assignment{{Attribute: attr, Op: attribute.OpAdd, Value: network + ":" + value}})
	}
	if at < 0 {
		return change(ctx, s, what, fmt.Sprintf("node %s has the address %s on network %s", node, addresses[0], network), func(d *cluster.Definition) error {
			if w := d.Network(network); w != nil && w.Prefix > 0 {
				return add(d, "ADDRESSES", addresses[0]+"/"+strconv.Itoa(w.Prefix))
			}
			return add(d, "ADDRESSES", addresses[0])
		})
	}
	own, first := all[at].Value("IPADDR"), all[at].Value("INTERFACE")
	sentence := fmt.Sprintf("node %s has the address %s on network %s", node, own, network)
	if slices.Contains(addresses, own) || name == "" || name == first || first == "" {
		if !slices.Contains(addresses, own) {
			sentence += ", and keeps it. It uses its other interfaces in that subnet by itself, so nothing changes"
		}
		return s.Say(session.Result{What: what, Result: "already", Sentence: sentence})
	}
	return change(ctx, s, what, sentence+", and also uses "+name+" there", func(d *cluster.Definition) error {
		if n := d.Node(node); n != nil && len(n.Interfaces[network]) == 0 {
			if err := add(d, "INTERFACES", first); err != nil {
				return err
			}
		}
		return add(d, "INTERFACES", name)
	})
}

func deleteInterface(ctx context.Context, s *session.Session, t *grammar.Target) error {
	_, all, err := readInterfaces(ctx, s)
	if err != nil {
		return err
	}
	what := t.WhatOf("")
	at := slices.IndexFunc(all, func(r session.Record) bool { return r.Value("NAME") == t.Name() })
	if at < 0 {
		addresses := addressesOf(ctx, s, t.Name())
		if len(addresses) == 0 {
			return exit.Fail(exit.NotFound, "there is no interface %q; clmgr query interface lists them", t.Name())
		}
		if at = slices.IndexFunc(all, func(r session.Record) bool { return slices.Contains(addresses, r.Value("IPADDR")) }); at < 0 {
			return s.Say(session.Result{What: what, Result: "already", Sentence: "the definition does not have the address " + addresses[0] +
				". To keep a node from an interface, set its INTERFACES"})
		}
	}
	node, network := all[at].Value("NODE"), all[at].Value("NETWORK")
	return change(ctx, s, what, fmt.Sprintf("node %s is not on network %s any more", node, network), func(d *cluster.Definition) error {
		if n := d.Node(node); n != nil {
			if delete(n.Addresses, network); len(n.Addresses) == 0 {
				return exit.Fail(exit.Failed, "%s: it is the only address of node %s; nothing was changed", what, node)
			}
			delete(n.Interfaces, network)
		}
		return nil
	})
}
