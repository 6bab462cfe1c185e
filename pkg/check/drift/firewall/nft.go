package firewall

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// These types follow libnftables-json(5).

type listing struct {
	Objects []struct {
		Table *struct {
			Family, Name string
			Flags        json.RawMessage // a word or a list
		} `json:"table"`
		Chain *struct {
			table
			Name, Hook, Policy string
		} `json:"chain"`
		Rule *struct {
			table
			Chain      string
			Statements []json.RawMessage `json:"expr"`
		} `json:"rule"`
	} `json:"nftables"`
}

// An operand is the left side of a comparison.
type operand struct {
	Payload  struct{ Protocol, Field string }
	Meta, CT struct{ Key string }
}

// parseNft also returns the families in which iptables has made rules that nft does not spell out.
func parseNft(text []byte) (chains map[chainName]*chain, opaque []string, err error) {
	var l listing
	if err = json.Unmarshal(text, &l); err == nil && l.Objects == nil {
		err = errors.New("it is not a list of rules")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("the output of nft is not understood: %w", err)
	}
	chains = map[chainName]*chain{}
	dormant := map[table]bool{}
	for _, o := range l.Objects {
		if t := o.Table; t != nil {
			dormant[table{Family: t.Family, Table: t.Name}] = bytes.Contains(t.Flags, []byte("dormant"))
		} else if c := o.Chain; c != nil {
			entry := (c.Hook == "input" || c.Hook == "prerouting") && !dormant[c.table]
			chains[chainName{c.table, c.Name}] = &chain{entry: entry, dropsRest: c.Policy == "drop"}
		}
	}
	for _, o := range l.Objects {
		if o.Rule == nil {
			continue
		}
		c := chains[chainName{o.Rule.table, o.Rule.Chain}]
		if c == nil {
			return nil, nil, fmt.Errorf("the output of nft is not understood: it has a rule of the unlisted chain %q", o.Rule.Chain)
		}
		rules, xt := rulesOf(o.Rule.Statements)
		c.rules = append(c.rules, rules...)
		if f := o.Rule.Family; xt && (f == "ip" || f == "ip6") && !slices.Contains(opaque, f) {
			opaque = append(opaque, f)
		}
	}
	return chains, opaque, nil
}

var nftVerdicts = map[string]verdict{"accept": accept, "drop": drop, "reject": drop, "jump": jump, "goto": goTo, "return": goBack,
	"dnat": divert, "redirect": divert, "tproxy": divert, "queue": divert, "synproxy": divert}

// rulesOf returns one rule, or one for each element of a verdict map. xt means that it has an extension of iptables.
func rulesOf(statements []json.RawMessage) (rules []rule, xt bool) {
	var r rule
	for _, raw := range statements {
		var s map[string]json.RawMessage
		if json.Unmarshal(raw, &s) != nil { // a statement that has no form in JSON is printed as text
			s = map[string]json.RawMessage{"xt": nil}
		}
		for kind, body := range s {
			switch {
			case nftVerdicts[kind] != goOn:
				var to struct{ Target string }
				_ = json.Unmarshal(body, &to) // only jump and goto have one
				r.verdict, r.target = nftVerdicts[kind], to.Target
			case kind == "match":
				var m struct {
					Op          string
					Left, Right json.RawMessage
				}
				_ = json.Unmarshal(body, &m) // another form gives an unknown condition
				r.conditions = append(r.conditions, conditionsOf(m.Left, m.Op, m.Right)...)
			case kind == "vmap":
				return mapped(r.conditions, body), xt
			case kind == "xt":
				xt, r.conditions = true, append(r.conditions, is(unknownService))
			case kind != "counter" && kind != "log" && kind != "continue":
				r.conditions = append(r.conditions, is(unknownField))
			}
		}
	}
	return []rule{r}, xt
}

// mapped returns the rules of a verdict map. Nothing is known about a named one.
func mapped(before []condition, body json.RawMessage) (rules []rule) {
	var m struct {
		Key  json.RawMessage
		Data struct{ Set [][2]json.RawMessage }
	}
	if json.Unmarshal(body, &m) != nil {
		return []rule{{conditions: before, verdict: divert}}
	}
	for _, element := range m.Data.Set {
		then, _ := rulesOf(element[1:])
		for _, r := range then {
			r.conditions = slices.Concat(before, conditionsOf(m.Key, "==", element[0]), r.conditions)
			rules = append(rules, r)
		}
	}
	return rules
}

// otherProtocols are headers that a TCP packet does not have.
var otherProtocols = strings.Fields("udp udplite icmp icmpv6 igmp sctp dccp esp ah comp gre")

func conditionsOf(left json.RawMessage, op string, right json.RawMessage) []condition {
	var l operand
	_ = json.Unmarshal(left, &l) // another form gives an unknown condition
	c, header := condition{negated: op == "!=", values: valuesOf(right)}, l.Payload.Protocol
	switch name := l.Payload.Field; {
	case slices.Contains(otherProtocols, header):
		return []condition{is(protocolField, header)}
	case name == "dport" && (op == "<" || op == "<=" || op == ">" || op == ">="), name == "" && bytes.Contains(left, []byte("dport")):
		c = is(unknownService)
	case op != "==" && op != "!=" && op != "in":
	case name == "dport":
		c.field = portField
	case name == "daddr" && header != "ether":
		c.field = targetField
	case name == "saddr" && header != "ether":
		c.field = senderField
	case name == "protocol", name == "nexthdr", l.Meta.Key == "l4proto":
		c.field = protocolField
	case l.Meta.Key == "iif", l.Meta.Key == "iifname":
		c.field = linkField
	case l.Meta.Key == "nfproto" && len(c.values) == 1:
		c.field, c.values[0].first = familyField, map[string]string{"ipv4": "ip", "ipv6": "ip6"}[c.values[0].first]
	case l.CT.Key == "state", l.CT.Key == "status" && string(right) == `"dnat"`: // a diverted packet is not followed
		c.field = stateField
	}
	if header == "ip" || header == "ip6" {
		return []condition{is(familyField, header), c}
	}
	return []condition{c}
}

// valuesOf returns at least one value.
func valuesOf(raw json.RawMessage) []value {
	var v struct {
		Set    []json.RawMessage
		Range  []json.RawMessage
		Prefix *struct {
			Addr string
			Len  int
		}
	}
	word := func(raw json.RawMessage) string { return strings.Trim(string(raw), `"`) }
	if json.Unmarshal(raw, &v) != nil {
		_ = json.Unmarshal(raw, &v.Set) // flags come as a list, and a plain value leaves it empty
	}
	switch {
	case len(v.Set) > 0:
		var list []value
		for _, element := range v.Set {
			list = append(list, valuesOf(element)...)
		}
		return list
	case len(v.Range) == 2:
		return []value{{first: word(v.Range[0]), last: word(v.Range[1])}}
	case v.Prefix != nil:
		return []value{{first: v.Prefix.Addr, bits: v.Prefix.Len}}
	}
	return []value{{first: word(raw), last: word(raw)}}
}
