// Package pacemaker translates Pacemaker's configuration into a cluster file.
//
// Each outermost resource of the CIB is a block. Blocks that must share a node form a unit, which becomes one resource
// group, or is refused whole. The translation first finds the units, their nodes and their order, and then which of
// them are refused. Only then does it write the definition.
//
// Each rule enters the elements that it has dealt with in a log. The report is made by walking the XML, so an element
// that no rule has entered is reported as refused.
package pacemaker

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// Import translates a CIB. corosyncConf may be nil. An error means that a file cannot be used at all.
func Import(cibXML importer.Input, corosyncConf *importer.Input) (*importer.Result, error) {
	b := importer.New("Pacemaker")
	ring, err := readCorosync(b, corosyncConf)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", corosyncConf.Name, err)
	}
	t := &translation{b: b, def: b.Def, file: cibXML.Name, log: newTranslationLog(), blockOf: map[*cib.Resource]*block{},
		memberOf: map[*cib.Resource]*member{}, probes: map[string]*probe{}, separated: map[unitPair]bool{}, probePorts: map[int]bool{}}
	t.nodes = &nodeList{b: b, log: t.log, corosync: ring}
	if t.cib, err = cib.Read(cibXML.Text, t.nodes.choose); err != nil {
		return nil, fmt.Errorf("%s: %w", cibXML.Name, err)
	}
	t.translateCluster()
	t.analyse()
	if t.cib.Spend(0) {
		t.write()
	}
	if !t.cib.Spend(0) {
		return nil, fmt.Errorf("%s: %w", cibXML.Name, cib.ErrTooComplex)
	}
	t.log.report(b, t.cib.Root, cibXML.Name)
	ring.report()
	return b.Finish()
}

// A translation is the state of one import.
type translation struct {
	b     *importer.Builder
	def   *cluster.Definition
	file  string
	cib   *cib.Config
	log   *translationLog
	nodes *nodeList

	blocks     []*block
	blockOf    map[*cib.Resource]*block // by the outermost resource
	memberOf   map[*cib.Resource]*member
	probes     map[string]*probe // by the node attribute that they set
	units      []*unit
	probePorts map[int]bool // those that a unit has

	links       []link
	separations []separation
	separated   map[unitPair]bool
	sets        []differentNodes
}

// analyse finds the units, and refuses those that Holdfast cannot run.
func (t *translation) analyse() {
	t.findBlocks()
	t.refuseByConstraints()
	locations{t}.apply()
	colocations{t}.apply()
	orders{t}.apply()
	for _, u := range t.units {
		if u.refusal == "" {
			t.arrange(u)
		}
	}
	t.spreadRefusals()
	colocations{t}.findSets()
	t.separateMounts()
	t.limitSize()
	t.spreadRefusals()
}

// write fills the definition with the units that are left.
func (t *translation) write() {
	w := newWriter(t)
	w.groups()
	dependencies{w}.write()
	w.remainder()
	fencing{t}.write()
	t.log.settle()
}

func (t *translation) cluster() importer.Object {
	return importer.Object{Class: "cluster", Name: t.def.Name}
}
