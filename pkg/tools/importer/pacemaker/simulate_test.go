package pacemaker

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// This file drives Pacemaker's own scheduler, crm_simulate. It shares no code with the importer.

type xmlNode struct {
	XMLName  xml.Name
	Attrs    []xml.Attr `xml:",any,attr"`
	Children []*xmlNode `xml:",any"`
}

func parseXML(t *testing.T, text []byte) *xmlNode {
	t.Helper()
	n := &xmlNode{}
	if err := xml.Unmarshal(text, n); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return n
}

func (n *xmlNode) get(name string) string {
	for _, a := range n.Attrs {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

func (n *xmlNode) set(name, value string) {
	n.Attrs = slices.DeleteFunc(n.Attrs, func(a xml.Attr) bool { return a.Name.Local == name })
	n.Attrs = append(n.Attrs, xml.Attr{Name: xml.Name{Local: name}, Value: value})
}

func (n *xmlNode) find(name string) (found []*xmlNode) {
	for _, c := range n.Children {
		if c.XMLName.Local == name {
			found = append(found, c)
		}
		found = append(found, c.find(name)...)
	}
	return found
}

func (n *xmlNode) remove(f func(*xmlNode) bool) {
	n.Children = slices.DeleteFunc(n.Children, f)
	for _, c := range n.Children {
		c.remove(f)
	}
}

// add appends an element with attributes, given as names and values.
func (n *xmlNode) add(name string, attrs ...string) *xmlNode {
	c := &xmlNode{XMLName: xml.Name{Local: name}}
	for pair := range slices.Chunk(attrs, 2) {
		c.set(pair[0], pair[1])
	}
	n.Children = append(n.Children, c)
	return c
}

func (n *xmlNode) value(name string) string {
	for _, p := range n.find("nvpair") {
		if p.get("name") == name {
			return p.get("value")
		}
	}
	return ""
}

// A simulator holds a CIB from one step to the next.
type simulator struct {
	t          *testing.T
	dir        string
	cib        *xmlNode
	top        map[string]string // the outermost resource of each primitive
	promotable map[string]string // the types of the promotable primitives
	pings      map[string]string // node attributes while all targets answer
}

// newSimulator takes the state out of a CIB, and the named constraints. All agents are healthy.
func newSimulator(t *testing.T, text []byte, nodes, without []string) *simulator {
	s := &simulator{t: t, dir: t.TempDir(), cib: parseXML(t, text), top: map[string]string{}, promotable: map[string]string{}, pings: map[string]string{}}
	state := strings.Fields(`target-role target_role is-managed is_managed is-managed-default maintenance maintenance-mode
		stop-all-resources standby stonith-enabled no-quorum-policy shutdown-lock`)
	s.cib.remove(func(n *xmlNode) bool {
		id, name := n.get("id"), n.get("name")
		return n.XMLName.Local == "status" || slices.Contains(without, id) && strings.HasPrefix(n.XMLName.Local, "rsc_") ||
			n.XMLName.Local == "rsc_location" && (strings.HasPrefix(id, "cli-") || strings.HasPrefix(id, "drbd-fence-")) ||
			n.XMLName.Local == "nvpair" && (slices.Contains(state, name) || strings.HasPrefix(name, "master-") && !strings.HasSuffix(name, "max"))
	})
	s.cib.add("status")
	if strings.HasPrefix(s.cib.get("validate-with"), "pacemaker-3") {
		s.cib.set("validate-with", "none") // quicker, and it admits the schemas of later releases
	}
	properties := s.cib.find("crm_config")[0].add("cluster_property_set", "id", "judge")
	properties.add("nvpair", "id", "judge-fencing", "name", "stonith-enabled", "value", "false")
	properties.add("nvpair", "id", "judge-quorum", "name", "no-quorum-policy", "value", "ignore")
	if list := s.cib.find("nodes")[0]; len(list.Children) == 0 {
		for i, name := range nodes {
			list.add("node", "id", strconv.Itoa(i+1), "uname", name)
		}
	}
	for _, e := range s.cib.find("expression") {
		if strings.HasPrefix(e.get("attribute"), "pingd") {
			s.pings[e.get("attribute")] = "10000"
		}
	}
	for _, top := range s.cib.find("resources")[0].Children {
		for _, p := range append(top.find("primitive"), top) {
			s.top[p.get("id")] = top.get("id")
			if p != top && (top.XMLName.Local == "master" || top.value("promotable") == "true") {
				s.promotable[p.get("id")] = p.get("type")
			}
			multiplier, _ := strconv.Atoi(cmp.Or(p.value("multiplier"), "1"))
			if hosts := len(strings.Fields(p.value("host_list"))); strings.HasPrefix(p.get("type"), "ping") && hosts > 0 {
				s.pings[cmp.Or(p.value("name"), "pingd")] = strconv.Itoa(hosts * multiplier)
			} else if p.get("type") == "ethmonitor" {
				s.pings[cmp.Or(p.value("name"), "ethmonitor-"+p.value("interface"))] = "1"
			}
		}
	}
	return s
}

// A placement has the sorted nodes on which each primitive runs, or is promoted if it is promotable.
type placement map[string][]string

// An outcome is the result of a step.
type outcome struct {
	cib    *xmlNode
	placed placement
	graphs []*xmlNode
}

// try runs a step without keeping its result. Each of the favoured primitives gets one point on its node.
func (s *simulator) try(args []string, before placement, favoured map[string]string) outcome {
	text, _ := xml.Marshal(s.cib)
	o := outcome{cib: parseXML(s.t, text)}
	o.cib.remove(func(n *xmlNode) bool { return strings.HasPrefix(n.get("id"), "step-") })
	for id, node := range favoured {
		l := o.cib.find("constraints")[0].add("rsc_location", "id", "step-"+id, "rsc", s.top[id])
		rule := l.add("rule", "id", "step-rule-"+id, "score", "1")
		rule.add("expression", "id", "step-node-"+id, "attribute", "#uname", "operation", "eq", "value", node)
		if s.promotable[id] != "" {
			rule.set("role", "Master")
		}
	}
	for i, n := range o.cib.find("nodes")[0].Children {
		set := n.add("instance_attributes", "id", fmt.Sprint("step-attributes-", i))
		add := func(name, value string) {
			set.add("nvpair", "id", fmt.Sprint("step-", i, "-", len(set.Children)), "name", name, "value", value)
		}
		for name, value := range s.pings {
			add(name, value)
		}
		for id, agent := range s.promotable {
			// DRBD gives all current copies one score. PostgreSQL's agents give the primary more than a standby.
			if agent != "drbd" && slices.Contains(before[id], n.get("uname")) {
				add("master-"+id, "100000")
			} else {
				add("master-"+id, "10000")
			}
		}
	}
	s.transition(&o, args)
	if len(s.promotable) > 0 || bytes.Contains(text, []byte(`score="-`)) { // These can take a second transition.
		s.transition(&o, nil)
	}
	return o
}

func (s *simulator) transition(o *outcome, args []string) {
	in, out, graph := filepath.Join(s.dir, "in"), filepath.Join(s.dir, "out"), filepath.Join(s.dir, "graph")
	text, _ := xml.Marshal(o.cib)
	if err := os.WriteFile(in, text, 0o600); err != nil {
		s.t.Fatal(err)
	}
	command := exec.Command("crm_simulate", append([]string{"--simulate", "--output-as=xml", "-x", in, "-O", out, "-G", graph}, args...)...)
	command.Env = append(os.Environ(), "TMPDIR="+s.dir)
	answer, err := command.Output()
	if err != nil {
		s.t.Fatalf("crm_simulate: %v\n%s", err, answer[max(0, len(answer)-1000):])
	}
	read := func(name string) *xmlNode {
		text, err := os.ReadFile(name)
		if err != nil {
			s.t.Fatal(err)
		}
		return parseXML(s.t, text)
	}
	o.cib, o.graphs, o.placed = read(out), append(o.graphs, read(graph)), placement{}
	for _, r := range parseXML(s.t, answer).find("revised_cluster_status")[0].find("resource") {
		id, _, _ := strings.Cut(r.get("id"), ":")
		if role := r.get("role"); role == "Started" || role == "Promoted" || role == "Master" {
			for _, n := range r.find("node") {
				o.placed[id] = append(o.placed[id], n.get("name"))
			}
			slices.Sort(o.placed[id])
		}
	}
}

// orderedPairs returns the pairs of primitives of which a transition starts or promotes the first before the second.
func (s *simulator) orderedPairs(graph *xmlNode) map[[2]string]bool {
	started, inputs := map[string]string{}, map[string][]string{}
	for _, synapse := range graph.find("synapse") {
		action := synapse.find("action_set")[0].Children[0]
		for _, trigger := range synapse.find("trigger") {
			inputs[action.get("id")] = append(inputs[action.get("id")], trigger.Children[0].get("id"))
		}
		for _, p := range action.find("primitive") {
			id, _, _ := strings.Cut(p.get("id"), ":")
			if operation := action.get("operation"); operation == "promote" || operation == "start" && s.promotable[id] == "" {
				started[action.get("id")] = id
			}
		}
	}
	pairs := map[[2]string]bool{}
	for action, later := range started {
		seen := map[string]bool{}
		for next := slices.Clone(inputs[action]); len(next) > 0; next = next[1:] {
			if !seen[next[0]] {
				seen[next[0]], next = true, append(next, inputs[next[0]]...)
				if earlier := started[next[0]]; earlier != "" && earlier != later {
					pairs[[2]string{earlier, later}] = true
				}
			}
		}
	}
	return pairs
}
