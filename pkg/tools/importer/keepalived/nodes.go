package keepalived

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// A node is a machine that runs keepalived.
type node struct {
	name      string
	host      string            // as the file's @host conditions call it
	root      *statement        // nil if its file was not given
	addresses map[string]string // by network
	globals   *statement        // all its global_defs in one block
	// incomplete means that an included file is missing.
	incomplete bool
	// declared has the first block of each kind and name. The kind is the keyword without vrrp_.
	declared map[[2]string]*statement
}

// assumed reports whether the node is only known from the files of others.
func (n *node) assumed() bool { return n.root == nil }

func (n *node) object() importer.Object { return importer.Object{Class: "node", Name: n.name} }

func newNode(root *statement, host string) *node {
	n := &node{root: root, host: host, globals: &statement{}, declared: map[[2]string]*statement{}}
	n.incomplete = slices.ContainsFunc(root.block, func(s *statement) bool { return s.keyword() == "include" && s.problem != "" })
	for _, s := range root.entries() {
		key := [2]string{strings.TrimPrefix(s.keyword(), "vrrp_"), s.arg(1)}
		if n.declared[key] == nil {
			n.declared[key] = s
		}
		if s.keyword() == "global_defs" {
			n.globals.block = append(n.globals.block, s.block...)
		}
	}
	return n
}

// readNodes returns a node for each file. A file with @host conditions stands for all the hosts that it names.
func readNodes(files []importer.Input) ([]*node, error) {
	var nodes []*node
	for i, in := range files {
		if slices.ContainsFunc(files[:i], func(f importer.Input) bool { return identity(f.Name) == identity(in.Name) }) {
			return nil, fmt.Errorf("%s is named twice; name one file for each node", in.Name)
		}
		root, hosts, err := read(in, "", len(files) == 1)
		switch {
		case err != nil && len(hosts) == 0:
			return nil, err
		case len(hosts) == 0:
			nodes = append(nodes, newNode(root, ""))
			continue
		case !slices.ContainsFunc(files, func(f importer.Input) bool { return !bytes.Equal(f.Text, in.Text) }):
			return readHosts(in, hosts)
		}
		host, err := hostOf(in.Name, hosts)
		if err == nil {
			root, _, err = read(in, host, false)
		}
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, newNode(root, host))
	}
	if len(nodes) > maxNodes {
		return nil, fmt.Errorf("%d files are named, but a cluster has at most %d nodes", len(nodes), maxNodes)
	}
	return nodes, nil
}

// readHosts reads a shared file as each of its hosts. If it names only one, the other reads the lines for all the rest.
func readHosts(in importer.Input, hosts []string) ([]*node, error) {
	var nodes []*node
	for i := 0; i < len(hosts); i++ {
		root, more, err := read(in, hosts[i], true)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, newNode(root, hosts[i]))
		for _, host := range more {
			if !slices.Contains(hosts, host) {
				hosts = append(hosts, host)
			}
		}
		if len(hosts) == 1 {
			hosts = append(hosts, "")
		}
		if len(hosts) > maxNodes {
			return nil, fmt.Errorf("%s names more than %d hosts, which is the limit for a cluster", in.Name, maxNodes)
		}
	}
	return nodes, nil
}

// hostOf finds the host that a file belongs to in its path.
func hostOf(path string, hosts []string) (string, error) {
	base := filepath.Base(path)
	for _, host := range hosts {
		if strings.HasPrefix(base, host+".") || base == host || filepath.Base(filepath.Dir(path)) == host {
			return host, nil
		}
	}
	return "", fmt.Errorf("%s has lines for the hosts %s, and differs from the other files. "+
		"Name each file after its host, as in %s.conf, or import one of them alone", path, strings.Join(hosts, ", "), hosts[0])
}

// nameNodes names each node after its host or its router_id, unless that is the id of keepalived's sample file or of
// another node too.
func (t *translation) nameNodes() {
	uses := map[string]int{"LVS_DEVEL": 1}
	for _, n := range t.nodes {
		uses[n.globals.last("router_id").arg(1)]++
	}
	for _, n := range t.nodes {
		id := n.globals.last("router_id")
		switch {
		case n.host != "":
			n.name = t.NewName("node", n.host)
		case uses[id.arg(1)] == 1 && cluster.CheckName(id.arg(1)) == nil:
			n.name = t.NewName("node", id.arg(1))
			t.outcome(id, n.object())
		}
	}
	for i, n := range t.nodes {
		if n.name == "" {
			n.name = t.numberedName(i + 1)
		}
		t.Translated(importer.Element{Kind: "file", ID: n.host, File: n.root.file}, n.object())
		if id := n.globals.last("router_id"); id != nil && !id.reported {
			t.dropped(id, "the node is named "+n.name)
		}
	}
	t.Note("keepalived does not know the nodes' names. Replace each name in the file with the machine's host name")
}

// numberedName returns node1, node2 and so on, from a number on.
func (t *translation) numberedName(from int) string {
	for ; ; from++ {
		name := "node" + strconv.Itoa(from)
		if !slices.ContainsFunc(t.nodes, func(n *node) bool { return n.name == name }) {
			return t.NewName("node", name)
		}
	}
}

func (t *translation) assumeNode() *node {
	n := &node{name: t.numberedName(1)}
	t.nodes = append(t.nodes, n)
	t.Note("There is no file for %s, so it is assumed to have the same configuration. "+
		"For the real priorities, name one file for each node", n.name)
	return n
}

// assumePeer adds the partner that a single node must have.
func (t *translation) assumePeer() {
	if len(t.nodes) == 1 {
		t.assumeNode()
	}
}
