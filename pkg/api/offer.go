package api

import "strings"

// An Offer is what the cluster would answer now to a command that it is about to advise.
type Offer struct {
	Command string `json:"command"`
	// Refused says why the command would be refused. First is then the command that comes before it, if there is one.
	Refused string `json:"refused,omitempty"`
	First   string `json:"first,omitempty"`
	// Stops lists the running groups that the command would interrupt, or that First would.
	Stops []string `json:"stops,omitempty"`
}

// Harm returns the words that must precede the command, or "".
func (o Offer) Harm() string {
	if len(o.Stops) == 0 {
		return ""
	}
	return " (this interrupts " + strings.Join(o.Stops, ", ") + ")"
}

// Caveat returns the sentences that must follow a text which names the command, or "".
func (o Offer) Caveat() string {
	switch {
	case o.Refused == "":
		return ""
	case o.First == "":
		return ". That is not possible yet: " + o.Refused
	}
	return ". That is not possible yet. First run" + o.Harm() + ": " + o.First
}

// A Standstill is what a node without a leader has learned from the members that it still reaches.
type Standstill struct {
	// Answering lists those members.
	Answering []string `json:"answering,omitempty"`
	// Led is one of them that knows a leader.
	Led string `json:"led,omitempty"`
	// Ahead is the one that knows the newest decisions, if this node lacks any. Of equals, a witness comes last.
	Ahead string `json:"ahead,omitempty"`
	// Lost lists the repository volumes that a forced configuration would have to give up.
	Lost []string `json:"lost,omitempty"`
	// Refused says why this node would not go on without the voters that it does not hear.
	Refused string `json:"refused,omitempty"`
	// Lacks lists the addresses that the definition gives this node, if its machine has none of them.
	Lacks []string `json:"lacks,omitempty"`
}
