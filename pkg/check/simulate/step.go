package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// action is one parsed and validated step, to be applied to the world.
type action func(w *world)

// verbs maps the first word of a step to its reader. The arguments are the words that follow.
var verbs = map[string]func(p *parser, args []string) action{
	"online":         (*parser).online,
	"offline":        (*parser).offline,
	"crash":          siteVerb((*world).crash, (*world).crashSite),
	"lose":           siteVerb((*world).lose, eachNode((*world).lose)),
	"prove":          siteVerb((*world).prove, eachNode((*world).prove)),
	"join":           siteVerb((*world).join, (*world).joinSite),
	"move":           (*parser).move,
	"unset-priority": groupVerb(func(g string) state.Command { return state.Command{UnsetPriority: &state.UnsetPriority{Group: g}} }),
	"clear": groupVerb(func(g string) state.Command {
		return state.Command{ClearGroup: &state.ClearGroup{Group: g, Changes: true}}
	}),
	"suspend":           groupVerb(func(g string) state.Command { return state.Command{SuspendGroup: &state.SuspendGroup{Group: g}} }),
	"resume":            groupVerb(func(g string) state.Command { return state.Command{ResumeGroup: &state.ResumeGroup{Group: g}} }),
	"fail":              pairVerb((*world).fail),
	"acquire-fails":     pairVerb(func(w *world, g, n string) { w.acquireFails[pair{g, n}] = true }),
	"acquire-works":     pairVerb(func(w *world, g, n string) { delete(w.acquireFails, pair{g, n}) }),
	"release-fails":     pairVerb(func(w *world, g, n string) { w.releaseFails[pair{g, n}] = true }),
	"release-works":     pairVerb(func(w *world, g, n string) { delete(w.releaseFails, pair{g, n}) }),
	"network-down":      networkVerb(false),
	"network-up":        networkVerb(true),
	"condition-fails":   conditionVerb(false),
	"condition-passes":  conditionVerb(true),
	"copy-lags":         copyVerb((*world).lag),
	"copy-follows":      copyVerb(func(w *world, g, n string) { delete(w.copyLags, pair{g, n}) }),
	"standby-fails":     copyVerb(func(w *world, g, n string) { w.standbyFails[pair{g, n}] = true }),
	"standby-works":     copyVerb(func(w *world, g, n string) { delete(w.standbyFails, pair{g, n}) }),
	"confirm-data-loss": copyVerb((*world).confirmDataLoss),
	"discard-copy":      copyVerb((*world).discardCopy),
	"repository-down":   repositoryVerb(false),
	"repository-up":     repositoryVerb(true),
	"measure":           (*parser).measure,
	"wait":              (*parser).wait,
}

// pair is a group and a node.
type pair struct{ group, node string }

// parser reads steps against a definition. The first fault of a step is kept in err.
type parser struct {
	def  *cluster.Definition
	verb string // of the current step
	err  error
}

// parse reads one step.
func (p *parser) parse(do string) (action, error) {
	p.err = nil
	words := strings.Fields(do)
	if len(words) == 0 {
		return nil, fmt.Errorf("the step is empty; write what happens, for example: crash node1")
	}
	read, ok := verbs[words[0]]
	if !ok {
		return nil, fmt.Errorf("unknown step %q%s; use one of %s", clip(words[0]), nearestVerb(words[0]), strings.Join(verbNames(), ", "))
	}
	p.verb = words[0]
	a := read(p, words[1:])
	if p.err != nil {
		return nil, p.err
	}
	return a, nil
}

// parseAll reads steps from the command line, which follow that many others. The error has a line for each bad one.
func (p *parser) parseAll(steps []string, before int) ([]action, error) {
	actions, faults := make([]action, len(steps)), make([]error, len(steps))
	for i, do := range steps {
		if actions[i], faults[i] = p.parse(do); faults[i] != nil {
			faults[i] = fmt.Errorf("step %d, %s: %w", before+i+1, clip(do), faults[i])
		}
	}
	return actions, errors.Join(faults...)
}

// otherWords maps words that people try to the steps that they mean.
var otherWords = map[string]string{"start": "online", "stop": "offline", "kill": "crash", "reboot": "crash", "fence": "crash", "boot": "join",
	"cut": "lose", "isolate": "lose", "sleep": "wait", "condition": "condition-fails", "pass": "condition-passes"}

// nearestVerb suggests a step for a word that is none.
func nearestVerb(word string) string {
	word = strings.ToLower(word)
	if verb := cmp.Or(otherWords[word], word); verbs[verb] != nil {
		return fmt.Sprintf(" (did you mean %q?)", verb)
	}
	return cluster.DidYouMean(word, verbNames())
}

func verbNames() []string {
	out := slices.Sorted(maps.Keys(verbs))
	return out
}

func clip(s string) string { return phrase.ShortenToHead(s, 80) }

func (p *parser) fail(format string, args ...any) action {
	if p.err == nil {
		p.err = fmt.Errorf(format, args...)
	}
	return nil
}

// count checks the number of arguments.
func (p *parser) count(args []string, least, most int, usage string) bool {
	if len(args) < least || len(args) > most {
		p.fail("usage: %s", strings.Replace(usage, "VERB", p.verb, 1))
		return false
	}
	return true
}

func (p *parser) node(name string) bool {
	if p.def.Node(name) == nil {
		if slices.ContainsFunc(p.def.Repositories, func(r cluster.Repository) bool { return r.Name == name }) {
			p.fail("%s is a repository volume; use repository-down %[1]s or repository-up %[1]s", name)
		}
		p.fail("no node %q is defined%s; the nodes are %s", clip(name), cluster.DidYouMean(name, p.def.NodeNames()), strings.Join(p.def.NodeNames(), ", "))
		return false
	}
	return true
}

func (p *parser) group(name string) bool {
	if p.def.Group(name) == nil {
		p.fail("no resource group %q is defined%s; the groups are %s", clip(name), cluster.DidYouMean(name, groupNames(p.def)), phrase.ListOr(groupNames(p.def), "none"))
		return false
	}
	return true
}

func groupNames(d *cluster.Definition) []string {
	var out []string
	for i := range d.ResourceGroups {
		out = append(out, d.ResourceGroups[i].Name)
	}
	return out
}

func nodeVerb(f func(*world, string)) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		if !p.count(args, 1, 1, "VERB NODE") || !p.node(args[0]) {
			return nil
		}
		return func(w *world) { f(w, args[0]) }
	}
}

func groupVerb(f func(string) state.Command) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		if !p.count(args, 1, 1, "VERB GROUP") || !p.group(args[0]) {
			return nil
		}
		return func(w *world) { w.request(f(args[0])) }
	}
}

func pairVerb(f func(w *world, group, node string)) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		if !p.count(args, 2, 2, "VERB GROUP NODE") || !p.group(args[0]) || !p.node(args[1]) {
			return nil
		}
		return func(w *world) { f(w, args[0], args[1]) }
	}
}

func networkVerb(up bool) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		if !p.count(args, 2, 2, "VERB NETWORK NODE") {
			return nil
		}
		if p.def.Network(args[0]) == nil {
			var names []string
			for i := range p.def.Networks {
				names = append(names, p.def.Networks[i].Name)
			}
			return p.fail("no network %q is defined%s; the networks are %s", clip(args[0]), cluster.DidYouMean(args[0], names), phrase.ListOr(names, "none"))
		}
		if !p.node(args[1]) {
			return nil
		}
		return func(w *world) { w.network(args[0], args[1], up) }
	}
}

// online reads: online cluster [manual] | online NODE [manual] | online GROUP [NODE].
func (p *parser) online(args []string) action {
	if !p.count(args, 1, 2, "online cluster | online NODE [manual] | online GROUP [NODE]") {
		return nil
	}
	if nodes, ok := p.services(args[0]); ok {
		mode := state.StartAuto
		if len(args) == 2 {
			if args[1] != "manual" {
				return p.fail("unknown start mode %q; the only one is manual", clip(args[1]))
			}
			mode = state.StartManual
		}
		return func(w *world) { w.request(state.Command{NodeServices: &state.NodeServices{Nodes: nodes, Start: mode}}) }
	}
	if !p.nodeOrGroup(args[0]) {
		return nil
	}
	node := func(*world) string { return "" }
	if len(args) == 2 {
		node = p.place(args[0], args[1])
	}
	return func(w *world) {
		w.request(state.Command{OnlineGroup: &state.OnlineGroup{Group: args[0], Node: node(w), Anew: true}})
	}
}

// offline reads: offline cluster [move|unmanage] | offline NODE [move|unmanage] | offline GROUP [NODE].
func (p *parser) offline(args []string) action {
	if !p.count(args, 1, 2, "offline cluster|NODE [move|unmanage] | offline GROUP [NODE]") {
		return nil
	}
	if nodes, ok := p.services(args[0]); ok {
		mode := state.StopOffline
		if len(args) == 2 {
			mode = state.StopMode(args[1])
			if mode != state.StopMove && mode != state.StopUnmanage && mode != state.StopOffline {
				return p.fail("unknown stop mode %q; use move or unmanage", clip(args[1]))
			}
		}
		return func(w *world) { w.request(state.Command{NodeServices: &state.NodeServices{Nodes: nodes, Stop: mode}}) }
	}
	c := &state.OfflineGroup{Group: args[0]}
	if !p.nodeOrGroup(args[0]) || len(args) == 2 && !p.node(args[1]) {
		return nil
	}
	if len(args) == 2 {
		c.Node = args[1]
	}
	return func(w *world) { w.request(state.Command{OfflineGroup: c}) }
}

// services says whether the word means cluster services, and on which nodes (nil: all).
func (p *parser) services(word string) ([]string, bool) {
	switch {
	case p.def.Group(word) != nil:
		return nil, false
	case p.def.Node(word) != nil:
		return []string{word}, true
	case p.isSite(word):
		nodes := p.def.NodesIn(word, p.def.ServingNodes())
		return nodes, len(nodes) > 0
	}
	return nil, word == "cluster"
}

func (p *parser) nodeOrGroup(name string) bool {
	if p.def.Group(name) != nil {
		return true
	}
	all := append(p.def.NodeNames(), groupNames(p.def)...)
	p.fail("no node or resource group %q is defined%s", clip(name), cluster.DidYouMean(name, append(all, "cluster")))
	return false
}

func (p *parser) move(args []string) action {
	if !p.count(args, 2, 2, "move GROUP NODE") || !p.group(args[0]) {
		return nil
	}
	node := p.place(args[0], args[1])
	return func(w *world) {
		w.request(state.Command{MoveGroup: &state.MoveGroup{Group: args[0], Node: node(w), Anew: true}})
	}
}

// measure reads: measure NODE cpu=90 mem=4096 disk=3 script=7, in any order, each at most once.
func (p *parser) measure(args []string) action {
	const usage = "measure NODE [cpu=IDLE%%] [mem=FREE_MIB] [disk=BUSY%%] [script=ANSWER]"
	if len(args) < 2 {
		return p.fail("usage: " + usage)
	}
	if !p.node(args[0]) {
		return nil
	}
	var m state.Measures
	seen := map[string]bool{}
	for _, a := range args[1:] {
		key, text, ok := strings.Cut(a, "=")
		value, err := strconv.ParseFloat(text, 64)
		if !ok || err != nil || value != value || value > 1e18 || value < -1e18 {
			return p.fail("%q is not a measurement; usage: "+usage, clip(a))
		}
		if seen[key] {
			return p.fail("%s is given twice", key)
		}
		seen[key] = true
		switch key {
		case "cpu":
			m.CPU = &value
		case "mem":
			m.Memory = &value
		case "disk":
			m.Disk = &value
		case "script":
			m.Script = map[string]float64{"": value}
		default:
			return p.fail("unknown measurement %q; usage: "+usage, clip(key))
		}
	}
	return func(w *world) { w.measure(args[0], m) }
}

func (p *parser) wait(args []string) action {
	if !p.count(args, 1, 1, "wait DURATION, for example: wait 10m") {
		return nil
	}
	d, err := cluster.ParseSeconds(args[0])
	if err != nil {
		return p.fail("%v", err)
	}
	if d < 0 || d > 100*365*24*time.Hour {
		return p.fail("a wait lasts between 0 and 100 years, not %s", clip(args[0]))
	}
	return func(w *world) { w.wait(d) }
}
