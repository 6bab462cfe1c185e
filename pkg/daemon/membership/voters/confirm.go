package voters

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// MethodConfirm asks a voter whether a term still holds.
const MethodConfirm = "confirm"

// AskConfirm asks a voter whether a term still holds. The log calls it, even before it is open here.
func (v *Voters) AskConfirm(ctx context.Context, voter string, q consensus.ConfirmRequest) (consensus.ConfirmReply, error) {
	var a consensus.ConfirmReply
	body, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	answer, err := v.needs.Links.Call(ctx, member.NodeOf(voter), MethodConfirm, body)
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(answer, &a)
}

// confirm answers a leader. Until this node has asked that leader what the log knows of this node's store, it may be a
// voter that has lost what it acknowledged, so its answer must not count.
func (v *Voters) confirm(_ context.Context, from string, q consensus.ConfirmRequest) (consensus.ConfirmReply, error) {
	if q.Term != 0 && !v.needs.Recovery.HasAsked(from) { // without a term it is a probe, and confirms nothing
		return consensus.ConfirmReply{}, errors.New("node " + from + " was not asked yet what the log knows of this node's store")
	}
	return v.needs.Log.Confirm(q), nil
}
