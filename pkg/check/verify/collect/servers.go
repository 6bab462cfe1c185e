package collect

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
)

// lookServers finds the servers of the repository files. It reads only the mount table, because a server may hang.
func lookServers(_ context.Context, l *looker) error {
	table, err := mounts()
	servers := map[string]string{}
	for _, r := range l.o.Definition.Repositories {
		if server := verify.MountOf(r.Device, table).Server; server != "" && !r.Lost {
			servers[r.Name] = server
		}
	}
	l.set(func(f *verify.Facts) { f.Servers = servers })
	return err
}

// serverIn returns the server's address from the options of an NFS mount.
func serverIn(options string) string {
	for option := range strings.SplitSeq(options, ",") {
		if address, ok := strings.CutPrefix(option, "addr="); ok {
			return address
		}
	}
	return ""
}
