package verify

import "github.com/holdfast-ha/holdfast/pkg/model/cluster"

func checkUplinks(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, name := range f.UnpolledAdapters {
			h.add(n.Name, "adapter "+name, "it has poll_uplink=no").
				fixed("run this on the node, and reboot it later: chdev -l " + name + " -a poll_uplink=yes -P")
		}
	})
}

func checkCriticalRoot(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if f.RootNotCritical {
			h.add(n.Name, "node "+n.Name, "rootvg is not a critical volume group")
		}
	})
}

func checkFileSizeLimit(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if f.FileSizeLimit != 0 {
			h.add(n.Name, "node "+n.Name, "the daemon and what it starts can write no file beyond %d MiB", f.FileSizeLimit>>20)
		}
	})
}
