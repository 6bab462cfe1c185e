package operate

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// translate converts a request into commands for the log.
func translate(r api.Request) ([]*state.Command, error) {
	each := func(f func(group string) *state.Command) ([]*state.Command, error) {
		if len(r.Groups) == 0 {
			return nil, api.Errorf(api.CodeMissing, "%s: no resource group given", r.Op)
		}
		var out []*state.Command
		for _, g := range r.Groups {
			out = append(out, f(g))
		}
		return out, nil
	}
	switch r.Op {
	case api.OpStart:
		mode := state.StartAuto
		if r.Manage == api.ManageManual {
			mode = state.StartManual
		}
		return []*state.Command{{NodeServices: &state.NodeServices{Nodes: r.Nodes, Start: mode}}}, nil
	case api.OpStop:
		mode := state.StopOffline
		switch r.Manage {
		case api.ManageMove:
			mode = state.StopMove
		case api.ManageUnmanage:
			mode = state.StopUnmanage
		}
		return []*state.Command{{NodeServices: &state.NodeServices{Nodes: r.Nodes, Stop: mode}}}, nil
	case api.OpOnline:
		return each(func(g string) *state.Command {
			return &state.Command{OnlineGroup: &state.OnlineGroup{Group: g, Node: r.Node}}
		})
	case api.OpOffline:
		return each(func(g string) *state.Command {
			return &state.Command{OfflineGroup: &state.OfflineGroup{Group: g, Node: r.Node}}
		})
	case api.OpMove:
		if r.Node == "" {
			return nil, api.Errorf(api.CodeMissing, "move: no target node given (NODE=...)")
		}
		return each(func(g string) *state.Command {
			return &state.Command{MoveGroup: &state.MoveGroup{Group: g, Node: r.Node}}
		})
	case api.OpUnsetPriority:
		return each(func(g string) *state.Command {
			return &state.Command{UnsetPriority: &state.UnsetPriority{Group: g}}
		})
	case api.OpClear:
		if r.Node != "" && len(r.Groups) == 0 {
			return []*state.Command{{ClearNode: &state.ClearNode{Node: r.Node}}}, nil
		}
		return each(func(g string) *state.Command { return &state.Command{ClearGroup: &state.ClearGroup{Group: g}} })
	case api.OpRestart:
		return restartCommands(r)
	case api.OpSuspend:
		return each(func(g string) *state.Command { return &state.Command{SuspendGroup: &state.SuspendGroup{Group: g}} })
	case api.OpResume:
		return each(func(g string) *state.Command { return &state.Command{ResumeGroup: &state.ResumeGroup{Group: g}} })
	case api.OpManage:
		return each(func(g string) *state.Command { return &state.Command{ManageGroup: &state.ManageGroup{Group: g}} })
	case api.OpUnmanage:
		return each(func(g string) *state.Command {
			return &state.Command{UnmanageGroup: &state.UnmanageGroup{Group: g}}
		})
	case api.OpReleaseLock:
		return []*state.Command{{LockBreak: &state.LockBreak{Name: r.Lock, Session: r.Session}}}, nil
	case api.OpRotateCerts:
		return []*state.Command{{RenewCerts: &state.RenewCerts{Nodes: r.Nodes}}}, nil
	case api.OpRotateGossip:
		return []*state.Command{{GossipKey: &state.GossipKey{Step: state.KeyAdd}}}, nil
	case api.OpRotateCA:
		if len(r.Nodes) > 0 {
			return []*state.Command{{CA: &state.CAStep{Step: state.CAWithout, Nodes: r.Nodes}}}, nil
		}
		return []*state.Command{{CA: &state.CAStep{Step: state.CABegin}}}, nil
	case api.OpDeleteClient:
		return []*state.Command{{ClientDelete: &state.ClientDelete{Names: r.Clients}}}, nil
	case api.OpConfirmLoss, api.OpDiscardCopy:
		return copyCommands(r)
	case api.OpConfirmData:
		if err := r.Check(); err != nil {
			return nil, err
		}
		return []*state.Command{{AcceptData: &state.AcceptData{Group: r.Groups[0], Node: r.Node}}, {ClearGroup: &state.ClearGroup{Group: r.Groups[0]}}}, nil
	case api.OpConfirmDown:
		return []*state.Command{{Proof: &state.Proof{Node: r.Node, Kind: state.ProofOperator, Sentence: confirmSentence(r)}}}, nil
	}
	return nil, api.Errorf(api.CodeInvalid, "unknown operation %q", r.Op)
}

// restartCommands returns the restart commands for a request.
func restartCommands(r api.Request) ([]*state.Command, error) {
	if len(r.Groups) == 0 {
		return nil, api.Errorf(api.CodeMissing, "%s: no resource group given", r.Op)
	}
	var out []*state.Command
	for _, g := range r.Groups {
		if len(r.Applications) == 0 {
			out = append(out, &state.Command{RestartGroup: &state.RestartGroup{Group: g}})
		}
		for _, a := range r.Applications {
			out = append(out, &state.Command{RestartGroup: &state.RestartGroup{Group: g, Application: a}})
		}
	}
	return out, nil
}
