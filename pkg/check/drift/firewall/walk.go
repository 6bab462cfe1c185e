package firewall

// A table is where chains find each other by name. Legacy iptables has tables of its own beside those of nftables.
type table struct {
	Family string `json:"family"`
	Table  string `json:"table"`
	legacy bool
}

type chainName struct {
	table
	name string
}

type chain struct {
	rules []rule
	// entry means that incoming packets begin here, and dropsRest that its policy is to drop.
	entry, dropsRest bool
}

type rule struct {
	conditions []condition
	verdict    verdict
	target     string // of jump and goTo
}

type verdict int

const (
	goOn verdict = iota
	accept
	drop
	jump
	goTo
	goBack
	divert // to another address or port, or to a program
)

// The kernel allows 16 levels of chains. maxSteps bounds rules that reach the same chains in very many ways.
const maxDepth, maxSteps = 32, 1 << 20

// A walk is the way of one packet from one entry.
type walk struct {
	Treatment
	chains map[chainName]*chain
	packet packet
	steps  int
}

func (r Rules) follow(p packet, entry chainName) Treatment {
	w := walk{chains: r.chains, packet: p}
	if !w.through(entry, match{share: all}, 0) && r.chains[entry].dropsRest {
		w.DropsRest = true
	}
	return w.Treatment
}

// through notes what a chain does to the clients that reach it, and reports whether it decides for all of them.
func (w *walk) through(name chainName, reach match, depth int) (decided bool) {
	c := w.chains[name]
	if c == nil || depth > maxDepth {
		w.Unknown = true
		return true
	}
	skipped := false
	for _, r := range c.rules {
		if w.steps++; w.steps > maxSteps {
			w.Unknown = true
			return true
		}
		own := w.packet.meets(r.conditions)
		m := reach.and(own)
		if m.share == none {
			continue
		}
		switch r.verdict {
		case goOn:
			continue
		case accept:
			w.Accepts, w.AcceptsSome = w.Accepts || m.named, w.AcceptsSome || !m.named
		case drop:
			if m.share >= most {
				w.Drops, w.DropsRest = w.Drops || m.named, w.DropsRest || !m.named
				w.AcceptsSome = w.AcceptsSome || m.share == most
			}
		case divert:
			w.Unknown = true
		case jump, goTo, goBack:
			if r.verdict != goBack && w.through(chainName{name.table, r.target}, m, depth+1) {
				if own.share == all {
					return !skipped
				}
			} else if r.verdict != jump { // these clients skip the rest of this chain
				if own.share == all {
					return false
				}
				reach.share, skipped = some, true
			}
			continue
		}
		if own.share == all {
			return !skipped
		}
	}
	return false
}
