package keeper

// A Rule is one of the keeper's defences. All rules always apply, except that this package's tests remove single ones
// to verify that their checks notice.
type Rule uint16

// The rules.
const (
	RuleAge     Rule = 1 << iota // a grant older than A counts as late (A3)
	RuleLate                     // no pet, and no going on, after the kill time (A3)
	RuleVoid                     // a new agent connection voids the open requests
	RuleArm                      // arming voids the open requests (A5)
	RuleHard                     // L_hard resets
	RuleSuspend                  // BOOTTIME against MONOTONIC (B3)
	RuleLeader                   // the leader's clock against ours (B3)
	RuleTaken                    // a descriptor that was taken over counts as armed (A2)
	RuleHolding                  // a successor must assume that the node runs something (A2)
	RuleShorter                  // a late grant pets with a shorter timeout
	RuleTrial                    // a late grant needs a device that is known to take that timeout
)

// rules holds the rules that were removed.
type rules struct{ without Rule }

func (r rules) has(x Rule) bool { return r.without&x == 0 }
