package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// siteFaults holds what is broken in and between the sites. They are counted from 1; 0 is the place outside them.
type siteFaults struct {
	mu   sync.Mutex
	cut  map[[2]int]bool // the lower number comes first
	dark map[int]bool    // without power
}

func newSiteFaults() *siteFaults { return &siteFaults{cut: map[[2]int]bool{}, dark: map[int]bool{}} }

func pair(a, b int) [2]int { return [2]int{min(a, b), max(a, b)} }

// reaches reports whether a frame gets from one site to the other, or around inside one.
func (f *siteFaults) reaches(a, b int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.cut[pair(a, b)] && !f.dark[a] && !f.dark[b]
}

func (f *siteFaults) setCut(a, b int, cut bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cut[pair(a, b)] = cut && a != b
}

func (f *siteFaults) setDark(site int, dark bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dark[site] = dark
}

func (f *siteFaults) healAll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.cut)
}

// describe lists the faults in words.
func (f *siteFaults) describe(sites []lab.Site) (out []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for a := 1; a <= len(sites); a++ {
		if f.dark[a] {
			out = append(out, sites[a-1].Name+" has no power")
		}
		if f.cut[pair(0, a)] {
			out = append(out, sites[a-1].Name+" is cut from the client")
		}
		for b := a + 1; b <= len(sites); b++ {
			if f.cut[pair(a, b)] {
				out = append(out, sites[a-1].Name+" is cut from "+sites[b-1].Name)
			}
		}
	}
	return out
}

// orderSite carries out a request that names a site in place of a node.
func (s *supervisor) orderSite(site int, req lab.Request) error {
	switch {
	case req.Op == lab.OpCrash:
		s.fabric.faults.setDark(site, true) // first, so that no node outlives another for those outside
		return s.eachIn(site, func(n *node) error { return n.powerOff("its site lost the power") })
	case req.Op == lab.OpBoot:
		return s.eachIn(site, func(n *node) error { return n.powerOn("its site has power") })
	case req.Op != lab.OpCut && req.Op != lab.OpHeal, req.Direction != "":
		return fmt.Errorf("%s is a site, which takes only crash, boot, heal, and cut in both directions", req.Node)
	}
	other := s.cfg.SiteNumber(req.Network)
	if req.Network != "" && (other == 0 || other == site) {
		return fmt.Errorf("%q is not another site of this lab; see cllab status", req.Network)
	}
	for peer := range len(s.cfg.Sites) + 1 {
		if req.Network == "" || peer == other {
			s.fabric.faults.setCut(site, peer, req.Op == lab.OpCut)
		}
	}
	s.events.add(lab.Event{Kind: req.Op, Detail: strings.TrimSpace("site " + req.Node + " " + req.Network)})
	return nil
}

// eachIn does something to all nodes of a site at once.
func (s *supervisor) eachIn(site int, do func(*node) error) error {
	errs := make([]error, len(s.nodes))
	var wg sync.WaitGroup
	for i, n := range s.nodes {
		if n.site() == site {
			wg.Go(func() { errs[i] = do(n) })
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (n *node) site() int { return n.sup.cfg.SiteOf(n.index) }

// chooseSites notes the sites: those of --site, or else those of the cluster file.
func chooseSites(o *upOptions) error {
	for _, text := range o.sites {
		site, err := lab.ParseSite(text)
		if err != nil {
			return err
		}
		o.cfg.Sites = append(o.cfg.Sites, site)
	}
	if d := o.definition(); d != nil && len(o.sites) == 0 {
		for _, name := range d.SiteNames() {
			o.cfg.Sites = append(o.cfg.Sites, lab.Site{Name: name, Nodes: d.NodesIn(name, o.cfg.NodeNames())})
		}
	}
	return o.cfg.ValidateSites()
}

// powerSwitches returns the fence devices of the lab's cluster file: one in each site, and one for the other nodes.
func powerSwitches(cfg *lab.Config) (text string) {
	for site := range len(cfg.Sites) + 1 {
		var nodes []string
		for n := 1; n <= cfg.Nodes; n++ {
			if cfg.SiteOf(n) == site && !slices.Contains(cfg.Witnesses, lab.NodeName(n)) {
				nodes = append(nodes, lab.NodeName(n))
			}
		}
		name := "power"
		if site > 0 {
			name = fmt.Sprintf("power_%s, site: %[1]s, params: {site: %[1]s}", cfg.Sites[site-1].Name)
		}
		if len(nodes) > 0 {
			text += fmt.Sprintf("  - {name: %s, agent: %s/fence_cllab, nodes: [%s], timeout: 5s}\n", name, binPoint, strings.Join(nodes, ", "))
		}
	}
	return text
}
