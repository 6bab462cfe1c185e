package verify

import "github.com/holdfast-ha/holdfast/pkg/model/problem"

// checkGroupRoom repeats what the nodes have reported, because only a group's holder can measure its file systems. A
// node does not report what a waiver covers.
func checkGroupRoom(in *Input, h *hits) {
	if in.Status == nil {
		return
	}
	for _, p := range in.Status.Concerns {
		if p.Code == problem.FileSystemFull.Code {
			h.add(p.Node, p.Class+" "+p.Object, "%s", p.What)
		}
	}
}
