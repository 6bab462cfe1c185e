package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// A setup is one of the clusters in which the storm's stories play.
type setup struct {
	key, words string
	nodes      int
	witness    bool // the machine after the nodes
	fence      bool
	database   bool // the group is db, with a copy on each node
	child      bool // g2 depends on g1
	routed     bool // a platform routes the first group's address
	rooms      [][]string
}

var setups = []*setup{
	{key: "disk", words: "two nodes with a disk and dependent groups", nodes: 2, child: true},
	{key: "database", words: "two nodes with a witness and a replicated database", nodes: 2, witness: true, database: true},
	{key: "fence", words: "three nodes with a fence device", nodes: 3, fence: true},
	{key: "rooms", words: "two rooms with a witness in a third place", nodes: 4, witness: true, rooms: [][]string{{"n1", "n2"}, {"n3", "n4"}, {"n5"}}},
	{key: "cloud", words: "two nodes with a witness and a routed address", nodes: 2, witness: true, routed: true},
}

var roomNames = []string{"north", "south", "office"}

// The limits of the applications' actions.
const (
	actionTimeout  = 10 * time.Second
	monitorTimeout = 5 * time.Second
)

func (c *setup) hasDisk() bool { return c.nodes == 2 && !c.witness }

// groups lists the groups, each after its parent. The troubles are about the first.
func (c *setup) groups() []string {
	switch {
	case c.database:
		return []string{"db"}
	case c.child:
		return []string{"g1", "g2"}
	}
	return []string{"g1"}
}

func (c *setup) application() string {
	if c.database {
		return "db_data"
	}
	return "g1_app"
}

func (c *setup) servingNodes() (names []string) {
	for i := range c.nodes {
		names = append(names, fmt.Sprint("n", i+1))
	}
	return names
}

func (c *setup) roomOf(node string) []string {
	return c.rooms[slices.IndexFunc(c.rooms, func(room []string) bool { return slices.Contains(room, node) })]
}

func (c *setup) options(seed uint64) options {
	o := options{nodes: c.nodes, seed: seed, groups: []string{}, database: c.database, agents: true, unwatched: true, snapshots: seed%4 == 0}
	if c.witness {
		o.witnesses = 1
	}
	if !c.database {
		for _, g := range c.groups() {
			o.groups = append(o.groups, g+" "+strings.Join(c.servingNodes(), " "))
		}
	}
	return o
}

// define turns the rig's usual definition into the set-up's. Groups start on any node, and have agents that watch them.
func (c *setup) define(r *rig) {
	r.options.fence = c.fence
	d, err := config.DecodeCluster("", []byte(r.definition()))
	must(r.t, err)
	for i := range d.ResourceGroups {
		d.ResourceGroups[i].Startup, d.ResourceGroups[i].OnReleaseFailure = "", "" // the defaults
		name := d.ApplicationControllers[i].Name
		d.ApplicationControllers[i] = cluster.ApplicationController{Name: name, Agent: "ocf:heartbeat:Dummy", Params: map[string]string{"state": "/run/" + name},
			StartTimeout: actionTimeout, StopTimeout: actionTimeout, MonitorTimeout: monitorTimeout}
	}
	if c.rooms != nil { // the status makes no forecast for a room while a group has a shared disk
		d.FileSystems, d.ResourceGroups[0].FileSystems, r.groups["g1"] = nil, nil, []string{"g1_ip", "g1_app"}
	}
	if c.routed {
		d.ServiceIPs[0].RoutedBy = routeAgent
	}
	if c.fence {
		d.FenceDevices[0].CheckInterval = new(fenceCheck)
	}
	if c.child {
		d.Dependencies = []cluster.Dependency{{Parent: "g1", Child: "g2"}}
	}
	for i, room := range c.rooms {
		d.Sites = append(d.Sites, cluster.Site{Name: roomNames[i]})
		for _, node := range room {
			d.Node(node).Site = roomNames[i]
		}
	}
	if c.hasDisk() {
		r.router = &router{}
		d.Networks[0].ProbeTargets = []string{routerAddress.String()}
	}
	text, err := config.EncodeCluster(d)
	must(r.t, err)
	r.options.definition = string(text)
}

// form returns once everything runs.
func (c *setup) form(r *rig) {
	c.define(r)
	r.ledger.edited = true // monitors restart applications within one generation
	r.form()
	if !c.database {
		return
	}
	r.addDatabase(func(d *cluster.Definition, g *cluster.ResourceGroup) {
		d.ApplicationControllers = append(d.ApplicationControllers, cluster.ApplicationController{Name: "db_data", Agent: cluster.AgentPgsql,
			Promotable: true, Params: map[string]string{"pgdata": "/srv/pg", "pgport": "5432", "rep_mode": "sync"},
			StartTimeout: actionTimeout, StopTimeout: actionTimeout, MonitorTimeout: monitorTimeout})
		g.Applications, g.Startup = []string{"db_data"}, cluster.OnlineOnFirstAvailable
	})
	r.do(api.Request{Op: api.OpOnline, Groups: []string{"db"}, Node: "n1"})
	r.awaitDatabase("n1", "n1", "n2")
}
