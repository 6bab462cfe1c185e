package verify

import "github.com/holdfast-ha/holdfast/pkg/model/cluster"

func checkRivals(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, sentence := range f.Rivals {
			h.add(n.Name, "node "+n.Name, "%s", sentence)
		}
	})
}
