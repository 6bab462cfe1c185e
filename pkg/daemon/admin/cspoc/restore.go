package cspoc

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// restoreAsk asks a node to undo the last copy of a file. The node writes only what it has kept itself.
type restoreAsk struct {
	Path string     `json:"path"`
	Who  api.Caller `json:"who"`
}

func (ops *Operations) planRestore(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	nodes, path := among(def.ServingNodes(), r.Nodes), r.Restore.Path
	return "restore file " + api.Printable(path), nodes, func(ctx context.Context, op *remoteOp) {
		ops.onEach(op, nodes, func(node string) {
			got, err := callNode[api.FileResult](ctx, ops, node, rpcRestore, restoreAsk{path, who}, fileLimit)
			op.set(node, func(res *api.RemoteResult) {
				if err == nil {
					res.Files = []api.FileResult{got}
					settleFiles(res)
				} else if notAsked(res, err); res.State == api.RemoteUnreachable {
					res.State, res.Detail = api.RemoteUnknown, "no answer came ("+member.PlainCause(err)+"). It is safe to repeat the command"
				}
			})
		})
	}, nil
}

func (ops *Operations) serveRestore(_ context.Context, from string, q restoreAsk) (api.FileResult, error) {
	if q.Path == "" {
		return api.FileResult{}, errUnreadable
	}
	began := time.Now()
	r := ops.restoreFile(q.Path)
	ops.auditFile(ops.caller(q.Who, from), "restore the file "+api.Printable(q.Path), &r, began)
	return r, nil
}

func (ops *Operations) restoreFile(path string) api.FileResult {
	ops.files.Lock()
	defer ops.files.Unlock()
	f, err := ops.openSafely(path)
	if err != nil { // clmgr sync node also replaces files in the directories of users
		f, err = ops.openAnywhere(path)
	}
	if err != nil {
		return api.FileResult{Path: path, State: api.FileRefused, Detail: err.Error()}
	}
	defer f.Close()
	done, err := formerStore(ops.backups).Restore(f)
	r := api.FileResult{Path: path, State: api.FileReplaced, Detail: "it is as it was before the last sync"}
	switch {
	case err != nil:
		return api.FileResult{Path: path, State: api.FileRefused, Detail: err.Error()}
	case !done.Changed:
		r.State = api.FileSame
	case done.Removed:
		r.State, r.Detail = api.FileRemoved, "the last sync had created it"
	}
	if done.Displaced != "" {
		r.Detail += "; the content that it had until now is in " + done.Displaced
	}
	return r
}
