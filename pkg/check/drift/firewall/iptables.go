package firewall

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// savedWord matches a word of iptables-save, which puts comments and prefixes in quotes.
var savedWord = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\S+`)

var iptablesVerdicts = map[string]verdict{"ACCEPT": accept, "DROP": drop, "REJECT": drop, "RETURN": goBack,
	"DNAT": divert, "REDIRECT": divert, "TPROXY": divert, "NFQUEUE": divert, "QUEUE": divert, "SYNPROXY": divert}

// parseSaved reads the output of iptables-save. in names the family, and lacks the table.
func parseSaved(text string, in table) (map[chainName]*chain, error) {
	chains, open := map[chainName]*chain{}, false
	for line := range strings.Lines(text) {
		switch words := savedWord.FindAllString(line, -1); {
		case len(words) == 0, line[0] == '#':
		case line[0] == '*' && !open:
			in.Table, open = words[0][1:], true
		case words[0] == "COMMIT" && open:
			open = false
		case line[0] == ':' && len(words) > 1 && open:
			name := words[0][1:]
			chains[chainName{in, name}] = &chain{entry: name == "INPUT" || name == "PREROUTING", dropsRest: words[1] == "DROP"}
		case words[0] == "-A" && len(words) > 1 && chains[chainName{in, words[1]}] != nil:
			c, r := chains[chainName{in, words[1]}], savedRule(words[2:])
			if r.verdict == jump && chains[chainName{in, r.target}] == nil { // a target such as LOG
				r.verdict = iptablesVerdicts[r.target]
			}
			c.rules = append(c.rules, r)
		default:
			return nil, fmt.Errorf("the output of iptables-save is not understood: %.100q", line)
		}
	}
	if open {
		return nil, fmt.Errorf("the output of iptables-save ends within the table %s", in.Table)
	}
	return chains, nil
}

// plainMatches are the extensions that ask for nothing but their options.
var plainMatches = []string{"tcp", "multiport", "conntrack", "state", "comment", "iprange", "addrtype"}

func savedRule(words []string) (r rule) {
	for len(words) > 1 {
		negated := words[0] == "!"
		if negated {
			words = words[1:]
		}
		n := 1 + slices.IndexFunc(append(slices.Clone(words[1:]), "!"), func(w string) bool { return w == "!" || w[0] == '-' })
		option, argument := words[0], strings.Join(words[1:n], " ")
		words = words[n:]
		switch {
		case option == "-j": // the target's own options follow
			r.verdict, r.target = jump, argument
			return r
		case option == "-g":
			r.verdict, r.target = goTo, argument
			return r
		case option == "--comment", option == "-m" && slices.Contains(plainMatches, argument):
		default:
			c := savedCondition(option, argument)
			c.negated = c.negated != negated
			r.conditions = append(r.conditions, c)
		}
	}
	return r
}

func savedCondition(option, argument string) condition {
	list := strings.Split(argument, ",")
	holds := func(yes bool) condition { return condition{field: stateField, negated: yes} } // no state is among no values
	switch option {
	case "-p":
		return is(protocolField, argument)
	case "-i":
		return is(linkField, strings.Replace(argument, "+", "*", 1))
	case "--ctstate", "--state":
		return is(stateField, list...)
	case "--dport", "--dports", "--ports":
		return ranges(portField, ":", list)
	case "-s", "--src-range":
		return ranges(senderField, "-", list)
	case "-d", "--dst-range":
		return ranges(targetField, "-", list)
	case "--dst-type":
		return holds(slices.Contains(list, "LOCAL"))
	case "--tcp-flags": // those that are examined, and those of them that must be set
		examined, set, _ := strings.Cut(argument, " ")
		return holds(set == "SYN" && strings.Contains(examined, "SYN") || set == "NONE" && !strings.Contains(examined, "SYN"))
	case "--match-set":
		if strings.Contains(argument, "dst") {
			return is(unknownService)
		}
	}
	return is(unknownField)
}

func ranges(f field, separator string, list []string) condition {
	c := condition{field: f}
	for _, text := range list {
		v := value{first: text, last: text}
		if p, err := netip.ParsePrefix(text); err == nil {
			v = value{first: p.Addr().String(), bits: p.Bits()}
		} else if first, last, ok := strings.Cut(text, separator); ok {
			v = value{first: first, last: last}
		} else if strings.Contains(text, "/") { // a mask with gaps
			v = value{}
		}
		c.values = append(c.values, v)
	}
	return c
}
