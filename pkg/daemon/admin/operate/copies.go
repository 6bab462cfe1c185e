package operate

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// copyCommands returns the command for an operator's decision about a copy.
func copyCommands(r api.Request) ([]*state.Command, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	c := &copies.Command{Group: r.Groups[0], Discard: &copies.Discard{Node: r.Node}}
	if r.Op == api.OpConfirmLoss {
		c.Discard, c.Source = nil, &copies.Source{Node: r.Node, Version: r.CopiesVersion}
	}
	return []*state.Command{{Copy: c}}, nil
}

// overtaken refuses to discard a copy if the copies have changed since the operator saw them: it may have been the
// source meanwhile. The log itself checks the version of a confirmed loss.
func overtaken(view *state.State, r api.Request) string {
	if r.Op != api.OpDiscardCopy {
		return ""
	}
	if set := view.Group(r.Groups[0]).Copies; set != nil && set.Version != r.CopiesVersion {
		return "the copies of group " + r.Groups[0] + " have changed in the meantime. Run the command again"
	}
	return ""
}

// awaitsSource reports whether a request for the group on a node would name the source of its data. Only an operator
// who names that node may do so.
func awaitsSource(view *state.State, group string) bool {
	set := view.Group(group).Copies
	return set != nil && set.IsNew()
}
