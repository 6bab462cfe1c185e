package keepalived

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// A tracking is one use of a script, process, file or interface by an instance or a sync group.
type tracking struct {
	entry  *statement
	by     instance
	source *statement // the vrrp_script or the like; nil for an interface
	probe
	weight  int
	reverse bool
}

// trackers lists what can be tracked: the list's keyword, the kind of block that it names, and how that is read.
var trackers = []struct {
	list, kind string
	read       func(*tracking)
}{
	{"track_script", "script", readScript},
	{"track_process", "track_process", readProcess},
	{"track_file", "track_file", readFile},
	{"track_interface", "", func(k *tracking) { k.probe = linkProbe(k.entry.arg(1)) }},
}

// checks turns everything that the group tracks into conditions.
func (t *translation) checks(g *group) {
	var order []string
	uses := map[string][]*tracking{}
	add := func(k *tracking) {
		key := k.entry.keyword() + " " + k.entry.arg(1)
		if uses[key] == nil {
			order = append(order, key)
		}
		uses[key] = append(uses[key], k)
	}
	for _, i := range g.blocks() {
		for _, tracker := range trackers {
			for _, s := range i.listed(tracker.list) {
				k := &tracking{entry: s.as(tracker.list), by: i}
				if tracker.kind != "" {
					k.source = i.node.declared[[2]string{tracker.kind, s.keyword()}]
				}
				if t.needsCondition(g, k) {
					k.readWeight(s)
					tracker.read(k)
					add(k)
				}
			}
		}
		// keepalived also watches the other interfaces on which the instance has addresses.
		own := i.ownDevices()
		for _, s := range addressEntries(i) {
			if device := parseEntry(s, own...).device; isDevice(device) && device != "lo" && !t.watched(g, link{i.node, device}) {
				entry := &statement{position: s.position, words: []string{"track_interface", device}, entry: true}
				add(&tracking{entry: entry, by: i, probe: linkProbe(device)})
			}
		}
	}
	for _, key := range order {
		t.condition(g, uses[key])
	}
}

// watched reports whether Holdfast watches an interface for the group anyway.
func (t *translation) watched(g *group, l link) bool {
	return slices.ContainsFunc(g.routers, func(r *router) bool {
		return r.network == t.networks[l] && len(addressEntries(r.instances[0])) > 0
	})
}

// needsCondition reports the trackings that need none.
func (t *translation) needsCondition(g *group, k *tracking) bool {
	isLink := k.entry.keyword() == "track_interface"
	switch name := k.entry.arg(1); {
	case isLink && t.watched(g, link{k.by.node, name}):
		t.outcome(k.entry, g.object())
	case isLink && !isDevice(name):
		t.of(g.name).refuse(k.entry, "this is not the name of an interface")
	case isLink || k.source != nil:
		return true
	case k.by.node.incomplete:
		t.of(g.name).refuse(k.entry, "it is not defined in the files that could be read")
	default:
		t.dropped(k.entry, noEffect+"nothing of this name is defined")
	}
	return false
}

// readWeight takes the weight from the entry of the list, or else from the block that it names.
func (k *tracking) readWeight(entry *statement) {
	if k.entry.keyword() == "track_file" { // The manual says the same of a process, but keepalived gives it 0.
		k.weight = 1
	}
	var words []string
	if k.source != nil {
		if s := k.source.last("weight"); s != nil {
			words = s.words
		}
	}
	words = slices.Concat(words, entry.words[1:])
	for i := 0; i < len(words); i++ {
		switch words[i] {
		case "weight":
			if i++; i < len(words) {
				var err error
				if k.weight, err = strconv.Atoi(words[i]); err != nil {
					k.weight = -254 // The placeholder of a template stands for some weight.
				}
			}
		case "reverse", "noreverse", "no_reverse":
			k.reverse = words[i] == "reverse"
		default:
			k.remark("keepalived ignores %q after the name, and so does the import", words[i])
		}
	}
}

func (k *tracking) check() command {
	if k.reverse {
		return inShell("! " + k.command.quoted())
	}
	return k.command
}

// condition makes one condition of all the uses of one name in a group.
func (t *translation) condition(g *group, uses []*tracking) {
	r := t.of(g.name)
	byNode := map[*node]*tracking{}
	c := cluster.Condition{Required: true}
	for _, k := range uses {
		byNode[k.by.node] = k
		c.Interval, c.Fall, c.Rise = max(c.Interval, k.interval), max(c.Fall, k.fall), max(c.Rise, k.rise)
		c.Required = c.Required && k.weight == 0
		c.Timeout, c.Detached = max(c.Timeout, k.timeout), k.foreign
	}
	timeout := c.Timeout
	if timeout == c.Interval {
		c.Timeout = 0
	}
	if at := slices.IndexFunc(uses, func(k *tracking) bool { return k.problem != "" }); at >= 0 {
		for _, k := range uses {
			r.refuse(cmp.Or(k.source, k.entry), "%s", uses[at].problem)
			r.outcome(k.entry, g.object())
		}
		return
	}
	check, differs := g.forNodes(func(n *node) command {
		if k := byNode[n]; k != nil {
			return k.check()
		}
		return nil
	})
	first := uses[0]
	content := fmt.Sprintf("%q %q %v", first.entry.words, check, c)
	if t.conditions[content] == "" {
		c.Name = t.NewName("condition", first.entry.arg(1)+first.suffix)
		if first.process != "" && !first.reverse && !differs {
			c.Processes = []string{first.process}
		} else {
			c.Script, c.Args = t.program(importer.Object{Class: "condition", Name: c.Name}, check)
		}
		t.conditions[content] = c.Name
		t.Def.Conditions = append(t.Def.Conditions, c)
	}
	into := importer.Object{Class: "condition", Name: t.conditions[content]}
	g.result.Conditions = append(g.result.Conditions, into.Name)
	for _, k := range uses {
		remarks := k.weightRemarks(g, c.Required)
		if differs {
			remarks = append(remarks, differsRemark)
		}
		if k.interval != c.Interval || k.timeout != timeout || k.fall != c.Fall || k.rise != c.Rise {
			remarks = append(remarks, "the nodes' files differ in interval, timeout, fall or rise, so the largest values count")
		}
		if k.source != nil && k.source.number > k.by.number && k.by.keyword() == "vrrp_instance" {
			remarks = append(remarks, "it is defined after its use, so keepalived may have ignored it")
		}
		if k.source == nil {
			remarks = append(remarks, k.remarks...)
		} else {
			r.outcome(k.source, into, k.remarks...)
			for _, s := range k.used {
				r.outcome(s.detailOf(k.source), into)
			}
			r.rest(k.source, probeVerdicts)
		}
		r.outcome(k.entry, into, remarks...)
		if k.source != nil && k.source.keyword() == "vrrp_script" {
			t.Note("Holdfast judges a script only by its exit status. One that stops keepalived to give the address away must fail instead")
			t.Note(scriptNote)
		}
	}
}

const scriptNote = "Each script must be on every node. One that runs as root must belong to root and be writable by nobody else. " +
	"A script runs as root unless the source names a user, so if keepalived used the account keepalived_script, " +
	"add script_user to the source and import it again"

// weightRemarks says how a condition differs from a change of the priority.
func (k *tracking) weightRemarks(g *group, required bool) []string {
	lead, known := g.routers[0].lead()
	switch {
	case required:
		return nil
	case k.weight == 0:
		return []string{"another use has a weight, so the group stays online if the check fails on all nodes"}
	case known && max(k.weight, -k.weight) <= lead:
		return []string{fmt.Sprintf("the weight %d alone did not move the address, because the priorities differ by %d; "+
			"now a failure moves it. If that is not wanted, remove the condition", k.weight, lead)}
	case g.result.Fallback == cluster.NeverFallback && !g.routers[0].byPriority()[0].preempts():
		return []string{"with nopreempt a weight did not move the address; now a failure moves it to a node that passes"}
	}
	return []string{"weights are not added up: a failure moves the group to a node that passes, and it stays online if none does"}
}

// seconds parses one of keepalived's times.
func seconds(text string) (time.Duration, bool) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= 0 && n < 1e6) {
		return 0, false
	}
	return time.Duration(n * float64(time.Second)).Round(time.Millisecond), true
}
